package settings

import "github.com/lpmos/lpmos/agent/wire"

// DataDisks says what some disks of each machine become.
type DataDisks struct {
	// Disks is a rule, or serials, WWNs or paths with commas between them. Without it, all disks that are
	// left are taken.
	Disks string `json:"disks,omitempty" doc:"Disk rule, or comma-separated serial numbers, WWNs or paths. Defaults to all remaining disks"`
	// Count takes only so many of the disks that match.
	Count int            `json:"count,omitempty" doc:"Number of matching disks to use. Defaults to all"`
	RAID  wire.RAIDLevel `json:"raid,omitempty" enum:"raid0,raid1,raid5,raid6,raid10" doc:"RAID level. Omit for no RAID"`
	// Filesystem is ext4 or xfs, and ext4 if it is not given. It is also that of volumes that name none.
	Filesystem string `json:"filesystem,omitempty" enum:"ext4,xfs" doc:"Filesystem type. Defaults to ext4"`
	// Mount and Volumes exclude each other. Without RAID, each disk is mounted by itself, and {n} in Mount
	// counts them from 1.
	Mount   string       `json:"mount,omitempty" doc:"Mount point. Without RAID, a path that contains {n}, such as /data/{n}, mounts each disk separately, numbered from 1"`
	Volumes []DataVolume `json:"volumes,omitempty" doc:"LVM logical volumes to create on the disks. Alternative to the mount field"`
}

// DataVolume is a logical volume of LVM. It is named after its mount point.
type DataVolume struct {
	Mount string `json:"mount"`
	// Size is such as 200GB or 30%. One volume may leave it out, and gets the rest.
	Size       string `json:"size,omitempty" doc:"Volume size, such as 200GB or 30%. One volume can omit the size to use the remaining space"`
	Filesystem string `json:"filesystem,omitempty" enum:"ext4,xfs" doc:"Filesystem type. Defaults to the filesystem of the data disk set"`
}

// OldData is what an install does with the data disks of an earlier one.
type OldData string

// The values are stored.
const (
	KeepData  OldData = "keep"
	EraseData OldData = "erase"
)
