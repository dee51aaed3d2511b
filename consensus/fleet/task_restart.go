package fleet

import (
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// ScanAgain has the machine of a task that waits for an approval report its hardware again, as after a
// disk was replaced. The result is a *Task.
type ScanAgain struct {
	TaskID string
	Power  PowerChange `json:",omitempty"` // as it was shown
}

// WithRestart returns a copy of an unapproved task as it would be after a user requested a reboot.
func (s *State) WithRestart(old *Task) *Task {
	t := old.clone()
	if s.level >= LevelRacks && t.Open() && !t.underWay() {
		t.Restart = true
		s.planInAdvance(t, s.machines[t.MachineID])
	}
	return t
}

// planInAdvance lets a task be approved before its machine, which may be nil, is restarted.
func (s *State) planInAdvance(t *Task, m *Machine) {
	if !t.Restart || m == nil {
		return
	}
	if m.RunsAgent() || s.NotInAdvance(m) != "" {
		return
	}
	t.InAdvance = true
	if !t.Undecided() {
		t.Status = wire.StatusPendingApproval
		s.replan(t, m)
	} else if s.hasStaleImage(&t.Consent) {
		*t = *s.Replanned(t)
		t.Restart = true
	}
}

// allowStart lets LPMOS start the machine of a task that cannot be approved before it has netbooted.
func (s *State) allowStart(t *Task, shown PowerChange, c Command) {
	if t.WantsBoot() && t.Approval == nil {
		s.allowPower(&t.Consent, shown, c.At)
	}
}

// retryStart has the machine of an open task started again after that has failed. The task keeps its
// approval, and the failure stays on record until the machine is switched.
func (b RetryTask) retryStart(s *State, t *Task, c Command) (*Task, error) {
	if t.Lapsed(c.At) {
		return nil, refuse(Conflict, "the approval of task %s has expired; approve it again", t.ID)
	}
	m := *s.machines[t.MachineID]
	if err := s.checkAllowed(t.Spec.Settings, &m); err != nil {
		return nil, err
	}
	t.Restart = t.Restart || b.Restart
	s.allowPower(&t.Consent, b.Power, c.At)
	if t.Power.Change == ChangeNone {
		return nil, refuse(Conflict, "machine %s is running; to reboot it for the %s, run lpmos task retry %s --restart", m.Name, t.Spec.Work(), t.ID)
	}
	m.startOver()
	t.log(c.At, "boot retried by "+b.By)
	s.putMachine(&m, EventMachine)
	s.putTask(t, EventStatus)
	s.recordTask(c, t, b.By, audit.Fact{Kind: "task.start_retried", Args: audit.Args{"power": t.Power.allowed()}})
	return t, nil
}

// startOver lets a new request try the BMC again, and restart a machine whose last netboot led nowhere.
func (m *Machine) startOver() {
	m.Power.setProblemAside()
	if m.Held == nil {
		m.Netboots = 0
	}
}

func (b ScanAgain) apply(s *State, c Command) (any, error) {
	t, err := s.task(b.TaskID)
	if err != nil {
		return nil, err
	}
	if !t.Undecided() {
		return nil, refuse(Conflict, "task %s is %s; a rescan is possible only while the task is waiting for approval", t.ID, t.Status)
	}
	m := *s.machines[t.MachineID]
	if err := s.checkAllowed(t.Spec.Settings, &m); err != nil {
		return nil, err
	}
	if m.RunsAgent() && b.Power != ChangeRestart {
		t.InAdvance = true // the agent is asked for a new report
	} else {
		t.Consent, t.OverSSH = Consent{Restart: b.Power == ChangeRestart}, false
		t.Status, t.Problem, t.Refusal, t.Review = wire.StatusReady, "", nil, ""
		s.allowStart(t, b.Power, c)
		m.AgentDone = true
		m.startOver()
		s.putMachine(&m, EventMachine)
	}
	t.log(c.At, plain.Who(c.Actor)+" requested a hardware rescan")
	s.putTask(t, EventStatus)
	s.recordTask(c, t, "", audit.Fact{Kind: "task.scan_asked", Args: audit.Args{"power": t.Power.allowed()}})
	return t, nil
}
