package types

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// StorageLayout is a machine's disks, the arrays on them and where those are mounted, ready to be drawn.
type StorageLayout struct {
	Groups []DiskGroup `json:"groups" doc:"Disk groups, starting with the OS disks"`
}

// DiskGroup is disks that are used together.
type DiskGroup struct {
	Role       string         `json:"role" enum:"system,data,added" doc:"Role of the disk group. The value added indicates an array that LPMOS did not create"`
	Kept       bool           `json:"kept,omitempty" doc:"In a plan, whether the group is kept from a previous install and only mounted"`
	Purpose    string         `json:"purpose" doc:"Role of each disk in the group, such as: part of RAID 1 for /srv"`
	Redundancy string         `json:"redundancy" doc:"Description of how many disk failures the group tolerates when healthy"`
	Disks      []LayoutDisk   `json:"disks"`
	Devices    []LayoutDevice `json:"devices"`
}

// LayoutDisk is a disk of a group.
type LayoutDisk struct {
	ID        string `json:"id,omitempty" doc:"Disk serial number, falling back to the WWN or path. Omitted if unknown or if multiple machines share the layout"`
	WWN       string `json:"wwn,omitempty"`
	Model     string `json:"model,omitempty"`
	SizeBytes uint64 `json:"size_bytes"`
	State     string `json:"state,omitempty" enum:"in_sync,spare,rebuilding,lost" doc:"Worst state of the disk in any array. Omitted until the OS reports disk status"`
}

// LayoutDevice is an array, or else the disks as they are.
type LayoutDevice struct {
	Name      string        `json:"name,omitempty" doc:"Array or volume group name"`
	Kind      string        `json:"kind,omitempty" doc:"Device type, such as RAID 1, LVM, or LVM on RAID 6. Omitted for a plain disk"`
	SizeBytes uint64        `json:"size_bytes,omitempty"`
	State     string        `json:"state,omitempty" enum:"whole,rebuilding,degraded,stopped" doc:"Array state. Omitted until the OS reports disk status"`
	Mounts    []LayoutMount `json:"mounts,omitempty"`
}

// LayoutMount is a file system.
type LayoutMount struct {
	Path       string `json:"path"`
	Filesystem string `json:"filesystem,omitempty"`
	SizeBytes  uint64 `json:"size_bytes,omitempty" doc:"Logical volume size"`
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
