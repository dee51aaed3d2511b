package fleet

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// DismissPowerFailure says that a user's failed power action is no longer wanted. The result is a *Machine.
type DismissPowerFailure struct{ MachineID string }

// standsAlone reports whether the request, which may be nil, has no task or one-time boot that depends on it.
func (r *PowerRequest) standsAlone() bool { return r != nil && r.For == "" && !r.NetbootOptional }

// CanDismissPowerFailure reports whether a power action has failed that nothing depends on, and the machine is not
// known to be off.
func CanDismissPowerFailure(m *Machine) bool {
	return m.Power.Failed().standsAlone() && !m.IsOff() && m.Power.Shutdown != ShutdownDone
}

// HasMissedReboot reports whether a user's reboot has failed and left the machine running.
func HasMissedReboot(m *Machine) bool {
	if !CanDismissPowerFailure(m) || m.Power.OwesStart() {
		return false
	}
	r := m.Power.Failed()
	return r.Action == PowerCycle && r.Step == PowerCheck
}

// endMissedReboot ends the failure once a user has had the BMC tried again, and it reports that the machine is on. A poll
// alone is not enough, because nobody may have seen the failure yet.
func (m *Machine) endMissedReboot(at time.Time) {
	p := &m.Power
	if p.State == PowerOn && p.Request == nil && p.Problem == nil && HasMissedReboot(m) {
		p.log(at, "the reboot was not carried out; the machine is still powered on")
		p.dismiss()
	}
}

// followMissedReboot ends the failure once the machine has booted after all. old may be nil.
func (s *State) followMissedReboot(old, m *Machine) {
	if s.level < LevelEvidence || old == nil || m.Power.Request != nil || !HasMissedReboot(m) {
		return
	}
	wasPoweredOn := old.IsOff() && m.Power.State == PowerOn
	if wasPoweredOn || m.Netboots > old.Netboots || m.BootID != old.BootID {
		m.Power.dismiss()
	}
}

func (b DismissPowerFailure) apply(s *State, c Command) (any, error) {
	m, err := s.machineForPower(b.MachineID)
	switch {
	case err != nil:
		return nil, err
	case m.Power.Failed() == nil:
		return nil, refuse(Conflict, "machine %s has no failed power action to dismiss", m.Name)
	case !CanDismissPowerFailure(m):
		return nil, refuse(Conflict, "machine %s is off, or has a task or one-time boot waiting; power it on, or retry or cancel that", m.Name)
	}
	if m.Power.Shutdown == ShutdownSent { // so that it is powered on again only if it does shut down after all
		m.Power.Shutdown = ShutdownIgnored
	}
	m.Power.dismiss()
	s.recordMachine(c, m, audit.Fact{Kind: "power.dismissed"})
	s.putMachine(m, EventMachine)
	return m, nil
}
