package types

import (
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/osname"
)

// ImageList is every image, by name.
type ImageList struct {
	Images []Image `json:"images"`
}

// Image is an OS image people can choose.
type Image struct {
	Name        string    `json:"name"`
	OSType      string    `json:"os_type"`
	OSVersion   string    `json:"os_version"`
	Digest      string    `json:"digest"`
	SizeBytes   uint64    `json:"size_bytes"`
	StoredBytes uint64    `json:"stored_bytes"`
	Source      string    `json:"source"`
	CreatedAt   time.Time `json:"created_at"`
	UsedBy      int       `json:"used_by" doc:"Number of open tasks and installed machines that use the image"`
	OlderBuilds int       `json:"older_builds,omitempty" doc:"Number of those machines that run an older build of the image. Only returned by GET /images"`

	SectorBytes int              `json:"sector_bytes,omitempty" doc:"Logical sector size that the image was built for"`
	Arch        string           `json:"arch,omitempty" doc:"CPU architecture as a GOARCH value, such as amd64. Omitted if unknown"`
	Facts       *wire.ImageFacts `json:"facts,omitempty" doc:"Image properties detected during import"`
	Setup       string           `json:"configured_by,omitempty" doc:"Description of the tool that configures the OS at first boot"`
	Login       string           `json:"login,omitempty" doc:"Description of the login user"`
	Mirror      string           `json:"mirror,omitempty" doc:"Text that explains whether the image can be installed on a two-disk mirror (RAID 1)"`
	FastBoot    string           `json:"fast_boot,omitempty" doc:"Text that explains whether the image supports fast boot (kexec)"`
	Copies      *Copies          `json:"copies,omitempty" doc:"Nodes that have a copy of the image. Omitted in the event stream, where cluster frames carry this information"`

	Encrypts bool `json:"encrypts,omitempty" doc:"Whether installs of this image encrypt the OS disk"`

	LacksFirmware []string `json:"lacks_firmware,omitempty" doc:"Drivers in the image that are missing required firmware files"`
	Processor     string   `json:"processor,omitempty" doc:"Required CPU level, such as x86-64-v3. Omitted if there is no requirement"`

	Origin *fleet.ImageOrigin `json:"origin,omitempty" doc:"Catalog source, for images imported from the image catalog"`
}

// System returns the OS that an image installs, by its contents or else its name. It is empty if that is unknown.
func (i Image) System() string {
	if i.Facts != nil && i.Facts.OS != "" {
		return i.Facts.OS
	}
	_, known := osname.RecogniseSystem(i.Name)
	if !known && fleet.ImageName(i.OSType, i.OSVersion) == i.Name {
		return "" // just its name, split
	}
	return strings.TrimSpace(i.OSType + " " + i.OSVersion)
}

// ImageFits says on which machines an image will come back.
type ImageFits struct {
	Image    string     `json:"image"`
	Machines []ImageFit `json:"machines" doc:"Result for each machine. Machines that will not boot are listed first"`
	WhyNone  string     `json:"why_none,omitempty" doc:"Why the filter matched no machines"`
}

// ImageFit is the verdict for one machine.
type ImageFit struct {
	MachineID string `json:"machine_id"`
	Name      string `json:"name"`
	Verdict   string `json:"verdict" enum:"will_come_back,will_not_come_back,could_not_tell"`
	Why       string `json:"why,omitempty" doc:"Why the image will or will not boot on this machine, or why this could not be verified"`
	WayOn     string `json:"way_on,omitempty" doc:"Suggested fix to make the image boot on this machine. The why field also includes this text"`
}
