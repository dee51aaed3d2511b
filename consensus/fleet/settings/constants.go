package settings

import "github.com/lpmos/lpmos/agent/wire"

// These are part of the log's meaning, like those in ../log_constants.go.

// Texts and lists.
const (
	maxFirstBootFile = 64 << 10
	maxSSHKey        = 8192
	MaxLabelKey      = 63
	maxEraseDisks    = 256 // names and rules of one erase
	maxSetting       = 256 // bytes of a disk rule or a name pattern
	maxFormList      = 8   // NICs or DNS servers in a network form
)

// The network form.
const (
	maxFormNetworks   = 16
	maxFormRoutes     = 16 // of one network
	minMTU            = 576
	ethernetMTU       = 1500
	maxMTU            = 65535
	maxMetric         = 1<<31 - 1
	furtherDHCPMetric = 2000 // above what netplan, networkd and NetworkManager choose
)

var (
	bondModes    = []string{"active-backup", "802.3ad", "balance-rr", "balance-xor", "balance-tlb", "balance-alb", "broadcast"}
	lacpRates    = []string{"slow", "fast"}
	hashPolicies = []string{"layer2", "layer2+3", "layer3+4", "encap2+3", "encap3+4"}
	hashingModes = []string{"802.3ad", "balance-xor", "balance-tlb", "balance-alb"}
)

// Mirrors and data disks.
const (
	maxDataEntries = 16
	maxDataVolumes = 16   // of one entry
	MaxDataDisks   = 128  // of one entry
	maxDiskList    = 2048 // bytes of an entry's rule or names
	maxMountPoint  = 128
	maxVolumeSize  = 32 // bytes of its text
	maxStorageName = 24 // with "any:" and groupEnding, it fits the 32 bytes of an array's name
	groupEnding    = "-vg"
)

var (
	// FewestDisks is how many disks an array of each level needs.
	FewestDisks = map[wire.RAIDLevel]int{wire.RAID0: 2, wire.RAID1: 2, wire.RAID5: 3, wire.RAID6: 4, wire.RAID10: 4}
	// Data disks cannot be mounted in systemTrees or at varMounts.
	systemTrees = []string{"/bin", "/boot", "/dev", "/efi", "/etc", "/lib", "/lib32", "/lib64", "/proc", "/root", "/run", "/sbin", "/sys", "/tmp", "/usr", "/var/lib/cloud", "/var/lib/dpkg", "/var/lib/rpm", "/var/lib/systemd", "/var/lock", "/var/run", "/var/tmp"}
	varMounts   = []string{"/var", "/var/lib", "/var/log"}
)
