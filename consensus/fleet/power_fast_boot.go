package fleet

import "time"

// A fast boot plan may allow one reboot of a machine that stays silent. This file ends that permission when the machine
// shows a sign of life, when anything else happens to it, or when it is rebooted.

func (r *PowerRequest) isAfterFastBoot() bool { return r != nil && r.AfterFastBoot }

// followFastBoots updates the fast boots of the machines that a command has touched.
func (s *State) followFastBoots(c Command, events []Event) {
	if _, isNewLeader := c.Body.(NoteLeader); isNewLeader {
		s.withdrawRestarts()
	}
	for _, e := range events {
		if e.Machine.FastBoot().AwaitsFirmware() {
			s.followFastBoot(s.machines[e.MachineID], c)
		}
	}
}

func (s *State) followFastBoot(old *Machine, c Command) {
	if !old.FastBoot().AwaitsFirmware() {
		return
	}
	m := *old
	if m.hasLeftSystem(c) {
		m.noteLeft(c.At)
	}
	if m.isTakenOver(c) {
		m.callOffRestart("something else has been done with the machine", c.At)
	}
	if f := m.FastBoot(); f.State == FastBootRestarted && f.LeftAt.IsZero() && !m.Power.Request.isAfterFastBoot() {
		m.callOffRestart("", c.At) // its request has failed
	}
	if *m.FastBoot() != *old.FastBoot() || m.Power.Seq != old.Power.Seq {
		s.putMachine(&m, EventMachine)
	}
}

// hasLeftSystem reports whether the kernel that the fast boot started can no longer be running.
func (m *Machine) hasLeftSystem(c Command) bool {
	switch c.Body.(type) {
	case ServeBoot, TakeBoot, ReportMachine:
		return m.IDConflict == ""
	case NotePower:
		return m.IsOff()
	}
	return false
}

// isTakenOver reports whether somebody has other plans for the machine, or has put it aside.
func (m *Machine) isTakenOver(c Command) bool {
	_, isRestored := c.Body.(RaiseEpoch)
	r := m.Power.Request
	hasOtherWork := m.TaskID != m.Installed.TaskID || m.NextBoot != nil || m.EveryBoot != nil
	isInDoubt := isRestored || m.Held != nil || m.IDConflict != ""
	return hasOtherWork || isInDoubt || m.IsPutAside() || (r.Switches() && !r.AfterFastBoot)
}

// noteLeft records that the machine is off or in its firmware, where a restart would not help.
func (m *Machine) noteLeft(at time.Time) {
	r := m.Power.Request
	isOurDoing := r.isAfterFastBoot() && r.Step > PowerCut || m.IsOff() && m.Power.OwesStart()
	if !isOurDoing {
		m.callOffRestart("the machine is off or restarting", at)
	}
	f := *m.FastBoot()
	if f.LeftAt.IsZero() || m.IsOff() || f.State == FastBootSilent {
		f.LeftAt = at
	}
	if f.State == FastBootSilent {
		f.State = FastBootStarted
	}
	f.RestartBy = time.Time{}
	m.setFastBoot(f)
}

// callOffRestart revokes the permission to reboot, and cancels the request unless the machine is already off. If the
// BMC may have received the command, the machine is powered on again, as after any other canceled reboot.
func (m *Machine) callOffRestart(why string, at time.Time) {
	f, r := *m.FastBoot(), m.Power.Request
	f.RestartBy = time.Time{}
	// Whoever has put a machine aside may have their hands in it, which bringBack knows.
	if r.isAfterFastBoot() && (r.Step <= PowerCut || m.IsPutAside()) {
		m.Power.log(at, "the restart was called off: "+why)
		m.Power.setRequest(nil)
	}
	if f.State == FastBootRestarted && f.LeftAt.IsZero() {
		f.State = FastBootSilent
		if !m.Power.OwesStart() {
			f.RestartedAt = time.Time{}
		}
	}
	m.setFastBoot(f)
}

// endRestartConsent follows the cancelling of a task's batch. m may be nil.
func (s *State) endRestartConsent(old *Machine, taskID string, at time.Time) {
	if !old.FastBoot().AwaitsFirmware() || old.Installed.TaskID != taskID {
		return
	}
	m := *old
	m.callOffRestart("its batch was cancelled", at)
	s.putMachine(&m, EventMachine)
}

// awaitsCut reports whether the machine is to be restarted for its silence, and the BMC has not been told.
func (m *Machine) awaitsCut() bool {
	r := m.Power.Request
	return r.isAfterFastBoot() && r.Step == PowerCheck && m.FastBoot() != nil
}

// isRestartOutdated reports whether the finding is too old to cut the power on, or somebody has switched
// the machine off.
func (m *Machine) isRestartOutdated(at time.Time) bool {
	return m.awaitsCut() && (m.IsOff() || at.Sub(m.FastBoot().RestartedAt) > silenceLife)
}

// withdrawRestart cancels the reboot request but keeps the permission, so that the machine is rebooted if it is found
// silent again.
func (m *Machine) withdrawRestart() {
	f := *m.FastBoot()
	f.State, f.RestartedAt = FastBootStarted, time.Time{}
	m.setFastBoot(f)
	m.Power.setRequest(nil)
}

// withdrawRestarts follows an election. A machine may have reported while nothing could be recorded.
func (s *State) withdrawRestarts() {
	for _, old := range s.UnheardMachines() {
		if old.awaitsCut() {
			m := *old
			m.withdrawRestart()
			s.putMachine(&m, EventMachine)
		}
	}
}
