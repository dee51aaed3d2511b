package view

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/checkup"
	"github.com/lpmos/lpmos/ui/filter"
)

// Standards are what a site demands of the machines that it installs.
type Standards interface {
	// Unmet says where a machine is not as expected. t is its open or last task, or nil.
	Unmet(m *fleet.Machine, t *fleet.Task) []string
	RefusesConcerns() bool
}

// verdictSummaries are all that InstallVerdict.Summary returns.
var verdictSummaries = []string{types.VerdictReady, types.VerdictConcern, string(types.ObstacleIDConflict), string(types.ObstacleOutOfService),
	string(types.ObstacleProtected), string(types.ObstacleBusy), string(types.ObstacleNoDisk), string(types.ObstacleUnexpected), string(types.ObstaclePolicy)}

// Verdict says whether a machine can be installed, and why not. Lists, counts, reviews and approvals all ask here,
// so that none knows less than another. t is its open or last task, or nil.
func (l Presenter) Verdict(m *fleet.Machine, t *fleet.Task) (v types.InstallVerdict) {
	v.Concerns = checkup.Describe(m.UnacceptedFaults(), m)
	v.NeedsPerson = len(v.Concerns) > 0 && m.OutOfService == ""
	concerns := strings.Join(v.Concerns, "; ")
	bar := func(o types.Obstacle, text string) {
		v.Obstacles, v.Text = append(v.Obstacles, o), cmp.Or(v.Text, text)
	}
	if m.IDConflict != "" {
		bar(types.ObstacleIDConflict, "unresolved ID conflict")
	}
	if m.OutOfService != "" {
		bar(types.ObstacleOutOfService, "out of service: "+m.OutOfService)
	}
	if m.Protected {
		bar(types.ObstacleProtected, "protected from installs")
	}
	// The obstacles above have kinds of their own.
	others := fleet.ActivitiesOf(m, t, "", l.Now).
		Without(fleet.ActivityIDConflict).Without(fleet.ActivityOutOfService).Without(fleet.ActivityProtected)
	if m.NextBoot != nil && m.NextBoot.Lapsed(l.Now) { // the expiry is not in the log yet
		others = others.Without(fleet.ActivityBootRequest).Without(fleet.ActivityRescan)
	}
	if !others.Allow(fleet.ActionInstall) {
		bar(types.ObstacleBusy, busyText(m, t, others))
	}
	if m.Inventory != nil && !slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool { return !d.ReadOnly }) {
		bar(types.ObstacleNoDisk, "no writable disk to install on")
	}
	if l.Standards != nil {
		if unmet := l.Standards.Unmet(m, t); !ShortfallsAccepted(m, unmet) {
			bar(types.ObstacleUnexpected, "hardware not as expected: "+strings.Join(unmet, "; "))
		}
		if concerns != "" && l.Standards.RefusesConcerns() {
			bar(types.ObstaclePolicy, "installs blocked by policy: "+concerns)
		}
	}
	v.Unsettled = l.unsettled(m, t)
	v.Revoked = revokedText(m, t)
	if l.MissingKey != nil {
		v.NoKey = l.MissingKey(m)
	}
	v.Text = cmp.Or(v.Text, concerns, v.Unsettled, v.Revoked)
	v.NeedsPerson = v.NeedsPerson || v.Unsettled != "" || v.Revoked != "" || v.NoKey != ""
	return v
}

// busyText is short, and has no IDs, because lists show it.
func busyText(m *fleet.Machine, t *fleet.Task, activities fleet.Activities) string {
	switch {
	case t != nil && t.Open():
		return "a task is already open"
	case m.NextBoot != nil:
		return "scheduled to boot profile " + m.NextBoot.Profile
	case m.BMCJob.HoldsMachine():
		return "RAID change: " + jobText(m)
	}
	return activities.WhyNot(fleet.ActionInstall)
}

// ShortfallsAccepted reports whether a user has accepted every expectation in unmet.
func ShortfallsAccepted(m *fleet.Machine, unmet []string) bool {
	isNew := func(one string) bool { return !slices.Contains(m.AcceptedShortfalls(), one) }
	return !slices.ContainsFunc(filter.StoredUnmet(unmet), isNew)
}

const readyText = "ready to install"

// idleText describes a machine that nothing has been done with.
func idleText(m *fleet.Machine, v types.InstallVerdict) string {
	switch {
	case v.Text != "":
		return v.Text
	case m.Accepted != nil && len(m.Faults()) > 0:
		return readyText + ", with accepted hardware faults"
	}
	return readyText
}

// withVerdict adds what speaks against an install to the text of a machine that would otherwise look free.
func withVerdict(text string, v types.InstallVerdict) string {
	if v.Text == "" {
		return text
	}
	return text + "; " + v.Text
}

// Attention holds every condition that can make a machine need attention.
type Attention struct {
	Phase                         types.Phase
	Verdict                       types.InstallVerdict
	InConflict, Stalled, Degraded bool
	outage                        outage
}

// Needed decides for the count and the order of the list.
func (a Attention) Needed() bool {
	stuck := a.Phase == types.PhaseWaiting || a.Phase == types.PhaseFailed || a.Phase == types.PhaseLost
	return stuck || a.Stalled || a.Degraded || a.Verdict.NeedsPerson || a.InConflict || a.outage != outage{}
}

func (l Presenter) attention(m *fleet.Machine, t *fleet.Task) Attention {
	a := Attention{Verdict: l.Verdict(m, t), InConflict: m.IDConflict != "", Stalled: l.MachineStall(m, t) != nil, Degraded: m.Storage().Degraded()}
	l.Latest = nil // the log knows every change of stage, and phases need no more
	a.Phase, _ = l.phase(m, t, a.Verdict)
	a.outage = l.outageOf(m, t)
	return a
}
