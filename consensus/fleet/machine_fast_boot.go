package fleet

import "time"

// FastBoot is what became of the fast boot in an install's plan.
type FastBoot struct {
	State FastBootState `json:"state"`
	// Refused is the agent's clause that says why, with FastBootRefused.
	Refused string `json:"refused,omitempty"`
	// RestartedAt is when the machine was restarted through its BMC because it was silent. It stays in
	// later states.
	RestartedAt time.Time `json:"restarted_at,omitzero"`
}

// FastBootState is how far a system has come after a fast boot.
type FastBootState string

// The values are stored.
const (
	FastBootRefused   FastBootState = "refused"   // the agent could not load the kernel, and restarted as usual
	FastBootStarted   FastBootState = "started"   // the agent has started the kernel, which has yet to be heard
	FastBootRunning   FastBootState = "running"   // the system runs, and has not yet booted through its firmware
	FastBootSilent    FastBootState = "silent"    // nothing was heard in time, and a person has to restart it
	FastBootRestarted FastBootState = "restarted" // nothing was heard in time, so its BMC restarts it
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
		return "restarted through its firmware in place of the fast boot, because " + f.Refused
	case FastBootStarted, FastBootRunning:
		return "has not yet booted through its firmware"
	case FastBootSilent:
		return "has been silent since its fast boot; look at its console, and restart it if it hangs"
	case FastBootRestarted:
		return "was silent after its fast boot, and is being restarted through its BMC"
	}
	if !f.RestartedAt.IsZero() {
		return "was silent after its fast boot, and came up after a restart through its BMC"
	}
	return ""
}

// NeedsPerson reports whether somebody has to look at the machine. f may be nil.
func (f *FastBoot) NeedsPerson() bool { return f != nil && f.State == FastBootSilent }
