package fleet

import (
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// MaxMachines is how many machines a cluster can know.
const MaxMachines = maxMachines

// Machine is a bare-metal computer.
type Machine struct {
	ID       string `json:"id"`
	Name     string `json:"name"` // the hostname it was given, else made from serial or MAC
	RegionID string `json:"region_id"`
	IDs      IDs    `json:"ids"`
	Record
	// NetBoxLabels are the labels that an import from NetBox's API has set, each as KEY=VALUE. They need LevelEvidence.
	NetBoxLabels []string `json:"netbox_labels,omitempty"`
	// Card is the MAC that the address in the record was declared for; see AddressCard.
	Card string `json:"card,omitempty"`
	// ServedOn is the card that DHCP gives that address to. It is empty while the address has to wait.
	ServedOn string `json:"served_on,omitempty"`
	// BMC and BMCUser are the address and account that an admin gave for its BMC.
	BMC     string `json:"bmc,omitempty"`
	BMCUser string `json:"bmc_user,omitempty"`
	Power   Power  `json:"power,omitzero"`
	// KeptBMCs are the settings of its earlier BMC addresses, oldest first. It is empty below LevelOutages.
	KeptBMCs []KeptBMC `json:"kept_bmcs,omitempty"`
	// BMCAccount is the last request that its agent create an account on the BMC.
	BMCAccount *BMCAccount `json:"bmc_account,omitempty"`
	// BMCJob is its open or last change of BIOS settings or RAID volumes.
	BMCJob *BMCJob `json:"bmc_job,omitempty"`
	// StartTimes wait here for its task to begin.
	StartTimes *StartTimes `json:"start_times,omitempty"`

	// Inventory is what its agent last reported; its hash is part of every plan.
	Inventory     *wire.Inventory `json:"inventory,omitempty"`
	InventoryHash string          `json:"inventory_hash,omitempty"`
	// InventoryRevision counts its changes, which all go through State.setInventory.
	InventoryRevision uint64 `json:"inventory_revision,omitempty"`
	// Sampled says that the blank disks in Inventory were sampled, and that the cluster has not been restored since.
	Sampled bool `json:"sampled,omitempty"`
	// Classification came with Inventory. It is nil if that was reported below LevelHosts.
	Classification *Classification `json:"classification,omitempty"`

	// Readings are the last that its agent sent, and Checked is its last test. Both outlast a restart.
	Readings   *DatedReadings `json:"readings,omitempty"`
	Checked    *DatedCheck    `json:"checked,omitempty"`
	CheckAsked *CheckRequest  `json:"check_asked,omitempty"` // until it is answered
	// FailedDisks are kept while a disk is away, too. The latest is last.
	FailedDisks []FailedDisk `json:"failed_disks,omitempty"`
	// RAID is nil until its BMC has listed a controller, and below LevelHistory.
	RAID *RAIDReading `json:"raid,omitempty"`
	// Accepted lets it be installed though it is bad, or not as the site expects.
	Accepted *Acceptance `json:"accepted,omitempty"`

	// History is how its hardware has changed, oldest first.
	History []HardwareChange `json:"history,omitempty"`
	// MissingDisks have left it with data, and nobody has accounted for them yet.
	MissingDisks []wire.DiskID `json:"missing_disks,omitempty"`
	// UnheardCables were known, and its latest readings lack their link or their switch.
	UnheardCables []Cable `json:"unheard_cables,omitempty"`

	// Membership is nil outside pools.
	Membership *Membership `json:"membership,omitempty"`
	// HoldersData says that its disks may have a holder's data, however they look. It outlasts the membership.
	HoldersData bool `json:"holders_data,omitempty"`
	// AllocationIndex is the log index at which an allocation last began or ended. It outlasts the membership too.
	AllocationIndex uint64 `json:"allocation_index,omitempty"`

	// Addresses are the IPv4 addresses it keeps permanently, by MAC.
	Addresses map[string]string `json:"addresses,omitempty"`
	// Assigned are the addresses that people set below LevelConsent, by MAC. Read AssignedAddresses instead.
	Assigned map[string]string `json:"assigned,omitempty"`
	// Left are unassigned addresses, with the time: it may use one until its lease expires.
	Left map[string]time.Time `json:"left,omitempty"`

	// BootID and SessionHash belong to the agent that reported last. The hash is of a public key whose
	// private half only the agent knows.
	BootID      string `json:"boot_id,omitempty"`
	SessionHash string `json:"session_hash,omitempty"`
	AgentMAC    string `json:"agent_mac,omitempty"`
	AgentIP     string `json:"agent_ip,omitempty"`
	// DualStack says that AgentIP is an IPv6 address on a network where AgentMAC also gets an IPv4 address. It needs
	// LevelHistory.
	DualStack bool `json:"dual_stack,omitempty"`
	// AgentVersion is that agent's, for certificates.
	AgentVersion string `json:"agent_version,omitempty"`
	// FormerSessions were replaced by later reports, newest last. A restart loses their keys, so anyone
	// still signing with one is a second agent. A session is removed once it has raised the alarm.
	FormerSessions []string `json:"former_sessions,omitempty"`
	// AgentDone is set when that agent is about to exit, after installing or being sent to the local
	// disk. Its session stays valid for retries, but it no longer waits for work.
	AgentDone bool `json:"agent_done,omitempty"`

	// Learned is what its boots and its BMC have shown about its bootloader.
	Learned LearnedBootloader `json:"learned_bootloader,omitzero"`
	// Keeps2019 says that it has booted its disk through the 2019 iPXE since before LevelVerified.
	Keeps2019 bool `json:"keeps_2019,omitempty"`

	// Ticket is the latest for an agent that is not netbooted.
	Ticket *Ticket `json:"ticket,omitempty"`

	// Doubled is when a second agent last reported as this machine.
	Doubled time.Time `json:"doubled,omitzero"`
	// ClockOff is how many seconds its clock was ahead of the node's at startup, 0 if negligible.
	ClockOff int64 `json:"clock_off,omitempty"`

	FirstSeen  time.Time `json:"first_seen"`
	ReportedAt time.Time `json:"reported_at"`
	// ReportedTo is the ID of the node that took the last report. It tells apart two sites with one region and subnet.
	ReportedTo string `json:"reported_to,omitempty"`
	// FirstReport is that of the same boot, if its agent has reported more than once.
	FirstReport time.Time `json:"first_report,omitzero"`
	// UnaskedSince is when it came to the agent unasked, or was last kept there by KeepInAgent. It is zero if somebody
	// asked for this boot, and below LevelDefaults.
	UnaskedSince time.Time `json:"unasked_since,omitzero"`
	// AgentRequest may have lapsed; see State.IsAgentRequested.
	AgentRequest *AgentRequest `json:"agent_request,omitempty"`

	TaskID    string     `json:"task_id,omitempty"` // the open task, else the last one
	Installed *Installed `json:"installed,omitempty"`
	// Monitoring says why that OS does not run, if it does not.
	Monitoring Monitoring `json:"monitoring,omitzero"`
	// StorageKey finds it when that system reports its storage. It is the hash of a secret, so no view has it.
	StorageKey string `json:"storage_key,omitempty"`
	// FastBootKey does the same when a system whose plan had a fast boot reports that it boots.
	FastBootKey string `json:"fast_boot_key,omitempty"`
	// Hung is what the machine was when a fast boot hung on it. No machine of that model gets another.
	Hung *Model `json:"hung,omitempty"`
	// Erased is set from the end of an erase that took its system until it holds data again.
	Erased *Erased `json:"erased,omitempty"`
	// KeptSpec is how it was installed, once that task has been deleted, or while an installer's OS has not reported.
	// See State.InstalledWith.
	KeptSpec *Spec `json:"kept_spec,omitempty"`
	// Replaced is set if it was a spare, and Inherited until it is first installed. They need LevelHistory.
	Replaced  *Replaced  `json:"replaced,omitempty"`
	Inherited *Inherited `json:"inherited,omitempty"`
	// Unfinished is set from the first destructive byte until the install, or an erase that takes
	// the system, completes: the disk does not boot.
	Unfinished bool `json:"unfinished,omitempty"`
	// HalfErased says that it was an erase that made it Unfinished.
	HalfErased bool `json:"half_erased,omitempty"`
	// Erasing is the disk that the unfinished install may erase, as it was before;
	// nil when it did not boot then either.
	Erasing *wire.PlanDisk `json:"erasing,omitempty"`
	// Begun are the disks that an unfinished install with a mirror or data disks may have left half erased.
	Begun []wire.DiskID `json:"begun,omitempty"`

	// NextBoot is its pending one-time boot, and LastBoot the last one that it started.
	NextBoot *NextBoot    `json:"next_boot,omitempty"`
	LastBoot *ProfileBoot `json:"last_boot,omitempty"`
	// EveryBoot is what it boots in place of its disk.
	EveryBoot *EveryBoot `json:"every_boot,omitempty"`
	// WrittenBy names a profile that may have written to its disk since the last report, so the inventory's
	// disk contents cannot be trusted.
	WrittenBy string `json:"unseen,omitempty"`
	// InstallerDisks were chosen for the OS of a task's profile. Unlike LastBoot, they outlast other boots and a cancel.
	InstallerDisks []wire.DiskID `json:"installer_disks,omitempty"`
	// NotBooted says why and when a one-time boot was cancelled.
	NotBooted *Held `json:"not_booted,omitempty"`

	// Protected machines cannot be approved for erasing.
	Protected bool `json:"protected,omitempty"`
	// Netboots counts boots into the agent since the last report; Held is set after too many.
	Netboots int   `json:"netboots,omitempty"`
	Held     *Held `json:"held,omitempty"`
	// DiskLoop says that the machine was in a boot loop while no OS was found on its disks.
	DiskLoop bool `json:"disk_loop,omitempty"`

	// IDConflict describes an id conflict that a person has to resolve.
	IDConflict string `json:"question,omitempty"`
	Rival      *IDs   `json:"rival,omitempty"` // the ids that clash
	// RivalCard is the MAC that the rival netbooted with.
	RivalCard string `json:"rival_card,omitempty"`
	// Shared are those of its ids, in lower case, that other machines have too.
	Shared []string `json:"shared,omitempty"`
	// Rejected are digests of dismissed rivals. They report again every few seconds, and must not raise
	// the question each time. Below LevelRacks, only the last question is kept, in Dismissed.
	Rejected  []string `json:"rejected,omitempty"`
	Dismissed string   `json:"dismissed,omitempty"`
}

// Installed says what we put on a machine.
type Installed struct {
	TaskID   string      `json:"task_id"`
	Image    string      `json:"image"` // name
	Digest   string      `json:"digest"`
	Disk     wire.DiskID `json:"disk"`
	Hostname string      `json:"hostname,omitempty"`
	At       time.Time   `json:"at"`
	CameUp   time.Time   `json:"came_up,omitzero"` // when it reported the end of its first boot
	// Profile is set if its installer wrote the OS. Image and Digest are then those of the plan.
	Profile string `json:"profile,omitempty"`
	// FirstBoot is nil until the OS reports on its user data.
	FirstBoot *FirstBootStatus `json:"first_boot,omitempty"`
	// HostKeys are the SSH host keys that it reported, each as its type and its base64. Until a relayed install
	// has come up, they have only the key that its agent has installed, if any.
	HostKeys []string `json:"host_keys,omitempty"`
	// UnseenSince is when the system last answered on the network, if it has stopped answering.
	UnseenSince time.Time `json:"unseen_since,omitzero"`
	// Address is where one of the machine's own MACs last replied to ARP, from LevelObserved on.
	Address string `json:"address,omitempty"`
	// Config and User are those of the image's facts.
	Config wire.Configurer `json:"config,omitempty"`
	User   string          `json:"user,omitempty"`
	// SSHPort is where its sshd was told to listen, if that is not port 22.
	SSHPort int `json:"ssh_port,omitempty"`
	// Storage is nil for a system on one disk, without data disks.
	Storage *Storage `json:"storage,omitempty"`
	// StorageOverdue says that the OS has stopped sending its hourly storage report. It needs LevelObserved.
	StorageOverdue bool `json:"storage_overdue,omitempty"`
	// SilenceAccepted is set by AcceptSilence, until StorageOverdue changes.
	SilenceAccepted bool `json:"silence_accepted,omitempty"`
	// FastBoot is nil unless the plan had one.
	FastBoot *FastBoot `json:"fast_boot,omitempty"`
	// Encrypted says that its plan had encryption.
	Encrypted bool `json:"encrypted,omitempty"`
	// Relayed is set if it was installed through a relay, and so reports to no node.
	Relayed RelayedBoot `json:"relayed,omitempty" enum:"awaited,up,verified,timeout,skipped"`
}

// IDs is the set of ids a machine is known by.
type IDs struct {
	UUID   string   `json:"uuid,omitempty"`
	Serial string   `json:"serial,omitempty"`
	MACs   []string `json:"macs"`
}

// displace moves the current session to FormerSessions to make way for a new one.
func (m *Machine) displace(session string) {
	former := without(m.FormerSessions, session)
	if m.SessionHash != "" && m.SessionHash != session {
		former = append(former, m.SessionHash)
	}
	m.FormerSessions = former[max(0, len(former)-maxFormerSessions):]
	if len(m.FormerSessions) == 0 {
		m.FormerSessions = nil
	}
}

// without returns a copy of the list without the session.
func without(sessions []string, session string) []string {
	return slices.DeleteFunc(slices.Clone(sessions), func(s string) bool { return s == session })
}

// clash says why two sets of ids that share one cannot be the same machine, or
// "" when they can.
func clash(known, seen IDs) string {
	shared := slices.ContainsFunc(seen.MACs, func(mac string) bool { return slices.Contains(known.MACs, mac) })
	switch {
	case shared && known.UUID != "" && seen.UUID != "" && known.UUID != seen.UUID:
		return "a machine with UUID " + seen.UUID + " reported with a MAC of this machine, whose UUID is " + known.UUID
	case shared && (known.UUID == "" || seen.UUID == "") && known.Serial != "" && seen.Serial != "" && known.Serial != seen.Serial:
		return "a machine with serial " + plain.QuoteOrNone(seen.Serial) + " reported with a MAC of this machine, whose serial is " + plain.QuoteOrNone(known.Serial)
	case !shared && known.UUID == seen.UUID && known.UUID != "" && (known.Serial == "" || known.Serial != seen.Serial):
		return "a machine with this machine's UUID reported with other MACs (" + strings.Join(seen.MACs, ", ") + ") and serial " + plain.QuoteOrNone(seen.Serial)
	}
	return ""
}

// swapUUID swaps the byte order of the UUID's first three fields, which is how older agents read it
// from SMBIOS before 2.6.
func swapUUID(uuid string) string {
	if len(uuid) != 36 {
		return uuid
	}
	return uuid[6:8] + uuid[4:6] + uuid[2:4] + uuid[:2] + "-" + uuid[11:13] + uuid[9:11] + "-" + uuid[16:18] + uuid[14:16] + uuid[18:]
}

// missing says which id of a known machine a report with one of its MACs leaves out, or "". An
// impostor might not know the ids; the machine itself always does.
func missing(known, seen IDs) string {
	switch {
	case known.UUID != "" && seen.UUID == "":
		return "a machine without a UUID reported as this machine, whose UUID is " + known.UUID
	case known.Serial != "" && seen.Serial == "":
		return "a machine without a serial reported as this machine, whose serial is " + plain.QuoteOrNone(known.Serial)
	}
	return ""
}

// doubt says why a report with a known machine's ids might come from another machine, or "". The
// agent can make up every id except the MAC its claim code was issued to, so that MAC must already
// belong to the machine. Cards may disappear across a restart, but not while the agent runs.
func doubt(known *Machine, seen IDs, b ReportMachine) string {
	if b.Claim != "" && !slices.Contains(known.IDs.MACs, b.ClaimMAC) {
		return "a machine that was started with MAC " + b.ClaimMAC + " reported as this machine, which has no such MAC"
	}
	if b.SessionHash == "" || b.SessionHash != known.SessionHash {
		return ""
	}
	for _, mac := range known.IDs.MACs {
		if !slices.Contains(seen.MACs, mac) {
			return "the agent of this machine reported again without MAC " + mac + ", which it had when it started"
		}
	}
	return ""
}

// Expected reports whether the machine is declared and has never reported. It may lack MACs too.
func (m *Machine) Expected() bool { return m.Inventory == nil }

// firstName is machineName, unless another machine has that name.
func (s *State) firstName(id string, ids IDs) string {
	for _, name := range []string{machineName(ids), machineName(IDs{MACs: ids.MACs})} {
		if s.level < LevelRacks || s.named(name) == nil {
			return name
		}
	}
	return id
}

// machineName returns a name to use until the machine is given one. It may become the host name.
func machineName(ids IDs) string {
	if name := hostnameFrom(ids.Serial); name != "" {
		return name
	}
	if len(ids.MACs) > 0 {
		if name := "m-" + strings.ReplaceAll(ids.MACs[0], ":", ""); plain.ValidHostname(name) {
			return name
		}
	}
	return "machine"
}

// hostnameFrom turns characters that host names cannot contain into dashes. It returns "" if that is not enough.
func hostnameFrom(text string) string {
	dashed := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '-'
	}, strings.ToLower(text))
	if name := strings.Trim(dashed, "-"); plain.ValidHostname(name) {
		return name
	}
	return ""
}

// OldAgentWaits reports whether the plan would be carried out by an agent that has been waiting since
// before the upgrade. It has to get its plans without the fields of wire.InventoryVersion 2.
func (m *Machine) OldAgentWaits() bool {
	return m.Inventory != nil && m.Inventory.Version < 2 && m.SessionHash != "" && !m.AgentDone
}
