package api

import (
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/ui/checkup"
	"github.com/lpmos/lpmos/ui/filter"
)

// Task is a task as people and scripts see it. Secrets are not part of it.
type Task struct {
	ID            string              `json:"id"`
	Generation    uint64              `json:"generation"`
	RegionID      string              `json:"region_id"`
	TargetMAC     string              `json:"target_mac"`
	MachineID     string              `json:"machine_id"`
	MachineName   string              `json:"machine_name"`
	BatchID       string              `json:"batch_id,omitempty"`
	OSType        string              `json:"os_type"`
	OSVersion     string              `json:"os_version"`
	Image         string              `json:"image" doc:"Name of the image"`
	Erase         wire.EraseMethod    `json:"erase,omitempty" doc:"The method, if it installs nothing and only erases"`
	EraseDisks    []string            `json:"erase_disks,omitempty" doc:"The disks that an erase was asked for; absent for all"`
	EraseOthers   wire.EraseMethod    `json:"erase_others,omitempty" doc:"The method by which an install empties the other disks"`
	DiskLayout    fleet.DiskLayout    `json:"disk_layout"`
	NetworkConfig fleet.NetworkConfig `json:"network_config"`
	UserData      string              `json:"user_data,omitempty" doc:"Only when an operator gets a single task"`
	Tags          map[string]string   `json:"tags"`
	Settings      *SettingsView       `json:"settings,omitempty" doc:"Only when an operator gets a single task"`

	Status    wire.Status `json:"status"`
	Phase     Phase       `json:"phase"`
	PhaseText string      `json:"phase_text" doc:"The phase in a short sentence"`
	Actions   []string    `json:"actions" doc:"Actions available now"`
	Restart   bool        `json:"restart,omitempty" doc:"Its machine may be restarted for it"`
	InAdvance bool        `json:"in_advance,omitempty" doc:"The plan rests on a report from an earlier boot"`
	Start     *Start      `json:"start,omitempty" doc:"Only when getting a single open task"`

	Plan          *wire.Plan      `json:"plan" doc:"What would be erased and written"`
	Layout        *StorageLayout  `json:"storage_layout,omitempty" doc:"Of a plan with a mirror or data disks; only when getting a single task"`
	PlanHash      string          `json:"plan_hash"`
	Problem       string          `json:"problem" doc:"Why there is no plan"`
	Refusal       *wire.Finding   `json:"refusal,omitempty" doc:"The problem as data, if the planner has found it"`
	Confirm       string          `json:"confirm" doc:"The serial whose last 4 characters an approval has to give; empty when nothing would be lost"`
	Warnings      []string        `json:"warnings,omitempty" doc:"Parts of the user data and network configuration that the installed system may ignore; only when an operator gets a single open task"`
	Copies        *Copies         `json:"copies,omitempty" doc:"Where its image is; only when getting a single open task"`
	Review        string          `json:"review" doc:"Why it needs another review"`
	Held          *fleet.Held     `json:"held" doc:"Why its machine, which has never reported, is held back from starting the agent again"`
	FirstApproval *fleet.Approval `json:"first_word" doc:"The first approval, while a second is needed"`
	Second        *Second         `json:"second,omitempty" doc:"Whether it takes a second person; only when getting a single task that waits for an approval"`
	Approval      *fleet.Approval `json:"approval"`
	Progress      *wire.Progress  `json:"progress"`
	Emptying      []DiskProgress  `json:"emptying,omitempty" doc:"The disks of progress, in words; once the task has ended, what is left on each"`
	Logs          []fleet.LogLine `json:"logs"`
	Error         *wire.TaskError `json:"error"`
	CameUp        *fleet.CameUp   `json:"came_up" doc:"The installed system's report that it is running"`
	Stall         *Stall          `json:"stall,omitempty" doc:"Why its machine, which has never reported, is stalled"`
	Hardware      *wire.Inventory `json:"hardware,omitempty" doc:"Only when getting a single task"`

	CreatedAt  time.Time `json:"created_at"`
	UpdatedAt  time.Time `json:"updated_at"`
	ReportedAt time.Time `json:"reported_at,omitzero"`
	StartedAt  time.Time `json:"started_at,omitzero"`
	FinishedAt time.Time `json:"finished_at,omitzero"`
}

// Machine is a machine as people and scripts see it.
type Machine struct {
	ID         string            `json:"id"`
	Name       string            `json:"name"`
	RegionID   string            `json:"region_id"`
	IDs        fleet.IDs         `json:"ids"`
	Addresses  map[string]string `json:"addresses" doc:"IPv4 addresses by MAC"`
	Assigned   map[string]string `json:"assigned,omitempty" doc:"The addresses of its record that are served, by MAC; they take precedence"`
	Phase      Phase             `json:"phase"`
	PhaseText  string            `json:"phase_text"`
	Actions    []string          `json:"actions"`
	TaskID     string            `json:"task_id" doc:"Its open task, or else its last one"`
	Installed  *fleet.Installed  `json:"installed"`
	Erased     *fleet.Erased     `json:"erased,omitempty" doc:"Present while an erase has left it without a system"`
	Protected  bool              `json:"protected" doc:"Nothing can be installed on it"`
	Held       *fleet.Held       `json:"held" doc:"Why it is held back from starting the agent again"`
	Unfinished bool              `json:"unfinished" doc:"An install started but did not finish, so the disk will not boot"`
	IDConflict string            `json:"question" doc:"An ID conflict that a person has to resolve"`
	Rival      *fleet.IDs        `json:"rival"`
	FirstSeen  time.Time         `json:"first_seen" doc:"The zero time while it is only expected"`
	ReportedAt time.Time         `json:"reported_at"`
	AgentIP    string            `json:"agent_ip"`
	TrustTier  int               `json:"trust_tier" doc:"How far its netboot can be trusted: 0 means only as far as the rack's network (see SECURITY.md)"`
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
	Sightings   []Sighting      `json:"sightings,omitempty" doc:"Only when getting a single machine"`
	Timeline    []Moment        `json:"timeline,omitempty" doc:"Its history, oldest first; only when getting a single machine"`
	Stall       *Stall          `json:"stall,omitempty" doc:"Why it is stalled"`

	Health   wire.Grade       `json:"health" enum:"good,bad,unknown" doc:"By its last readings and test, and its BMC"`
	Hardware *filter.Hardware `json:"hardware,omitempty" doc:"Its parts, as filters count them"`
	Checkup  *Checkup         `json:"checkup,omitempty" doc:"Only in GET /machines/{id}, once it has reported"`

	Storage *StorageHealth `json:"storage,omitempty" doc:"Present if its system has a mirror or data disks"`

	FastBootText string `json:"fast_boot_text,omitempty" doc:"What became of its fast boot, such as: has not yet booted through its firmware"`
	// HungModel outlasts the install.
	HungModel string `json:"hung_model,omitempty" doc:"Its model, if a fast boot has hung on it. No machine of that model gets another until this one is released"`

	Layout        *StorageLayout `json:"storage_layout,omitempty" doc:"Of an installed system with a mirror or data disks; only when getting a single machine"`
	InstalledWith *InstalledWith `json:"installed_with,omitempty" doc:"Only when getting a single machine"`
	CardPlaces    map[string]int `json:"card_places,omitempty" doc:"By MAC, the places by which a network form names the cards; only when getting a single machine"`
	Login         *Login         `json:"login,omitempty" doc:"Only when getting a single machine that is installed"`

	fleet.Record
	Power           Power            `json:"power"`
	ApprovedInstall *ApprovedInstall `json:"approved_install,omitempty" doc:"What a start of the machine would carry out"`
	BMC             string           `json:"bmc,omitempty" doc:"For admins only, and not on the socket"`
	BMCUser         string           `json:"bmc_user,omitempty"`
	Warnings        []string         `json:"warnings,omitempty" doc:"Only in the answer to a PUT"`
	UnseenSince     time.Time        `json:"unseen_since,omitzero" doc:"When its installed system was last seen on the network; absent while it answers, or if no node can tell"`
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
	NICs        int           `json:"nics"`
	Firmware    string        `json:"firmware" doc:"bios or uefi"`
}

// DiskSummary is a disk on one line.
type DiskSummary struct {
	ID           string `json:"id" doc:"Serial, or else WWN"`
	Model        string `json:"model"`
	SizeBytes    uint64 `json:"size_bytes"`
	ContentsText string `json:"contents_text"`
	KeptAs       string `json:"kept_as,omitempty" doc:"In a review: what a data disk that is mounted again is"`
}

// Image is an OS image people can choose.
type Image struct {
	Name        string    `json:"name"`
	OSType      string    `json:"os_type"`
	OSVersion   string    `json:"os_version"`
	Digest      string    `json:"digest"`
	SizeBytes   uint64    `json:"size_bytes"`
	StoredBytes uint64    `json:"stored_bytes"`
	Source      string    `json:"source"`
	CreatedAt   time.Time `json:"created_at"`
	UsedBy      int       `json:"used_by" doc:"Open tasks that want it and machines that run it"`

	SectorBytes int              `json:"sector_bytes,omitempty" doc:"The logical sector size it is built for"`
	Arch        string           `json:"arch,omitempty" doc:"A GOARCH value; absent if unknown"`
	Facts       *wire.ImageFacts `json:"facts,omitempty" doc:"What was found on it when it was imported"`
	Setup       string           `json:"configured_by,omitempty" doc:"What configures its system at the first boot, in words"`
	Login       string           `json:"login,omitempty" doc:"The user to log in as, in words"`
	Mirror      string           `json:"mirror,omitempty" doc:"Whether it can be installed on a mirror, in words"`
	FastBoot    string           `json:"fast_boot,omitempty" doc:"Whether it can be started by a fast boot, in words"`
	Copies      *Copies          `json:"copies,omitempty" doc:"Which nodes have it; not on the socket, whose cluster frames say the same"`

	Origin *fleet.ImageOrigin `json:"origin,omitempty" doc:"Only if it came from the catalogue"`
}

// Presenter turns the fleet's values into views, adding what this node knows outside the log at one
// moment. Contact and Latest may take the cluster's lock, so call its methods outside Cluster.View.
type Presenter struct {
	Now     time.Time
	Started time.Time // of this node; agents get time to reach it before they count as lost
	// Contact returns when a machine's agent was last heard from.
	Contact func(machineID string) time.Time
	// Latest gives the newest progress of a task, ahead of the log.
	Latest func(taskID string) (wire.Progress, bool)
	// Stall, if set, returns why the machine with a MAC is stalled.
	Stall func(mac string) *Stall
	// Plan, if set, is called with every plan that is shown.
	Plan func(hash string, p *wire.Plan)

	copies *copyFinder
	bmcs   interface {
		DriverOf(address string) PowerDriver
	}
}

// Task is the view of a task in lists; m is its machine, nil if not seen yet.
func (l Presenter) Task(t *fleet.Task, m *fleet.Machine) Task {
	v := Task{
		ID: t.ID, Generation: t.Generation, RegionID: t.RegionID, TargetMAC: t.TargetMAC, MachineID: t.MachineID,
		OSType: t.Spec.OSType(), OSVersion: t.Spec.OSVersion, Image: t.Spec.Image, Tags: t.Spec.Tags,
		BatchID: t.BatchID, Status: t.Status, Actions: t.Actions(), Restart: t.Restart, InAdvance: t.InAdvance,
		Plan: withoutUserData(finding.WordedPlan(t.Plan)), PlanHash: t.PlanHash, Problem: t.Problem,
		Confirm: fleet.Confirm(t.Plan), Review: t.Review, Held: t.Held, FirstApproval: t.FirstApproval,
		Approval: t.Approval, Progress: l.Progress(t), Logs: t.Logs, Error: t.Error, CameUp: t.CameUp,
		CreatedAt: t.CreatedAt, UpdatedAt: t.UpdatedAt, ReportedAt: t.ReportedAt, StartedAt: t.StartedAt, FinishedAt: t.FinishedAt,
	}
	if t.Refusal != nil {
		v.Refusal = finding.Worded(t.Refusal)
		v.Problem = v.Refusal.Text
	}
	v.DiskLayout, v.NetworkConfig = t.Spec.Groups()
	v.Erase, v.EraseDisks, v.EraseOthers = t.Spec.Erase, t.Spec.EraseDisks, t.Spec.EraseOthers
	v.Emptying = diskProgress(t, v.Progress)
	v.Phase, v.PhaseText = TaskPhase(t, v.Progress)
	if m != nil {
		v.MachineName = m.Name
		if t.Open() {
			v.Phase, v.PhaseText = withPower(m, t, v.Phase, v.PhaseText)
		}
		if phase, text := l.ImageWait(m, t); text != "" && t.Open() {
			v.Phase, v.PhaseText = phase, text
		}
		if m.Held != nil && t.Open() {
			v.Phase, v.PhaseText = PhaseWaiting, heldText(m.Held)
		}
	} else if t.Open() {
		v.Stall = l.StallOf(t.TargetMAC)
	}
	if v.Tags == nil {
		v.Tags = map[string]string{}
	}
	if v.Logs == nil {
		v.Logs = []fleet.LogLine{}
	}
	if l.Plan != nil && t.Plan != nil {
		l.Plan(t.PlanHash, t.Plan)
	}
	return v
}

// tier is how far a machine's netboot can be trusted. A node cannot see what the firmware would have
// accepted instead of HTTPS boot, and higher tiers, which need keys in the firmware or a TPM, are not
// implemented.
func tier(*fleet.Machine) int { return 0 }

// withoutUserData hides the plan's user data, which may contain passwords and keys. The plan's hash
// still covers it.
func withoutUserData(p *wire.Plan) *wire.Plan {
	if p == nil || p.FirstBoot.UserData == "" {
		return p
	}
	shown := *p
	shown.FirstBoot.UserData = "(not shown)"
	return &shown
}

// FullTask is the view of one task.
func (l Presenter) FullTask(t *fleet.Task, m *fleet.Machine) Task {
	v := l.Task(t, m)
	v.UserData, v.Copies, v.Layout = t.Spec.UserData, l.copies.ofTask(t), LayoutOfPlan(t.Plan)
	if m != nil {
		v.Hardware = m.Inventory
	}
	return v
}

// Progress is the newest that is known of a task.
func (l Presenter) Progress(t *fleet.Task) *wire.Progress {
	if t.Status != wire.StatusInstalling || l.Latest == nil {
		return t.Progress
	}
	p, ok := l.Latest(t.ID)
	if !ok || t.Progress != nil && p.Percentage < t.Progress.Percentage {
		return t.Progress
	}
	return &p
}

// Machine is the view of a machine in lists; t is its open or last task, or nil.
func (l Presenter) Machine(m *fleet.Machine, t *fleet.Task) Machine {
	power, powerActions := l.power(m, t)
	v := Machine{
		ID: m.ID, Name: m.Name, RegionID: m.RegionID, IDs: m.IDs, Addresses: m.Addresses, Assigned: m.AssignedAddresses(),
		Actions: append(m.Actions(t), powerActions...), Power: power, TaskID: m.TaskID, Record: m.Record, UnseenSince: m.UnseenSince(),
		Protected: m.Protected, Held: m.Held,
		Installed: m.Installed, Erased: m.Erased, Unfinished: m.Unfinished, IDConflict: m.IDConflict, Rival: m.Rival,
		FirstSeen: m.FirstSeen, ReportedAt: m.ReportedAt, AgentIP: m.AgentIP, ContactAt: l.contact(m),
		Lost: l.Lost(m, t), RunsNothing: l.runsNothing(m, t), Summary: summary(m),
		TrustTier: tier(m), PairingCode: wire.PairingCode(m.SessionHash), Troubles: troubles(m),
	}
	v.NextBoot, v.LastBoot, v.NotBooted = nextBoot(m.NextBoot), lastBoot(m.LastBoot), m.NotBooted
	v.Health, v.Hardware = checkup.Health(m), checkup.Hardware(m)
	v.EveryBoot, v.Storage = everyBoot(m.EveryBoot), StorageOf(m)
	v.FastBootText = fastBootOf(m).Sentence()
	if m.Hung != nil {
		v.HungModel = m.Hung.String()
	}
	v.Phase, v.PhaseText = l.phase(m, t)
	v.ApprovedInstall = approvedInstall(m, t, l.Now)
	v.Stall = l.StallOf(m.IDs.MACs...)
	if v.Addresses == nil {
		v.Addresses = map[string]string{}
	}
	if v.Actions == nil {
		v.Actions = []string{}
	}
	if v.IDs.MACs == nil {
		v.IDs.MACs = []string{}
	}
	return v
}

// StallOf returns the first stall among a machine's interfaces.
func (l Presenter) StallOf(macs ...string) *Stall {
	for _, mac := range macs {
		if l.Stall == nil {
			break
		}
		if s := l.Stall(mac); s != nil {
			return s
		}
	}
	return nil
}

// troubles are warnings about a machine that do not prevent its use.
func troubles(m *fleet.Machine) (out []string) {
	if !m.Doubled.IsZero() {
		out = append(out, "A second agent reported as this machine at "+m.Doubled.UTC().Format("2006-01-02 15:04:05")+
			" UTC: either two machines share its IDs, or something is impersonating it. Compare the pairing code with the one on its console.")
	}
	if off := time.Duration(m.ClockOff) * time.Second; off != 0 {
		way := "ahead of"
		if off < 0 {
			way = "behind"
		}
		out = append(out, "Its clock was "+span(off.Abs())+" "+way+" the node's when it started: its battery may be dead.")
	}
	return out
}

// span formats an approximate duration.
func span(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*365*day:
		return fmt.Sprintf("%d years", d/(365*day))
	case d >= 2*day:
		return fmt.Sprintf("%d days", d/day)
	}
	return d.Round(time.Second).String()
}

// phase returns a machine's phase and its description.
func (l Presenter) phase(m *fleet.Machine, t *fleet.Task) (Phase, string) {
	if l.Lost(m, t) {
		return PhaseLost, lostText(l.Now.Sub(l.lastHeard(m)), t)
	}
	if phase, text := l.ImageWait(m, t); text != "" {
		return phase, text
	}
	var p *wire.Progress
	if t != nil {
		p = l.Progress(t)
	}
	return machinePhase(m, t, p)
}

// FullMachine is the view of one machine with its boot events.
func (l Presenter) FullMachine(m *fleet.Machine, t *fleet.Task, events []Sighting) Machine {
	v := l.Machine(m, t)
	v.Inventory, v.Sightings, v.Timeline = m.Inventory, events, Timeline(events, m, t)
	v.Layout = layoutOfMachine(m)
	return v
}

// ImageView is the view of an image with its use count.
func ImageView(img *fleet.Image, usedBy int) Image {
	return Image{Name: img.Name, OSType: img.OSType, OSVersion: img.OSVersion, Digest: img.Digest,
		SizeBytes: img.SizeBytes, StoredBytes: img.Stored, Source: img.Source, CreatedAt: img.CreatedAt, UsedBy: usedBy,
		SectorBytes: img.Sector, Arch: img.Arch, Origin: img.Origin, Facts: img.Facts, Setup: setupText(img.Facts), Login: imageLogin(img.Facts), Mirror: mirrorText(img.Facts),
		FastBoot: imageFastBoot(img.Facts)}
}

func summary(m *fleet.Machine) Summary {
	inv := m.Inventory
	if inv == nil {
		return Summary{Disks: []DiskSummary{}}
	}
	v := Summary{
		Vendor: inv.System.Vendor, Product: inv.System.Product, CPU: inv.CPU.Model, Cores: inv.CPU.Cores, Threads: inv.CPU.Threads,
		MemoryBytes: inv.Memory.TotalBytes, NICs: len(inv.NICs), Firmware: inv.Firmware.Mode,
		Disks: make([]DiskSummary, 0, len(inv.Disks)),
	}
	for _, d := range inv.Disks {
		v.Disks = append(v.Disks, DiskSummary{ID: d.ID().String(), Model: d.Model, SizeBytes: d.SizeBytes, ContentsText: diskText(m, d.Contents)})
	}
	return v
}
