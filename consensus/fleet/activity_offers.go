package fleet

import (
	"slices"
	"time"
)

// Offered returns the names of the actions that a person may take on the machine now, apart from power actions.
func (a Activities) Offered() (names []string) {
	m := a.machine
	offer := func(name string, isPossible bool) {
		if isPossible {
			names = append(names, name)
		}
	}
	offer("release", m.Held != nil)
	offer("resolve", m.IDConflict != "")
	offer("install", a.Allow(ActionInstall))
	offer("cancel_boot", m.NextBoot != nil)
	offer("boot", m.NextBoot == nil && len(m.IDs.MACs) > 0 && a.Allow(ActionBoot))
	offer("unprotect", m.Protected)
	offer("end_every_boot", m.EveryBoot != nil && !m.Protected)
	offer("forget", a.Allow(ActionForget))
	offer("protect", !m.Protected)
	return names
}

// OfferedPower is Offered for the machine's power, BMC and console.
func (a Activities) OfferedPower() (names []string) {
	m := a.machine
	offer := func(name string, isPossible bool) {
		if isPossible {
			names = append(names, name)
		}
	}
	mayStop := m.HasBMC() && !m.IsOff() && a.Allow(ActionPowerOff)
	offer("power_on", m.BMC != "" && m.Power.State != PowerOn && a.Allow(ActionPowerOn))
	offer("power_off", mayStop)
	offer("power_cycle", mayStop && a.Allow(ActionPowerOn))
	offer("identify", m.HasBMC() && !a.has(ActivityPowerAction))
	offer("confirm_bmc", m.BMC == "" && m.ClaimedBMC() != "")
	offer("trust_certificates", m.HasNewCertificate())
	offer("create_bmc_account", m.mayNeedAccount())
	offer("console", m.HasBMC() || !m.Expected())
	return names
}

// OfferedForTask is Task.Actions for any task of the machine, without those that an activity blocks.
func (a Activities) OfferedForTask(t *Task) []string {
	return slices.DeleteFunc(t.Actions(), func(name string) bool {
		switch name {
		case "approve", "scan":
			return !a.Allow(ActionApprove)
		case "retry":
			hasExpired := !a.at.IsZero() && t.Lapsed(a.at) // that may not be in the log yet
			return hasExpired || !a.Allow(ActionApprove) || (!t.Open() && !a.Allow(ActionInstall))
		case "delete": // its installer's answers are made from the task's plan
			return a.has(ActivityUnreportedInstaller) && a.machine.LastBoot.TaskID == t.ID
		}
		return false
	})
}

// HasBlockableActions reports whether OfferedForTask may change although the task does not.
func (t *Task) HasBlockableActions() bool {
	isBlockable := func(name string) bool { return name == "approve" || name == "scan" || name == "retry" }
	return t.Spec.Profile != "" || slices.ContainsFunc(t.Actions(), isBlockable)
}

// Actions is Activities.Offered, as far as the machine and its latest task tell.
func (m *Machine) Actions(t *Task) []string { return ActivitiesOf(m, t, "", time.Time{}).Offered() }

// PowerActions is Activities.OfferedPower, as far as the machine and its latest task tell.
func (m *Machine) PowerActions(t *Task) []string {
	return ActivitiesOf(m, t, "", time.Time{}).OfferedPower()
}
