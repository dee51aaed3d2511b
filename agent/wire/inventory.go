package wire

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
)

// Inventory is what an agent found on a machine. Strings come from firmware
// and are untrusted: the node caps and cleans them before it keeps them.
type Inventory struct {
	System         System              `json:"system"`
	Firmware       Firmware            `json:"firmware"`
	CPU            CPU                 `json:"cpu"`
	Memory         Memory              `json:"memory"`
	Disks          []Disk              `json:"disks"`
	NICs           []NIC               `json:"nics"` // see quirks.NICs
	PCI            []PCIDevice         `json:"pci,omitempty"`
	PCILeftOut     int                 `json:"pci_left_out,omitempty"` // how many functions TrimPCI has dropped
	BMC            *BMC                `json:"bmc,omitempty"`
	TPM            *TPM                `json:"tpm,omitempty"`
	Virtualization string              `json:"virtualization,omitempty"` // "kvm", "vmware", ...; empty on bare metal
	BootKeys       []string            `json:"boot_keys,omitempty"`      // names of the signers that Secure Boot trusts
	SeedDrives     []string            `json:"seed_drives,omitempty"`    // optical drives whose medium is labelled cidata
	Detached       []DetachedNamespace `json:"detached,omitempty"`
	Unusable       []string            `json:"unusable,omitempty"`  // fixed disks to which the kernel gives no size, by model and serial; see UnusableDisks
	Hidden         []HiddenStorage     `json:"hidden,omitempty"`    // agents before version 3 do not look
	Truncated      bool                `json:"truncated,omitempty"` // the node dropped entries over its limits
	// SBATLevel is nil unless Secure Boot is on and the machine was booted through shim.
	SBATLevel *SBATLevel `json:"sbat_level,omitempty"`
	// SecureBootKeys is nil unless Secure Boot is on and db could be read. Older agents report only BootKeys.
	SecureBootKeys *SecureBootKeys `json:"secure_boot_keys,omitempty"`
	// Uplink is set unless the agent was netbooted. It is no part of the hash.
	Uplink *Uplink `json:"uplink,omitempty"`
	// Host is set if the machine was read over SSH. It is no part of the hash.
	Host *Host `json:"host,omitempty"`
	// Version says which plans the agent understands: 0 only those without Layout.Grow, 1 none with
	// FirstBoot.Values or a field that is as new, 2 none with PlanDisk.Fallback, 3 none with FirstBoot.Root
	// or Encryption, 4 none with Encryption.Clear, InventoryVersion all current ones.
	// An agent drops the fields that it does not know, so it would get another hash and refuse the plan.
	Version int `json:"version,omitempty"`
}

// InventoryVersion is the version of agents of this build.
const InventoryVersion = 6

// VersionSamples is the first version that reports Disk.Residue.
const VersionSamples = 6

// System identifies the computer as SMBIOS types 1, 2 and 3 give it.
type System struct {
	Vendor        string `json:"vendor,omitempty"`
	Product       string `json:"product,omitempty"`
	Serial        string `json:"serial,omitempty"`
	UUID          string `json:"uuid,omitempty"` // lower case, in the byte order Linux prints
	BoardVendor   string `json:"board_vendor,omitempty"`
	BoardProduct  string `json:"board_product,omitempty"`
	BoardSerial   string `json:"board_serial,omitempty"`
	ChassisSerial string `json:"chassis_serial,omitempty"`
	AssetTag      string `json:"asset_tag,omitempty"`
}

// Firmware is the machine's BIOS or UEFI.
type Firmware struct {
	Mode       string `json:"mode"` // "bios" or "uefi"
	Vendor     string `json:"vendor,omitempty"`
	Version    string `json:"version,omitempty"`
	Date       string `json:"date,omitempty"`
	SecureBoot bool   `json:"secure_boot,omitempty"`
}

// CPU is the processor topology.
type CPU struct {
	Model string `json:"model,omitempty"`
	// Name is set where the kernel names no Model, as on arm64. Unlike Model, it is no part of the hash.
	Name      string   `json:"name,omitempty"`
	Arch      string   `json:"arch,omitempty"` // GOARCH
	Sockets   int      `json:"sockets"`
	Cores     int      `json:"cores"`   // over all sockets
	Threads   int      `json:"threads"` // over all cores
	MHz       int      `json:"mhz,omitempty"`
	Microcode string   `json:"microcode,omitempty"`
	NUMANodes int      `json:"numa_nodes,omitempty"`
	Flags     []string `json:"flags,omitempty"`
}

// Memory is what the machine has, in bytes, and the modules it sits on.
type Memory struct {
	TotalBytes uint64 `json:"total_bytes"`
	DIMMs      []DIMM `json:"dimms,omitempty"` // see quirks.Modules
}

// DIMM is one memory module (SMBIOS type 17).
type DIMM struct {
	Slot         string `json:"slot,omitempty"`
	SizeBytes    uint64 `json:"size_bytes"`
	Type         string `json:"type,omitempty"` // "DDR4", ...
	SpeedMTs     int    `json:"speed_mts,omitempty"`
	Manufacturer string `json:"manufacturer,omitempty"`
	Serial       string `json:"serial,omitempty"`
	Part         string `json:"part,omitempty"`
}

// Disk is a whole block device. Its Name is where the kernel put it this time
// and identifies nothing; WWN, serial and size together do.
type Disk struct {
	Name      string `json:"name"` // "sda": for people reading the machine's console only
	Model     string `json:"model,omitempty"`
	Vendor    string `json:"vendor,omitempty"`
	Serial    string `json:"serial,omitempty"`
	WWN       string `json:"wwn,omitempty"`
	Firmware  string `json:"firmware,omitempty"`
	Transport string `json:"transport,omitempty"` // "nvme", "sata", "sas", "usb", "virtio"
	// Path is where the disk is attached, as /dev/disk/by-path names it on the
	// installed system: "pci-0000:00:1f.2-ata-1".
	Path           string   `json:"path,omitempty"`
	SizeBytes      uint64   `json:"size_bytes"`
	LogicalSector  int      `json:"logical_sector"`  // bytes
	PhysicalSector int      `json:"physical_sector"` // bytes
	Rotational     bool     `json:"rotational"`
	Removable      bool     `json:"removable,omitempty"`
	ReadOnly       bool     `json:"read_only,omitempty"`
	Contents       Contents `json:"contents"`
	// Seeds are the numbers of the partitions that cloud-init would take for first-boot data; 0 is the
	// whole disk. It is no part of Contents, which agents and nodes of different versions compare.
	Seeds []int `json:"seeds,omitempty"`
	// Arrays says which Linux RAID, LVM groups and ZFS pools the disk is part of; see ArraysWithin. Like
	// Seeds, it is no part of Contents.
	Arrays []ArrayPart `json:"arrays,omitempty"`
	// Groups has an entry for each of its volumes in an LVM group or ZFS pool, and is no part of Contents either.
	Groups []Group `json:"groups,omitempty"`
	// UUIDs are those of its volumes, and no part of Contents either. Older agents report none.
	UUIDs []VolumeUUIDs `json:"uuids,omitempty"`
	// RevokedBootloaders are those on the disk that Inventory.SBATLevel revokes. They are no part of Contents.
	RevokedBootloaders []RevokedBootloader `json:"revoked_bootloaders,omitempty"`
	// Residue is set only if Contents is blank, and is no part of it.
	Residue Residue `json:"residue,omitempty"`
	// Erasing is nil if there is nothing to say.
	Erasing *EraseOffer `json:"erasing,omitempty"`
}

// Residue is what samples across a blank disk have shown. From VersionSamples on, "" means that all were zeros.
type Residue string

// The values are stored.
const (
	ResidueFound   Residue = "found"
	ResidueUnknown Residue = "unknown" // the samples could not be read, or not in time
)

// ID returns the identity of the disk. Virtual disks often have neither a serial
// number nor a WWN; the place where they are attached stands in for both.
func (d Disk) ID() DiskID {
	id := DiskID{WWN: d.WWN, Serial: d.Serial, SizeBytes: d.SizeBytes}
	if id.WWN == "" && id.Serial == "" {
		id.Path = d.Path
	}
	return id
}

// DiskID is how a disk is recognised again after names have moved. At least one
// of WWN, Serial and Path is set on a disk that may be approved for writing.
type DiskID struct {
	WWN       string `json:"wwn,omitempty"`
	Serial    string `json:"serial,omitempty"`
	Path      string `json:"path,omitempty"` // only where there is neither of the two
	SizeBytes uint64 `json:"size_bytes"`
}

// Known reports whether the disk can be told from any other of its size.
func (id DiskID) Known() bool { return id.WWN != "" || id.Serial != "" || id.Path != "" }

// String is the identity as people read it: the serial, else the WWN, else the path.
func (id DiskID) String() string { return cmp.Or(id.Serial, id.WWN, id.Path) }

// Contents is what is on a disk now, as far as its first and last sectors and
// the start of each partition tell.
type Contents struct {
	Table      string      `json:"table,omitempty"` // "gpt", "mbr" or empty
	Partitions []Partition `json:"partitions,omitempty"`
	Signatures []string    `json:"signatures,omitempty"` // on the whole disk: "lvm2", "zfs", "md", "luks", "ext4", ...
	OS         string      `json:"os,omitempty"`         // best guess, in words: "Debian 12", "Windows", "unknown Linux"
	Marker     *Marker     `json:"marker,omitempty"`     // left by an earlier LPMOS install
	// Local are the kinds among the signatures and file systems ("lvm2", "md", "zfs") whose volume is
	// entirely on this disk: erasing it harms no other disk. "luks" is among them if LPMOS has made those volumes.
	Local []string `json:"local,omitempty"`
	// NoHead says that there is a table though the first sector is all zeros: an
	// install of ours wipes that first, and a GPT is found without it.
	NoHead     bool   `json:"no_head,omitempty"`
	Unreadable string `json:"unreadable,omitempty"` // why it could not be read
}

// UnknownData is the signature of a disk that starts with unrecognised data.
const UnknownData = "unknown data"

// Blank reports whether nothing was found that writing would destroy.
func (c Contents) Blank() bool {
	return c.Table == "" && len(c.Partitions) == 0 && len(c.Signatures) == 0 && c.Marker == nil && c.Unreadable == ""
}

// Partition is one entry of a partition table.
type Partition struct {
	Number     int    `json:"number"`
	StartBytes uint64 `json:"start_bytes"`
	SizeBytes  uint64 `json:"size_bytes"`
	Type       string `json:"type,omitempty"`       // "EFI system", "Linux", "0x83", a GUID
	Label      string `json:"label,omitempty"`      // GPT name
	Filesystem string `json:"filesystem,omitempty"` // "ext4", "vfat", "ntfs", "xfs", "lvm2", ...
	FSLabel    string `json:"fs_label,omitempty"`
}

// Marker is what the agent leaves on a disk it has installed.
type Marker struct {
	MachineID  string `json:"machine_id"`
	TaskID     string `json:"task_id"`
	Generation uint64 `json:"generation"`
	Image      string `json:"image"` // digest
	// Issued is the grant's issue time (Unix seconds). A grant that is not newer than the install on
	// the disk is used up or too late.
	Issued int64 `json:"issued,omitempty"`
}

// NIC is a network interface.
type NIC struct {
	Name      string `json:"name"`
	MAC       string `json:"mac"` // lower case, colons
	Driver    string `json:"driver,omitempty"`
	Firmware  string `json:"firmware,omitempty"`
	Bus       string `json:"bus,omitempty"`        // PCI address
	USBVendor string `json:"usb_vendor,omitempty"` // four hex digits
	SpeedMbps int    `json:"speed_mbps,omitempty"`
	Link      bool   `json:"link"`
	IP        string `json:"ip,omitempty"`
	Boot      bool   `json:"boot,omitempty"` // the agent talks to the node through it
}

// PCIDevice is one function on the PCI bus.
type PCIDevice struct {
	Address string `json:"address"`
	Vendor  string `json:"vendor"` // four hex digits
	Device  string `json:"device"` // four hex digits
	Class   string `json:"class"`  // six hex digits
	Driver  string `json:"driver,omitempty"`
	// Subsystem is the board's own vendor and device, as 1028:1f47. Only storage and network controllers have it.
	Subsystem string `json:"subsystem,omitempty"`
}

// WithoutDriver returns the storage and network controllers that the agent cannot use. What is attached
// to them is missing from the inventory.
func (inv Inventory) WithoutDriver() []PCIDevice {
	var found []PCIDevice
	for _, d := range inv.PCI {
		if d.Driver == "" && (d.Storage() || d.Network()) {
			found = append(found, d)
		}
	}
	return found
}

// Name is for a controller that WithoutDriver returned: "storage controller 1000:0012 at 0000:00:03.0".
func (d PCIDevice) Name() string {
	kind := "network"
	if d.Storage() {
		kind = "storage"
	}
	return kind + " controller " + d.ID() + " at " + d.Address
}

// Storage reports whether the function is a controller of disks.
func (d PCIDevice) Storage() bool { return strings.HasPrefix(d.Class, "01") }

// Network reports whether the function is a network card.
func (d PCIDevice) Network() bool { return strings.HasPrefix(d.Class, "02") }

// BMC is the management controller, if one is announced.
type BMC struct {
	Interface string `json:"interface,omitempty"` // "kcs", "ssif", ...
	Firmware  string `json:"firmware,omitempty"`
	IP        string `json:"ip,omitempty"`
	MAC       string `json:"mac,omitempty"`
}

// TPM is the trusted platform module.
type TPM struct {
	Version     string `json:"version,omitempty"` // "2.0"
	Description string `json:"description,omitempty"`
}

// Hash names the parts of the inventory that must not change between what a
// person approved and what is erased: who the machine is and which disks and
// cards it has. Order of discovery, kernel names, link state and what is on
// the disks do not take part (contents are in the plan itself).
//
// Agents and nodes of different versions compare it, so it leaves out the BMC's NIC by the frozen lists of device.go.
func (inv Inventory) Hash() string { return inv.hashWith(inv.MACs()) }

// HashWithAllCards is the hash of agents below InventoryVersion 3, and of the nodes that were released with them.
// It differs from Hash only in counting a card that leads to the BMC.
func (inv Inventory) HashWithAllCards() string { return inv.hashWith(inv.AllMACs()) }

func (inv Inventory) hashWith(macs []string) string {
	type identity struct {
		UUID   string
		Serial string
		Board  string
		MACs   []string
		Disks  []DiskID
		Memory uint64
		CPU    string
	}
	id := identity{
		UUID:   plain.ToLower(inv.System.UUID),
		Serial: inv.System.Serial,
		Board:  inv.System.BoardSerial,
		MACs:   macs,
		CPU:    inv.CPU.Model,
	}
	for _, d := range inv.Memory.DIMMs {
		id.Memory += d.SizeBytes
	}
	for _, d := range inv.Disks {
		if !d.Removable {
			// Without the path: nodes that do not know of it yet have to get the same hash.
			id.Disks = append(id.Disks, DiskID{WWN: d.WWN, Serial: d.Serial, SizeBytes: d.SizeBytes})
		}
	}
	// By hand: each kind of value that package slices sorts makes the agent larger by 20 kB.
	for i := range id.Disks {
		for j := i; j > 0 && id.Disks[j].before(id.Disks[j-1]); j-- {
			id.Disks[j], id.Disks[j-1] = id.Disks[j-1], id.Disks[j]
		}
	}
	return hashJSON(id)
}

// before orders disks in the hash.
func (id DiskID) before(other DiskID) bool {
	return cmp.Or(strings.Compare(id.WWN, other.WWN), strings.Compare(id.Serial, other.Serial), cmp.Compare(id.SizeBytes, other.SizeBytes)) < 0
}

// MACs returns the addresses of the machine's own cards, lower case and sorted.
//
// Deprecated: It knows no hardware that was added after log level 5. LPMOS uses quirks.MACs.
func (inv Inventory) MACs() []string { return inv.macsWithout(NIC.LeadsToBMC) }

// AllMACs returns the addresses of all NICs, the BMC's included, in lower case and sorted.
func (inv Inventory) AllMACs() []string {
	return inv.macsWithout(func(NIC) bool { return false })
}

func (inv Inventory) macsWithout(leftOut func(NIC) bool) []string {
	macs := make([]string, 0, len(inv.NICs))
	for _, n := range inv.NICs {
		if n.MAC != "" && !leftOut(n) {
			macs = append(macs, strings.ToLower(n.MAC))
		}
	}
	if len(macs) == 0 {
		return nil // hashes have this as null
	}
	slices.Sort(macs)
	return slices.Compact(macs)
}

// hashJSON is the SHA-256 of the JSON form, in hex. The types given to it hold
// nothing that json.Marshal can refuse.
func hashJSON(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic("wire: cannot hash: " + err.Error())
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}
