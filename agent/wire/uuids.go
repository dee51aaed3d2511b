package wire

// VolumeUUIDs are the identifiers that bootloaders and kernels use to search all disks for a volume. They are in lower
// case. An identifier that is missing or unknown is empty.
type VolumeUUIDs struct {
	Partition int    `json:"partition"`      // its number; 0 is the whole disk
	UUID      string `json:"uuid,omitempty"` // of the file system, also of one inside a member of a Linux RAID
	PartUUID  string `json:"partuuid,omitempty"`
	// Label is that of a file system on the whole disk. Contents has the labels of partitions, and cannot get more fields.
	Label string `json:"label,omitempty"`
}

// MaxVolumeUUIDs is for how many volumes of a disk they are reported.
const MaxVolumeUUIDs = 32
