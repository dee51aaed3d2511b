package fleet

import "time"

// A machine that LPMOS has powered off for a reboot never stays off unnoticed. If anything interrupts the reboot, the
// machine is either powered on again or flagged as needing attention.

// Shutdown is how far LPMOS has taken a machine down that is to run again.
type Shutdown int

// Their numbers are stored.
const (
	NoShutdown       Shutdown = iota
	ShutdownSent              // the BMC may have been told, and the system may be on its way down
	ShutdownDone              // it has been seen off since
	ShutdownIgnored           // it went on running for longer than a shutdown may take
	ShutdownPossible          // the state is from a backup, and the machine was not known to be off then
	ShutdownFoundOff          // it has been seen off since that restore
)

// OwesStart reports whether LPMOS has shut the machine down, and has yet to see it run again.
func (p Power) OwesStart() bool { return p.Shutdown == ShutdownSent || p.Shutdown == ShutdownDone }

// isAttended reports whether a power change is in progress or the machine is flagged as needing attention.
func (p Power) isAttended() bool { return p.Request.Switches() || p.Failure() != nil }

// AwaitsReading reports whether a reading matters after a restore, even if it is the same as the last.
func (p Power) AwaitsReading() bool {
	return p.Shutdown == ShutdownPossible && p.State == PowerOn
}

// StaysInDoubt reports whether the power reading needed after a restore is blocked until a user acts, because a
// rejected BMC password is not retried.
func (p Power) StaysInDoubt() bool {
	return p.Shutdown == ShutdownPossible && p.Problem.Is(ProblemPassword)
}

// noteReading follows the machine on its way down and up again.
func (m *Machine) noteReading(at time.Time) {
	p := &m.Power
	switch {
	case p.State == PowerOn && (p.Shutdown == ShutdownDone || p.Shutdown == ShutdownFoundOff):
		p.Shutdown = NoShutdown
	case p.State == PowerOn && p.Shutdown == ShutdownPossible && !at.Before(p.DoubtUntil):
		p.Shutdown = NoShutdown
	case p.State == PowerOff && (p.Shutdown == ShutdownSent || p.Shutdown == ShutdownIgnored):
		p.Shutdown = ShutdownDone
	case p.State == PowerOff && p.Shutdown == ShutdownPossible:
		p.Shutdown = ShutdownFoundOff
	}
	if p.State == PowerOn {
		p.noteRunning()
	}
}

// bringBack starts a machine again that LPMOS has shut down, if nothing else is going to.
func (m *Machine) bringBack(at time.Time) {
	p := &m.Power
	if p.Shutdown == ShutdownFoundOff && !p.isAttended() { // it may be off on purpose, so a user decides
		m.name("it is off, and may have been shut down after the backup that the cluster was restored from", at)
		p.Seq++
		return
	}
	if !p.OwesStart() || p.Request.Switches() || p.Failed() != nil || m.BMCJob.MayBeStaged() {
		return
	}
	if m.OutOfService != "" { // somebody may have their hands in it
		m.name("it was shut down for a restart, and is not started again because it is out of service", at)
		p.Seq++
		return
	}
	p.log(at, "starting it again, since it was shut down for a restart")
	p.setRequest(&PowerRequest{Action: PowerOn, BringsBack: true, Step: PowerCheck, Expires: at.Add(powerRequestLife)})
}

// stopBringingBack ends the request of bringBack if the machine has been taken out of service since. That
// request may wait for minutes, until the system has shut down.
func (m *Machine) stopBringingBack() {
	r := m.Power.Request
	if r != nil && r.BringsBack && m.OutOfService != "" {
		m.Power.setRequest(nil)
	}
}

// dropPowerRequests ends all requests after a restore: they may have been carried out since the backup.
func (s *State) dropPowerRequests(c Command) {
	if s.level < LevelRacks {
		return
	}
	for _, old := range s.Machines() {
		m, n := *old, s.needOf(old)
		forgets := s.level >= LevelConsent && m.HasBMC()
		if !forgets && !n.exists() && m.Power.Request == nil {
			continue
		}
		if m.Power.Request != nil {
			m.Power.log(c.At, "the power request was cancelled because the cluster started a new epoch")
		}
		m.Power.dismiss()
		m.Power.setRequest(nil)
		m.Power.serve(n)
		if forgets {
			m.forgetReading(old.Power, c.At)
			m.Power.DoubtUntil = c.At.Add(2 * s.PowerPolicy().SoftOff) // nobody cuts the power of a slow system now
		}
		s.putMachine(&m, EventMachine)
	}
}

// forgetReading discards the power state restored from a backup, so that no power change is based on it.
func (m *Machine) forgetReading(then Power, at time.Time) {
	p := &m.Power
	p.State, p.CheckedAt, p.Shutdown = "", time.Time{}, ShutdownPossible
	switch {
	case then.OwesStart():
		m.name("it was being restarted when the backup was made, and may be off", at)
	case then.State == PowerOff && then.Shutdown == NoShutdown && !then.Request.Switches():
		p.Shutdown = NoShutdown
	}
}
