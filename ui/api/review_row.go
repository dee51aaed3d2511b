package api

import (
	"cmp"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// fastBootHint is shown once, if it applies to all machines with the same settings. It is not part of any plan.
const fastBootHint = "--fast-boot would skip POST after the install; test it on one machine of each model first"

// reviewRow describes one machine of a draft: its notices, its disks and how it is booted.
func (s *Server) reviewRow(d *batchDraft, row *draftRow) (v types.ReviewRow) {
	var start *types.Start
	if row.err == nil {
		start = s.startOfTask(row.machine, row.task)
	}
	d.read(func(st *fleet.State) {
		v = row.describe(st, start, s.cfg.Now())
		v.RepairFields = row.repairFields(st)
		v.Awaited = row.awaited(st, s.cfg.Now())
	})
	return v
}

func (row *draftRow) describe(st *fleet.State, start *types.Start, now time.Time) types.ReviewRow {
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
	v.Hostname, v.TaskID = cmp.Or(t.Spec.Hostname, m.Name), t.ID
	v.PlanHash, v.Restart = t.PlanHash, !t.Undecided()
	v.Image, v.Profile = t.Spec.ImageName(), t.Spec.Profile
	if p := st.Profile(v.Profile); p != nil {
		v.NoReport = !p.AsRead(nil).Reports() || !st.InstallerReports(t)
	}
	if row.replaces != nil {
		v.Replaces = row.replaces.ID
	}
	if t.Review != "" {
		addWarnings(&v, view.Warnings("Needs another review", fleet.DisplayText(t.Review)))
	}
	addWarnings(&v, row.notices)
	v.Concerns = row.concerns
	if row.installs() {
		v.SettingsHash = t.Spec.Hash()
	}
	v.Start, v.ReadingsDue = start, readingsAreDue(m, now)
	if v.Start != nil && t.InAdvance { // a machine that has left the agent needs no restart for that
		v.Start.InAdvance = true
	}
	if v.Start.Change() != fleet.ChangeNone && row.retriesBootloader(st) {
		v.Start.Text += "; if its bootloader fails, it is rebooted up to twice to try another one"
	}
	v.Notices = append(v.Notices, view.StartNotices(m, v.Start)...)
	plan := t.Plan
	if img := st.Image(v.Image); v.Restart && m.Inventory != nil && (img != nil || !t.Spec.NeedsImage()) {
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
	v.PlanDisks = row.planDisks(plan)
	if v.PlanHash != "" {
		v.Confirm = fleet.Confirm(plan)
	}
	v.Erase, v.Contents, v.HasData = &plan.Erase, v.ContentsOf(plan.Erase.DiskID).Text, plan.LosesData()
	if inv := m.Inventory; inv != nil {
		v.HiddenDisks = planner.MayHideDisks(inv) || len(inv.UnusableDisks()) > 0
	}
	v.UsedBlank = st.UsedBlankDisks(m)
	addWarnings(&v, view.RAIDLevelNotices(m, plan))
	v.Network, v.FastBoot = plan.FirstBoot.NetworkConfig, plan.FastBoot != nil
	v.FastBootText, v.AllNotes = finding.FastBootNote(plan)
	v.NetworkLines, v.AllNotes = finding.NetworkLines(plan, v.AllNotes)
	if !t.Spec.FastBoot && st.CouldFastBoot(m, plan, st.Image(v.Image)) {
		v.AllNotes = append(slices.Clip(v.AllNotes), fastBootHint)
	}
	v.WillFail, v.Consequences = row.failures.reasons(), row.failures.consequences()
	v.Lockout = slices.Concat(row.sessionLockouts, v.WillFail)
	v.UplinkText = finding.UplinkNote(plan)
	if v.UplinkText != "" {
		v.AllNotes = slices.DeleteFunc(slices.Clone(v.AllNotes), func(note string) bool { return note == v.UplinkText })
	}
	v.Disks, v.Erasure, v.DrawnLayout = len(plan.Disks()), plan.Erasure, view.LayoutOfPlan(plan)
	for _, disk := range plan.Disks() {
		contents := v.ContentsOf(disk.DiskID).Text
		switch {
		case disk.Emptied:
			v.Emptied = append(v.Emptied, types.EmptiedDisk{PlanDisk: disk, ContentsText: contents})
		case v.Profile != "":
			v.Used = append(v.Used, types.UsedDisk{PlanDisk: disk, ContentsText: contents, Becomes: "may be erased"})
		case v.DrawnLayout != nil:
			v.Used = append(v.Used, types.UsedDisk{PlanDisk: disk, ContentsText: contents, Becomes: v.DrawnLayout.Purpose(disk.DiskID)})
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

// planDisks describes the disks of a plan, which may be nil. No disk is called blank on the word of an old inventory.
func (row *draftRow) planDisks(plan *wire.Plan) types.PlanDisks {
	contents := view.PlanContents(row.machine, plan)
	for i, d := range contents {
		if row.isOutdated && d.Role == types.RoleBlank {
			contents[i].Role = types.RoleData
			contents[i].Text = "may be in use (blank when last seen)"
		}
	}
	return types.PlanDisks{DiskContents: contents, OthersAtRisk: row.formatsDisks}
}
