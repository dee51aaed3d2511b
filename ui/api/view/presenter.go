package view

import (
	"cmp"
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/checkup"
)

// Presenter turns the fleet's values into views, adding what this node knows outside the log at one
// moment. Its functions may take the cluster's lock, so call its methods outside Cluster.View.
type Presenter struct {
	Now     time.Time
	Started time.Time // of this node; agents get time to reach it before they count as lost
	Reader
	// Contact returns the time of the last contact with a machine's agent.
	Contact func(machineID string) time.Time
	// Latest gives the newest progress of a task, ahead of the log.
	Latest func(taskID string) (wire.Progress, bool)
	// Stall, if set, returns why the machine with a MAC is stalled.
	Stall func(mac string) *types.Stall
	// ReportedStalls, if set, has the stalls that Stall has lost in a restart.
	ReportedStalls StallMemory
	// Plan, if set, is called with every plan that is shown.
	Plan func(hash string, p *wire.Plan)
	// Waiting, if set, reports whether a machine has booted the agent, whose report cannot be recorded yet.
	Waiting func(machineID string) bool
	// FindTask, if set, returns a task or nil.
	FindTask func(id string) *fleet.Task
	// DHCPStopped, if set, is fleet.DHCPStopped.
	DHCPStopped func(ip string) bool
	// Outdated, if set, compares a machine's OS with its image and its preset.
	Outdated func(m *fleet.Machine, brief bool) types.Outdated
	// Rollout, if set, is fleet.State.RolloutCountingOn.
	Rollout func(*fleet.Machine) string
	// MissingKey, if set, explains why no recovery key opens a machine's encrypted OS.
	MissingKey func(*fleet.Machine) string
	// CheckEveryBoot, if set, says why a machine cannot boot the profile that it boots every time.
	CheckEveryBoot func(*fleet.Machine) error
	// Standards, if set, are part of every verdict.
	Standards Standards
	// SkipHardware leaves out Machine.Health and Machine.Hardware, which are costly and which few filters read.
	SkipHardware bool
	// SkipDetails leaves out the costly parts of Machine.Summary that no filter reads: disk contents and the NIC count.
	SkipDetails bool
	// Brief leaves the CLI's advice out of status texts. The dashboard has buttons, and its own warning of an approval.
	Brief bool

	Copies *CopyFinder
	BMCs   interface {
		DriverOf(address string) types.PowerDriver
	}
}

// Task is the view of a task in lists; m is its machine, nil if not seen yet.
func (l Presenter) Task(t *fleet.Task, m *fleet.Machine) types.Task {
	v := types.Task{
		ID: t.ID, Generation: t.Generation, RegionID: t.RegionID, TargetMAC: t.TargetMAC, MachineID: t.MachineID,
		OSType: t.Spec.OSType(), OSVersion: t.Spec.OSVersion, Image: t.Spec.ImageName(), Profile: t.Spec.Profile, Tags: t.Spec.Tags,
		BatchID: t.BatchID, Status: t.Status, Actions: l.taskActions(t, m), Restart: t.Restart, InAdvance: t.InAdvance,
		Plan: l.plan(t, m), PlanHash: t.PlanHash, Problem: t.Problem,
		Confirm: fleet.Confirm(t.Plan), Review: fleet.DisplayText(t.Review), Held: displayHeld(t.Held), FirstApproval: t.FirstApproval,
		Approval: t.Approval, Progress: l.Progress(t), Logs: t.Logs, Error: t.Error, CameUp: t.CameUp,
		CreatedAt: t.CreatedAt, UpdatedAt: t.UpdatedAt, ReportedAt: t.ReportedAt, StartedAt: t.StartedAt, FinishedAt: t.FinishedAt,
	}
	if t.Refusal != nil {
		v.Refusal = finding.Worded(t.Refusal)
		v.Problem = v.Refusal.Text
	}
	v.DiskLayout, v.NetworkConfig = l.spec(t).Groups()
	v.Erase, v.EraseDisks, v.EraseOthers = t.Spec.Erase, t.Spec.EraseDisks, t.Spec.EraseOthers
	v.EraseCommand = t.Spec.EraseCommand
	v.FirstBoot = t.FirstBoot
	v.Emptying = diskProgress(t, v.Progress)
	v.Phase, v.PhaseText = TaskPhase(t, v.Progress)
	if t.FirstBoot != nil && t.FirstBoot.Result == fleet.UserDataFailed {
		v.PhaseText += "; " + UserDataFailure(t.FirstBoot)
	}
	if m != nil {
		v.MachineName = m.Name
		if t.Open() {
			v.Phase, v.PhaseText = withPower(m, t, v.Phase, v.PhaseText)
		}
		v.PhaseText = l.statusText(v.Phase, v.PhaseText, nil, t)
		if phase, text := l.ImageWait(m, t); text != "" && t.Open() {
			v.Phase, v.PhaseText = phase, text
		}
		if m.Held != nil && t.Open() {
			v.Phase, v.PhaseText = types.PhaseWaiting, heldText(m.Held)
		}
	} else if t.Open() {
		v.Stall = l.TaskStall(t)
	}
	addTaskFacts(&v)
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

// taskActions is given the task's machine, or nil.
func (l Presenter) taskActions(t *fleet.Task, m *fleet.Machine) []string {
	if m == nil || !t.HasBlockableActions() {
		return t.Actions()
	}
	latest := t
	if m.TaskID != t.ID && l.FindTask != nil {
		latest = l.FindTask(m.TaskID)
	}
	return fleet.ActivitiesOf(m, latest, "", l.Now).OfferedForTask(t)
}

// tier is how far a machine's netboot can be trusted. A node cannot see what the firmware would have
// accepted instead of HTTPS boot, and higher tiers, which need keys in the firmware or a TPM, are not
// implemented.
func tier(*fleet.Machine) int { return 0 }

// FullTask is the view of one task.
func (l Presenter) FullTask(t *fleet.Task, m *fleet.Machine) types.Task {
	v := l.Task(t, m)
	v.UserData, v.Copies, v.Layout = l.spec(t).UserData, l.Copies.ofTask(t, m), LayoutOfPlan(t.Plan)
	v.DiskContents = taskContents(m, t)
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

// Activities returns what a machine is doing; t is its open or last task, or nil.
func (l Presenter) Activities(m *fleet.Machine, t *fleet.Task) fleet.Activities {
	rollout := ""
	if l.Rollout != nil {
		rollout = l.Rollout(m)
	}
	return fleet.ActivitiesOf(m, t, rollout, l.Now)
}

// Machine is the view of a machine in lists; t is its open or last task, or nil.
func (l Presenter) Machine(m *fleet.Machine, t *fleet.Task) types.Machine {
	activities := l.Activities(m, t)
	power, powerActions := l.power(m, activities)
	v := types.Machine{
		ID: m.ID, Name: m.Name, RegionID: m.RegionID, IDs: m.IDs, Addresses: m.Addresses, Assigned: m.AssignedAddresses(),
		Actions: append(activities.Offered(), powerActions...), Power: power, TaskID: m.TaskID, Record: m.Record, UnseenSince: m.UnseenSince(),
		Protected: m.Protected, Held: displayHeld(m.Held),
		Installed: m.Installed, Unfinished: m.Unfinished, IDConflict: fleet.DisplayText(m.IDConflict), Rival: m.Rival,
		FirstSeen: m.FirstSeen, ReportedAt: m.ReportedAt, AgentIP: m.AgentIP, ContactAt: l.contact(m),
		Lost: l.Lost(m, t), RunsNothing: l.RunsNothing(m, t), Summary: l.summary(m),
		TrustTier: tier(m), PairingCode: wire.PairingCode(m.SessionHash), Troubles: Troubles(m),
	}
	v.NextBoot, v.LastBoot, v.NotBooted = nextBoot(m.PendingBoot(t)), lastBoot(m.LastBoot), m.NotBooted
	v.Erased, v.ErasedDisks = erased(m.Erased)
	if t != nil {
		v.BatchID = t.BatchID
	}
	if !l.SkipHardware {
		v.Health, v.Hardware = checkup.HealthAt(m, l.Now), checkup.Hardware(m)
	}
	v.EveryBoot, v.Storage = everyBoot(m.EveryBoot), StorageOf(m)
	v.Encrypted = fleet.AppearsEncrypted(m)
	v.FastBootText = fastBootOf(m).Sentence()
	v.FirstBootText = machineFirstBootText(m)
	if m.Hung != nil {
		v.HungModel = m.Hung.String()
	}
	v.Verdict = l.Verdict(m, t)
	v.CurrentAddress = l.Address(m, t)
	v.Booting = mayRecoverByBoot(m, l.Now)
	if l.Outdated != nil {
		v.Outdated = l.Outdated(m, l.Brief)
	}
	v.Revocation = revocationOf(m)
	v.AutoBootloader = autoBootloader(m)
	v.BMCJob = BMCJob(m)
	v.Pool, v.MissingDisks = l.Member(m, t, v.Verdict), m.MissingDisks
	v.Phase, v.PhaseText = l.phase(m, t, v.Verdict)
	v.ApprovedInstall = ApprovedInstall(m, t, l.Now)
	v.Stall = l.MachineStall(m, t)
	v.Silent = IsMissingReport(v.Stall) || l.storageIsSilent(m) || m.Monitoring.OtherMAC
	v.OtherMAC = m.Monitoring.OtherMAC
	l.addFacts(&v, m, t)
	if fleet.IsUnrecorded(m.ID) {
		v.Unrecorded = true
		v.Actions = nil
	}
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
func (l Presenter) StallOf(macs ...string) *types.Stall {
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

// Troubles are warnings about a machine that do not prevent its use.
func Troubles(m *fleet.Machine) (out []string) {
	if !m.Doubled.IsZero() {
		out = append(out, "A second agent identified itself as this machine at "+m.Doubled.UTC().Format("2006-01-02 15:04:05")+
			" UTC. Either two machines have the same IDs, or another host is impersonating this machine. Check the pairing code on the machine's console.")
	}
	if off := time.Duration(m.ClockOff) * time.Second; off != 0 {
		way := "ahead of"
		if off < 0 {
			way = "behind"
		}
		out = append(out, "The machine's clock was "+span(off.Abs())+" "+way+" the node's clock at boot. The CMOS battery may be dead.")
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

// Phase returns a machine's phase and its description.
func (l Presenter) Phase(m *fleet.Machine, t *fleet.Task) (types.Phase, string) {
	return l.phase(m, t, l.Verdict(m, t))
}

func (l Presenter) phase(m *fleet.Machine, t *fleet.Task, v types.InstallVerdict) (types.Phase, string) {
	if m.Expected() || fleet.IsUnrecorded(m.ID) {
		if l.Waiting != nil && l.Waiting(m.ID) && m.NextBoot == nil && !m.Power.Request.Switches() {
			return types.PhaseDiscovered, "just booted; will be registered when this site reconnects"
		}
	}
	if l.Lost(m, t) {
		return types.PhaseLost, lostText(l.Now.Sub(l.LastHeard(m)), t)
	}
	if phase, text := l.ImageWait(m, t); text != "" {
		return phase, text
	}
	var p *wire.Progress
	if t != nil {
		p = l.Progress(t)
	}
	phase, text := MachinePhase(m, t, p, v)
	return phase, withAccount(m, l.statusText(phase, text, m, t))
}

// FullMachine is the view of one machine with its boot events.
func (l Presenter) FullMachine(m *fleet.Machine, t *fleet.Task, events []types.Sighting) types.Machine {
	v := l.Machine(m, t)
	v.Inventory, v.Sightings, v.Timeline = m.Inventory, events, Timeline(events, m, t)
	v.Layout = layoutOfMachine(m)
	if v.Encrypted {
		v.EncryptionText = "LUKS2, unlocked by the TPM. " + finding.EncryptionPromise
	}
	if m.Inventory != nil {
		for _, f := range planner.DiskWarnings(m.ForPlanner()) {
			v.DiskWarnings = append(v.DiskWarnings, finding.Text(*f))
		}
	}
	for _, h := range m.History {
		v.History = append(v.History, types.PartChange{HardwareChange: h, Text: h.Sentence()})
	}
	return v
}

// Image is the view of an image with its use count.
func Image(img *fleet.Image, usedBy int) types.Image {
	return types.Image{Name: img.Name, OSType: img.OSType, OSVersion: img.OSVersion, Digest: img.Digest,
		SizeBytes: img.SizeBytes, StoredBytes: img.Stored, Source: img.Source, CreatedAt: img.CreatedAt, UsedBy: usedBy,
		SectorBytes: img.Sector, Arch: img.Arch, Origin: img.Origin, Facts: img.Facts.Summary(), Setup: setupText(img.Facts), Login: imageLogin(img.Facts), Mirror: mirrorText(img.Facts),
		FastBoot: imageFastBoot(img.Facts), LacksFirmware: lacksFirmware(img.Facts), Processor: processorText(img.Facts),
		Encrypts: wire.AsksForEncryption(img.Facts)}
}

func (l Presenter) summary(m *fleet.Machine) types.Summary {
	inv, versions := m.Inventory, m.Power.Versions
	if inv == nil {
		return types.Summary{Disks: []types.DiskSummary{}, BIOSVersion: versions.BIOS, BMCVersion: versions.BMC}
	}
	if inv.BMC != nil {
		versions.BMC = cmp.Or(versions.BMC, inv.BMC.Firmware)
	}
	v := types.Summary{
		Vendor: inv.System.Vendor, Product: inv.System.Product, CPU: cmp.Or(inv.CPU.Model, inv.CPU.Name), Cores: inv.CPU.Cores, Threads: inv.CPU.Threads,
		Sockets: inv.CPU.Sockets, MemoryBytes: inv.Memory.TotalBytes, Firmware: inv.Firmware.Mode,
		BIOSVersion: cmp.Or(versions.BIOS, inv.Firmware.Version), BMCVersion: versions.BMC,
		Disks: make([]types.DiskSummary, 0, len(inv.Disks)),
	}
	for _, d := range inv.Disks {
		v.Disks = append(v.Disks, types.DiskSummary{ID: d.ID().String(), WWN: d.WWN, Model: d.Model, SizeBytes: d.SizeBytes,
			External: externalKind(&d)})
		if checkup.IsFixed(&d) {
			v.DiskCount++
		}
	}
	if l.SkipDetails {
		return v
	}
	v.NICs = len(quirks.NICs(inv))
	describer := newDiskDescriber(m)
	for i, d := range inv.Disks {
		contents := describer.describe(d)
		v.Disks[i].ContentsText, v.Disks[i].Role = contents.Text, contents.Role
	}
	return v
}
