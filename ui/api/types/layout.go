package types

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// StorageLayout is a machine's disks, the arrays on them and where those are mounted, ready to be drawn.
type StorageLayout struct {
	Groups []DiskGroup `json:"groups" doc:"The system comes first"`
}

// DiskGroup is disks that are used together.
type DiskGroup struct {
	Role       string         `json:"role" enum:"system,data,added" doc:"added: an array that LPMOS has not made"`
	Kept       bool           `json:"kept,omitempty" doc:"In a plan: an earlier install made it, and it is only mounted"`
	Purpose    string         `json:"purpose" doc:"What each of its disks is, such as: part of RAID 1 for /srv"`
	Redundancy string         `json:"redundancy" doc:"How many of its disks may fail while it is whole, in words"`
	Disks      []LayoutDisk   `json:"disks"`
	Devices    []LayoutDevice `json:"devices"`
}

// LayoutDisk is a disk of a group.
type LayoutDisk struct {
	ID        string `json:"id,omitempty" doc:"Serial, or else WWN or path; absent if it is not known, or if several machines share the layout"`
	WWN       string `json:"wwn,omitempty"`
	Model     string `json:"model,omitempty"`
	SizeBytes uint64 `json:"size_bytes"`
	State     string `json:"state,omitempty" enum:"in_sync,spare,rebuilding,lost" doc:"Its worst in any array; absent until the system has reported"`
}

// LayoutDevice is an array, or else the disks as they are.
type LayoutDevice struct {
	Name      string        `json:"name,omitempty" doc:"Of the array or the volume group"`
	Kind      string        `json:"kind,omitempty" doc:"Such as RAID 1, LVM, or LVM on RAID 6; absent for a plain disk"`
	SizeBytes uint64        `json:"size_bytes,omitempty"`
	State     string        `json:"state,omitempty" enum:"whole,rebuilding,degraded,stopped" doc:"Of an array, once the system has reported"`
	Mounts    []LayoutMount `json:"mounts,omitempty"`
}

// LayoutMount is a file system.
type LayoutMount struct {
	Path       string `json:"path"`
	Filesystem string `json:"filesystem,omitempty"`
	SizeBytes  uint64 `json:"size_bytes,omitempty" doc:"Of a logical volume"`
}

func (d LayoutDisk) Is(id wire.DiskID) bool {
	return id.Known() && d.ID == id.String() && d.WWN == id.WWN && d.SizeBytes == id.SizeBytes
}

// Purpose says what a disk is in the layout, or "" if it is not in it. The layout may be nil.
func (l *StorageLayout) Purpose(id wire.DiskID) string {
	if l == nil {
		return ""
	}
	for _, g := range l.Groups {
		if slices.ContainsFunc(g.Disks, func(d LayoutDisk) bool { return d.Is(id) }) {
			return g.Purpose
		}
	}
	return ""
}

// SharedLayout is a layout of a review, with the machines that get it.
type SharedLayout struct {
	MachineIDs []string `json:"machine_ids"`
	StorageLayout
}
