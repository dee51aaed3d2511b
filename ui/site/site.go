// Package site defines the site file, which declares a cluster's machines, presets, images and other objects. It has
// the file's types, reader, writer and JSON Schema. The node validates the contents, in ui/api.
package site

import (
	"fmt"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// The limits of a site, in all of its files together.
const (
	MaxBytes = 16 << 20
	MaxFiles = 5000

	// These count what aliases repeat.
	maxValues    = 1_000_000
	maxTextBytes = 2 * MaxBytes
)

// Site is what the files declare. A kind that is nil is not mentioned, and one that is empty has no
// objects.
//
// Keys are the JSON names, in the order of the fields. The tag site marks a field that is required,
// that only travels to the node (wire), or that may be a plain text instead of a reference (plain).
// The tag list names the field that takes the value if a file gives a list.
type Site struct {
	Policy       *Policy       `json:"policy,omitzero" doc:"Approval and power policy. Omitted settings use their defaults"`
	Images       []Image       `json:"images,omitzero" doc:"OS images available for installs"`
	Presets      []Preset      `json:"presets,omitzero" doc:"Named sets of install settings"`
	Profiles     []Profile     `json:"profiles,omitzero" doc:"Boot profiles, which machines can boot instead of the local disk"`
	Expectations []Expectation `json:"expectations,omitzero" doc:"The hardware that machines should have"`
	Networks     []Network     `json:"networks,omitzero" doc:"DHCP settings that override the nodes' configuration files, and additional relayed networks"`
	BMCNetworks  []BMCNetwork  `json:"bmc_networks,omitzero" doc:"Networks in which LPMOS is allowed to contact BMCs"`
	Webhooks     []Webhook     `json:"webhooks,omitzero" doc:"Webhooks that receive events"`
	Machines     []Machine     `json:"machines,omitzero" doc:"Machine inventory"`
	Pools        []Pool        `json:"pools,omitzero" doc:"Pools of machines available for allocation. An admin must separately approve erasing a pool's disks"`
}

// Policy holds the values that differ from the defaults.
type Policy struct {
	SecondApprover        string `json:"second_approver,omitempty" enum:"cap,always,never" doc:"When a second approver is required"`
	ApprovalCap           *int   `json:"approval_cap,omitempty" doc:"Maximum number of plans that one user can approve within the approval window"`
	ApprovalWindowMinutes *int   `json:"approval_window_minutes,omitempty"`
	ApprovalLifeMinutes   *int   `json:"approval_life_minutes,omitempty" doc:"How long an unused approval stays valid"`
	PowerGapSeconds       *int   `json:"power_gap_seconds,omitempty" doc:"Delay between powering on one machine and the next"`
	SoftOffSeconds        *int   `json:"soft_off_seconds,omitempty" doc:"How long to wait for a graceful shutdown before forcing power off"`
	ConfirmShutdowns      string `json:"confirm_shutdowns,omitempty" enum:"interactive,always" doc:"Whether scripts must also confirm how many machines they shut down"`
	Concerns              string `json:"concerns,omitempty" enum:"warn,refuse" doc:"How to handle an install on failing hardware"`
	KeepTasks             *int   `json:"keep_tasks,omitempty" doc:"Number of finished tasks to keep per machine besides its latest. The default, 0, keeps all"`
}

// Image comes from the catalogue, a URL or a file.
type Image struct {
	Name      string `json:"name" site:"required"`
	Catalog   string `json:"catalog,omitempty" doc:"Name of the image catalog entry"`
	Build     string `json:"build,omitempty" doc:"Catalog build. If omitted, the cluster keeps its current build, or downloads the latest if it has none"`
	URL       string `json:"url,omitempty" doc:"URL from which the node downloads the image"`
	File      string `json:"file,omitempty" doc:"Path of the image to upload, relative to this file"`
	SHA256    string `json:"sha256,omitempty" doc:"Upstream SHA-256 checksum of the file"`
	SHA512    string `json:"sha512,omitempty" doc:"Upstream SHA-512 checksum of the file"`
	Digest    string `json:"digest,omitempty" doc:"Image digest, as shown by lpmos image show"`
	OSType    string `json:"os_type,omitempty" doc:"OS type. Derived from the name if omitted"`
	OSVersion string `json:"os_version,omitempty" doc:"OS version. Derived from the name if omitted"`
}

// Preset is a named set of install settings.
type Preset struct {
	Name    string `json:"name" site:"required"`
	Default bool   `json:"default,omitempty" doc:"Marks the default preset, whose SSH keys are used for installs that specify none"`
	fleet.Settings
	UserDataFrom *Reference `json:"user_data_from,omitempty" list:"UserDataParts" doc:"File or environment variable to read the user data from. Use instead of the user_data field if the user data contains secrets. In a site file, a list combines several"`

	NetworkConfigFrom *Reference `json:"network_config_from,omitempty" doc:"File or environment variable to read the network file from. Use instead of the network_config field if the file contains secrets"`

	UserDataParts []Reference `json:"user_data_parts,omitempty" site:"wire" doc:"Sources to combine into the user data, in order. A list in a site file's user_data_from is sent here"`
}

// Profile is something that a machine can boot.
type Profile struct {
	Name    string   `json:"name" site:"required"`
	Kind    string   `json:"kind" site:"required" enum:"kernel,script,program,loader"`
	Text    string   `json:"text,omitempty" doc:"One-line description"`
	Erases  *bool    `json:"erases,omitempty" doc:"Whether the profile may write to disks and therefore requires approval. Defaults to true"`
	Kernel  *File    `json:"kernel,omitempty"`
	Initrds []File   `json:"initrds,omitempty"`
	BIOS    *File    `json:"bios,omitempty" doc:"Boot program for BIOS machines"`
	UEFI    *File    `json:"uefi,omitempty" doc:"Boot program for UEFI machines"`
	Files   []File   `json:"files,omitempty" doc:"Files that the templates refer to"`
	Args    string   `json:"args,omitempty" doc:"Command line template"`
	Script  string   `json:"script,omitempty" doc:"iPXE script template"`
	Answers []Answer `json:"answers,omitempty" doc:"Answer file templates, rendered for each machine"`

	ArgsFrom   *Reference `json:"args_from,omitempty" doc:"File or environment variable to read the command line from. Use instead of the args field if it contains secrets"`
	ScriptFrom *Reference `json:"script_from,omitempty" doc:"File or environment variable to read the iPXE script from. Use instead of the script field if it contains secrets"`
}

// File is a file of a profile.
type File struct {
	File   string `json:"file" site:"required" doc:"Path relative to this file. It does not have to exist if the cluster already has a file with this digest"`
	Name   string `json:"name,omitempty" doc:"Name used in templates. Defaults to the base name of the path"`
	Digest string `json:"digest,omitempty" doc:"File digest, as shown by lpmos profile show"`

	SizeBytes uint64 `json:"size_bytes,omitempty" site:"wire"` // 0 if the client does not have the file
	Uploaded  bool   `json:"uploaded,omitempty" site:"wire"`
}

// Answer is an answer file of a profile.
type Answer struct {
	Name     string     `json:"name" site:"required"`
	Text     string     `json:"text,omitempty"`
	TextFrom *Reference `json:"text_from,omitempty" doc:"File or environment variable to read the answer file from. Use instead of the text field if the answer file contains secrets"`
}

// Expectation is the hardware that some machines should have.
type Expectation struct {
	Name   string `json:"name" site:"required"`
	Select string `json:"select" site:"required" doc:"Filter that selects the machines to check"`
	Expect string `json:"expect" site:"required" doc:"Hardware filter that each selected machine must match"`
}

// Pool is a pool of machines.
type Pool struct {
	Name         string   `json:"name" site:"required"`
	Erase        string   `json:"method,omitempty" enum:"clear,purge" doc:"How machines are erased between allocations. Defaults to clear"`
	LongestHours *int     `json:"longest_hours,omitempty" doc:"Maximum number of hours until an allocation expires"`
	Machines     []string `json:"machines,omitempty" doc:"Names of the machines in the pool"`
}

// BMCNetwork is a network of BMCs, with the account of those that have none of their own.
type BMCNetwork struct {
	Network  string     `json:"network" site:"required" doc:"Network in CIDR notation, such as 10.0.9.0/24"`
	User     string     `json:"user,omitempty"`
	Password *Reference `json:"password,omitempty"`
}

// Webhook is a URL that is told about changes.
type Webhook struct {
	Name   string     `json:"name" site:"required"`
	URL    *Reference `json:"url" site:"required,plain" doc:"Webhook URL. Use a file or env reference if the URL contains a token"`
	Secret *Reference `json:"secret,omitempty" doc:"Signing secret: whsec_ followed by 32 bytes in base64"`
	Events []string   `json:"events,omitempty" doc:"Events to send. Defaults to all events"`
}

// Machine is the record of a machine.
type Machine struct {
	Name         string            `json:"name" site:"required"`
	MACs         []string          `json:"macs,omitempty" doc:"MAC addresses of the machine. The static IP address is assigned to the first MAC address"`
	Serial       string            `json:"serial,omitempty"`
	Address      string            `json:"address,omitempty" doc:"Static IP address, such as 10.0.0.5 or 10.0.0.5/24"`
	Gateway      string            `json:"gateway,omitempty"`
	DNS          []string          `json:"dns,omitempty"`
	DHCP         map[string]string `json:"dhcp,omitempty" doc:"DHCP options for this machine"`
	Preset       string            `json:"preset,omitempty" doc:"Preset used for reinstalls"`
	Disk         string            `json:"disk,omitempty" doc:"OS disk: a serial number, a path or a rule"`
	Protected    bool              `json:"protected,omitempty" doc:"Prevents the machine from being erased or removed"`
	OutOfService string            `json:"out_of_service,omitempty" doc:"Reason why the machine is out of service. Installs are blocked while it is set"`
	Labels       map[string]string `json:"labels,omitempty"`
	BMC          string            `json:"bmc,omitempty" doc:"BMC address, or wol for Wake-on-LAN"`
	BMCUser      string            `json:"bmc_user,omitempty"`
	BMCPassword  *Reference        `json:"bmc_password,omitempty"`
	BootsBy      string            `json:"boots_by,omitempty" doc:"Boot method: network, virtual-media (the BMC mounts a boot ISO), or disk (like network, but boots the agent only on request)"`
	Address6     string            `json:"address6,omitempty" doc:"Static IPv6 address, with or without a prefix length"`
	Gateway6     string            `json:"gateway6,omitempty"`
	Region       string            `json:"region,omitempty" doc:"Region. If empty, it is derived from the machine's IP address"`
	BondMACs     string            `json:"bond_macs,omitempty" doc:"The MACs of NICs that share one DHCP address, separated by spaces or commas; a semicolon starts another bond"`
	Bootloader   string            `json:"bootloader,omitempty" doc:"Bootloader for network boots: auto, ipxe, ipxe-2019, ipxe-drivers or shim"`
	Note         string            `json:"note,omitempty"`

	OtherAddresses map[string]string `json:"other_addresses,omitempty" doc:"IPv4 addresses of additional NICs, by MAC address. If none are listed, existing addresses are kept. An empty value removes an address"`
}

// Reference says where a secret is.
type Reference struct {
	File string `json:"file,omitempty" doc:"Path of a file that contains the value, relative to this file"`
	Env  string `json:"env,omitempty" doc:"Environment variable that contains the value"`

	// Value is empty if the secret is not at hand.
	Value string `json:"value,omitempty" site:"wire"`
}

// String says where the secret is, and never what it is.
func (r Reference) String() string {
	if r.Env != "" {
		return "the variable " + r.Env
	}
	return "the file " + r.File
}

// GoString is String.
func (r Reference) GoString() string { return r.String() }

// StoredName is what the profile calls the file.
func (f File) StoredName() string {
	if f.Name != "" {
		return f.Name
	}
	return f.File[strings.LastIndex(f.File, "/")+1:]
}

// PlacedFile is a file of a profile with its path in the profile, such as initrds[0].
type PlacedFile struct {
	*File
	Path string
}

// AllFiles lists the files that a profile is made of.
func (p *Profile) AllFiles() (all []PlacedFile) {
	for _, f := range []PlacedFile{{p.Kernel, "kernel"}, {p.BIOS, "bios"}, {p.UEFI, "uefi"}} {
		if f.File != nil {
			all = append(all, f)
		}
	}
	for i := range p.Initrds {
		all = append(all, PlacedFile{&p.Initrds[i], Item("initrds", i)})
	}
	for i := range p.Files {
		all = append(all, PlacedFile{&p.Files[i], Item("files", i)})
	}
	return all
}

// Item is the path of an item of a list. Paths such as machines[3].address name the parts of a site.
func Item(list string, index int) string { return fmt.Sprintf("%s[%d]", list, index) }
