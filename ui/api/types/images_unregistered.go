package types

import "time"

// UnregisteredImageList has the unregistered images of the node that responds.
type UnregisteredImageList struct {
	Images []UnregisteredImage `json:"images"`
}

// UnregisteredImage is an image or boot profile file that a node stores and the cluster's records do not know, as
// after a restore.
type UnregisteredImage struct {
	Digest      string    `json:"digest"`
	FormerName  string    `json:"former_name,omitempty" doc:"Last known name. Omitted if unknown"`
	SizeBytes   uint64    `json:"size_bytes"`
	StoredBytes uint64    `json:"stored_bytes"`
	StoredAt    time.Time `json:"stored_at" doc:"When the image was written to this node's disk"`
	Incomplete  bool      `json:"incomplete,omitempty" doc:"Whether chunks are missing, in which case it cannot be registered"`
}

// ImageRegistration gives an unregistered image a name.
type ImageRegistration struct {
	Name      string `json:"name,omitempty" maxLength:"64" doc:"Name of the image. Defaults to its former name"`
	OSType    string `json:"os_type,omitempty" maxLength:"64" doc:"OS type, such as debian. Derived from the image name by default"`
	OSVersion string `json:"os_version,omitempty" maxLength:"64" doc:"OS version, such as 12. Derived from the image name by default"`
	Replace   bool   `json:"replace,omitempty" doc:"Replace an existing image with this name, and delete its data"`

	AllowUnencrypted bool `json:"allow_unencrypted,omitempty" doc:"Confirm that an image that encrypts the OS disk is replaced with one that does not"`
}
