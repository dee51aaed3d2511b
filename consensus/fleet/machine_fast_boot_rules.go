package fleet

import (
	"cmp"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

type (
	// NoteSystemBoot is the word of a system, whose plan had a fast boot, that it is booting. It does not
	// mean that the system has come up.
	NoteSystemBoot struct {
		Key             string // as in Machine.FastBootKey
		ThroughFirmware bool   `json:",omitempty"` // if false, that is not known
	}

	// NoteFastBoot is what the node that watches an unheard machine has found. One that comes too early or
	// too late changes nothing.
	NoteFastBoot struct {
		MachineID, TaskID string
		Found             Finding
	}
)

// Finding is what the network says of a machine after its fast boot.
type Finding string

// The values are stored.
const (
	FoundSystem   Finding = "system"   // the new kernel uses the network
	FoundFirmware Finding = "firmware" // its firmware has netbooted
	FoundSilence  Finding = "silence"  // there has been no sign of life
	FoundDoubt    Finding = "doubt"    // it has not reported in time, but it may be alive
)

// beginFastBoot records the agent's word on the fast boot of a task that has just been completed.
func (m *Machine) beginFastBoot(t *Task, b FinishInstall, at time.Time) {
	if t.Plan.FastBoot == nil || b.FastBoot == nil {
		return
	}
	if b.FastBoot.Refused != "" {
		m.setFastBoot(FastBoot{State: FastBootRefused, Refused: plain.Cut(b.FastBoot.Refused)})
		t.log(at, "fast boot is unavailable, so the machine will do a full reboot: "+m.FastBoot().Refused)
		return
	}
	f := FastBoot{State: FastBootStarted}
	if t.Plan.RestartIfSilent {
		f.RestartBy = cmp.Or(b.HeardAt, at).Add(fastBootWatch)
	}
	if m.Installed.Relayed == "" { // otherwise it cannot reach a node, so its silence would mean nothing
		m.setFastBoot(f)
	}
	t.log(at, "fast boot: the agent is booting the installed kernel")
}

func (b NoteSystemBoot) apply(s *State, c Command) (any, error) {
	m := s.MachineByFastBootKey(b.Key)
	if m == nil {
		return nil, refuse(NotFound, "unexpected fast boot report")
	}
	s.hearSystem(m, b.ThroughFirmware, c)
	return nil, nil
}

// IsNews reports whether a report of the system would change anything. f may be nil.
func (f *FastBoot) IsNews(throughFirmware bool) bool {
	return f.AwaitsFirmware() && (throughFirmware || !f.LeftAt.IsZero() || f.State != FastBootRunning)
}

// hearSystem takes a sign of life of the installed system.
func (s *State) hearSystem(old *Machine, throughFirmware bool, c Command) {
	if !old.FastBoot().IsNews(throughFirmware) {
		return
	}
	m := *old
	m.callOffRestart("the system has been heard", c.At)
	if failed := m.Power.Failed(); failed.isAfterFastBoot() && failed.Step == PowerCheck {
		m.Power.dismiss() // the restart that failed is no longer needed
	}
	f := *m.FastBoot()
	next := FastBoot{State: FastBootRunning, RestartedAt: f.RestartedAt}
	if throughFirmware || !f.LeftAt.IsZero() {
		next.State = FastBootFirmware
	}
	if f.Hangs && next.State == FastBootFirmware {
		s.rememberHang(&m, c)
	}
	m.setFastBoot(next)
	s.putMachine(&m, EventMachine)
}

func (b NoteFastBoot) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	if old == nil || !old.isUnheard() || old.Installed.TaskID != b.TaskID {
		return nil, nil
	}
	m, f := *old, old.FastBoot()
	isDue := !c.At.Before(old.SilentAt())
	switch {
	case b.Found == FoundSystem && f.LeftAt.IsZero():
		s.hearSystem(old, false, c)
		return nil, nil
	case b.Found == FoundFirmware && f.LeftAt.IsZero():
		m.noteLeft(c.At)
	case b.Found == FoundDoubt && isDue:
		m.callOffRestart("the machine may be alive", c.At)
		s.noteSilence(&m, false, c)
	case b.Found == FoundSilence && m.awaitsCut(): // it is waiting for its turn
		renewed := *f
		renewed.RestartedAt = c.At
		m.setFastBoot(renewed)
	case b.Found == FoundSilence && isDue && m.Power.Request == nil:
		s.noteSilence(&m, f.LeftAt.IsZero(), c)
	default:
		return nil, nil
	}
	s.putMachine(&m, EventMachine)
	return nil, nil
}

// TakesSilence reports whether a finding that an unheard machine is silent would change anything.
func (m *Machine) TakesSilence(at time.Time) bool {
	return m.Power.Request == nil || m.awaitsCut() && at.Sub(m.FastBoot().RestartedAt) > silenceLife/2
}

// noteSilence has a machine restarted if it hangs and that is still allowed, and else names it. It updates m.
func (s *State) noteSilence(m *Machine, hangs bool, c Command) {
	f := *m.FastBoot()
	isFirstFinding := !f.Hangs
	f.State, f.Hangs = FastBootSilent, f.Hangs || hangs
	restart := hangs && c.At.Before(f.RestartBy) && m.hasUsableBMC() && s.Task(m.Installed.TaskID) != nil
	if restart {
		f.State, f.RestartedAt = FastBootRestarted, c.At
		// A kernel that hangs ignores the power button. Without a network boot, the machine starts its disk.
		m.Power.setRequest(&PowerRequest{Action: PowerCycle, Hard: true, AfterFastBoot: true, OnTrust: true, Step: PowerCheck, Expires: f.RestartBy})
	} else {
		f.RestartBy = time.Time{}
	}
	m.setFastBoot(f)
	if !isFirstFinding && restart {
		return // the first request was withdrawn, and its record stands
	}
	found := audit.Fact{Kind: "machine.fast_boot_silent", Args: audit.Args{"machine": m.Name, "task": m.Installed.TaskID, "restart": restart}}
	if restart {
		m.Power.log(c.At, s.word(found))
	}
	s.recordMachine(c, m, found)
}
