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
	// Facts is nil for an image imported below LevelRacks.
	Facts     *wire.ImageFacts `json:"facts,omitempty"`
	CreatedAt time.Time        `json:"created_at"`
}
