package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/filter"
)

// Answer resolves an ID conflict: the body of POST /machines/{id}/settle.
type Answer struct {
	Accept bool `json:"accept" doc:"true: it is the same machine with replaced parts; false: they are two machines"`
}

// MachineList is a part of the list of machines, in the order they were first seen.
type MachineList struct {
	Machines   []Machine `json:"machines"`
	NextCursor string    `json:"next_cursor,omitempty" doc:"Pass as cursor to get the next page; absent on the last page"`
	WhyNone    string    `json:"why_none,omitempty" doc:"Why the filter in select matches no machine, in a sentence"`
}

// Machine is a machine as people and scripts see it.
type Machine struct {
	ID          string             `json:"id"`
	Name        string             `json:"name"`
	RegionID    string             `json:"region_id"`
	IDs         fleet.IDs          `json:"ids"`
	Addresses   map[string]string  `json:"addresses" doc:"IPv4 addresses by MAC"`
	Assigned    map[string]string  `json:"assigned,omitempty" doc:"The addresses of its record that are served, by MAC; they take precedence"`
	Phase       Phase              `json:"phase"`
	PhaseText   string             `json:"phase_text"`
	Actions     []string           `json:"actions"`
	TaskID      string             `json:"task_id" doc:"Its open task, or else its last one"`
	Installed   *fleet.Installed   `json:"installed"`
	Erased      *Erased            `json:"erased,omitempty" doc:"Present while an erase has left it without a system"`
	ErasedDisks []fleet.ErasedDisk `json:"erased_disks,omitempty" doc:"With erased: how far each disk has got, by that erase or by those just before it"`
	Protected   bool               `json:"protected" doc:"Nothing can be installed on it"`
	Held        *fleet.Held        `json:"held" doc:"Why it is held back from starting the agent again"`
	Unfinished  bool               `json:"unfinished" doc:"An install started but did not finish, so the disk will not boot"`
	IDConflict  string             `json:"question" doc:"An ID conflict that a person has to resolve"`
	Rival       *fleet.IDs         `json:"rival"`
	FirstSeen   time.Time          `json:"first_seen" doc:"The zero time while it is only expected"`
	ReportedAt  time.Time          `json:"reported_at"`
	AgentIP     string             `json:"agent_ip"`
	TrustTier   int                `json:"trust_tier" doc:"How far its netboot can be trusted: 0 means only as far as the rack's network (see SECURITY.md)"`
	// PairingCode and Troubles are there when there is something to say.
	PairingCode string          `json:"pairing_code,omitempty" doc:"Also shown on its console; compare the two before you approve"`
	Troubles    []string        `json:"troubles,omitempty" doc:"Warnings about it, as sentences"`
	ContactAt   time.Time       `json:"contact_at,omitzero" doc:"When its agent was last heard from"`
	RunsNothing bool            `json:"runs_nothing,omitempty" doc:"It is erased, and is off or waits in the agent, so switching it off stops nothing"`
	Lost        bool            `json:"lost" doc:"Its agent is not responding"`
	NextBoot    *NextBoot       `json:"next_boot,omitempty" doc:"The pending one-time boot"`
	NotBooted   *fleet.Held     `json:"not_booted,omitempty" doc:"Why the requested one-time boot did not happen"`
	LastBoot    *LastBoot       `json:"last_boot,omitempty" doc:"The profile it booted last"`
	EveryBoot   *EveryBoot      `json:"every_boot,omitempty" doc:"The profile that it boots every time"`
	Summary     Summary         `json:"summary"`
	Inventory   *wire.Inventory `json:"inventory,omitempty" doc:"Only when getting a single machine"`
	Modules     []wire.DIMM     `json:"memory_modules,omitempty" doc:"The DIMMs of the inventory that are memory, and no flash chip; only when getting a single machine"`
	Sightings   []Sighting      `json:"sightings,omitempty" doc:"Only when getting a single machine"`
	Timeline    []Moment        `json:"timeline,omitempty" doc:"Its history, oldest first; only when getting a single machine"`
	Stall       *Stall          `json:"stall,omitempty" doc:"Why it is stalled"`

	CurrentAddress string `json:"current_address,omitempty" doc:"Where it can be reached, as in the ssh line and in inventories"`

	State    string           `json:"state,omitempty" doc:"The state for people: the phase, or declared, written, degraded, not seen or question. Scripts should read phase"`
	Detail   string           `json:"detail,omitempty" doc:"phase_text together with every problem"`
	Problems []MachineProblem `json:"problems,omitempty" doc:"Why it needs attention, worst first"`
	BootMAC  string           `json:"boot_mac,omitempty" doc:"The NIC that has current_address, or else the NIC that it boots from"`

	Verdict InstallVerdict `json:"verdict,omitzero" required:"false" doc:"Why it cannot or should not be installed; absent if nothing speaks against that"`

	Revocation *Revocation `json:"revocation,omitempty" doc:"The bootloaders on its disks that Secure Boot refuses, and how to recover"`

	Health   wire.Grade       `json:"health" enum:"good,bad,unknown" doc:"By its last readings and test, failed writes, and its BMC"`
	Hardware *filter.Hardware `json:"hardware,omitempty" doc:"Its parts, as filters count them"`
	Checkup  *Checkup         `json:"checkup,omitempty" doc:"Only in GET /machines/{id}, once it has reported"`

	Storage *StorageHealth `json:"storage,omitempty" doc:"Present if its system has a mirror or data disks"`

	FastBootText string `json:"fast_boot_text,omitempty" doc:"What became of its fast boot, such as: has not yet booted through its firmware"`
	// HungModel outlasts the install.
	HungModel string `json:"hung_model,omitempty" doc:"Its model, if a fast boot has hung on it. No machine of that model gets another until this one is released"`

	Layout        *StorageLayout `json:"storage_layout,omitempty" doc:"Of an installed system with a mirror or data disks; only when getting a single machine"`
	InstalledWith *InstalledWith `json:"installed_with,omitempty" doc:"Only when getting a single machine"`
	CardPlaces    map[string]int `json:"card_places,omitempty" doc:"By MAC, the places by which a network form names the cards; only when getting a single machine"`
	Rescue        *Login         `json:"rescue,omitempty" doc:"Only when getting a single machine whose last netboot was into the rescue system"`
	Login         *Login         `json:"login,omitempty" doc:"Only when getting a single machine that is installed"`

	Pool         *PoolMember   `json:"pool,omitempty" doc:"Present if it is in a pool"`
	History      []PartChange  `json:"history,omitempty" doc:"How its hardware has changed, oldest first; only when getting a single machine"`
	MissingDisks []wire.DiskID `json:"missing_disks,omitempty" doc:"Disks that have left it with data, until somebody accounts for them"`

	fleet.Record
	Power           Power            `json:"power"`
	ApprovedInstall *ApprovedInstall `json:"approved_install,omitempty" doc:"What a start of the machine would carry out"`
	BMC             string           `json:"bmc,omitempty" doc:"For admins only, and not on the socket"`
	BMCUser         string           `json:"bmc_user,omitempty"`
	Warnings        []string         `json:"warnings,omitempty" doc:"Only in the answer to a PUT"`
	UnseenSince     time.Time        `json:"unseen_since,omitzero" doc:"When its installed system was last seen on the network; absent while it answers, or if no node can tell"`

	// Deprecated: Use IDConflict. Only the Go client sets this copy.
	Question string `json:"-"`

	Unrecorded bool `json:"unrecorded,omitempty" doc:"It has booted at a disconnected site, and has no record yet. Its ID is temporary"`
	// Emergency is only in the view of one machine.
	Emergency map[string]string `json:"emergency,omitempty" doc:"For a caller with emergency access: the actions that it offers, each with the reason why this machine refuses it, or empty"`
}

// Summary is a machine's hardware on one line.
type Summary struct {
	Vendor      string        `json:"vendor"`
	Product     string        `json:"product"`
	CPU         string        `json:"cpu"`
	Cores       int           `json:"cores"`
	Threads     int           `json:"threads"`
	MemoryBytes uint64        `json:"memory_bytes"`
	Disks       []DiskSummary `json:"disks"`
	DiskCount   int           `json:"disk_count" required:"false" doc:"The disks that are not external, as the filter disks=N counts them"`
	NICs        int           `json:"nics"`
	Firmware    string        `json:"firmware" doc:"bios or uefi"`
}

// DiskSummary is a disk on one line.
type DiskSummary struct {
	ID           string   `json:"id" doc:"Serial, or else WWN"`
	WWN          string   `json:"wwn,omitempty" doc:"In the summary of a machine"`
	Model        string   `json:"model"`
	SizeBytes    uint64   `json:"size_bytes"`
	ContentsText string   `json:"contents_text"`
	Role         DiskRole `json:"role,omitempty" enum:"blank,os,data"`
	KeptAs       string   `json:"kept_as,omitempty" doc:"In a review: what a data disk that is mounted again is"`

	External ExternalDisk `json:"external,omitempty" enum:"virtual_media,removable,network" doc:"In the summary of a machine: why it is not counted as one of its disks"`
}

// Erased is the last erase of a machine; see fleet.Erased.
type Erased struct {
	TaskID     string           `json:"task_id"`
	Method     wire.EraseMethod `json:"method"`
	At         time.Time        `json:"at"`
	Disks      int              `json:"disks"`
	Kept       []wire.DiskID    `json:"kept,omitempty"`
	Partial    bool             `json:"partial,omitempty"`
	NotReached int              `json:"not_reached,omitempty"`
}
