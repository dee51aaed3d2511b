package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// PartChange is a line of a machine's history.
type PartChange struct {
	fleet.HardwareChange
	Text string `json:"text"`
}

// MissingDisks is the body of POST /machines/{id}/accept-missing-disks.
type MissingDisks struct {
	Disks []wire.DiskID `json:"disks" maxItems:"100" doc:"Removed disks to mark as accounted for. Copy them from the machine's missing_disks field"`
}

// DiskWhereabouts is the answer to GET /disks.
type DiskWhereabouts struct {
	Places []DiskStay `json:"places" doc:"Machines that have contained the disk, most recent first"`
}

// DiskStay is a machine that has, or has had, a disk.
type DiskStay struct {
	MachineID string    `json:"machine_id"`
	Name      string    `json:"name"`
	Gone      bool      `json:"gone,omitempty"`
	At        time.Time `json:"at" doc:"When the machine last reported the disk or, if the disk was removed, first reported it missing"`
	HadData   bool      `json:"had_data,omitempty"`
}
