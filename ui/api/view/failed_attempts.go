package view

import (
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/ui/api/types"
)

// statusText words the description of a phase for the CLI or for the dashboard. m and t may be nil.
func (l Presenter) statusText(phase types.Phase, text string, m *fleet.Machine, t *fleet.Task) string {
	isRefusal := t != nil && t.Refusal != nil && text == t.Problem
	switch {
	case l.Brief && isRefusal:
		return finding.Cause(*t.Refusal)
	case !l.Brief && phase == types.PhaseFailed:
		return WithApproval(text, m, t)
	}
	return text
}

// forCLI returns advice that names a command, or "" for the dashboard.
func (l Presenter) forCLI(advice string) string {
	if l.Brief {
		return ""
	}
	return advice
}

// WithApproval adds a warning to the text of a failure that has not ended the approval. m and t may be nil.
func WithApproval(failure string, m *fleet.Machine, t *fleet.Task) string {
	warn := func(what string, c *fleet.Consent, cancel string) string {
		return fmt.Sprintf("%s; %s is still approved until %s, so a network boot can erase %s; to cancel it, run %s",
			failure, what, utcTime(c.Approval.ExpiresAt), plain.Disks(c.Plan.DiskNames()), cancel)
	}
	switch {
	case t != nil && t.Status == wire.StatusApproved && t.Approval != nil:
		return warn("the "+t.Spec.Work(), &t.Consent, "lpmos task cancel "+t.ID)
	case m != nil && m.NextBoot != nil && m.NextBoot.Approval != nil:
		return warn("profile "+m.NextBoot.Profile, &m.NextBoot.Consent, "lpmos machine boot "+m.ID+" --cancel")
	}
	return failure
}

// BatchSummary describes a batch in one line, with the same warning.
func BatchSummary(st *fleet.State, b *fleet.Batch) string {
	summary := WithManualBoots(st, b).Summary()
	count, until := st.ApprovedFailures(b)
	if count == 0 {
		return summary
	}
	cancel := "lpmos batch cancel " + b.ID
	if b.FinishedAt.IsZero() { // that would also stop the machines that are being written
		cancel = "lpmos task cancel --select 'batch=" + b.ID + " state=failed'"
	}
	return fmt.Sprintf("%s; %s still approved until %s (to cancel, run %s)",
		summary, plain.Count(count, "failed task"), utcTime(until), cancel)
}

// utcTime is the format that the dashboard converts to local time.
func utcTime(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }

// RetryNotices compares a task with the attempt before it. A task that is only drafted has no ID. m may be nil.
func RetryNotices(st *fleet.State, m *fleet.Machine, t *fleet.Task) (notices []types.Notice) {
	former := t.FormerDisks
	if m != nil && t.ID == "" {
		last, replaced := st.Task(m.TaskID), st.FailedStart(m)
		if replaced != nil {
			notices = Warnings("Replaces a task that could not start", "task "+replaced.ID+" could not boot the machine, and will be cancelled")
		}
		hasFailed := last != nil && (last == replaced || last.Status == wire.StatusFailed || last.Status == wire.StatusInterrupted)
		if hasFailed && last.Plan != nil && last.Spec.OnlyErases() == t.Spec.OnlyErases() {
			former = last.Plan.DiskNames()
		}
	}
	isNew := func(disk string) bool { return !slices.Contains(former, disk) }
	if len(former) == 0 || t.Plan == nil || !slices.ContainsFunc(t.Plan.DiskNames(), isNew) {
		return notices
	}
	text := "the target disk changed: the previous attempt used " + plain.Disks(former) + ", but this one erases " + plain.Disks(t.Plan.DiskNames())
	return append(notices, Notices(types.NoticeDanger, "Target disk changed", text)...)
}
