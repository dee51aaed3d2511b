package view

import (
	"cmp"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// BootTime is how long a server may take from a power-on to a running OS.
const BootTime = fleet.BootTime

const (
	unseenText     = "not seen on the network"
	poweredOffText = "powered off, but not through LPMOS"
)

// outage is what does not work on a machine that is in use. That is expected of one that is out of service. Each text
// follows from evidence about its subject, and never from the machine's phase.
type outage struct {
	os       string
	approval string // it is down until a plan is approved again
	profile  string // that it boots every time
	bmc      string
	bmcJob   string
	userData string // the failure of its first boot

	jobReview  string // a change on its BMC that waits for a second approver
	manualBoot string // what a person has to do before its task or one-time boot can start

	storageReports bool
}

// outageOf is given the machine's open or last task, or nil.
func (l Presenter) outageOf(m *fleet.Machine, t *fleet.Task) outage {
	bmc := cmp.Or(bmcProblem(m), missedPowerAction(m, t))
	if m.OutOfService != "" {
		return outage{bmc: bmc, bmcJob: jobProblem(m)}
	}
	bmc = cmp.Or(bmc, l.UnreadDrivesProblem(m))
	return outage{os: osProblem(m), approval: approvalProblem(m, t), profile: l.ProfileProblem(m), bmc: bmc, bmcJob: jobProblem(m),
		jobReview: jobReviewText(m), userData: userDataProblem(m), manualBoot: manualBootText(m, t), storageReports: l.storageIsSilent(m)}
}

// IsBooting reports whether the OS has yet to answer after a recent boot that LPMOS has observed.
func IsBooting(m *fleet.Machine, now time.Time) bool {
	return fleet.IsRecent(m.Monitoring.BootedAt, now, BootTime)
}

// isInUse reports whether the machine has an OS that is meant to run.
func isInUse(m *fleet.Machine) bool {
	byInstaller := m.WrittenBy != "" && m.LastBoot != nil && m.LastBoot.CameUp != nil
	return m.OutOfService == "" && (HasInstalledOS(m) || byInstaller || m.IsAdopted() || m.EveryBoot != nil)
}

func osProblem(m *fleet.Machine) string {
	switch {
	case m.Monitoring.Down != fleet.DownOutage || !isInUse(m):
		return ""
	case m.BMCJob.HoldsMachine():
		return ""
	case m.IsOff() && isBeingRebooted(m):
		return unseenText + "; powered off for a reboot"
	case m.IsOff():
		return poweredOffText
	case m.RunsAgent():
		return "runs the agent instead of its OS"
	case m.Monitoring.OtherMAC:
		return unseenText + "; another MAC answers at its address"
	}
	return unseenText
}

func isBeingRebooted(m *fleet.Machine) bool {
	r := m.Power.Request
	return m.Power.OwesStart() || (r != nil && r.Action == fleet.PowerCycle)
}

// mayRecoverByBoot reports whether a boot is under way that may end the machine's outage, so that another would not help.
func mayRecoverByBoot(m *fleet.Machine, now time.Time) bool {
	if m.Monitoring.Down != fleet.DownOutage || m.Power.Failed() != nil {
		return false
	}
	return isBeingRebooted(m) || (!m.IsOff() && IsBooting(m, now) && m.Monitoring.LoopingSince.IsZero())
}

// hasPowerOffNotice reports whether the machine is off, although LPMOS has not ordered that and has seen no fault.
func hasPowerOffNotice(m *fleet.Machine) bool {
	wasLastSeenOff := m.Power.State == "" && m.HasBMC() && !m.RunsAgent() // a silent BMC is no sign of a power-on
	return m.Monitoring.Down == fleet.DownOff && (m.IsOff() || wasLastSeenOff) && isInUse(m)
}

// approvalProblem leaves out a plan that nobody has approved yet, and a machine that has no OS to run.
func approvalProblem(m *fleet.Machine, t *fleet.Task) string {
	if t == nil || !m.RunsAgent() || m.Unfinished || planning.AllBlank(m.Inventory.Disks) {
		return ""
	}
	const text = "is down until its plan is approved again: "
	switch {
	case t.Status == wire.StatusNeedsReview:
		return text + fleet.DisplayText(t.Review)
	case t.Status == wire.StatusPendingApproval && !t.ExpiredAt.IsZero():
		return text + "the approval expired"
	}
	return ""
}

// ProfileProblem says why a machine cannot boot the profile that it boots every time, or is "".
func (l Presenter) ProfileProblem(m *fleet.Machine) string {
	if m.EveryBoot == nil || l.CheckEveryBoot == nil {
		return ""
	}
	if err := l.CheckEveryBoot(m); err != nil {
		return err.Error()
	}
	return ""
}

// bmcProblem leaves out BMCs that have never responded, that have no credentials, or whose site is disconnected.
func bmcProblem(m *fleet.Machine) string {
	problem := m.Power.Problem
	wentSilent := problem.Is(fleet.ProblemUnreachable) && m.Power.Protocol != "" && m.OutOfService == ""
	needsAdmin := problem.Is(fleet.ProblemPassword) || problem.Is(fleet.ProblemCertificate) || problem.Is(fleet.ProblemIdentity)
	if wentSilent || needsAdmin {
		return fleet.DisplayText(problem.Text)
	}
	return ""
}

// unreadDrivesTime is how long the drives of a running machine may go without a complete reading.
const unreadDrivesTime = 24 * time.Hour

// UnreadDrivesProblem is "" unless a failed drive could go unnoticed, because readings that once worked have stopped.
func (l Presenter) UnreadDrivesProblem(m *fleet.Machine) string {
	r := m.RAID
	if r == nil || r.Incomplete || r.UnreadSince.IsZero() || !m.HasBMC() || l.Now.Sub(r.UnreadSince) < unreadDrivesTime {
		return ""
	}
	return "its drives have not been read completely since " + utcTime(r.UnreadSince) + "; lpmos machine raid shows why"
}

// missedPowerAction describes a failed reboot or power-off that has left the machine running as before, or is "".
func missedPowerAction(m *fleet.Machine, t *fleet.Task) string {
	switch {
	case !isUnharmed(m) || m.NeedsNetboot(t): // the machine has failed, and its phase says so
		return ""
	case m.Power.Failed().Action == fleet.PowerOff:
		return "the power-off was not carried out"
	}
	return "the reboot was not carried out"
}

// isShutDown reports whether the machine is off on purpose, or was switched off before a problem became due.
func (l Presenter) isShutDown(m *fleet.Machine, due time.Time) bool {
	w := m.Monitoring
	return w.Down == fleet.DownOrdered || (w.Down == fleet.DownOff && w.DownSince.Before(due))
}
