package fleet

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// agentOf finds the task and machine of an agent's request, which must come from the agent that
// reported last and name the task's current generation.
func (s *State) agentOf(taskID string, generation uint64, session string) (*Task, *Machine, error) {
	t, err := s.task(taskID)
	if err != nil {
		return nil, nil, err
	}
	m := s.machines[t.MachineID]
	if m == nil {
		return nil, nil, refuse(NotFound, "task %s has no machine", t.ID)
	}
	if session == "" || m.SessionHash != session {
		return nil, nil, refuse(Conflict, "task %s belongs to a different boot of machine %s", t.ID, m.Name)
	}
	if t.Spec.Profile != "" {
		return nil, nil, refuse(Conflict, "task %s is carried out by profile %s, not by the agent", t.ID, t.Spec.Profile)
	}
	if t.Generation != generation {
		return nil, nil, refuse(Conflict, "the grant is for generation %d of task %s, but the current generation is %d", generation, t.ID, t.Generation)
	}
	return t, m, nil
}

// apply is the compare-and-set before the first destructive byte.
func (b StartInstall) apply(s *State, c Command) (any, error) {
	t, m, err := s.agentOf(b.TaskID, b.Generation, b.SessionHash)
	if err != nil {
		return nil, err
	}
	if err := b.checkEpoch(s, t); err != nil {
		return nil, err
	}
	if t.Restored && t.IsErasing() {
		return nil, refuse(Conflict, "task %s started before the cluster was restored and cannot continue; retry it", t.ID)
	}
	if t.Status == wire.StatusInstalling && t.InstallBootID == m.BootID {
		return t, nil // a retry after a lost response
	}
	if t.Status != wire.StatusApproved {
		return nil, refuse(Conflict, "task %s is %s, not approved", t.ID, t.Status)
	}
	if t.WaitsForTurn {
		return nil, refuse(Conflict, "task %s is queued in the rollout of batch %s", t.ID, t.BatchID)
	}
	if t.InAdvance {
		return nil, refuse(Conflict, "task %s was approved in advance; machine %s must report its disks first", t.ID, m.Name)
	}
	if b.PlanHash != t.PlanHash || !t.coversPlan() {
		return nil, &Error{Code: Precondition, Message: "the plan for task " + t.ID + " does not match the approved plan"}
	}
	if err := m.checkPowerStays(); err != nil {
		return nil, err
	}
	if t.Lapsed(c.At) {
		life := t.Approval.life()
		s.lapse(t, c)
		return nil, refuse(Precondition, "the approval of task %s expired after %s; approve it again", t.ID, plain.Minutes(life))
	}
	s.noteEncryption(t, m)
	t.Status = wire.StatusInstalling
	t.InstallBootID = m.BootID
	t.StartedAt = c.At
	if s.level >= LevelPlans {
		t.Faults = m.Faults()
	}
	t.Progress = &wire.Progress{Stage: wire.StagePartitioning}
	t.log(c.At, "the agent was authorized to erase "+disksText(t.Plan))
	changed := *m
	t.StartTimes, changed.StartTimes = m.StartTimes, nil
	changed.beginToErase(t.Plan)
	t.WasUnfinished = m.Unfinished
	if t.Plan.Installs() || !m.ForPlanner().KeepsSystem(t.Plan) {
		changed.Unfinished, changed.Erasing, changed.LastBoot = true, nil, nil // a profile's install no longer matters
		changed.HalfErased = !t.Plan.Installs()
	}
	t.startEmptying()
	if t.Plan.Erasure == nil && !m.Unfinished && len(t.Plan.AlsoErase) == 0 { // one disk does not show that all were spared
		disk := t.Plan.Erase
		changed.Erasing = &disk
	}
	if t.Plan.Installs() {
		changed.Erased = nil
		s.endEveryBootForInstall(&changed, c)
	}
	s.putTask(t, EventStatus)
	s.putMachine(&changed, EventMachine)
	disks := t.Plan.DiskNames()
	s.recordTask(c, t, "", audit.Fact{Kind: "task.started", Args: audit.Args{"disks": disks, "several": len(disks) > 1, "size": erasedBytes(t.Plan),
		"image": t.Plan.Image.Name, "method": methodOf(t.Plan), "approvers": t.Approval.approvers()}})
	return t, nil
}

// checkEpoch refuses a grant from another epoch, even during an install. The agent then gets a new
// one.
func (b StartInstall) checkEpoch(s *State, t *Task) error {
	if b.Epoch != 0 && (s.cluster == nil || b.Epoch != s.cluster.Epoch) {
		return &Error{Code: Precondition, Message: fmt.Sprintf("the grant for task %s is from an earlier cluster epoch (%d); request a new grant", t.ID, b.Epoch)}
	}
	return nil
}

// apply takes the newest value of each install. Items that are late, of another
// generation or run backwards are dropped: they may arrive twice and in any order.
func (b Advance) apply(s *State, c Command) (any, error) {
	for _, it := range b.Items {
		old := s.tasks[it.TaskID]
		if old == nil || old.Status != wire.StatusInstalling || old.Generation != it.Generation {
			continue
		}
		if CheckProgress(old, it.Progress) != nil {
			continue
		}
		t := old.clone()
		p := s.StoredProgress(it.Progress)
		p.Disks = s.erasuresAtLevel(old.WithReported(p.Disks))
		t.Progress = &p
		t.UpdatedAt = c.At
		s.hearDisks(t, c.At)
		t.logStuckDisks(old.DiskErasures(), c.At)
		if old.Progress == nil || old.Progress.Stage != p.Stage {
			t.log(c.At, string(p.Stage))
		}
		s.tasks[t.ID] = t // it is indexed as old was
		s.events = append(s.events, Event{Type: EventProgress, TaskID: t.ID, MachineID: t.MachineID, Task: t})
	}
	return nil, nil
}

// StoredProgress returns an agent's progress as the state keeps it. Impossible sources and places are
// clamped, not refused: no install should fail over them.
func (s *State) StoredProgress(p wire.Progress) wire.Progress {
	const maxKept, maxQueue = 1 << 50, 1_000_000
	d := &p.Details
	if s.level < LevelRacks {
		d.BytesFromNeighbours, d.BytesKept, d.Queue = 0, 0, 0
	}
	if p.Stage != wire.StageDownloading && p.Stage != wire.StagePartitioning { // which fetches the first chunk
		d.Queue = 0
	}
	d.BytesFromNeighbours = min(d.BytesFromNeighbours, d.BytesDownloaded)
	d.BytesKept = min(d.BytesKept, maxKept)
	d.Queue = max(0, min(d.Queue, maxQueue))
	return p
}

// CheckProgress refuses a progress that cannot follow the task's last one.
func CheckProgress(t *Task, p wire.Progress) error {
	from, to, ok := p.Stage.Span()
	if !ok {
		return invalid("stage", "unknown stage %q", p.Stage)
	}
	if t.Spec.Profile != "" || t.Spec.OnlyErases() != (p.Stage == wire.StageErasing) {
		return invalid("stage", "task %s has no stage %q", t.ID, p.Stage)
	}
	if math.IsNaN(p.Percentage) || p.Percentage < from || p.Percentage > to {
		return invalid("percentage", "percentage %v is out of range for stage %s (%v to %v)", p.Percentage, p.Stage, from, to)
	}
	if v := p.Details.SpeedMbps; math.IsNaN(v) || math.IsInf(v, 0) || v < 0 {
		return invalid("details.speed_mbps", "%v is not a valid speed", v)
	}
	if last := t.Progress; last != nil {
		if slices.Index(wire.Stages, p.Stage) < slices.Index(wire.Stages, last.Stage) || p.Percentage < last.Percentage {
			return refuse(Conflict, "task %s is already at %.1f %%; progress cannot go back to %.1f %%", t.ID, last.Percentage, p.Percentage)
		}
	}
	return nil
}

func (b FinishInstall) apply(s *State, c Command) (any, error) {
	t, m, err := s.agentOf(b.TaskID, b.Generation, b.SessionHash)
	if err != nil {
		return nil, err
	}
	switch {
	case b.Error == nil && t.Status == wire.StatusCompleted, b.Error != nil && t.Status == wire.StatusFailed:
		return t, nil // a retry
	case b.Error != nil && t.Status == wire.StatusApproved:
		// The agent refused before it asked to erase: nothing was written.
	case t.Status != wire.StatusInstalling:
		return nil, refuse(Conflict, "task %s is %s, not installing", t.ID, t.Status)
	case b.Error == nil && !t.isAtLastStage():
		return nil, refuse(Conflict, "cannot complete task %s: it has not reached its last stage", t.ID)
	}
	if t.Progress != nil {
		last := *t.Progress
		last.Disks = s.erasuresAtLevel(t.WithReported(b.Disks))
		t.Progress = &last
		s.hearDisks(t, c.At)
	}
	if b.Error == nil {
		if err := t.checkEmptied(); err != nil {
			return nil, err
		}
	}
	t.FinishedAt = c.At
	changed := *m
	inventory := t.withEmptied(m.Inventory)
	if b.Error == nil {
		inventory = withoutHostStorage(inventory)
	}
	s.setInventory(&changed, inventory)
	switch {
	case b.Error != nil:
		t.Status, t.Error = wire.StatusFailed, taskErrorAtLevel(b.Error, s.level)
		for _, disk := range t.Error.Failing {
			changed.noteFailedDisk(FailedDisk{Disk: disk, At: c.At})
		}
		t.log(c.At, "failed: "+b.Error.Message)
		if untouched(b.Error.Code) || b.Error.Untouched {
			changed.Unfinished = m.Unfinished && (t.WasUnfinished || t.StartedAt.IsZero())
		}
		if !changed.Unfinished {
			changed.Erasing = nil
		}
	case t.Spec.OnlyErases():
		s.completeErase(t, &changed, c.At)
	default:
		p := *t.Progress
		s.complete(t, &changed, p, c.At)
		if s.level >= LevelVerified && b.HostKey != "" {
			changed.Installed.HostKeys = []string{b.HostKey}
		}
		t.log(c.At, "installed; the machine now boots from local disk")
		changed.beginFastBoot(t, b, c.At)
		s.setInventory(&changed, s.withInstall(withSeedsRetired(changed.Inventory, t.Plan), t))
	}
	changed.AgentDone = b.Error == nil && !t.Spec.OnlyErases()
	t.logLeft(c.At)
	s.putTask(t, EventStatus)
	s.putMachine(&changed, EventMachine)
	if b.Error != nil {
		s.recordTask(c, t, "", audit.Fact{Kind: "task.failed", Args: audit.Args{"error": b.Error.Message, "erase": t.Spec.OnlyErases()}})
	} else if !t.Spec.OnlyErases() {
		for _, disk := range t.Plan.Relabel {
			s.recordTask(c, t, "", audit.Fact{Kind: "task.relabelled", Args: audit.Args{"disk": disk.String()}})
		}
		s.recordTask(c, t, "", audit.Fact{Kind: "task.installed", Args: audit.Args{"image": t.Plan.Image.Name}})
	}
	s.endEmptying(t, c)
	if b.Error == nil {
		s.retireRecoveryKeys(t, c)
	}
	return t, nil
}

func (t *Task) isAtLastStage() bool {
	return t.Progress != nil && (t.Progress.Stage == wire.StageConfiguring || t.Progress.Stage == wire.StageErasing)
}

// complete marks the task completed and the machine installed.
func (s *State) complete(t *Task, m *Machine, p wire.Progress, at time.Time) {
	t.Status, t.FinishedAt = wire.StatusCompleted, at
	p.Percentage, p.Message = 100, "installed"
	t.Progress = &p
	m.Unfinished, m.Erasing, m.LastBoot = false, nil, nil
	m.KeptSpec, m.Erased, m.Begun = nil, nil, nil
	m.Keeps2019, m.InstallerDisks = false, nil
	m.Installed = &Installed{TaskID: t.ID, Image: t.Plan.Image.Name, Digest: t.Plan.Image.Digest,
		Disk: t.Plan.Erase.DiskID, Hostname: t.Plan.FirstBoot.Hostname, At: at, Encrypted: t.Plan.Encryption != nil}
	s.noteSystem(t, m.Installed)
	if m.CameByRelay() {
		m.Installed.Relayed = RelayedAwaited
	}
	m.beginStorage(t)
	m.FastBootKey = ""
	if t.Plan.FastBoot != nil {
		m.FastBootKey = StorageKey(t.PhoneToken)
	}
	s.renameFor(t, m, at)
}

// renameFor gives a copy of a machine the hostname that its task has installed.
func (s *State) renameFor(t *Task, m *Machine, at time.Time) {
	h := t.Plan.FirstBoot.Hostname
	if s.level >= LevelRacks {
		h = t.Spec.Hostname // without one, a rename during the install stands
		if other := s.named(h); other != nil && other.ID != m.ID {
			t.log(at, "another machine is already named "+h+", so this machine keeps the name "+m.Name)
			return
		}
	}
	if h != "" {
		m.Name = h
	}
}

// withContents returns the inventory with a disk's new contents, so that a written disk is not shown
// as blank until the next report.
func withContents(inv *wire.Inventory, disk wire.DiskID, c wire.Contents) *wire.Inventory {
	if inv == nil {
		return nil
	}
	out := *inv
	out.Disks = slices.Clone(inv.Disks)
	for i := range out.Disks {
		if out.Disks[i].ID() == disk {
			out.Disks[i].Contents, out.Disks[i].Seeds, out.Disks[i].Arrays, out.Disks[i].UUIDs = c, nil, nil, nil
			out.Disks[i].RevokedBootloaders, out.Disks[i].Residue = nil, ""
			out.Disks[i].Groups = nil
		}
	}
	return &out
}

// untouched reports whether an agent that fails with this code has, by contract,
// not written to the disk: it found the difference before the first byte.
func untouched(code string) bool {
	return code == wire.CodePlanMismatch || code == wire.CodeDiskTooSmall || code == wire.CodeDiskBusy
}

// spared reports whether the disk that the machine's unfinished install was allowed
// to erase holds what it did before. Only a disk with a table shows that: its first
// sector is what an install wipes before anything else.
func (m *Machine) spared() bool {
	was := m.Erasing
	if !m.Unfinished || was == nil || !hasTable(was.Contents) {
		return false
	}
	for _, d := range m.Inventory.Disks {
		if d.ID() == was.DiskID {
			return plain.JSON(d.Contents) == plain.JSON(was.Contents)
		}
	}
	return false
}

func hasTable(c wire.Contents) bool { return c.Table != "" && !c.NoHead && c.Unreadable == "" }

// spare clears the machine's Unfinished mark and logs that in the task.
func (s *State) spare(m *Machine, c Command) *Machine {
	text := "disk " + m.Erasing.String() + " is unchanged: the install had not started erasing it"
	changed := *m
	changed.Unfinished, changed.Erasing = false, nil
	s.putMachine(&changed, EventMachine)
	if t, err := s.task(m.TaskID); err == nil {
		t.log(c.At, text)
		s.putTask(t, EventStatus)
	}
	return &changed
}

func (b ReportUp) apply(s *State, c Command) (any, error) {
	old := s.TaskByPhoneToken(b.PhoneToken)
	if old == nil {
		return s.bootUp(b, c)
	}
	if old.Spec.Profile != "" && old.CameUp == nil {
		var err error
		old, err = s.completeInstaller(old, b, c)
		if err != nil {
			return nil, err
		}
	}
	if m := s.machines[old.MachineID]; m.FastBoot() != nil && m.Installed.TaskID == old.ID {
		s.hearSystem(m, false, c)
	}
	if old.CameUp != nil {
		return old, nil
	}
	if old.Spec.OnlyErases() {
		return nil, refuse(Conflict, "task %s does not install an OS", old.ID)
	}
	if old.Status != wire.StatusCompleted {
		return nil, refuse(Conflict, "task %s is %s, not completed", old.ID, old.Status)
	}
	t := old.clone()
	t.CameUp = &CameUp{At: c.At, Hostname: b.Hostname, IP: b.IP}
	switch {
	case b.Hostname == "" && s.writesTalos(t):
		t.log(c.At, "the Talos API responded at "+b.IP)
	case b.Hostname == "" && s.level >= LevelHistory:
		t.log(c.At, "the installed OS booted from local disk")
	default:
		t.log(c.At, "the installed OS booted from local disk as "+plain.QuoteOrNone(b.Hostname))
	}
	s.endUserData(t, b, c)
	s.putTask(t, EventStatus)
	if m := s.machines[t.MachineID]; m != nil && m.Installed != nil && m.Installed.TaskID == t.ID {
		changed := *m
		in := *m.Installed
		in.CameUp = c.At
		if in.Address != b.IP {
			in.Address = "" // the report is newer, and the ARP reply may have come from the firmware
		}
		keepsEarlyKeys := in.FirstBoot != nil && len(b.HostKeys) == 0
		if s.level >= LevelPlans && !keepsEarlyKeys {
			in.HostKeys = b.HostKeys
		}
		if in.FirstBoot != nil {
			in.UnseenSince = time.Time{} // the user data may have rebooted the machine
		}
		in.FirstBoot = t.FirstBoot
		changed.Installed = &in
		changed.Monitoring.BootedAt = time.Time{}
		s.putMachine(&changed, EventMachine)
	}
	return t, nil
}
