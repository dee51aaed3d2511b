package wire

// Host is what only the running OS knows about a machine. The survey of an install over SSH reads it. It is no part
// of the inventory's hash, and the agent that boots afterwards does not report it.
type Host struct {
	// Storage is nil once that OS has been replaced.
	Storage *HostStorage `json:"storage,omitempty"`
	Network *HostNetwork `json:"network,omitempty"`
	// Relay is the SSH destination, if the install command relays the agent. The node sets it.
	Relay string `json:"relay,omitempty"`
}

// HostStorage says how the running OS uses the disks.
type HostStorage struct {
	Root RootLayout `json:"root" enum:"none,single,mirror,spanned,unknown"`
	// RootSource is the device or dataset that is mounted at /.
	RootSource string `json:"root_source,omitempty"`
	// RootDisks are the disks under /.
	RootDisks []DiskID `json:"root_disks,omitempty"`
	// Dependents are other disks that share an array, a volume group or a file system with one of RootDisks.
	Dependents []DiskID `json:"dependents,omitempty"`
	Mounts     []Mount  `json:"mounts,omitempty"`
	// ConfigDrives hold first-boot data that cloud-init would read, usually that of a hosting provider.
	ConfigDrives []ConfigDrive `json:"config_drives,omitempty"`
}

// ConfigDrive is a disk or an optical drive with a volume that is labeled cidata or config-2.
type ConfigDrive struct {
	Name  string `json:"name"`          // in the running OS, such as sr0
	Label string `json:"label"`         // in lower case
	Disk  DiskID `json:"disk,omitzero"` // zero for an optical drive
}

// ConfigDriveLabel is the label of OpenStack's first-boot data, which cloud-init prefers to a NoCloud seed.
const ConfigDriveLabel = "config-2"

// RootLayout says how / is spread over disks.
type RootLayout string

// The layouts of /.
const (
	RootOnNoDisk  RootLayout = "none"    // in memory or on NFS, as in a rescue system
	RootOnOneDisk RootLayout = "single"  // also through LVM or LUKS
	RootMirrored  RootLayout = "mirror"  // each of its disks has a whole copy
	RootSpanned   RootLayout = "spanned" // striped, concatenated or with parity
	RootUnknown   RootLayout = "unknown" // its disks could not be resolved
)

// Mount is a mounted file system on one partition. One that is on several, as in an array, has a Mount for each.
type Mount struct {
	Path       string `json:"path"`
	Filesystem string `json:"filesystem"` // as mounted, so "ext4" where the partition itself holds "luks"
	Disk       DiskID `json:"disk"`
	Partition  int    `json:"partition,omitempty"` // 0 is the whole disk
}

// MaxMounts is the most that a HostStorage lists.
const MaxMounts = 256

// HostStorage returns how the running OS uses the disks, or nil if that is not known.
func (inv Inventory) HostStorage() *HostStorage {
	if inv.Host == nil {
		return nil
	}
	return inv.Host.Storage
}
