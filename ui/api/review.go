package api

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// Every approval has the same review. A path only drafts its rows, and passes them to checkDraft and reviewRows, or to
// reviewOne. TestEveryReviewShowsEverySituation has a column for each path and a line for each notice.

// checkDraft finds the rows that cannot be approved, and what is likely to go wrong with the others.
func (s *Server) checkDraft(d *batchDraft) {
	d.checkFirstBoots(s.newFailureCheck())
	d.read(d.checkAddresses)
	d.read(d.checkInstallerDisks)
	s.checkHardware(d)
}

// reviewRows describes each row of a checked draft.
func (s *Server) reviewRows(ctx context.Context, d *batchDraft) []types.ReviewRow {
	s.collectNotices(ctx, d)
	rows := make([]types.ReviewRow, len(d.rows))
	consensus.SideBySide(len(d.rows), func(i int) { rows[i] = s.reviewRow(d, d.rows[i]) })
	return rows
}

// collectNotices gives each row of a checked draft all its notices, except those about its plan and its power.
func (s *Server) collectNotices(ctx context.Context, d *batchDraft) {
	restore := s.lastRestore()
	d.read(func(st *fleet.State) {
		repeats := s.newRepeatCheck(ctx, st)
		for _, row := range d.rows {
			if row.err != nil {
				continue
			}
			m, t := row.machine, row.task
			row.isOutdated = row.isOutdated || (t.Approval == nil && predatesRestore(m, restore))
			row.notices = slices.Concat(replacementNotices(row.replaces), nextBootNotices(m, t), row.warnings,
				s.firstApprovalNotices(t), view.BMCJobNotices(m, t.PlanHash))
			if t.Problem == "" {
				row.notices = append(row.notices, view.RetryNotices(st, m, t)...)
			}
			row.notices = append(row.notices, machineNotices(m, restore)...)
			if row.installs() {
				row.notices = slices.Concat(row.notices, repeats.notices(m, t),
					settingsNotices(st, m, t.Spec, d.preset != ""), d.droppedNotices(st, row))
			}
		}
	})
}

// machineNotices apply whatever is about to be written. m may be nil.
func machineNotices(m *fleet.Machine, restore *types.LostChanges) []types.Notice {
	if m == nil {
		return nil
	}
	notices := view.TroubleNotices(m)
	if m.IDConflict != "" {
		text := "machine " + m.Name + " has an ID conflict, so this may be the wrong hardware: " + fleet.DisplayText(m.IDConflict)
		notices = append(notices, view.Notices(types.NoticeDanger, "ID conflict", text)...)
	}
	if err := m.CheckMissingDisks(); err != nil {
		notices = append(notices, view.Warnings("Disk is missing", err.Error())...)
	}
	return append(notices, restoreNotices(m, restore)...)
}

// singleReview is the review of one task or preview.
type singleReview struct {
	row      *types.ReviewRow // nil if the machine is unknown or the task is past its approval
	notices  []types.Notice   // without those about the plan and the power
	disks    types.PlanDisks
	willFail []string
}

// reviewOne reviews a draft of one row, whose machine may be nil. It reads the cluster's state instead of a copy,
// because it runs for every response about a task. refusal is why the rules would refuse the approval, or nil.
func (s *Server) reviewOne(ctx context.Context, d *batchDraft, refusal error) singleReview {
	d.live = s.cfg.Cluster.View
	row := d.rows[0]
	s.checkDraft(d)
	if row.task.Problem != "" {
		refusal = errors.New(row.task.Problem)
	}
	refusal = cmp.Or(refusal, row.err)
	row.err = nil // unlike a row, these responses list their warnings beside a problem
	s.collectNotices(ctx, d)
	row.err = refusal

	v := singleReview{notices: row.notices, disks: row.planDisks(row.task.Plan), willFail: row.failures.reasons()}
	if row.machine != nil && row.task.Undecided() {
		v.row = new(s.reviewRow(d, row))
		// A batch lists the notes with its settings.
		v.row.Notes = slices.DeleteFunc(slices.Clone(v.row.AllNotes), func(note string) bool { return note == fastBootHint })
	}
	return v
}

// read calls f with the draft's state. f must not call Cluster.View.
func (d *batchDraft) read(f func(*fleet.State)) {
	if d.live != nil {
		d.live(f)
		return
	}
	f(d.state)
}

// leaveOutOrWarn reports what leaves a machine out of a batch, but does not stop the approval of a single task.
func (d *batchDraft) leaveOutOrWarn(row *draftRow, title string, err error) {
	if d.live != nil {
		row.warnings = append(row.warnings, view.Warnings(title, err.Error())...)
		return
	}
	row.err = err
}

// installs reports whether the row has install settings.
func (row *draftRow) installs() bool { return !row.task.Spec.OnlyErases() }
