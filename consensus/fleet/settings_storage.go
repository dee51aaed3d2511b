package fleet

import "github.com/lpmos/lpmos/agent/wire"

// DataDisks says what some disks of each machine become.
type DataDisks struct {
	// Disks is a rule, or serials, WWNs or paths with commas between them. Without it, all disks that are
	// left are taken.
	Disks string `json:"disks,omitempty"`
	// Count takes only so many of the disks that match.
	Count int            `json:"count,omitempty"`
	RAID  wire.RAIDLevel `json:"raid,omitempty"`
	// Filesystem is ext4 or xfs, and ext4 if it is not given. It is also that of volumes that name none.
	Filesystem string `json:"filesystem,omitempty"`
	// Mount and Volumes exclude each other. Without RAID, each disk is mounted by itself, and {n} in Mount
	// counts them from 1.
	Mount   string       `json:"mount,omitempty"`
	Volumes []DataVolume `json:"volumes,omitempty"`
}

// DataVolume is a logical volume of LVM. It is named after its mount point.
type DataVolume struct {
	Mount string `json:"mount"`
	// Size is such as 200GB or 30%. One volume may leave it out, and gets the rest.
	Size       string `json:"size,omitempty"`
	Filesystem string `json:"filesystem,omitempty"`
}

// OldData is what an install does with the data disks of an earlier one.
type OldData string

// The values are stored.
const (
	KeepData  OldData = "keep"
	EraseData OldData = "erase"
)
