package fleet

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// FastBoot is what became of the fast boot in an install's plan.
type FastBoot struct {
	State FastBootState `json:"state"`
	// Refused is the agent's clause that says why, with FastBootRefused.
	Refused string `json:"refused,omitempty"`
	// RestartedAt is when the machine was restarted through its BMC because it was silent. It stays in
	// later states.
	RestartedAt time.Time `json:"restarted_at,omitzero"`
	// RestartBy is when the permission for that reboot expires. It is zero if none was given or it has ended.
	RestartBy time.Time `json:"restart_by,omitzero"`
	// LeftAt is when the machine was found to be off or in its firmware. The next report comes from a
	// boot through the firmware.
	LeftAt time.Time `json:"left_at,omitzero"`
	// Hangs says that it gave no sign of life in time. If it comes up after a restart, kexec was at fault.
	Hangs bool `json:"hangs,omitempty"`
}

// FastBootState is how far a system has come after a fast boot.
type FastBootState string

// The values are stored.
const (
	FastBootRefused   FastBootState = "refused"   // the agent could not load the kernel, and restarted as usual
	FastBootStarted   FastBootState = "started"   // the agent has started the kernel, which has not made contact yet
	FastBootRunning   FastBootState = "running"   // the system runs, and has not yet booted through its firmware
	FastBootSilent    FastBootState = "silent"    // no contact in time; a user has to reboot the machine
	FastBootRestarted FastBootState = "restarted" // no contact in time, so the BMC reboots the machine
	FastBootFirmware  FastBootState = "firmware"  // the system has booted through its firmware since
)

// Sentence says it for people, and follows the machine's name. It is empty if f is nil or if there is
// nothing left to say.
func (f *FastBoot) Sentence() string {
	if f == nil {
		return ""
	}
	switch f.State {
	case FastBootRefused:
		return "did a full reboot instead of a fast boot because " + f.Refused
	case FastBootStarted, FastBootRunning:
		return "has not done a full reboot since its fast boot"
	case FastBootSilent:
		return "has not responded since its fast boot; check the console, and reboot the machine if it is hung"
	case FastBootRestarted:
		return "did not respond after its fast boot and is being rebooted through its BMC"
	}
	if !f.RestartedAt.IsZero() {
		return "did not respond after its fast boot, but booted after a reset through its BMC"
	}
	return ""
}

// NeedsPerson reports whether somebody has to look at the machine. f may be nil.
func (f *FastBoot) NeedsPerson() bool { return f != nil && f.State == FastBootSilent }

// AwaitsFirmware reports whether the OS has not yet been seen to boot through the firmware. f may be nil.
func (f *FastBoot) AwaitsFirmware() bool {
	return f != nil && f.State != FastBootRefused && f.State != FastBootFirmware
}

// FastBoot returns what became of the fast boot of the machine's system, or nil. m may be nil.
func (m *Machine) FastBoot() *FastBoot {
	if m == nil || m.Installed == nil {
		return nil
	}
	return m.Installed.FastBoot
}

func (m *Machine) setFastBoot(f FastBoot) {
	in := *m.Installed
	in.FastBoot, m.Installed = &f, &in
}

// isUnheard reports whether the OS should be starting after a fast boot but has not made contact yet.
func (m *Machine) isUnheard() bool {
	f := m.FastBoot()
	if f == nil || !m.AgentDone || m.Unfinished || m.IsOff() {
		return false
	}
	return f.State == FastBootStarted || f.State == FastBootRestarted
}

// UnheardMachines returns the machines of which a sign of life is awaited after a fast boot.
func (s *State) UnheardMachines() []*Machine { return s.lookUp(keyUnheard, "") }

// SilentAt returns when a machine that has not made contact counts as silent. It allows for POST, which can take much
// longer than a fast boot.
func (m *Machine) SilentAt() time.Time {
	left := m.FastBoot().LeftAt
	switch {
	case left.IsZero():
		return m.Installed.At.Add(planning.FastBootSilence)
	case left.Before(m.Power.CheckedAt): // it may have been off until then
		return m.Power.CheckedAt.Add(firstBootWait)
	}
	return left.Add(firstBootWait)
}

// MachineByFastBootKey finds the machine whose system reports its boots with that StorageKey of its token, or nil.
func (s *State) MachineByFastBootKey(key string) *Machine { return s.only(keyFastBoot, key) }
