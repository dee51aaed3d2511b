package types

// ImageOrder asks for an image: as the query of an upload, or as the JSON body
// that names a URL to fetch.
type ImageOrder struct {
	Name      string `json:"name" maxLength:"64" pattern:"^[a-z0-9][a-z0-9._-]*$"`
	OSType    string `json:"os_type,omitempty" maxLength:"64" doc:"OS type, such as debian. Derived from the image name by default"`
	OSVersion string `json:"os_version,omitempty" maxLength:"64" doc:"OS version, such as 12. Derived from the image name by default"`
	SHA256    string `json:"sha256,omitempty" maxLength:"64" doc:"Expected SHA-256 checksum of the file or the disk image inside it"`
	SHA512    string `json:"sha512,omitempty" maxLength:"128" doc:"Expected SHA-512 checksum of the file"`
	Digest    string `json:"digest,omitempty" maxLength:"64" doc:"Expected image digest, as returned by a previous import"`
	URL       string `json:"url,omitempty" maxLength:"2048" doc:"HTTP or HTTPS URL to download the image from"`
	Sums      string `json:"sums,omitempty" maxLength:"2048" doc:"HTTPS URL of a checksum list that includes the file, or auto to use the list in the same directory"`

	Replace          bool `json:"replace,omitempty" doc:"Replace a different image with this name, and delete its data. Otherwise the import fails with status 409"`
	AllowUnencrypted bool `json:"allow_unencrypted,omitempty" doc:"Confirm that an image that encrypts the OS disk is replaced with one that does not"`
}

// Stated reports whether the expected digest is known.
func (o *ImageOrder) Stated() bool { return o.SHA256 != "" || o.SHA512 != "" || o.Digest != "" }
