package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/filter"
)

// Answer resolves an ID conflict: the body of POST /machines/{id}/settle.
type Answer struct {
	Accept bool `json:"accept" doc:"How to resolve the ID conflict: true if this is the same machine with replaced parts, false if these are two different machines"`
}

// MachineList is a part of the list of machines, in the order they were first seen.
type MachineList struct {
	Machines   []Machine `json:"machines"`
	NextCursor string    `json:"next_cursor,omitempty" doc:"To get the next page, send this value in the cursor parameter. Omitted on the last page"`
	WhyNone    string    `json:"why_none,omitempty" doc:"Why the select filter matched no machines"`
}

// Machine is a machine as people and scripts see it.
type Machine struct {
	ID          string             `json:"id"`
	Name        string             `json:"name"`
	RegionID    string             `json:"region_id"`
	IDs         fleet.IDs          `json:"ids"`
	Addresses   map[string]string  `json:"addresses" doc:"IPv4 addresses by MAC"`
	Assigned    map[string]string  `json:"assigned,omitempty" doc:"Static IP addresses from the machine record that DHCP serves, by MAC. These take precedence over the addresses field"`
	Phase       Phase              `json:"phase"`
	PhaseText   string             `json:"phase_text"`
	Actions     []string           `json:"actions"`
	TaskID      string             `json:"task_id" doc:"ID of the open task, or else the most recent task"`
	BatchID     string             `json:"batch_id,omitempty" doc:"ID of the batch that this task belongs to"`
	Installed   *fleet.Installed   `json:"installed"`
	Erased      *Erased            `json:"erased,omitempty" doc:"Details of the last erase. Present while the machine is erased and has no OS"`
	ErasedDisks []fleet.ErasedDisk `json:"erased_disks,omitempty" doc:"Erase status of each disk, combined across consecutive erases. Only returned together with the erased field"`
	Protected   bool               `json:"protected" doc:"Whether the machine is protected from installs"`
	Held        *fleet.Held        `json:"held" doc:"Why the machine is blocked from booting the agent again"`
	Unfinished  bool               `json:"unfinished" doc:"An install started but did not finish, so the disk will not boot"`
	IDConflict  string             `json:"question" doc:"ID conflict that must be resolved manually"`
	Rival       *fleet.IDs         `json:"rival"`
	FirstSeen   time.Time          `json:"first_seen" doc:"When the machine was discovered. Zero time if it is only declared"`
	ReportedAt  time.Time          `json:"reported_at"`
	AgentIP     string             `json:"agent_ip"`
	TrustTier   int                `json:"trust_tier" doc:"Network boot trust level. 0 means that the boot is only as secure as the local network (see SECURITY.md)"`
	// PairingCode and Troubles are there when there is something to say.
	PairingCode string          `json:"pairing_code,omitempty" doc:"Code that is also shown on the machine's console. Check that the codes match before you approve"`
	Troubles    []string        `json:"troubles,omitempty" doc:"Warnings about the machine"`
	Silent      bool            `json:"silent,omitempty" doc:"Whether a first-boot report or the disk report is overdue, or only another MAC answers at the address, and nobody has accepted that"`
	OtherMAC    bool            `json:"other_mac,omitempty" doc:"Whether only a MAC that is not the machine's answers at its address"`
	ContactAt   time.Time       `json:"contact_at,omitzero" doc:"Time of the last contact with the agent"`
	RunsNothing bool            `json:"runs_nothing,omitempty" doc:"Whether the machine is safe to power off because its disks are erased and it is either off or running only the idle agent"`
	Lost        bool            `json:"lost" doc:"Whether the agent stopped responding"`
	NextBoot    *NextBoot       `json:"next_boot,omitempty" doc:"The pending one-time boot"`
	NotBooted   *fleet.Held     `json:"not_booted,omitempty" doc:"Why the requested one-time boot did not happen"`
	LastBoot    *LastBoot       `json:"last_boot,omitempty" doc:"Most recently booted profile"`
	EveryBoot   *EveryBoot      `json:"every_boot,omitempty" doc:"Boot profile that the machine uses on every network boot"`
	Summary     Summary         `json:"summary"`
	Inventory   *wire.Inventory `json:"inventory,omitempty" doc:"Hardware inventory. Only returned for a single machine"`
	Modules     []wire.DIMM     `json:"memory_modules,omitempty" doc:"Memory modules in the inventory, excluding flash chips. Only returned for a single machine"`
	Sightings   []Sighting      `json:"sightings,omitempty" doc:"Boot events. Only returned for a single machine"`
	Timeline    []Moment        `json:"timeline,omitempty" doc:"Event history, oldest first. Only returned for a single machine"`
	Stall       *Stall          `json:"stall,omitempty" doc:"Why the boot stalled"`

	DiskWarnings []string `json:"disk_warnings,omitempty" doc:"Why disks are hidden or would be skipped by an install, each with its fix. Only returned for a single machine"`

	CurrentAddress string `json:"current_address,omitempty" doc:"Current IP address, as used in the SSH command and exported inventories"`

	State    string           `json:"state,omitempty" doc:"State for display: the value of the phase field, or declared, written, handed over (to an installer that does not report), degraded, not seen or question (an ID conflict). Scripts should use the phase field"`
	Detail   string           `json:"detail,omitempty" doc:"Status text for display: the current phase and a description of each problem"`
	Problems []MachineProblem `json:"problems,omitempty" doc:"Problems that need attention, most severe first"`
	BootMAC  string           `json:"boot_mac,omitempty" doc:"MAC address of the NIC that has the machine's current IP address, or else of the boot NIC"`

	Verdict InstallVerdict `json:"verdict,omitzero" required:"false" doc:"Why the machine cannot or should not be installed. Omitted if there are no issues"`

	Booted bool `json:"booted,omitempty" doc:"Whether the phase is installed and the OS has finished its first boot, even if its user data failed"`

	SameMachineWarning string `json:"same_machine_warning,omitempty" doc:"What to know before resolving the ID conflict as the same machine. Only returned for a single machine"`

	AutoBootloader string `json:"auto_bootloader,omitempty" doc:"The bootloader that LPMOS has chosen, and why. Omitted if the bootloader field names one"`

	Revocation *Revocation `json:"revocation,omitempty" doc:"Installed bootloaders that Secure Boot rejects, with recovery steps"`

	Health   wire.Grade       `json:"health" enum:"good,bad,unknown" doc:"Hardware health, based on the latest readings, hardware check, write failures and BMC status"`
	Hardware *filter.Hardware `json:"hardware,omitempty" doc:"Hardware summary used by filters"`
	Checkup  *Checkup         `json:"checkup,omitempty" doc:"Hardware check results. Only returned by GET /machines/{id}, after the machine is discovered"`

	Storage *StorageHealth `json:"storage,omitempty" doc:"Storage health. Present if the OS has a mirror or data disks"`

	Encrypted      bool   `json:"encrypted,omitempty" doc:"Whether LPMOS has encrypted the OS disk"`
	EncryptionText string `json:"encryption_text,omitempty" doc:"What the encryption does and does not protect. Only returned for a single encrypted machine"`
	RecoveryKeys   int    `json:"recovery_keys,omitempty" doc:"Number of recovery keys stored for the machine's disks. Only returned for a single machine"`

	FirstBootText string `json:"first_boot_text,omitempty" doc:"Description of user data that is still running, has failed or had warnings, with the log to read"`

	FastBootText string `json:"fast_boot_text,omitempty" doc:"Description of the fast boot (kexec) result"`
	// HungModel outlasts the install.
	HungModel string `json:"hung_model,omitempty" doc:"Hardware model, if fast boot (kexec) hung on this machine. Fast boot stays disabled for that model until you call POST /machines/{id}/release for this machine"`

	Layout        *StorageLayout `json:"storage_layout,omitempty" doc:"Storage layout of an installed OS with a mirror or data disks. Only returned for a single machine"`
	InstalledWith *InstalledWith `json:"installed_with,omitempty" doc:"Settings used for the current install. Only returned for a single machine"`
	CardPlaces    map[string]int `json:"card_places,omitempty" doc:"Position of each NIC, starting at 1, by MAC address. Network settings can select NICs by position. Only returned for a single machine"`
	Rescue        *Login         `json:"rescue,omitempty" doc:"Rescue system login. Only returned for a single machine whose last network boot was into the rescue system"`
	Login         *Login         `json:"login,omitempty" doc:"Login details. Only returned for a single installed machine"`

	Pool    *PoolMember  `json:"pool,omitempty" doc:"Pool membership, if the machine is in a pool"`
	History []PartChange `json:"history,omitempty" doc:"Hardware changes, oldest first. Only returned for a single machine"`
	BMCJob  *BMCJob      `json:"bmc_job,omitempty" doc:"The open or last change of BIOS settings or RAID volumes"`

	MissingDisks []wire.DiskID `json:"missing_disks,omitempty" doc:"Disks that were removed without being erased and are not yet acknowledged"`

	Outdated

	fleet.Record
	Power           Power            `json:"power"`
	ApprovedInstall *ApprovedInstall `json:"approved_install,omitempty" doc:"Approved install or erase that will run when the machine boots"`
	BMC             string           `json:"bmc,omitempty" doc:"BMC address. Only returned to admins, and omitted in the event stream"`
	BMCUser         string           `json:"bmc_user,omitempty"`
	Warnings        []string         `json:"warnings,omitempty" doc:"Warnings about the update. Only returned in a PUT response"`
	Booting         bool             `json:"booting,omitempty" doc:"True if the OS is down, and the machine is being rebooted or has just started to boot"`
	UnseenSince     time.Time        `json:"unseen_since,omitzero" doc:"When the installed OS was last seen on the network. Omitted if it is responding or no node can monitor it"`

	Unrecorded bool `json:"unrecorded,omitempty" doc:"Whether the machine is not registered yet because it booted while its site was disconnected from the cluster. If true, its ID is temporary"`
	// Emergency is only in the view of one machine.
	Emergency map[string]string `json:"emergency,omitempty" doc:"Emergency actions for use while the site is disconnected, each mapped to the reason it is unavailable, or to an empty string if it is available. Only returned to callers with emergency access"`
}

// Summary is a machine's hardware on one line.
type Summary struct {
	Vendor      string        `json:"vendor"`
	Product     string        `json:"product"`
	CPU         string        `json:"cpu"`
	Sockets     int           `json:"sockets,omitempty" doc:"Number of CPU sockets in use"`
	Cores       int           `json:"cores"`
	Threads     int           `json:"threads"`
	MemoryBytes uint64        `json:"memory_bytes"`
	Disks       []DiskSummary `json:"disks"`
	DiskCount   int           `json:"disk_count" required:"false" doc:"Number of internal disks, as counted by the disks=N filter"`
	NICs        int           `json:"nics"`
	Firmware    string        `json:"firmware" doc:"bios or uefi"`
	BIOSVersion string        `json:"bios_version,omitempty" doc:"As last reported by a Redfish BMC, or else by the agent"`
	BMCVersion  string        `json:"bmc_version,omitempty" doc:"As last reported by a Redfish BMC, or else by the agent"`
}

// DiskSummary is a disk on one line.
type DiskSummary struct {
	ID           string   `json:"id" doc:"Disk serial number, falling back to the WWN"`
	WWN          string   `json:"wwn,omitempty" doc:"Disk WWN. Only returned in a machine summary"`
	Model        string   `json:"model"`
	SizeBytes    uint64   `json:"size_bytes"`
	ContentsText string   `json:"contents_text"`
	Role         DiskRole `json:"role,omitempty" enum:"blank,os,data"`
	KeptAs       string   `json:"kept_as,omitempty" doc:"In a review, the role of a data disk that is kept and remounted"`

	External ExternalDisk `json:"external,omitempty" enum:"virtual_media,removable,network" doc:"In a machine summary, or for a disk that a review leaves untouched, the type of external disk. External disks are excluded from the disk count"`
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
