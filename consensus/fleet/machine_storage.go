package fleet

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// Storage is the arrays and data disks of an installed system, and what it has last said of them.
type Storage struct {
	Planned wire.Storage `json:"planned"`
	// Arrays begin as planned, and follow the reports. They include those that the system's owner has added.
	Arrays []Array `json:"arrays,omitempty"`
	// Faults are sentences about what is not as planned, other than an array's members.
	Faults []string `json:"faults,omitempty"`
	// ChangedAt is when a report last said something new. It is zero before the first.
	ChangedAt time.Time `json:"changed_at,omitzero"`
}

// Array is a Linux RAID of an installed system.
type Array struct {
	Name    string         `json:"name"`
	Level   wire.RAIDLevel `json:"level"`
	Stopped bool           `json:"stopped,omitempty"`
	Members []ArrayMember  `json:"members"` // by slot
}

// ArrayMember is the disk in a slot of an array, or the one that was there last.
type ArrayMember struct {
	Disk  wire.DiskID      `json:"disk"`
	State wire.MemberState `json:"state,omitempty"` // empty before the first report
}
