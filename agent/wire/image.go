package wire

import "strings"

// ImageFacts is what was found on an image when it was imported: all that a plan
// has to know of it to say, before anything is approved, whether a machine could
// start it and what becomes of its partitions.
type ImageFacts struct {
	Table      string      `json:"table"` // "gpt" or "mbr"
	Partitions []Partition `json:"partitions"`

	// BIOS and UEFI say which firmware finds a loader on it.
	BIOS bool `json:"bios"`
	UEFI bool `json:"uefi"`

	// Root is the number of the partition that holds the root file system and lies
	// last, so that it can grow; 0 if there is none, and Fixed says why.
	Root  int    `json:"root,omitempty"`
	Fixed string `json:"fixed,omitempty"`

	// NoSeed says why the partition table has no room for the first-boot data.
	NoSeed string `json:"no_seed,omitempty"`

	// Kernel is the release of the kernel that it starts, and Lacks are the drivers of disk controllers and
	// network cards that it has no module for, by the names that the agent's inventory gives them.
	// Lacks is also empty where they could not be listed; see Unchecked.
	Kernel string   `json:"kernel,omitempty"`
	Lacks  []string `json:"lacks,omitempty"`
	OS     string   `json:"os,omitempty"` // PRETTY_NAME of its os-release

	// Version is the FactsVersion of the node that looked at the image. At 0 the fields below are empty.
	Version int `json:"version,omitempty"`

	// Config says what sets up the system at its first boot. ConfigNote is a clause that says why
	// that is nothing or not known, or what else is in doubt.
	Config     Configurer `json:"config,omitempty"`
	ConfigNote string     `json:"config_note,omitempty"`
	// User is the account that gets the SSH keys; empty if there is none or it is not known.
	User string `json:"user,omitempty"`

	// RootOnLVM says that partition Root is a physical volume of LVM.
	RootOnLVM bool `json:"root_on_lvm,omitempty"`

	// Unchecked says why the kernel's drivers could not be listed.
	Unchecked string `json:"unchecked,omitempty"`

	// Mounts says where the system mounts its partitions, as far as its fstab tells.
	Mounts []ImageMount `json:"mounts,omitempty"`
	// Var is the number of a partition for /var that lies last. It grows in place of the root, and Root is 0.
	Var int `json:"var,omitempty"`
	// MirrorReady says that the system starts from arrays over all of Mounts, and that each of those
	// partitions leaves MirrorRoom. Otherwise NoMirror is a clause that says what it lacks.
	MirrorReady bool   `json:"mirror_ready,omitempty"`
	NoMirror    string `json:"no_mirror,omitempty"`
	// Tools are the programs for data disks that the system has, sorted.
	Tools []Tool `json:"tools,omitempty"`

	// Entry is what its loader starts. Otherwise NoEntry is a clause that says why that is not known.
	// They and LoaderSigners are empty below Version 2.
	Entry   *BootEntry `json:"entry,omitempty"`
	NoEntry string     `json:"no_entry,omitempty"`
	// LoaderSigners are the names in the signatures of the loader that UEFI firmware starts, as in
	// BootEntry.Signers. An unsigned loader has none.
	LoaderSigners []string `json:"loader_signers,omitempty"`

	// UUIDs has an entry for each partition. It and the fields below are empty below Version 3.
	UUIDs []VolumeUUIDs `json:"uuids,omitempty"`

	// CPULevel is the level of x86-64 that its first programs are marked as needing, if that is above 1.
	CPULevel int `json:"cpu_level,omitempty"`
	// Drivers are those of Kernel, sorted by name; none if they could not be listed. The API leaves them out.
	Drivers []Driver `json:"drivers,omitempty" hidden:"true"`
	// Initramfs is nil if it could not be found or read.
	Initramfs *Initramfs `json:"initramfs,omitempty"`
	// Preparation is nil if it is not known.
	Preparation *Preparation `json:"preparation,omitempty"`

	// BootChain is set from Version 4 on, even for an image without a UEFI bootloader. The API leaves it out.
	BootChain *BootChain `json:"boot_chain,omitempty" hidden:"true"`
	// PrepareRuns says how the image was prepared, oldest first.
	PrepareRuns []PrepareRun `json:"prepare_runs,omitempty"`

	// Network is set from Version 5 on, even for an image about whose network nothing is known.
	Network *ImageNetwork `json:"network,omitempty"`
}

// WithoutDrivers returns the facts without their one large part. f may be nil.
func (f *ImageFacts) WithoutDrivers() *ImageFacts {
	if f == nil || f.Drivers == nil {
		return f
	}
	small := *f
	small.Drivers = nil
	return &small
}

// Summary returns the facts without the large parts that only the planner reads. f may be nil.
func (f *ImageFacts) Summary() *ImageFacts {
	if f == nil {
		return nil
	}
	small := *f
	small.Drivers = nil
	small.BootChain = nil
	return &small
}

// Initramfs is what a system does before it has mounted its root. Driver.InInitramfs says which drivers it has.
type Initramfs struct {
	GrowsRoot bool `json:"grows_root,omitempty"`
}

// Preparation says what "lpmos image prepare" can do for an image. Each text is its reason to refuse.
type Preparation struct {
	NoPackages string `json:"no_packages,omitempty"`
	NoMetal    string `json:"no_metal,omitempty"`
	NoMirror   string `json:"no_mirror,omitempty"`
	ForMetal   bool   `json:"for_metal,omitempty"` // it has been prepared with --for-metal
}

// PrepareRun is one run of "lpmos image prepare". It never has a script's text or output, which may hold secrets.
type PrepareRun struct {
	Options      []string `json:"options,omitempty"` // flags as typed, such as "--split /home=2GB,nodev"
	Script       string   `json:"script,omitempty"`  // the base name
	ScriptSHA256 string   `json:"script_sha256,omitempty"`
}

// SampleLabel names the first partition of the image for simulated machines. It must not begin with DataPrefix.
const SampleLabel = "lpmos sample"

// IsSample reports whether this is the image for simulated machines, which holds no system. f may be nil.
func (f *ImageFacts) IsSample() bool {
	return f != nil && f.Config == "" && len(f.Partitions) > 0 && f.Partitions[0].Label == SampleLabel
}

// ImageMount is a partition of an image and the place where its system mounts it.
type ImageMount struct {
	Partition int    `json:"partition"` // its number, from 1
	Path      string `json:"path"`
}

// Tool is a program that a system needs to make data disks.
type Tool string

// The values are stored, and are the programs' names.
const (
	ToolLVM   Tool = "lvm"
	ToolMdadm Tool = "mdadm"
	ToolExt4  Tool = "mkfs.ext4"
	ToolXFS   Tool = "mkfs.xfs"
)

// FactsVersion rises when the import learns to find more. Nodes then look at their images again.
const FactsVersion = 5

// Configurer is what gives a system its name, keys and network at its first boot. Empty means not known.
type Configurer string

// The values are stored.
const (
	ConfigCloudInit  Configurer = "cloud-init"       // it reads the seed
	ConfigCoreOS     Configurer = "ignition-coreos"  // Ignition, from the partition "boot"
	ConfigFlatcar    Configurer = "ignition-flatcar" // Ignition, from the partition "OEM"
	ConfigTalos      Configurer = "talos"            // Talos for the platform nocloud, which reads the seed
	ConfigTalosMetal Configurer = "talos-metal"      // Talos for the platform metal, which does not
	ConfigWindows    Configurer = "windows"          // at most cloudbase-init, which reads a part of the seed
	ConfigNone       Configurer = "none"             // nothing that LPMOS can reach
)

// Ignition reports whether the system takes an Ignition file.
func (c Configurer) Ignition() bool { return c == ConfigCoreOS || c == ConfigFlatcar }

// Talos reports whether the system is Talos.
func (c Configurer) Talos() bool { return c == ConfigTalos || c == ConfigTalosMetal }

// Silent reports whether the system takes nothing from LPMOS, and so cannot report that it is up.
func (c Configurer) Silent() bool { return c == ConfigNone || c == ConfigWindows }

// ValidUser reports whether the name of an account can stand in a command line as it is.
func ValidUser(name string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"
	return name != "" && len(name) <= 32 && name[0] != '-' && strings.Trim(name, allowed) == ""
}
