package fleet

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// Image is an OS image people can choose by name. Its bytes are chunks in the
// nodes' image stores; the digest names the manifest that lists them.
type Image struct {
	Name      string `json:"name"` // "debian-12"
	OSType    string `json:"os_type"`
	OSVersion string `json:"os_version,omitempty"`
	Digest    string `json:"digest"`
	SizeBytes uint64 `json:"size_bytes"`
	Stored    uint64 `json:"stored_bytes"` // of non-zero chunks, compressed
	Sector    int    `json:"sector_bytes"`
	Arch      string `json:"arch,omitempty"` // GOARCH that it is for; empty when it does not say
	Source    string `json:"source,omitempty"`
	// Checksum is the SHA-256 or SHA-512 that its file was required to have.
	Checksum string `json:"checksum,omitempty"`
	// Facts is nil for an image imported below LevelRacks.
	Facts     *wire.ImageFacts `json:"facts,omitempty"`
	CreatedAt time.Time        `json:"created_at"`
	// Origin is nil unless it came from the catalogue.
	Origin *ImageOrigin `json:"origin,omitempty"`
}

// ImageOrigin is the build that an image from the catalogue is, and how far that is proven.
type ImageOrigin struct {
	Entry      string `json:"entry" doc:"Name in the image catalog"`
	Build      string `json:"build" doc:"Upstream build number"`
	Verified   string `json:"verified" doc:"Signature and checksum verification performed when the image was downloaded"`
	Unverified string `json:"unverified" doc:"What could not be verified when the image was downloaded, such as its authenticity"`
}

// System says what sets up the image's system; "" if that is not known. img may be nil.
func (img *Image) System() wire.Configurer {
	if img == nil || img.Facts == nil {
		return ""
	}
	return img.Facts.Config
}
