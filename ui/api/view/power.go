package view

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// power is a machine's power, and what may be done with it as far as its driver can.
func (l Presenter) power(m *fleet.Machine, activities fleet.Activities) (types.Power, []string) {
	view, actions := powerView(m), activities.OfferedPower()
	isUnexplained := hasPowerOffNotice(m) || osProblem(m) != ""
	if m.IsOff() && isUnexplained && activities.Allow(fleet.ActionPowerOff) {
		actions = append(actions, "power_off") // which says that it is meant to be off
	}
	if l.Brief && view.Problem != "" {
		view.Hint = fleet.DisplayText(m.Power.Problem.Hint)
	}
	if l.BMCs == nil || !m.HasBMC() {
		return view, actions
	}
	d := l.BMCs.DriverOf(m.BMC)
	view.Driver = cmp.Or(d.Driver, view.Driver)
	return view, slices.DeleteFunc(actions, func(action string) bool {
		switch action {
		case "power_off", "power_cycle":
			return !d.Off
		case "identify":
			return !d.Light
		case "console":
			return !d.Console && m.Expected() // otherwise there is the agent's log
		}
		return false
	})
}

// ApprovedInstall is nil unless starting the machine erases something. t is its latest task.
func ApprovedInstall(m *fleet.Machine, t *fleet.Task, now time.Time) *types.ApprovedInstall {
	c := m.ApprovedErase(t, now)
	if c == nil {
		return nil
	}
	v := &types.ApprovedInstall{Disks: c.Plan.DiskNames(), PlanHash: c.PlanHash, Until: c.Approval.ExpiresAt}
	if m.NextBoot == nil {
		v.TaskID, v.Erase, v.NextBoot = t.ID, t.Spec.Erase, t.AwaitsNextBoot()
	}
	if t.IsErasing() {
		v.Until = time.Time{}
	}
	return v
}

func powerView(m *fleet.Machine) types.Power {
	p := m.Power
	v := types.Power{Driver: "button", State: cmp.Or(p.State, "unknown"), CheckedAt: p.CheckedAt, Light: p.Light, Unverified: m.BMCUnverified(), Critical: p.Critical}
	if p.Identity != nil {
		v.Identity = p.Identity.String()
	}
	if m.HasBMC() {
		v.Driver = cmp.Or(p.Protocol, "bmc")
	} else if m.BMC != "" {
		v.Driver = fleet.WakeOnLAN
	}
	if p.Request != nil {
		v.Doing, v.Switching = powerDoing(m), p.Request.Switches()
	} else if p.Problem != nil {
		v.Problem, v.Hint, v.Kind = powerProblemText(p.Problem), hintWithCommand(m, p.Problem), p.Problem.Kind
	}
	if fleet.CanDismissPowerFailure(m) {
		v.FailedAction = p.Failed().Action
	}
	v.Account = accountView(m)
	if m.BMCAccount.IsFor(m.SessionHash) && p.Request == nil {
		v.Doing, v.Problem, v.Hint, v.Kind = creatingAccount, "", "", ""
	}
	return v
}

// hintWithCommand adds the command that fixes a rejected password or a changed certificate.
func hintWithCommand(m *fleet.Machine, p *fleet.PowerProblem) string {
	hint := fleet.DisplayText(p.Hint)
	run := hint + " As an admin, run: lpmos machine bmc " + m.Name
	switch {
	case strings.Contains(hint, "lpmos machine bmc"): // earlier releases stored the command
	case p.Is(fleet.ProblemCertificate):
		return run + " --trust " + p.Seen
	case p.Is(fleet.ProblemPassword) && strings.HasPrefix(m.BMC, "webhook+"):
		return run + " --ask-password"
	case p.Is(fleet.ProblemPassword):
		return run + " --user USER --ask-password"
	}
	return hint
}

// UnverifiedText gives a person what there is to compare, or is "" if LPMOS has done that.
func UnverifiedText(m *fleet.Machine) string {
	if !m.BMCUnverified() {
		return ""
	}
	return "the BMC is not verified: the server it controls (" + m.Power.Identity.String() + ") may not be this machine"
}

// withPower corrects a phase and its description by what is known about the machine's power.
func withPower(m *fleet.Machine, t *fleet.Task, phase types.Phase, text string) (types.Phase, string) {
	r, writing := m.Power.Request, t != nil && t.Status == wire.StatusInstalling
	needed := m.NeedsNetboot(t)
	idle := phase == types.PhaseExpected || phase == types.PhaseDiscovered || phase == types.PhaseInstalled || phase == types.PhaseErased
	switch {
	case t.IsErasing() && m.IsOff():
		return types.PhaseWaiting, "powered off during the erase; power on the machine to resume erasing"
	case writing && m.IsOff():
		return types.PhaseFailed, "powered off while writing the disk; power on the machine, then retry"
	case writing || m.IDConflict != "" || m.Held != nil:
	case m.Power.Failed() != nil && (needed || !isUnharmed(m)):
		return types.PhaseFailed, failureText(m.Power)
	case r.Switches() && (r.For == "" || needed):
		text = powerDoing(m)
	case m.Power.StaysInDoubt() && (idle || needed || phase == types.PhaseQueued):
		return types.PhaseWaiting, "may have been powered off since the cluster was restored; cannot query the BMC: " + fleet.DisplayText(m.Power.Problem.Text)
	case needed && t.AwaitsNextBoot() && m.Netboots == 0 && !isNetbootingFor(m, t):
		text = nextBootText(m, t)
	case needed && m.IsOff():
		return types.PhaseWaiting, "off; power on the machine to continue"
	case needed && m.NextBoot == nil && !t.LeavesForInstaller() && (t.Status != wire.StatusApproved || m.AgentDone):
		text = startText(m, t)
	case m.IsOff() && (phase == types.PhaseInstalled || phase == types.PhaseExpected) && m.OutOfService == "":
		text = "off"
	case m.IsOff():
		text = "off; " + text
	}
	return phase, text
}

// failureText says why a machine needs a person. The BMC may have answered since.
func failureText(p fleet.Power) string {
	failure := p.Failure()
	if failure == p.Problem {
		return powerProblemText(failure)
	}
	return "failed to boot: " + powerProblemText(failure)
}

// failureHint says what to do about it. t may be nil.
func failureHint(m *fleet.Machine, t *fleet.Task) string {
	failure := m.Power.Failure()
	switch {
	case failure == m.Power.Problem:
		return hintWithCommand(m, failure)
	case t != nil && t.NotStarted:
		return "To try again: lpmos task retry " + t.ID
	case failure.Stopped.Action == fleet.PowerCycle:
		return "To try again: lpmos machine power " + m.Name + " restart"
	}
	return "To power it on: lpmos machine power " + m.Name + " on"
}

// startText says what the task of a machine waits for, when no request is starting it.
func startText(m *fleet.Machine, t *fleet.Task) string {
	if m.Netboots > 0 || isNetbootingFor(m, t) {
		return "netbooting"
	}
	return bootInstruction(m, t)
}

// isNetbootingFor reports whether the machine has begun a network boot since the task asked for one. The last line
// of the power log may be about a boot that ended long ago.
func isNetbootingFor(m *fleet.Machine, t *fleet.Task) bool {
	if !m.Power.Netbooting() {
		return false
	}
	asked := t.CreatedAt
	if t.Power != nil && t.Power.At.After(asked) {
		asked = t.Power.At
	}
	began := m.Power.Logs[len(m.Power.Logs)-1].At
	return !began.Before(asked) && !began.Before(m.ReportedAt)
}

func nextBootText(m *fleet.Machine, t *fleet.Task) string {
	text := "the " + t.Spec.Work() + " starts at the next network boot; approved until " + utcTime(t.Approval.ExpiresAt)
	if m.IsOff() {
		return "off; " + text
	}
	return text
}

// placeOf says where a machine stands, if its labels tell.
func placeOf(m *fleet.Machine) string {
	var parts []string
	for _, key := range []string{"rack", "unit"} {
		if value := m.Labels[key]; value != "" {
			parts = append(parts, key+" "+value)
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}

// AddPower says why a machine of a batch has not started yet.
func AddPower(v *types.BatchItem, st *fleet.State) {
	m, t := st.Machine(v.MachineID), st.Task(v.TaskID)
	if m == nil || t == nil || !t.Open() || !m.NeedsNetboot(t) {
		return
	}
	_, v.Reason = withPower(m, t, types.PhaseQueued, v.Reason)
	switch {
	case m.Power.Failed() != nil:
		v.Cause = v.Reason
		v.State, v.Reason = "failed", strings.TrimSpace(v.Reason+". "+failureHint(m, t))
	case m.Power.Request.Switches() || isNetbootingFor(m, t):
		v.State = "running"
	}
}

// powerMoments are the timeline's lines about power.
func powerMoments(m *fleet.Machine) (out []types.Moment) {
	if m == nil {
		return nil
	}
	for _, l := range m.Power.Logs {
		out = append(out, types.Moment{At: l.At, Source: "machine", Text: fleet.DisplayText(l.Text)})
	}
	if m.Power.Failed() != nil && len(out) > 0 {
		out[len(out)-1].Hint = failureHint(m, nil)
	}
	return out
}

// isUnharmed reports whether the machine runs as it did before its power action failed.
func isUnharmed(m *fleet.Machine) bool {
	wasBusy := fleet.CanDismissPowerFailure(m) && m.Power.Failure().Is(problemBusy)
	return fleet.HasMissedReboot(m) || (wasBusy && m.Power.Failed().Action == fleet.PowerOff)
}

// problemBusy is the kind of problem of a BMC that has a job to finish first, as in appliance/power/bmc.
const problemBusy = "busy"

// powerDoing says what the machine's power request is at.
func powerDoing(m *fleet.Machine) string {
	if m.Power.Request.Step == fleet.PowerNetboot && m.HasVirtualMedium() {
		return "booting from virtual media"
	}
	if m.Power.AwaitsNetboot() {
		return m.Power.Request.Doing() + bootEntriesText(m.Power.Request.BootEntries, 2)
	}
	return m.Power.Request.Doing()
}
