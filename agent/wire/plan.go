package wire

import (
	"slices"
	"time"
)

// Plan is what would be destroyed and written. People approve a plan, not a
// machine: its hash is what an approval binds, and any difference invalidates it.
type Plan struct {
	MachineID     string     `json:"machine_id"`
	SystemUUID    string     `json:"system_uuid,omitempty"`
	SystemSerial  string     `json:"system_serial,omitempty"`
	MACs          []string   `json:"macs"`
	InventoryHash string     `json:"inventory_hash"`
	Erase         PlanDisk   `json:"erase"`                // the first of Disks
	AlsoErase     []PlanDisk `json:"also_erase,omitempty"` // the rest of Disks
	Untouched     []PlanDisk `json:"untouched"`            // every other disk, named so that people see they stay
	Relabel       []SeedDisk `json:"relabel,omitempty"`    // neither erased nor untouched
	SeedsLeft     []string   `json:"seeds_left,omitempty"` // disks and drives with old first-boot data that is not relabelled
	Erasure       *Erasure   `json:"erasure,omitempty"`    // set if a disk is Emptied
	Storage       *Storage   `json:"storage,omitempty"`    // set for a mirror or data disks
	Image         PlanImage  `json:"image"`
	Layout        Layout     `json:"layout"`
	FirstBoot     FirstBoot  `json:"first_boot"`
	FastBoot      *BootEntry `json:"fast_boot,omitempty"` // set if the agent starts the new system by kexec
	Notes         []string   `json:"notes,omitempty"`     // what else happens to the disk, in sentences
	Warnings      []string   `json:"warnings,omitempty"`  // sentences for the person approving
	Findings      []Finding  `json:"findings,omitempty"`  // what Notes and Warnings say, as data

	// RestartIfSilent lets the node restart the machine once through its BMC if nothing is heard after FastBoot.
	RestartIfSilent bool `json:"restart_if_silent,omitempty"`

	// Encryption is set if, and only if, the image asks for it.
	Encryption *Encryption `json:"encryption,omitempty"`
}

// PlanDisk is a disk with what is on it when the plan was made.
type PlanDisk struct {
	DiskID
	Name          string   `json:"name"`
	Model         string   `json:"model,omitempty"`
	Transport     string   `json:"transport,omitempty"`
	LogicalSector int      `json:"logical_sector"`
	Contents      Contents `json:"contents"`
	// Emptied says of a disk to erase that nothing is written to it afterwards.
	Emptied bool `json:"emptied,omitempty"`
	// Command is how a disk is Emptied.
	Command EraseCommand `json:"command,omitempty"`
	// Fallback is what is done to a disk that does not carry out Command.
	Fallback EraseCommand `json:"fallback,omitempty"`
}

// Allows reports whether the disk may be emptied by the command.
func (d PlanDisk) Allows(c EraseCommand) bool {
	return c == d.Command || (c != "" && c == d.Fallback)
}

// Disks returns the disks that are erased. The first has a field of its own, because agents that know
// no other hash the plan too.
func (p *Plan) Disks() []PlanDisk { return append([]PlanDisk{p.Erase}, p.AlsoErase...) }

// DiskNames returns the serial, or else the WWN or path, of each of Disks.
func (p *Plan) DiskNames() (names []string) {
	for _, d := range p.Disks() {
		names = append(names, d.String())
	}
	return names
}

// LosesData reports whether any of Disks holds something.
func (p *Plan) LosesData() bool {
	return slices.ContainsFunc(p.Disks(), func(d PlanDisk) bool { return !d.Contents.Blank() })
}

// PlanImage names the bytes that are written.
type PlanImage struct {
	Name      string `json:"name"`
	Digest    string `json:"digest"` // of the manifest
	SizeBytes uint64 `json:"size_bytes"`
}

// Layout says how the image is laid out on the disk.
type Layout struct {
	// GrowRoot extends the partition that Grow names to the end of the disk (less the
	// seed partition). In plans without Grow, made before images had facts, that is the
	// image's last partition if its type is Linux.
	GrowRoot bool    `json:"grow_root"`
	Grow     *Growth `json:"grow,omitempty"`
	// GrowVolumes has the first boot grow the physical volume in that partition, and the root on it.
	GrowVolumes bool `json:"grow_volumes,omitempty"`
	// NoSeed says that the image's partition table has no room for the first-boot data: the system is
	// written without it.
	NoSeed bool `json:"no_seed,omitempty"`
	// SeedLast gives the seed partition the highest number. Ignition files ask for the ones after the image's.
	SeedLast bool `json:"seed_last,omitempty"`
	// KeepRoot tells cloud-init not to grow the root. Fence puts an empty partition right behind the image's last,
	// for a system that grows it before it can be told anything. Both need agents of VersionKeepRoot.
	KeepRoot bool `json:"keep_root,omitempty"`
	Fence    bool `json:"fence,omitempty"`
}

// FenceLabel is the GPT name of the partition of Layout.Fence.
const FenceLabel = "LPMOS-FENCE"

// The first Inventory.Version of agents that know Layout.KeepRoot, and of those that give Ignition links with IPv6.
const (
	VersionKeepRoot = 3
	VersionIPv6     = 3
)

// VersionNetworkRepair is the first Inventory.Version of agents whose first-boot data restores the settings that
// cloud-init loses under NetworkManager.
const VersionNetworkRepair = 4

// Growth is a partition that is made larger than it is in the image.
type Growth struct {
	Partition int    `json:"partition"` // its number, from 1
	FromBytes uint64 `json:"from_bytes"`
	ToBytes   uint64 `json:"to_bytes"`
}

// SeedStart is the byte of a disk at which the first-boot data lies, and up to which
// a partition of the image can grow: 7 MiB before the last whole one of the disk, or of
// what its table can address. After it come the install's journal and the backup table.
func SeedStart(diskBytes uint64, table string, sector int) uint64 {
	const mib = 1 << 20
	if table == "mbr" { // 32 bits of sectors
		diskBytes = min(diskBytes, uint64(max(sector, 512))<<32)
	}
	return max(diskBytes/mib, 7)*mib - 7*mib
}

// FirstBoot is what the installed system is told about itself, by a NoCloud
// seed on a partition of its own.
type FirstBoot struct {
	Hostname      string   `json:"hostname,omitempty"`
	SSHKeys       []string `json:"ssh_keys,omitempty"`
	NetworkConfig string   `json:"network_config,omitempty"` // cloud-init network-config, version 2 YAML; empty means DHCP
	UserData      string   `json:"user_data,omitempty"`      // cloud-init user-data as given
	// Values are the variables that the user data refers to, by name: "serial", "labels.rack". One that
	// the machine lacks is left out.
	Values map[string]string `json:"values,omitempty"`

	// System names what reads all this, if that is Ignition or Talos.
	System Configurer `json:"system,omitempty"`
	// Ignition is the partition that gets the Ignition file.
	Ignition *IgnitionPlace `json:"ignition,omitempty"`
	// Links is the network for systems that cannot read NetworkConfig. Without it, DHCP is used.
	Links []Link `json:"links,omitempty"`
	// SSHPorts are where sshd is to listen, if that is not just port 22. They are carried over from a running OS.
	SSHPorts []int `json:"ssh_ports,omitempty"`
	// Root is set if cloud-init must ignore other drives. The agent then writes the first-boot data into this
	// partition too. It needs an agent of VersionConfigDrives.
	Root *IgnitionPlace `json:"root,omitempty"`
}

// VersionConfigDrives is the first Inventory.Version of agents that know FirstBoot.Root.
const VersionConfigDrives = 4

// IgnitionPlace is a partition of the image.
type IgnitionPlace struct {
	Partition  int    `json:"partition"`  // its number, from 1
	Filesystem string `json:"filesystem"` // "ext4", "btrfs" or "xfs"
}

// Hash names the plan. Where the kernel put a disk is left out: the same disk
// under another name is the same plan.
func (p Plan) Hash() string {
	p.Erase.Name = ""
	p.Notes, p.Warnings, p.Findings = nil, nil, nil
	p.AlsoErase, p.Untouched = WithoutNames(p.AlsoErase), WithoutNames(p.Untouched)
	p.Relabel = SeedDisksWithoutNames(p.Relabel)
	return hashJSON(p)
}

// WithoutNames returns a copy of the disks without the names that the kernel gave them.
func WithoutNames(disks []PlanDisk) []PlanDisk {
	out := make([]PlanDisk, len(disks))
	for i, d := range disks {
		d.Name = ""
		out[i] = d
	}
	return out
}

// Grant is the one-use permission to erase that follows from an approval.
type Grant struct {
	TaskID     string `json:"task_id"`
	Generation uint64 `json:"generation"` // of the task; a retry raises it, so an old grant is invalid
	Plan       Plan   `json:"plan"`
	PlanHash   string `json:"plan_hash"`

	// Cluster and Epoch identify the issuer. A grant from another cluster, or from before a restore,
	// is invalid.
	Cluster       string `json:"cluster"`
	Epoch         uint64 `json:"epoch"`
	MachineID     string `json:"machine_id"`
	InventoryHash string `json:"inventory_hash"`
	Issued        int64  `json:"issued"`   // Unix seconds
	Lifetime      int64  `json:"lifetime"` // seconds, by the monotonic clock
	// AgentTime is the ParamAgentTime of the poll that this grant answers. If it is set, Lifetime counts from it, so
	// that the grant is valid even if the node's clock has been set since the machine got its time.
	AgentTime int64 `json:"agent_time,omitempty"`

	// PhoneHome is the URL the installed system reports to from its own disk, and
	// PhoneAlso are those of other nodes, should that one be gone by then.
	PhoneHome string   `json:"phone_home"`
	PhoneAlso []string `json:"phone_also,omitempty"`

	// HostKey asks the agent to give the new OS an SSH host key, and to report it in StatusRequest.HostKey.
	HostKey bool `json:"host_key,omitempty"`

	// Erased is how far an earlier boot came with emptying the plan's disks, under the same approval.
	Erased []DiskErasure `json:"erased,omitempty"`
}

// GrantLife is how long a grant is valid from the moment it is signed. Each poll of a machine gets
// a new one.
const GrantLife = 15 * time.Minute

// SignedGrant is a grant as it travels.
type SignedGrant struct {
	Payload     []byte `json:"payload"`     // the JSON of a Grant
	Signature   []byte `json:"signature"`   // Ed25519, of GrantMessage
	Certificate []byte `json:"certificate"` // DER, of the key that signed
	CA          []byte `json:"ca"`          // DER, of the authority that has certified it
}

// GrantMessage is what is signed for a payload. Its first line keeps the signature from being
// valid for anything else.
func GrantMessage(payload []byte) []byte { return append([]byte("lpmos grant 1\n"), payload...) }
