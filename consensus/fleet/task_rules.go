package fleet

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

func (b CreateTask) apply(s *State, c Command) (any, error) {
	mac := strings.ToLower(b.TargetMAC)
	if b.ID == "" || s.Task(b.ID) != nil {
		return nil, invalid("id", "a unique task ID is required")
	}
	if s.level < LevelRacks {
		b.Spec.Network, b.Restart = nil, false // older nodes do not see them
	}
	b.Spec = b.Spec.atLevel(s.level)
	if err := s.CheckTask(b); err != nil {
		return nil, err
	}
	t := newTask(b, c.At)
	target := s.targetOf(mac, b.MachineID)
	if err := s.CheckFree(target, b.Spec.Settings, c.At); err != nil {
		return nil, err
	}
	m := s.attach(t, target)
	b.planInAdvance(s, t, m)
	if b.Approve != nil {
		if t.Status != wire.StatusPendingApproval && b.Restart && m != nil {
			return nil, refuse(Conflict, "machine %s cannot be approved in advance: %s; create the task, then approve it after the machine network boots", m.Name, s.NotInAdvance(m))
		}
		if t.Status != wire.StatusPendingApproval {
			return nil, refuse(Conflict, "machine %s is not running the agent, so there is no plan yet; create the task, reboot the machine, then approve the plan", cmp.Or(mac, b.MachineID))
		}
		decision := *b.Approve
		decision.Power = b.Power
		if err := s.approve(t, decision, c); err != nil {
			return nil, err
		}
	}
	s.allowStart(t, b.Power, c)
	if m != nil {
		s.putMachine(m, EventMachine)
	}
	s.putTask(t, EventTaskCreated)
	s.recordCreated(c, t)
	if b.Approve != nil {
		s.recordApproval(c, t, c.by(b.Approve.By))
	}
	return t, nil
}

func (b CreateTask) planInAdvance(s *State, t *Task, m *Machine) {
	if b.InAdvance && !t.Restart && t.Spec.Profile != "" {
		t.Restart = true
		s.planInAdvance(t, m)
		t.Restart = false
	}
}

func newTask(b CreateTask, at time.Time) *Task {
	t := &Task{ID: b.ID, Generation: 1, RegionID: b.RegionID, TargetMAC: strings.ToLower(b.TargetMAC), Spec: b.Spec,
		Status: wire.StatusPending, Consent: Consent{Restart: b.Restart}, PhoneToken: b.PhoneToken, CreatedAt: at}
	if b.Spec.OnlyErases() {
		t.log(at, "task created: erase with method "+string(b.Spec.Erase))
	} else {
		t.log(at, "task created: install "+b.Spec.ImageName())
	}
	return t
}

// targetOf finds a task's machine, or nil. One that was declared by its serial has no MAC yet.
func (s *State) targetOf(mac, machineID string) *Machine {
	if mac == "" && s.level >= LevelRacks {
		return s.machines[machineID]
	}
	return s.MachineByMAC(mac)
}

// TargetMAC is the MAC by which a task names the machine, or "" if none is known.
func (m *Machine) TargetMAC() string {
	if len(m.IDs.MACs) == 0 || slices.Contains(m.IDs.MACs, m.AgentMAC) {
		return m.AgentMAC
	}
	return m.IDs.MACs[0]
}

// RunsAgent reports whether the machine's agent waits for work, so that a plan can be approved.
func (m *Machine) RunsAgent() bool { return m.SessionHash != "" && !m.AgentDone && m.Inventory != nil }

// CheckFree refuses a task for a machine that is put aside or due to boot a profile, and an install on a machine whose
// address is blocked. m may be nil.
func (s *State) CheckFree(m *Machine, set Settings, at time.Time) error {
	if m == nil {
		return nil
	}
	err := cmp.Or(s.checkAllowed(set, m), s.notAsked(m.TargetMAC(), at))
	if err != nil || set.OnlyErases() {
		return err
	}
	return s.CheckAddressesAreFree(m, at)
}

// attach binds a task to its machine, if known, and sets its status: with a waiting agent, or in advance,
// it can be approved at once. It returns the machine to store.
func (s *State) attach(t *Task, old *Machine) *Machine {
	t.Status, t.MachineID = wire.StatusPending, "" // its former machine may have been deleted
	if old == nil {
		return nil
	}
	m := *old
	m.TaskID, m.NextBoot, m.NotBooted = t.ID, nil, nil // any remaining boot request has expired
	if m.Held == nil {
		m.Netboots = 0 // earlier boots were not for a task
	}
	if h := t.Spec.Hostname; h != "" && s.level < LevelRacks {
		m.Name = h
	}
	t.MachineID = m.ID
	if a := m.Allocation(); a != nil && t.Holder == nil {
		t.Holder = new(a.Holder)
	}
	t.Status = wire.StatusReady
	if m.Expected() {
		t.Status = wire.StatusPending // it is only declared, so there is nothing to restart
	}
	if m.RunsAgent() {
		t.Status = wire.StatusPendingApproval
		s.replan(t, &m)
	}
	s.planInAdvance(t, &m)
	return &m
}

func (s *State) task(id string) (*Task, error) {
	t := s.Task(id)
	if t == nil {
		return nil, refuse(NotFound, "task %s not found", id)
	}
	return t.clone(), nil
}

// apply is a person's decision. Approving binds the hash of the plan that was
// on the screen: any other plan is refused with what has changed.
func (b DecideTask) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	t, err := s.task(b.TaskID)
	if err != nil {
		return nil, err
	}
	if s.lapsedApproval(t, c.At) != nil {
		s.reopen(t) // as it would be, had its machine asked
	}
	if b.Approved && (b.Restart || s.ImpliesRestart(t)) && s.level >= LevelRacks {
		t = s.WithRestart(t)
		if t.Status == wire.StatusApproved && !t.Restart {
			return nil, refuse(Conflict, "task %s is already approved without a reboot; to reboot the machine, run lpmos machine power %s restart", t.ID, t.MachineID)
		}
	}
	if b.repeats(t) {
		return t, nil
	}
	if !t.Undecided() {
		return nil, refuse(Conflict, "task %s is %s: there is nothing to approve or reject", t.ID, t.Status)
	}
	decision := Decision{PlanHash: b.PlanHash, Notes: b.Notes, By: b.By, ConfirmSerial: b.ConfirmSerial, CheckSerial: b.CheckSerial, Disks: b.Disks, OverCap: b.OverCap, Power: b.Power}
	if !b.Approved {
		s.reject(t, decision, c)
		return t, nil
	}
	if err := s.approve(t, decision, c); err != nil {
		return nil, err
	}
	if s.rolls(t) {
		s.joinRoll(t, s.batches[t.BatchID])
	}
	s.putTask(t, EventStatus)
	s.recordApproval(c, t, b.By)
	return t, nil
}

// repeats reports whether the task already has this very decision.
func (b DecideTask) repeats(t *Task) bool {
	decided := t.Status == wire.StatusApproved || t.Status == wire.StatusRejected
	if !decided || t.Approval == nil {
		return false
	}
	return t.Approval.Approved == b.Approved && t.Approval.PlanHash == b.PlanHash
}

func (s *State) reject(t *Task, d Decision, c Command) {
	t.Approval = &Approval{By: d.By, Notes: d.Notes, PlanHash: d.PlanHash, At: c.At, From: c.From}
	t.Status, t.FinishedAt = wire.StatusRejected, c.At
	t.log(c.At, "rejected by "+d.By)
	s.putTask(t, EventStatus)
	s.recordTask(c, t, d.By, audit.Fact{Kind: "task.rejected"})
}

func (s *State) recordCreated(c Command, t *Task) {
	s.recordTask(c, t, "", audit.Fact{Kind: "task.created", Args: audit.Args{"image": t.Spec.ImageName(), "method": t.Spec.Erase, "power": t.powerBeforeApproval()}})
}

// powerBeforeApproval is what is allowed for a task whose machine is started before anything can be approved.
func (t *Task) powerBeforeApproval() PowerChange {
	if t.Approval != nil {
		return ""
	}
	return t.Power.allowed()
}

func (b CancelTask) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	t, err := s.task(b.TaskID)
	if err != nil {
		return nil, err
	}
	if t.Status == wire.StatusCancelled {
		return t, nil
	}
	if !t.Open() {
		return nil, refuse(Conflict, "task %s is already %s", t.ID, t.Status)
	}
	if b.SpareWriting && s.level >= LevelHistory {
		if err := t.CheckNotWriting(); err != nil {
			return nil, err
		}
	}
	s.cancel(t, b.By, c)
	return t, nil
}

// CheckNotWriting refuses to cancel a task whose write the user does not know of. The task may be nil.
func (t *Task) CheckNotWriting() error {
	if !t.isWriting() {
		return nil
	}
	return refuse(Precondition, "task %s has begun to write to disk, so it was not cancelled; to interrupt it, cancel it again", t.ID)
}

func (s *State) cancel(t *Task, by string, c Command) {
	text := "cancelled by " + by
	writing := t.Status == wire.StatusInstalling
	if t.InstallerRuns() {
		text += " after the installer had started; LPMOS cannot stop it, and will ignore its report"
		s.forgetInstaller(t)
	} else if writing && t.Spec.OnlyErases() {
		text += " while the disks were being erased"
	} else if writing {
		text += " while the disk was being written; the disk is not bootable"
	}
	t.Status = wire.StatusCancelled
	t.FinishedAt = c.At
	t.log(c.At, text)
	t.logLeft(c.At)
	s.putTask(t, EventStatus)
	s.recordTask(c, t, by, audit.Fact{Kind: "task.cancelled", Args: audit.Args{"writing": writing, "erase": t.Spec.OnlyErases()}})
	s.endEmptying(t, c)
}

func (b RetryTask) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	t, err := s.task(b.TaskID)
	if err != nil {
		return nil, err
	}
	if t.NotStarted && s.level >= LevelConsent {
		return b.retryStart(s, t, c)
	}
	if t.Open() || t.Status == wire.StatusCompleted {
		return nil, refuse(Conflict, "task %s is %s; a task can be retried only if it failed, was cancelled, or could not boot its machine", t.ID, t.Status)
	}
	if s.isOfEndedAllocation(t) {
		return nil, refuse(Conflict, "cannot retry task %s: its settings were deleted when the allocation to %s ended; create a new task", t.ID, t.Holder)
	}
	target := s.targetOf(t.TargetMAC, t.MachineID)
	if target == nil && t.TargetMAC == "" {
		return nil, refuse(Conflict, "the machine for task %s was removed; add it again and create a new task", t.ID)
	}
	if err := s.checkOpening(target, t.TargetMAC, t.Spec); err != nil {
		return nil, err
	}
	err = s.CheckFree(target, t.Spec.Settings, c.At)
	if err == nil || s.level < LevelRacks { // older nodes keep it even if they refuse
		s.keepEvidence(t)
	}
	if err != nil {
		return nil, err
	}
	if s.level >= LevelVerified && t.Plan != nil {
		t.FormerDisks = t.Plan.DiskNames()
	}
	t.Generation++
	t.PhoneToken, t.Consent = b.PhoneToken, Consent{Restart: b.Restart && s.level >= LevelRacks}
	t.Error, t.Progress, t.CameUp, t.Silent = nil, nil, nil, false
	t.FirstBoot = nil
	t.Review, t.Netboots, t.Held = "", 0, nil
	t.FormerPlan, t.Problem, t.Refusal, t.InstallBootID = nil, "", nil, ""
	t.ReportedAt, t.WasUnfinished = time.Time{}, false
	t.StartedAt, t.FinishedAt = time.Time{}, time.Time{}
	t.DisksHeardAt, t.CheckedAt = time.Time{}, time.Time{}
	t.Restored, t.Resumed, t.Faults = false, 0, nil
	s.joinRoll(t, s.batches[t.BatchID])
	t.log(c.At, "retried by "+b.By)
	if m := s.attach(t, target); m != nil {
		s.putMachine(m, EventMachine)
	}
	s.allowStart(t, b.Power, c)
	s.putTask(t, EventStatus)
	s.recordTask(c, t, b.By, audit.Fact{Kind: "task.retried", Args: audit.Args{"power": t.powerBeforeApproval()}})
	return t, nil
}

func (b DeleteTask) apply(s *State, c Command) (any, error) {
	t := s.Task(b.TaskID)
	if t == nil {
		return nil, refuse(NotFound, "task %s not found", b.TaskID)
	}
	if t.underWay() {
		return nil, refuse(Conflict, "task %s is %s; cancel it before you delete it", t.ID, t.Status)
	}
	if m := s.machines[t.MachineID]; m != nil && m.installing(c.At) && m.LastBoot.TaskID == t.ID {
		return nil, m.refuseInstalling() // its installer's answers are made from the task's plan
	}
	s.keepEvidence(t)
	s.keepSpec(t)
	s.load.replace(t, nil)
	delete(s.tasks, t.ID)
	s.past.remove(t.ID)
	delete(s.byToken, t.PhoneToken)
	if s.byTarget[t.TargetMAC] == t.ID {
		delete(s.byTarget, t.TargetMAC)
	}
	s.events = append(s.events, Event{Type: EventTaskDeleted, TaskID: t.ID, MachineID: t.MachineID})
	if m := s.machines[t.MachineID]; m != nil && m.TaskID == t.ID {
		changed := *m
		changed.TaskID = ""
		s.putMachine(&changed, EventMachine)
	}
	s.recordTask(c, t, "", audit.Fact{Kind: "task.deleted"})
	s.leaveBatch(t, c)
	return nil, nil
}
