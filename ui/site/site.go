// Package site is the file in which people keep a cluster's machines, presets, images and the rest:
// its types, how it is read and written, and its JSON Schema. What a site may say is judged by the
// node, in ui/api.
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
type Site struct {
	Policy       *Policy       `json:"policy,omitzero" doc:"Who may approve how much. What is left out has its default"`
	Images       []Image       `json:"images,omitzero" doc:"The systems that can be installed"`
	Presets      []Preset      `json:"presets,omitzero" doc:"Named sets of install settings"`
	Profiles     []Profile     `json:"profiles,omitzero" doc:"What machines can boot in place of their disks"`
	Expectations []Expectation `json:"expectations,omitzero" doc:"The hardware that machines should have"`
	Networks     []Network     `json:"networks,omitzero" doc:"DHCP settings that override the nodes' configuration files, and added relayed networks"`
	BMCNetworks  []BMCNetwork  `json:"bmc_networks,omitzero" doc:"The networks in which BMCs may be contacted"`
	Webhooks     []Webhook     `json:"webhooks,omitzero" doc:"The URLs that are told about changes"`
	Machines     []Machine     `json:"machines,omitzero" doc:"The records of the machines"`
	Pools        []Pool        `json:"pools,omitzero" doc:"The machines that are handed out. Applying them approves nothing"`
}

// Policy holds the values that differ from the defaults.
type Policy struct {
	SecondApprover        string `json:"second_approver,omitempty" enum:"cap,always,never" doc:"When a second person has to approve"`
	ApprovalCap           *int   `json:"approval_cap,omitempty" doc:"How many plans one person may approve within the window"`
	ApprovalWindowMinutes *int   `json:"approval_window_minutes,omitempty"`
	ApprovalLifeMinutes   *int   `json:"approval_life_minutes,omitempty" doc:"How long an unused approval stays valid"`
	PowerGapSeconds       *int   `json:"power_gap_seconds,omitempty" doc:"Between two machines being powered on"`
	SoftOffSeconds        *int   `json:"soft_off_seconds,omitempty" doc:"How long a system has to shut down before its power is cut"`
	ConfirmShutdowns      string `json:"confirm_shutdowns,omitempty" enum:"interactive,always" doc:"Whether programs, too, have to count the machines that they shut down"`
	Concerns              string `json:"concerns,omitempty" enum:"warn,refuse" doc:"What becomes of an install that is likely to go wrong, such as one on a bad machine"`
}

// Image comes from the catalogue, a URL or a file.
type Image struct {
	Name      string `json:"name" site:"required"`
	Catalog   string `json:"catalog,omitempty" doc:"Its name in the catalogue"`
	Build     string `json:"build,omitempty" doc:"The catalogue's build. Without it, the cluster keeps the one that it has, or fetches the newest"`
	URL       string `json:"url,omitempty" doc:"Where the node downloads it"`
	File      string `json:"file,omitempty" doc:"A file to upload, relative to this one"`
	SHA256    string `json:"sha256,omitempty" doc:"The publisher's checksum of the file"`
	SHA512    string `json:"sha512,omitempty" doc:"The publisher's checksum of the file"`
	Digest    string `json:"digest,omitempty" doc:"The digest of the disk, as lpmos image show prints it"`
	OSType    string `json:"os_type,omitempty" doc:"Derived from the name if absent"`
	OSVersion string `json:"os_version,omitempty" doc:"Derived from the name if absent"`
}

// Preset is a named set of install settings.
type Preset struct {
	Name    string `json:"name" site:"required"`
	Default bool   `json:"default,omitempty" doc:"Its SSH keys go to installs that have none"`
	fleet.Settings
	UserDataFrom *Reference `json:"user_data_from,omitempty" doc:"In place of user_data, for user data that holds secrets"`
}

// Profile is something that a machine can boot.
type Profile struct {
	Name    string   `json:"name" site:"required"`
	Kind    string   `json:"kind" site:"required" enum:"kernel,script,program,loader"`
	Text    string   `json:"text,omitempty" doc:"A description of one line"`
	Erases  *bool    `json:"erases,omitempty" doc:"Whether it may write to a disk, and so needs an approval; true if absent"`
	Kernel  *File    `json:"kernel,omitempty"`
	Initrds []File   `json:"initrds,omitempty"`
	BIOS    *File    `json:"bios,omitempty" doc:"The program for BIOS"`
	UEFI    *File    `json:"uefi,omitempty" doc:"The program for UEFI"`
	Files   []File   `json:"files,omitempty" doc:"Files that the templates refer to"`
	Args    string   `json:"args,omitempty" doc:"The template of the command line"`
	Script  string   `json:"script,omitempty" doc:"The template of an iPXE script"`
	Answers []Answer `json:"answers,omitempty" doc:"Templates that are filled in for each machine"`
}

// File is a file of a profile.
type File struct {
	File   string `json:"file" site:"required" doc:"Its path, relative to this file. It may be missing if the cluster has the digest"`
	Name   string `json:"name,omitempty" doc:"What templates call it; the last part of the path if absent"`
	Digest string `json:"digest,omitempty" doc:"As lpmos profile show prints it"`

	SizeBytes uint64 `json:"size_bytes,omitempty" site:"wire"` // 0 if the client does not have the file
	Uploaded  bool   `json:"uploaded,omitempty" site:"wire"`
}

// Answer is an answer file of a profile.
type Answer struct {
	Name     string     `json:"name" site:"required"`
	Text     string     `json:"text,omitempty"`
	TextFrom *Reference `json:"text_from,omitempty" doc:"In place of text, for answers that hold secrets"`
}

// Expectation is the hardware that some machines should have.
type Expectation struct {
	Name   string `json:"name" site:"required"`
	Select string `json:"select" site:"required" doc:"A filter for the machines that it is about"`
	Expect string `json:"expect" site:"required" doc:"A filter that each of them has to match"`
}

// Pool is a pool of machines.
type Pool struct {
	Name         string   `json:"name" site:"required"`
	Erase        string   `json:"method,omitempty" enum:"clear,purge" doc:"How machines are erased between holders; clear if absent"`
	LongestHours *int     `json:"longest_hours,omitempty" doc:"How far ahead the end of an allocation may lie"`
	Machines     []string `json:"machines,omitempty" doc:"Their names"`
}

// BMCNetwork is a network of BMCs, with the account of those that have none of their own.
type BMCNetwork struct {
	Network  string     `json:"network" site:"required" doc:"Such as 10.0.9.0/24"`
	User     string     `json:"user,omitempty"`
	Password *Reference `json:"password,omitempty"`
}

// Webhook is a URL that is told about changes.
type Webhook struct {
	Name   string     `json:"name" site:"required"`
	URL    *Reference `json:"url" site:"required,plain" doc:"A reference, or the URL itself if it holds no token"`
	Secret *Reference `json:"secret,omitempty" doc:"Signs the requests: whsec_ and 32 bytes in base64"`
	Events []string   `json:"events,omitempty" doc:"What it is sent; everything if absent"`
}

// Machine is the record of a machine.
type Machine struct {
	Name         string            `json:"name" site:"required"`
	MACs         []string          `json:"macs,omitempty" doc:"The address belongs to the first"`
	Serial       string            `json:"serial,omitempty"`
	Address      string            `json:"address,omitempty" doc:"10.0.0.5 or 10.0.0.5/24"`
	Gateway      string            `json:"gateway,omitempty"`
	DNS          []string          `json:"dns,omitempty"`
	DHCP         map[string]string `json:"dhcp,omitempty" doc:"Its own DHCP options"`
	Preset       string            `json:"preset,omitempty" doc:"What a reinstall uses"`
	Disk         string            `json:"disk,omitempty" doc:"The disk to install on: a serial, a path or a rule"`
	Protected    bool              `json:"protected,omitempty" doc:"It cannot be erased or forgotten"`
	OutOfService string            `json:"out_of_service,omitempty" doc:"The reason; nothing is installed while there is one"`
	Labels       map[string]string `json:"labels,omitempty"`
	BMC          string            `json:"bmc,omitempty" doc:"The address of its BMC, or wol"`
	BMCUser      string            `json:"bmc_user,omitempty"`
	BMCPassword  *Reference        `json:"bmc_password,omitempty"`
	BootsBy      string            `json:"boots_by,omitempty" doc:"network, virtual-media (its BMC inserts the agent), or disk (as network, but it starts the agent only when asked)"`
	Address6     string            `json:"address6,omitempty" doc:"Its static IPv6 address, with or without a prefix length"`
	Gateway6     string            `json:"gateway6,omitempty"`
	Region       string            `json:"region,omitempty" doc:"Its region. If empty, the region follows its address"`
	BondMACs     string            `json:"bond_macs,omitempty" doc:"The MACs of NICs that share one DHCP address, separated by spaces or commas; a semicolon starts another bond"`
	Note         string            `json:"note,omitempty"`

	OtherAddresses map[string]string `json:"other_addresses,omitempty" doc:"The IPv4 addresses of further NICs, by MAC. If none is listed, the machine keeps those that it has; an empty value removes one"`
}

// Reference says where a secret is.
type Reference struct {
	File string `json:"file,omitempty" doc:"A file that holds it, relative to this one"`
	Env  string `json:"env,omitempty" doc:"An environment variable that holds it"`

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
