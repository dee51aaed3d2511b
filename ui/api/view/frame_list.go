package view

import (
	"math"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/filter"
)

// ListFrame is a frame of /ws?view=list. Its tasks, machines and progress have the shapes of the full
// views, but only the fields that the dashboard's list and filter read.
type ListFrame struct {
	types.Frame
	Task    *listTask    `json:"task,omitempty"`
	Machine *listMachine `json:"machine,omitempty"`
	Items   []listItem   `json:"items,omitempty"`
}

// SnapshotPart is a few rows of the list. The last part is followed by a Snapshot without rows.
type SnapshotPart struct {
	Type     string         `json:"type"`
	Machines []*listMachine `json:"machines,omitempty"`
	Tasks    []*listTask    `json:"tasks,omitempty"`
	Coming   int            `json:"coming"` // machines in later parts
}

type listMachine struct {
	ID              string                 `json:"id"`
	Name            string                 `json:"name"`
	RegionID        string                 `json:"region_id"`
	IDs             fleet.IDs              `json:"ids"`
	Addresses       map[string]string      `json:"addresses,omitempty"`
	Assigned        map[string]string      `json:"assigned,omitempty"`
	AgentIP         string                 `json:"agent_ip,omitempty"`
	Address         string                 `json:"address,omitempty"`
	CurrentAddress  string                 `json:"current_address,omitempty"` // unless it is AgentIP
	Labels          map[string]string      `json:"labels,omitempty"`
	Note            string                 `json:"note,omitempty"`
	OutOfService    string                 `json:"out_of_service,omitempty"`
	Preset          string                 `json:"preset,omitempty"`
	Protected       bool                   `json:"protected,omitempty"`
	Encrypted       bool                   `json:"encrypted,omitempty"`
	Booted          bool                   `json:"booted,omitempty"`
	Phase           types.Phase            `json:"phase"`
	PhaseText       string                 `json:"phase_text"`
	Actions         []string               `json:"actions"`
	TaskID          string                 `json:"task_id,omitempty"`
	IDConflict      string                 `json:"question,omitempty"`
	Stall           *types.Stall           `json:"stall,omitempty"`
	Power           types.Power            `json:"power,omitzero"` // absent without a driver
	ApprovedInstall *types.ApprovedInstall `json:"approved_install,omitempty"`
	Lost            bool                   `json:"lost,omitempty"`
	PairingCode     string                 `json:"pairing_code,omitempty"`
	Booting         bool                   `json:"booting,omitempty"`
	UnseenSince     time.Time              `json:"unseen_since,omitzero"`
	ContactAt       time.Time              `json:"contact_at,omitzero"`
	ReportedAt      time.Time              `json:"reported_at,omitzero"`
	Installed       struct {
		Image     string `json:"image"`
		Encrypted bool   `json:"encrypted,omitempty"` // only if the disks no longer show it
	} `json:"installed,omitzero"`
	Summary  listSummary          `json:"summary"`
	Health   wire.Grade           `json:"health,omitempty"` // absent if unknown
	Hardware *filter.Hardware     `json:"hardware,omitempty"`
	Storage  *types.StorageHealth `json:"storage,omitempty"` // only if it is worth a mention

	Verdict    types.InstallVerdict `json:"verdict,omitzero"` // set only if the machine needs attention or is not as expected
	Unfinished bool                 `json:"unfinished,omitempty"`
	Pool       *types.PoolMember    `json:"pool,omitempty"`
	types.Outdated

	State    string                 `json:"state,omitempty"`    // unless it is Phase
	Detail   string                 `json:"detail,omitempty"`   // unless it is PhaseText
	BootMAC  string                 `json:"boot_mac,omitempty"` // unless it is the first MAC
	Problems []types.MachineProblem `json:"problems,omitempty"`
}

type listSummary struct {
	Vendor      string     `json:"vendor,omitempty"`
	Product     string     `json:"product,omitempty"`
	Firmware    string     `json:"firmware,omitempty"`
	BIOSVersion string     `json:"bios_version,omitempty"`
	BMCVersion  string     `json:"bmc_version,omitempty"`
	Cores       int        `json:"cores,omitempty"`
	Threads     int        `json:"threads,omitempty"`
	MemoryBytes uint64     `json:"memory_bytes,omitempty"`
	Disks       []listDisk `json:"disks,omitempty"`
	DiskCount   int        `json:"disk_count,omitempty"`
}

type listDisk struct {
	ID    string `json:"id"`
	Model string `json:"model"`
	WWN   string `json:"wwn,omitempty"`

	External types.ExternalDisk `json:"external,omitempty"`
}

type listTask struct {
	ID            string           `json:"id"`
	MachineID     string           `json:"machine_id,omitempty"`
	BatchID       string           `json:"batch_id,omitempty"`
	TargetMAC     string           `json:"target_mac"`
	RegionID      string           `json:"region_id"`
	Image         string           `json:"image"`
	Profile       string           `json:"profile,omitempty"`
	Erase         wire.EraseMethod `json:"erase,omitempty"`
	Status        wire.Status      `json:"status"`
	Phase         types.Phase      `json:"phase"`
	PhaseText     string           `json:"phase_text"`
	Actions       []string         `json:"actions"`
	Progress      listProgress     `json:"progress,omitzero"`
	PlanHash      string           `json:"plan_hash,omitempty"` // while it is open
	CameUp        fleet.CameUp     `json:"came_up,omitzero"`
	Stall         *types.Stall     `json:"stall,omitempty"`
	CreatedAt     time.Time        `json:"created_at"`
	UpdatedAt     time.Time        `json:"updated_at"`
	Approval      listApproval     `json:"approval,omitzero"`
	FirstApproval listApproval     `json:"first_word,omitzero"`
	Network       struct {
		Hostname string `json:"hostname,omitempty"`
	} `json:"network_config,omitzero"`

	Detail   string                 `json:"detail,omitempty"`
	Problems []types.MachineProblem `json:"problems,omitempty"`
}

type listApproval struct {
	By string `json:"by"`
}

type listProgress struct {
	Stage      wire.Stage `json:"stage"`
	Percentage float64    `json:"percentage"`
	Details    struct {
		SpeedMbps           float64 `json:"speed_mbps"`
		BytesDownloaded     uint64  `json:"bytes_downloaded,omitempty"`
		BytesFromNeighbours uint64  `json:"bytes_from_neighbours,omitempty"`
		Queue               int     `json:"queue,omitempty"`
	} `json:"details,omitzero"`
}

type listItem struct {
	TaskID    string       `json:"task_id"`
	At        time.Time    `json:"at,omitzero"`
	Phase     types.Phase  `json:"phase"`
	PhaseText string       `json:"phase_text"`
	Progress  listProgress `json:"progress"`
}

// ForList reduces a frame to what the list needs.
func ForList(f types.Frame) ListFrame {
	out := ListFrame{Frame: f}
	if f.Task != nil {
		out.Task = TaskForList(*f.Task)
	}
	if f.Machine != nil {
		out.Machine = MachineForList(*f.Machine)
	}
	for _, i := range f.Items {
		out.Items = append(out.Items, listItem{i.TaskID, toSecond(i.At), i.Phase, i.PhaseText, ProgressForList(i.Progress)})
	}
	return out
}

// toSecond drops digits that nobody sees and that do not compress.
func toSecond(t time.Time) time.Time { return t.Truncate(time.Second).UTC() }

func MachineForList(m types.Machine) *listMachine {
	s := m.Summary
	out := &listMachine{
		ID: m.ID, Name: m.Name, RegionID: m.RegionID, IDs: m.IDs, Addresses: m.Addresses, Assigned: m.Assigned, AgentIP: m.AgentIP,
		Address: m.Address, Labels: m.Labels, Note: m.Note, Preset: m.Preset, OutOfService: m.OutOfService, Protected: m.Protected,
		Phase: m.Phase, PhaseText: m.PhaseText, Actions: m.Actions, TaskID: m.TaskID,
		IDConflict: m.IDConflict, Stall: m.Stall, ApprovedInstall: m.ApprovedInstall, Lost: m.Lost, PairingCode: m.PairingCode,
		UnseenSince: toSecond(m.UnseenSince), ContactAt: toSecond(m.ContactAt), ReportedAt: toSecond(m.ReportedAt),
		Summary: listSummary{Vendor: s.Vendor, Product: s.Product, Firmware: s.Firmware, Cores: s.Cores, Threads: s.Threads, MemoryBytes: s.MemoryBytes},
	}
	out.Hardware, out.Unfinished, out.Pool = m.Hardware, m.Unfinished, m.Pool
	out.Problems = m.Problems
	out.Outdated = m.Outdated
	out.Booting = m.Booting
	out.Encrypted = m.Encrypted
	out.Booted = m.Booted
	out.Summary.BIOSVersion, out.Summary.BMCVersion = s.BIOSVersion, s.BMCVersion
	out.Summary.DiskCount = s.DiskCount
	if m.State != string(m.Phase) {
		out.State = m.State
	}
	if m.Detail != m.PhaseText {
		out.Detail = m.Detail
	}
	if slices.Index(m.IDs.MACs, m.BootMAC) != 0 {
		out.BootMAC = m.BootMAC
	}
	if m.CurrentAddress != m.AgentIP {
		out.CurrentAddress = m.CurrentAddress
	}
	if m.CurrentAddress == "" { // another machine has taken it, so AgentIP must not stand in
		out.AgentIP = ""
	}
	if m.Verdict.NeedsPerson || m.Verdict.Has(types.ObstacleUnexpected) {
		out.Verdict = m.Verdict
	}
	if m.Storage.Notable() {
		out.Storage = &types.StorageHealth{State: m.Storage.State, Text: m.Storage.Text, Lost: m.Storage.Lost}
	}
	if m.Health != wire.GradeUnknown {
		out.Health = m.Health
	}
	for _, d := range s.Disks {
		out.Summary.Disks = append(out.Summary.Disks, listDisk{d.ID, d.Model, d.WWN, d.External})
	}
	if m.Power.Driver != "button" || m.Power.Account != nil {
		out.Power = m.Power
		if !m.Power.Unverified {
			out.Power.Identity = "" // the list shows it only in warnings
		}
	}
	if m.Installed != nil {
		out.Installed.Image = m.Installed.Image
		out.Installed.Encrypted = m.Installed.Encrypted && !m.Encrypted
	}
	return out
}

func TaskForList(t types.Task) *listTask {
	out := &listTask{
		ID: t.ID, MachineID: t.MachineID, BatchID: t.BatchID, TargetMAC: t.TargetMAC, RegionID: t.RegionID, Image: t.Image, Erase: t.Erase,
		Status: t.Status, Phase: t.Phase, PhaseText: t.PhaseText, Actions: append([]string{}, t.Actions...),
		Profile: t.Profile, Progress: ProgressForList(t.Progress), Stall: t.Stall, Detail: t.Detail, Problems: t.Problems,
		CreatedAt: toSecond(t.CreatedAt), UpdatedAt: t.UpdatedAt.Truncate(time.Millisecond),
	}
	out.Network.Hostname = t.NetworkConfig.Hostname
	if t.FinishedAt.IsZero() {
		out.PlanHash = t.PlanHash
	}
	if t.CameUp != nil {
		out.CameUp.At = toSecond(t.CameUp.At)
	}
	if t.Approval != nil {
		out.Approval.By = t.Approval.By
	}
	if t.FirstApproval != nil {
		out.FirstApproval.By = t.FirstApproval.By
	}
	if t.CameUp != nil && t.MachineID != "" { // most tasks of a large fleet; the list shows none of these
		out.Progress, out.Approval, out.Network.Hostname = listProgress{}, listApproval{}, ""
	}
	return out
}

func ProgressForList(p *wire.Progress) (out listProgress) {
	if p != nil {
		out.Stage, out.Percentage = p.Stage, math.Round(p.Percentage*100)/100
		out.Details.SpeedMbps = math.Round(p.Details.SpeedMbps*10) / 10
	}
	// A machine that is queued for its first chunk is still partitioning.
	if out.Stage == wire.StageDownloading || out.Stage == wire.StagePartitioning && p.Details.Queue > 0 {
		d := &out.Details
		d.BytesDownloaded, d.BytesFromNeighbours, d.Queue = threeDigits(p.Details.BytesDownloaded), threeDigits(p.Details.BytesFromNeighbours), p.Details.Queue
	}
	return out
}

// threeDigits rounds to three significant digits, which are enough for a share and compress well.
func threeDigits(n uint64) uint64 {
	unit := uint64(1)
	for n/unit >= 1000 {
		unit *= 10
	}
	return (n/unit + n%unit*2/unit) * unit
}

// PartRows makes a part about 20 kB on the wire, or a sixth of a second at 1 Mbit/s.
const PartRows = 100

// UrgentFirst orders machines roughly as the list does, so that its first screen arrives first.
func (l Presenter) UrgentFirst(p *Picture) []*fleet.Machine {
	var needs, active, rest []*fleet.Machine
	for _, m := range p.Machines {
		switch a := l.attention(m, p.Task(m.TaskID)); {
		case a.Needed():
			needs = append(needs, m)
		case a.Phase == types.PhaseInstalled, a.Phase == types.PhaseErased, a.Phase == types.PhaseExpected:
			rest = append(rest, m)
		default:
			active = append(active, m)
		}
	}
	return slices.Concat(needs, active, rest)
}
