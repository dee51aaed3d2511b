package wire

// Storage is what an install builds beyond a system on one disk.
type Storage struct {
	Mirror *Mirror   `json:"mirror,omitempty"`
	Data   []DataSet `json:"data,omitempty"`
}

// Mirror puts the system on two disks: Plan.Erase, and one of Plan.AlsoErase. They are members 0 and 1 of
// every array.
type Mirror struct {
	Second DiskID `json:"second"`
	// BySystem says that the system makes the arrays at its first boot. The second disk is then only wiped.
	BySystem bool          `json:"by_system,omitempty"`
	Arrays   []SystemArray `json:"arrays"`
	// Devices are udev's names for the two disks, and BIOSBoot says that each gets a BIOS boot partition.
	// Both are for BySystem only.
	Devices  []string `json:"devices,omitempty"`
	BIOSBoot bool     `json:"bios_boot,omitempty"`
}

// What Fedora CoreOS expects of its mirror: the names of the two Arrays, in their order, and the size of each ESP.
const (
	CoreOSBoot     = "md-boot"
	CoreOSRoot     = "md-root"
	CoreOSESPBytes = 127 << 20
)

// SystemArray is a RAID 1 over the same partition of both disks.
type SystemArray struct {
	Name      string `json:"name"`      // under /dev/md: "root", "esp", "boot", "var"
	Partition int    `json:"partition"` // its number in the image, from 1
	Mount     string `json:"mount,omitempty"`
	SizeBytes uint64 `json:"size_bytes"` // of the partition on the disk
}

// MirrorRoom is how much of its end a mirrored partition leaves to the array's superblock and bitmap. The
// array has a whole number of MiB, without the last.
const MirrorRoom = 2 << 20

// MirrorMark is the file by which a system says that it was made ready for a mirror.
const MirrorMark = "/etc/lpmos/mirror-ready"

// DataSet is one or more disks that become one device for data: a partition, an array, or a volume group
// on either. The agent makes one partition on each disk, and the system does the rest at its first boot.
type DataSet struct {
	// Name is that of the array and of the volume group: "srv". See PartitionName.
	Name string `json:"name"`
	// Kept says that an earlier install made it. Its disks are among Plan.Untouched, and it is only mounted.
	// Otherwise they are among Plan.AlsoErase.
	Kept    bool         `json:"kept,omitempty"`
	Parts   []DataPart   `json:"parts"` // in the order of the array's members
	RAID    RAIDLevel    `json:"raid,omitempty"`
	Volumes []DataVolume `json:"volumes"`
	// SizeBytes is about what the volumes can hold together.
	SizeBytes uint64 `json:"size_bytes"`
}

// DataPrefix begins the GPT name of every data partition.
const DataPrefix = "lpmos-"

// PartitionName is the GPT name of the set's partitions, by which a later install finds them.
func (s DataSet) PartitionName() string { return DataPrefix + s.Name }

// UsesLVM reports whether the volumes are logical volumes. Otherwise there is one, on the whole device.
func (s DataSet) UsesLVM() bool { return len(s.Volumes) > 0 && s.Volumes[0].Name != "" }

// DataPart is the partition of one disk in a DataSet. It has number 1 and begins at DataStart.
type DataPart struct {
	Disk      DiskID `json:"disk"`
	SizeBytes uint64 `json:"size_bytes"`
	// GUID is what the system finds the partition by. The agent fills it in, so it is in no plan.
	GUID string `json:"-"`
}

// DataStart is the byte at which a data partition begins.
const DataStart = 1 << 20

// DataRoom is the largest data partition that a disk takes. The end stays free, as on a system disk.
func DataRoom(diskBytes uint64) uint64 {
	return max(SeedStart(diskBytes, "gpt", 0), DataStart) - DataStart
}

// DataVolume is a file system.
type DataVolume struct {
	Name       string `json:"name,omitempty"`       // of its logical volume
	SizeBytes  uint64 `json:"size_bytes,omitempty"` // whole MiB; 0 takes what the others leave
	Filesystem string `json:"filesystem"`           // "ext4" or "xfs"
	Mount      string `json:"mount"`
}

// RAIDLevel is a level of Linux RAID, as the kernel names it. Empty means no array.
type RAIDLevel string

// The values are stored.
const (
	RAID0  RAIDLevel = "raid0"
	RAID1  RAIDLevel = "raid1"
	RAID5  RAIDLevel = "raid5"
	RAID6  RAIDLevel = "raid6"
	RAID10 RAIDLevel = "raid10"
)
