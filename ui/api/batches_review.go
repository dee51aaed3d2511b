package api

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// review is the view of a draft.
func (s *Server) review(ctx context.Context, d *batchDraft) types.Review {
	d.checkHolders(actorOf(ctx))
	v := types.Review{Preset: d.preset, Erase: d.settings.Erase, Machines: s.reviewRows(ctx, d)}
	var approvable []*fleet.Task
	var images []string
	for i, row := range d.rows {
		if row.err == nil {
			images = append(images, v.Machines[i].Image)
		}
		if v.Machines[i].PlanHash != "" {
			s.plans.rememberDraft(d.state, row.machine, row.task)
			approvable = append(approvable, row.task)
		}
	}
	slices.Sort(images)
	v.Image = cmp.Or(strings.Join(slices.Compact(images), ", "), d.settings.Source())
	v.Warnings = append(takeCommonWarnings(v.Machines), d.warnings...)
	v.ImageWaits = s.imageWaits(d)
	showSettings(&v, d)
	v.Notices = takeCommonNotices(v.Machines)
	showRoll(&v, d.roll)
	showRollLimit(&v, d)
	v.Layouts = view.SharedLayouts(v.Machines)
	v.Second = s.secondForTasks(ctx, d.state, approvable...)
	s.offerAnyContents(&v, d)
	return v
}

// replacesOnlyOwnOS reports whether the task is a reinstall whose plan, which may be nil, erases only the OS that LPMOS
// installed. Asking for a reinstall is consent to lose that OS.
func replacesOnlyOwnOS(m *fleet.Machine, t *fleet.Task, plan *wire.Plan) bool {
	return t.Spec.Reinstall != nil && plan != nil && plan.LosesData() && planner.ErasesOnlyOwnOS(m.ForPlanner(), plan)
}

// confirmOwnOS confirms the loss of data for each reviewed plan that needs no confirmation from the user.
func (d *batchDraft) confirmOwnOS(plans []fleet.BatchPlan, anyContents bool) {
	confirmed := map[string]bool{} // by plan hash, which also names the machine
	for _, row := range d.rows {
		if row.err != nil || !replacesOnlyOwnOS(row.machine, row.task, row.task.Plan) {
			continue
		}
		var offer *types.AnyContents
		if anyContents {
			offer = d.anyContentsOffer(row)
		}
		confirmed[row.task.PlanHash] = !offer.MayExceedOldOS()
	}
	for i := range plans {
		plans[i].HasData = plans[i].HasData || confirmed[plans[i].PlanHash]
	}
}

// secondForTasks is second for tasks of one batch, or of none.
func (s *Server) secondForTasks(ctx context.Context, st *fleet.State, tasks ...*fleet.Task) types.Second {
	asked := len(tasks)
	tasks = slices.DeleteFunc(slices.Clone(tasks), func(t *fleet.Task) bool { return st.IsHoldersWork(t.Plan, actorOf(ctx)) })
	if asked > 0 && len(tasks) == 0 {
		return types.Second{After: -1}
	}
	var consents []*fleet.Consent
	for _, t := range tasks {
		consents = append(consents, &t.Consent)
	}
	v := s.second(ctx, st, st.PlansAtStake(tasks...), consents...)
	if v.Text == "" {
		return v
	}
	if b := st.Batch(tasks[0].BatchID); b != nil && b.Count(fleet.StepSecond) > 0 {
		v.After = 0 // choosing fewer does not help
	}
	return v
}

// second says what the policy would make of the caller's approval of n plans, of which the consents may
// hold a first approval.
func (s *Server) second(ctx context.Context, st *fleet.State, n int, consents ...*fleet.Consent) (v types.Second) {
	now := s.cfg.Now()
	v.After, v.Recent = st.Allowance(now)
	why := st.SecondNeeded(n, now)
	if why == "" {
		return v
	}
	const needsSecond = "a second approval from an admin is required: "
	reason, _ := st.WhySecond(n, now)
	v.Text = needsSecond + why
	v.Reason = needsSecond + reason
	caller, canSign := actorOf(ctx), false
	v.Until, v.MayLift = st.CapEnds(n, now), st.MayLiftCap(caller)
	if err := st.CheckApprover(caller); err != nil {
		v.Refusal = err.Error()
		return v
	}
	for _, consent := range consents {
		v.Refusal = ""
		if first := st.CountedFirstApproval(consent, now); first != nil {
			v.First, v.Refusal = first.By, notSecond(st, first, caller)
		}
		canSign = canSign || v.Refusal == ""
	}
	if canSign {
		v.Refusal = ""
	}
	return v
}

// notSecond says why the caller cannot give the second approval, or returns "". Two names may be one
// person, which nobody would guess.
func notSecond(st *fleet.State, first *fleet.Approval, caller fleet.Command) string {
	refusal := st.NotSecond("this request", first, caller)
	if refusal == "" || first.ByID == "" || first.By == caller.Actor || !st.SamePerson(first, caller.ActorID) {
		return refusal
	}
	why := "both accounts belong to the same user"
	if caller.ByToken || strings.HasPrefix(first.By, "token ") {
		why = "an API token acts on behalf of its owner"
	}
	return refusal + " (" + first.By + " and " + caller.Actor + " count as one approver because " + why + ")"
}

// showSettings adds the settings of the rows to a review, each once.
func showSettings(v *types.Review, d *batchDraft) {
	shown, discards := map[string]bool{}, map[string]bool{}
	for i, row := range d.rows {
		hash := v.Machines[i].SettingsHash
		if hash == "" {
			continue
		}
		sp := row.task.Spec
		if row.discardsTemplate {
			discards[hash] = true
		}
		if !shown[hash] {
			shown[hash] = true
			v.Settings = append(v.Settings, view.SettingsView(sp, d.state.Image(sp.Image)))
		}
	}
	notes := view.SharedNotes(v.Machines)
	for i := range v.Settings {
		v.Settings[i].Notes = notes[v.Settings[i].Hash]
		if discards[v.Settings[i].Hash] {
			v.Settings[i].Login += "; the template creates no login on machines where a variable is missing (see the warnings)"
		}
	}
	showAddressing(v, d)
}
