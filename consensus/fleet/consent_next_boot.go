package fleet

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// An approval for the next boot is an approval in advance that allows no power action, and has its own lifetime.

// CheckNextBoot refuses a lifetime that is out of range, and what would boot the machines after all.
func (b CreateBatch) CheckNextBoot() error {
	switch {
	case b.NextBootLife == 0:
		return nil
	case b.NextBootLife < time.Second || b.NextBootLife > MaxRollLife:
		return invalid("within_seconds", "an approval for the next boot must last between 1 second and 7 days")
	case b.Restart || b.Roll != nil || b.OverSSH:
		return invalid("next_boot", "next_boot reboots nothing, so it cannot be combined with restart, roll or over_ssh")
	}
	return nil
}

// checkForNextBoot refuses a machine that cannot be approved now. An unapproved task would only keep it in the agent
// at its next boot.
func (s *State) checkForNextBoot(m *Machine, waiting *Task) error {
	if waiting != nil {
		return s.errBusy(m.Name, waiting)
	}
	if why := s.NotInAdvance(m); why != "" && !m.RunsAgent() {
		return refuse(Conflict, "machine %s cannot be approved for its next boot, because %s; omit --next-boot, "+
			"and approve its plan after it PXE boots", m.Name, why)
	}
	return nil
}

// IsForNextBoot reports whether approving it leaves the power alone. A later approver may still ask for a reboot.
func (c *Consent) IsForNextBoot() bool { return c.NextBootLife > 0 && !c.Restart }

// AwaitsNextBoot reports whether the task, which may be nil, is approved and starts at the machine's next network boot.
func (t *Task) AwaitsNextBoot() bool {
	return t != nil && t.Status == wire.StatusApproved && t.InAdvance && t.IsForNextBoot()
}

// limitToNextBoot adjusts a complete approval that has just been given.
func (c *Consent) limitToNextBoot(at time.Time) {
	if !c.IsForNextBoot() {
		return
	}
	c.Approval.ExpiresAt = at.Add(c.NextBootLife)
	c.Power = &PowerConsent{Change: ChangeNone, At: at}
}
