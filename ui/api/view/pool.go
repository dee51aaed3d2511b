package view

import (
	"cmp"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// startWait is how long a returned machine may take to boot the agent before it needs attention.
const startWait = time.Hour

// Member is nil outside pools. t is the machine's open or last task, or nil.
func (l Presenter) Member(m *fleet.Machine, t *fleet.Task, verdict types.InstallVerdict) *types.PoolMember {
	in := m.Membership
	if in == nil {
		return nil
	}
	v := &types.PoolMember{Pool: in.Pool, Unapproved: m.NeedsPoolApproval(), Listed: in.State == fleet.PoolListed, Allocation: Allocation(in.Allocation)}
	v.PendingErase = PendingErase(m, l.Now)
	switch in.State {
	case fleet.PoolHeld:
		v.State = types.MemberHeld
	case fleet.PoolReturning:
		v.State, v.Problem = types.MemberReturning, l.returnProblem(m, t)
	default:
		v.State, v.Problem = types.MemberFree, l.whyUnavailable(m, t, verdict)
		if v.Problem != "" {
			v.State = types.MemberUnavailable
		}
	}
	return v
}

// Allocation is the view of one, which may be nil.
func Allocation(a *fleet.Allocation) *types.Allocation {
	if a == nil {
		return nil
	}
	return &types.Allocation{ID: a.ID, Holder: a.Holder, Purpose: a.Purpose, Since: a.Since, Until: a.Until, Ending: a.Warned,
		SuspendedUntil: a.SuspendedUntil,
		Creation:       a.Creation}
}

// whyUnavailable adds to the rule's reasons those that only a node can see. Nobody is handed a bad machine.
func (l Presenter) whyUnavailable(m *fleet.Machine, t *fleet.Task, verdict types.InstallVerdict) string {
	if m.CheckHandOut(t) != nil {
		return l.handOutProblem(m, t)
	}
	needsBMC := m.IsOff() || !m.RunsAgent()
	if needsBMC && m.Power.Problem != nil {
		return "cannot power on: " + fleet.DisplayText(m.Power.Problem.Text) +
			l.forCLI("; fix the problem, then run lpmos machine power "+m.Name+" status")
	}
	if verdict.Summary() != types.VerdictReady {
		return verdict.Text
	}
	return ""
}

// handOutProblem describes a member that has missing disks or fails CheckHandOut.
func (l Presenter) handOutProblem(m *fleet.Machine, t *fleet.Task) string {
	isBusy := (t != nil && t.Open()) || m.NextBoot != nil || m.EveryBoot != nil
	switch {
	case !l.Brief:
	case len(m.MissingDisks) > 0:
		return l.unsettled(m, t)
	case m.NeedsPoolApproval():
		return "its disks require admin approval"
	case m.IsPutAside(), m.IDConflict != "", isBusy: // these refusals name no command
	case m.HoldersData, m.IsUsed():
		return "its disks may have been written to"
	}
	return cmp.Or(m.CheckMissingDisks(), m.CheckHandOut(t)).Error()
}

// returnProblem says why a returning machine will not come free by itself, or "".
func (l Presenter) returnProblem(m *fleet.Machine, t *fleet.Task) string {
	in := m.Membership
	again := l.forCLI("; an admin can retry with lpmos machine return " + m.Name)
	switch {
	case t.IsErasing() && (m.IsOff() || l.Lost(m, t)):
		return "the machine stopped responding during the erase; reboot it to resume erasing"
	case t.IsErasing():
		return ""
	case len(m.MissingDisks) > 0 || m.NeedsPoolApproval() || m.IsPutAside() || m.IDConflict != "":
		return l.handOutProblem(m, t)
	case in.EraseTask == "":
		return ""
	case t != nil && t.Status == wire.StatusCompleted && t.Spec.OnlyErases():
		return "the erase certificate has a warning or does not cover all approved disks" +
			l.forCLI("; review it with lpmos machine certificate "+m.Name+", then run lpmos pool approve "+in.Pool)
	case t == nil || !t.Open():
		return "the erase did not finish" + again
	case t.Undecided():
		return "the erase is waiting for admin approval" + l.forCLI("; see lpmos task show "+t.ID)
	case t.NotStarted || m.Held != nil || l.Now.Sub(t.UpdatedAt) > startWait:
		return "the machine did not boot into the agent to be erased" + again
	case !m.HasBMC() && m.NeedsNetboot(t):
		return "no BMC is configured; boot the machine from the network manually to start the erase"
	}
	return ""
}

// unsettled describes a problem that needs attention but does not block an install, or returns "".
func (l Presenter) unsettled(m *fleet.Machine, t *fleet.Task) string {
	state := m.PoolState()
	switch {
	case len(m.MissingDisks) > 0:
		var names []string
		for _, id := range m.MissingDisks {
			names = append(names, id.String())
		}
		return plain.Disks(names) + " went missing without being erased"
	case state == "" || state == fleet.PoolListed || m.OutOfService != "":
		return ""
	case state == fleet.PoolReturning:
		return l.returnProblem(m, t)
	case m.NeedsPoolApproval() || state == fleet.PoolFree && m.HoldersData:
		return l.handOutProblem(m, t)
	}
	return ""
}
