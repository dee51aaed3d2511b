package wire

// Group says that a volume of a disk belongs to an LVM volume group or a ZFS pool. Unlike an ArrayPart, it has the
// identifiers that installers go by, also for a group that other machines depend on.
type Group struct {
	Kind string `json:"kind"` // "lvm2" or "zfs"
	// ID and Name are empty if the group's metadata cannot be read.
	ID   string `json:"id,omitempty"`
	Name string `json:"name,omitempty"`
	// Volumes is the number of physical volumes of an LVM group, or 0 if that is unknown.
	Volumes int `json:"volumes,omitempty"`
	// Array is the ArrayPart.Array of a Linux RAID, if the volume is inside it and so on all of its members.
	Array string `json:"array,omitempty"`
}

// MaxGroups is how many groups are reported for one disk.
const MaxGroups = 16
