package fleet

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// FirstBootStatus is what an OS has reported about its user data. There is none below LevelObserved, or if the
// OS only reports that it has booted.
type FirstBootStatus struct {
	Result        FirstBootResult `json:"result" enum:"running,ok,warnings,failed" doc:"Result of cloud-init, or running until the user data ends"`
	FailedModules []string        `json:"failed_modules,omitempty" doc:"Names of the cloud-init modules that failed"`
	StartedAt     time.Time       `json:"started_at,omitzero" doc:"When the OS reported that its user data was running"`
	IP            string          `json:"ip,omitempty" doc:"Address from which the OS reported that its user data was running"`
	Accepted      bool            `json:"accepted,omitempty" doc:"Whether a user has accepted the failure. Only set for a machine"`
}

// FirstBootResult is how far the user data has come. Its values are stored.
type FirstBootResult string

// The results. All but the first are final.
const (
	UserDataRunning  FirstBootResult = "running"
	UserDataOK       FirstBootResult = wire.ResultOK
	UserDataWarnings FirstBootResult = wire.ResultWarnings
	UserDataFailed   FirstBootResult = wire.ResultFailed
)

type (
	// ReportStarted is sent by an installed OS before its user data runs. ReportUp follows at the end.
	ReportStarted struct {
		PhoneToken string
		IP         string
		HostKeys   []string `json:",omitempty"` // as in Installed
	}

	// AcceptUserData says that the failed user data of a task no longer needs attention. The result is a *Machine.
	AcceptUserData struct{ MachineID, TaskID string }
)

func (f *FirstBootStatus) result() FirstBootResult {
	if f == nil {
		return ""
	}
	return f.Result
}

// UserDataResult returns "" if the OS, which may be nil, has reported no result.
func UserDataResult(in *Installed) FirstBootResult {
	if in == nil {
		return ""
	}
	return in.FirstBoot.result()
}

// HasUserDataFailure reports whether the OS, which may be nil, has a failure that nobody has accepted.
func HasUserDataFailure(in *Installed) bool {
	return UserDataResult(in) == UserDataFailed && !in.FirstBoot.Accepted
}

// ReportedIP returns the address from which the task's OS last reported, or "". t may be nil.
func ReportedIP(t *Task) string {
	switch {
	case t == nil:
		return ""
	case t.CameUp != nil:
		return t.CameUp.IP
	case t.FirstBoot != nil:
		return t.FirstBoot.IP
	}
	return ""
}

// hasStarted reports whether the OS has sent either of its reports.
func (in *Installed) hasStarted() bool { return !in.CameUp.IsZero() || in.FirstBoot != nil }

func (b ReportStarted) apply(s *State, c Command) (any, error) {
	old := s.TaskByPhoneToken(b.PhoneToken)
	switch {
	case old == nil || old.Spec.OnlyErases():
		return nil, refuse(NotFound, "no install is waiting for this boot report")
	case old.Status != wire.StatusCompleted:
		return nil, refuse(Conflict, "task %s is %s, not completed", old.ID, old.Status)
	case old.CameUp != nil || old.FirstBoot != nil:
		return nil, nil // a repeat, or the final report has overtaken it
	}
	t := old.clone()
	t.FirstBoot = &FirstBootStatus{Result: UserDataRunning, StartedAt: c.At, IP: b.IP}
	t.log(c.At, "the installed OS started running its user data")
	s.putTask(t, EventStatus)

	m := s.machines[t.MachineID]
	if m == nil || m.Installed == nil || m.Installed.TaskID != t.ID {
		return nil, nil
	}
	changed := *m
	changed.Installed = new(*m.Installed)
	changed.Installed.FirstBoot = t.FirstBoot
	changed.Installed.HostKeys = b.HostKeys
	changed.Monitoring.TimesUserData = s.level >= LevelOutages
	if changed.Installed.Address != b.IP {
		changed.Installed.Address = "" // as in ReportUp
	}
	s.putMachine(&changed, EventMachine)
	if changed.FastBoot() != nil {
		s.hearSystem(&changed, false, c)
	}
	return nil, nil
}

// endUserData adds the result of the final report to a copy of its task.
func (s *State) endUserData(t *Task, b ReportUp, c Command) {
	early := t.FirstBoot
	t.FirstBoot = nil
	isFinal := b.Result == UserDataOK || b.Result == UserDataWarnings || b.Result == UserDataFailed
	if s.level < LevelObserved || !isFinal {
		return
	}
	t.FirstBoot = &FirstBootStatus{Result: b.Result}
	if early != nil {
		t.FirstBoot.StartedAt = early.StartedAt
		t.FirstBoot.IP = early.IP
	}
	if b.Result == UserDataFailed {
		t.FirstBoot.FailedModules = b.FailedModules
		t.log(c.At, "the user data failed")
		s.recordTask(c, t, "", audit.Fact{Kind: "task.user_data_failed", Args: audit.Args{"modules": b.FailedModules}})
	}
}

func (b AcceptUserData) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	switch {
	case old == nil:
		return nil, refuse(NotFound, "machine %.70s not found", b.MachineID)
	case !HasUserDataFailure(old.Installed):
		return nil, refuse(Conflict, "machine %s has no user data failure to accept", old.Name)
	case old.Installed.TaskID != b.TaskID:
		return nil, refuse(Precondition, "machine %s was reinstalled since you reviewed it; review it again", old.Name)
	}
	m := *old
	m.Installed = new(*old.Installed)
	m.Installed.FirstBoot = new(*old.Installed.FirstBoot)
	m.Installed.FirstBoot.Accepted = true
	s.putMachine(&m, EventMachine)
	s.recordMachine(c, &m, audit.Fact{Kind: "machine.user_data_accepted"})
	s.endAcceptedTurn(s.Task(b.TaskID), c)
	return &m, nil
}
