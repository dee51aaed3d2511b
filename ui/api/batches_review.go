package api

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// review is the view of a draft.
func (s *Server) review(ctx context.Context, d *batchDraft) types.Review {
	v := types.Review{Preset: d.preset, Erase: d.settings.Erase, Machines: make([]types.ReviewRow, len(d.rows))}
	d.checkHolders(actorOf(ctx))
	var approvable []*fleet.Task
	var images []string
	consensus.SideBySide(len(d.rows), func(i int) { v.Machines[i] = s.reviewRow(d.state, d.rows[i]) })
	restore := s.lastRestore()
	repeats := s.newRepeatCheck(ctx, d.state)
	for i, row := range d.rows {
		if row.err == nil {
			addWarnings(&v.Machines[i], repeats.notices(row.machine, row.task))
			images = append(images, v.Machines[i].Image)
		}
		if row.err == nil && predatesRestore(row.machine, restore) {
			addWarnings(&v.Machines[i], restoreNotices(row.machine, restore))
			markBlankDisksOutdated(&v.Machines[i])
		}
		if v.Machines[i].PlanHash != "" {
			s.plans.rememberDraft(d.state, row.machine, row.task)
			approvable = append(approvable, row.task)
		}
	}
	slices.Sort(images)
	v.Image = cmp.Or(strings.Join(slices.Compact(images), ", "), d.settings.Image)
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

// fastBootHint is shown once, if it applies to all machines with the same settings. It is not part of any plan.
const fastBootHint = "--fast-boot would skip POST after the install; test it on one machine of each model first"

func (s *Server) reviewRow(st *fleet.State, row *draftRow) types.ReviewRow {
	m, t := row.machine, row.task
	v := types.ReviewRow{MachineID: m.ID, Name: m.Name, Hostname: m.Name, Allocation: view.Allocation(m.Allocation())}
	if row.err != nil {
		v.Problem = row.err.Error()
		v.Notices = []types.Notice{view.Blocker(m, v.Problem, row.refusal())}
		v.ErrorInfo = row.errorInfo(st)
		if refusal := row.refusal(); refusal != nil {
			addPrepareAdvice(&v, *refusal)
		}
		return v
	}
	v.Hostname, v.Image, v.TaskID = cmp.Or(t.Spec.Hostname, m.Name), t.Spec.ImageName(), t.ID
	v.PlanHash, v.Restart = t.PlanHash, !t.Undecided()
	if row.replaces != nil {
		v.Replaces = row.replaces.ID
	}
	addWarnings(&v, replacementNotices(row.replaces))
	addWarnings(&v, nextBootNotices(m, t))
	addWarnings(&v, row.warnings)
	addWarnings(&v, s.firstApprovalNotices(t))
	addWarnings(&v, view.RetryNotices(st, m, t))
	addWarnings(&v, view.TroubleNotices(m))
	if err := m.CheckMissingDisks(); err != nil {
		addWarnings(&v, view.Warnings("Disk is missing", err.Error()))
	}
	v.Concerns = row.concerns
	if !t.Spec.OnlyErases() {
		v.SettingsHash = t.Spec.Hash()
	}
	v.Start, v.ReadingsDue = s.startOfTask(m, t), readingsAreDue(m, s.cfg.Now())
	if v.Start != nil && t.InAdvance { // a machine that has left the agent needs no restart for that
		v.Start.InAdvance = true
	}
	if v.Start.Change() != fleet.ChangeNone && row.retriesBootloader(st) {
		v.Start.Text += "; if its bootloader fails, it is rebooted up to twice to try another one"
	}
	v.Notices = append(v.Notices, view.StartNotices(m, v.Start)...)
	plan := t.Plan
	if img := st.Image(v.Image); v.Restart && m.Inventory != nil && (img != nil || t.Spec.OnlyErases()) {
		// The last report shows what is at stake, though it cannot be approved.
		if likely, err := st.MakePlan(m, t.Spec, img); err == nil {
			plan = &likely
		} else {
			addWarnings(&v, view.Warnings("Likely to be refused after network boot", "based on the last inventory, "+err.Error()))
			addPrepareAdvice(&v, findingsOfError(err)...)
		}
	}
	row.addressing = view.Addressing(st, m, t.Spec, plan)
	if plan == nil {
		return v
	}
	plan = view.DisplayPlan(m, plan)
	v.Concerns = slices.Concat(v.Concerns, finding.Concerns(plan))
	v.WillNotBoot = len(finding.Concerns(plan)) > 0
	v.PlanDisks = types.PlanDisks{DiskContents: view.PlanContents(m, plan), OthersAtRisk: row.formatsDisks}
	v.Erase, v.Contents, v.HasData = &plan.Erase, v.ContentsOf(plan.Erase.DiskID).Text, plan.LosesData()
	if inv := m.Inventory; inv != nil {
		v.HiddenDisks = planner.MayHideDisks(inv) || len(inv.UnusableDisks()) > 0
	}
	v.Network, v.FastBoot = plan.FirstBoot.NetworkConfig, plan.FastBoot != nil
	v.FastBootText, v.AllNotes = finding.FastBootNote(plan)
	v.NetworkLines, v.AllNotes = finding.NetworkLines(plan, v.AllNotes)
	if !t.Spec.FastBoot && st.CouldFastBoot(m, plan, st.Image(v.Image)) {
		v.AllNotes = append(slices.Clip(v.AllNotes), fastBootHint)
	}
	v.WillFail = row.failures.reasons()
	v.Lockout = slices.Concat(row.sessionLockouts, v.WillFail)
	v.UplinkText = finding.UplinkNote(plan)
	if v.UplinkText != "" {
		v.AllNotes = slices.DeleteFunc(slices.Clone(v.AllNotes), func(note string) bool { return note == v.UplinkText })
	}
	v.Disks, v.Erasure, v.DrawnLayout = len(plan.Disks()), plan.Erasure, view.LayoutOfPlan(plan)
	for _, disk := range plan.Disks() {
		if disk.Emptied {
			v.Emptied = append(v.Emptied, types.EmptiedDisk{PlanDisk: disk, ContentsText: v.ContentsOf(disk.DiskID).Text})
		} else if v.DrawnLayout != nil {
			v.Used = append(v.Used, types.UsedDisk{PlanDisk: disk, ContentsText: v.ContentsOf(disk.DiskID).Text, Becomes: v.DrawnLayout.Purpose(disk.DiskID)})
		}
	}
	if t.Spec.Reinstall != nil {
		oldSystem, otherData := planner.Losses(m.ForPlanner(), plan)
		v.OldSystem, v.OtherData = diskIDs(oldSystem), diskIDs(otherData)
		v.OnlyOldOS = replacesOnlyOwnOS(m, t, plan)
	}
	if !plan.Installs() {
		v.Notes = plan.Notes
	}
	addWarnings(&v, view.PlanNotices(plan))
	addPrepareAdvice(&v, plan.Findings...)
	for _, disk := range plan.Untouched {
		summary := planDiskSummary(disk, v.PlanDisks)
		summary.KeptAs = v.DrawnLayout.Purpose(disk.DiskID)
		summary.External = view.ExternalKind(m, disk.DiskID)
		if v.IsAtRisk(disk.DiskID) {
			v.AtRisk = append(v.AtRisk, summary)
		} else {
			v.Untouched = append(v.Untouched, summary)
		}
	}
	for _, disk := range plan.Relabel {
		v.Relabel = append(v.Relabel, planDiskSummary(disk.PlanDisk, v.PlanDisks))
	}
	return v
}

// replacesOnlyOwnOS reports whether the task is a reinstall whose plan, which may be nil, erases only the OS that LPMOS
// installed. Asking for a reinstall is consent to lose that OS.
func replacesOnlyOwnOS(m *fleet.Machine, t *fleet.Task, plan *wire.Plan) bool {
	return t.Spec.Reinstall != nil && plan != nil && plan.LosesData() && planner.ErasesOnlyOwnOS(m.ForPlanner(), plan)
}

// confirmOwnOS confirms the loss of data for each reviewed plan that needs no confirmation from the user.
func (d *batchDraft) confirmOwnOS(plans []fleet.BatchPlan) {
	confirmed := map[string]bool{} // by plan hash, which also names the machine
	for _, row := range d.rows {
		if row.err == nil && replacesOnlyOwnOS(row.machine, row.task, row.task.Plan) {
			confirmed[row.task.PlanHash] = true
		}
	}
	for i := range plans {
		plans[i].HasData = plans[i].HasData || confirmed[plans[i].PlanHash]
	}
}

func diskIDs(disks []wire.Disk) (ids []wire.DiskID) {
	for _, d := range disks {
		ids = append(ids, d.ID())
	}
	return ids
}

func planDiskSummary(d wire.PlanDisk, described types.PlanDisks) types.DiskSummary {
	contents := described.ContentsOf(d.DiskID)
	return types.DiskSummary{ID: d.String(), Model: d.Model, SizeBytes: d.SizeBytes, ContentsText: contents.Text, Role: contents.Role}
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
		addWarnings(&v.Machines[i], settingsNotices(d.state, row.machine, sp, d.preset != ""))
		addWarnings(&v.Machines[i], d.droppedNotices(row))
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
