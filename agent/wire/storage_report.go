package wire

// StorageSuffix turns the URL at which a system reports its first boot into the one that takes its
// StorageReport, as JSON, for as long as it is installed.
const StorageSuffix = "/storage"

// StorageReport is what an installed system says of its disks: at every boot, when an array changes, and
// now and then. Each report is complete. Its strings are untrusted.
type StorageReport struct {
	Arrays []ArrayReport `json:"arrays"`
	Mounts []MountReport `json:"mounts"` // the file systems on disks
	// Failed are the data sets that the system could not make or mount.
	Failed []DataFailure `json:"failed,omitempty"`
}

// ArrayReport is an array as /sys/block/md*/md shows it.
type ArrayReport struct {
	Name    string         `json:"name"` // without the host: "root"
	Level   RAIDLevel      `json:"level"`
	Disks   int            `json:"disks"`   // how many members it should have
	Running bool           `json:"running"` // false if it is inactive or broken
	Members []MemberReport `json:"members"` // those that are there
}

// MemberReport is a partition in an array, and its disk.
type MemberReport struct {
	Slot      int         `json:"slot"` // from 0; -1 for a spare, or a member that the kernel has thrown out
	State     MemberState `json:"state"`
	Serial    string      `json:"serial,omitempty"`
	WWN       string      `json:"wwn,omitempty"`
	SizeBytes uint64      `json:"size_bytes"` // of the disk
}

// MemberState says whether an array can rely on a member.
type MemberState string

// The values are stored.
const (
	MemberInSync     MemberState = "in_sync"
	MemberRebuilding MemberState = "rebuilding"
	MemberSpare      MemberState = "spare"
	MemberFaulty     MemberState = "faulty"
	MemberMissing    MemberState = "missing" // in no report: the node concludes it from an empty slot
)

// MountReport is a mounted file system.
type MountReport struct {
	Path  string `json:"path"`
	Array string `json:"array,omitempty"` // that it lies on, directly or through LVM
}

// DataFailure says why a data set is not there.
type DataFailure struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}
