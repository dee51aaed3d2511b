package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// nameTries is how often an install is planned. Requests that run side by side take the same name from a pattern,
// and all but one have to try the next.
const nameTries = 20

// unfitFor says, by id, why an install would not work on free machines. An error means that it would work on none.
func (s *Server) unfitFor(install types.AllocationInstall, ids []string) (map[string]string, error) {
	var plans []fleet.BatchPlan
	for _, id := range ids {
		m, err := s.machine(id)
		if err == nil { // under its own name, since a pattern need not have one for each
			plans = append(plans, fleet.BatchPlan{MachineID: id, Hostname: m.Name})
		}
	}
	d, err := s.draftNew(types.BatchRequest{Preset: install.Preset, Settings: install.Settings, Without: install.Without, Restart: true}, plans)
	if err != nil {
		return nil, err
	}
	if err := refuseProfileInPool(d.settings); err != nil {
		return nil, err
	}
	names, err := newNamer(d.state, d.settings.Names)
	if err != nil {
		return nil, err
	}
	unfit := map[string]string{}
	for _, row := range d.rows {
		row.err = cmp.Or(row.err, names.Check(row.machine))
		v := s.reviewRow(d, row)
		unfit[v.MachineID] = cmp.Or(whyRefused(v, install), strings.Join(v.OtherConcerns(), "; "))
	}
	return unfit, nil
}

// whyRefused returns "" if the row's install may be approved.
func whyRefused(row types.ReviewRow, install types.AllocationInstall) string {
	if len(row.WillFail) > 0 && !install.AllowLockout {
		return types.LockoutProblem(row.WillFail)
	}
	return row.Problem
}

// installAllocated approves the install for the machines that nothing has been done with since they were handed out. So a
// repeated request never reinstalls.
func (s *Server) installAllocated(ctx context.Context, install types.AllocationInstall, held []*fleet.Machine, out *types.Allocated) {
	var err error
	for range nameTries {
		untouched, _ := s.workOn(held)
		if len(untouched) == 0 {
			break
		}
		out.Warnings, err = s.installAsReviewed(ctx, install, untouched)
		if err != nil && fleet.ErrorCode(err) == "" { // only a rule's refusal may come from a race
			break
		}
	}
	untouched, batches := s.workOn(held)
	out.Batches = batches
	if len(untouched) > 0 {
		out.Problem = s.problem(cmp.Or[error](err, types.NewProblem(http.StatusConflict, "the machines changed repeatedly while the install was being planned; try again"))).Detail
	}
}

// workOn returns the machines that are still as they were handed out, and the unfinished batches of the others.
func (s *Server) workOn(held []*fleet.Machine) (untouched, batches []string) {
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, was := range held {
			m := st.Machine(was.ID)
			if m.Allocation() == nil || m.Allocation().Key != was.Allocation().Key {
				continue // it has been returned meanwhile
			}
			t := cmp.Or(st.Task(m.TaskID), &fleet.Task{})
			if t.Holder == nil && !m.IsUsed() {
				untouched = append(untouched, m.ID)
			}
			if b := st.Batch(t.BatchID); b != nil && b.FinishedAt.IsZero() && !slices.Contains(batches, b.ID) {
				batches = append(batches, b.ID)
			}
		}
	})
	return untouched, batches
}

// installAsReviewed starts an install through the same review and approval steps that a user would take.
func (s *Server) installAsReviewed(ctx context.Context, install types.AllocationInstall, ids []string) (warnings []string, _ error) {
	req := types.BatchRequest{Selection: types.Selection{Machines: ids}, Preset: install.Preset, Settings: install.Settings, Without: install.Without, Restart: true}
	review, err := s.planBatch(ctx, &struct{ Body types.BatchRequest }{req})
	if err != nil {
		return nil, err
	}
	warnings = slices.Concat(withoutRoutine(review.Body.Warnings, review.Body.Notices), review.Body.ImageWaits)
	for _, row := range review.Body.Machines {
		if why := whyRefused(row, install); why != "" {
			return nil, types.NewProblem(http.StatusConflict, why)
		}
		for _, warning := range withoutRoutine(row.Warnings, row.Notices) {
			warnings = append(warnings, row.Name+": "+warning)
		}
	}
	batch := types.NewBatch{Preset: review.Body.Preset, Settings: install.Settings, Without: install.Without, BatchApproval: types.ApprovalOf(review.Body.Machines)}
	batch.AllowLockout = install.AllowLockout
	_, err = s.createBatch(ctx, &struct{ Body types.NewBatch }{batch})
	return warnings, err
}

func refuseProfileInPool(set fleet.Settings) error {
	if set.Profile == "" {
		return nil
	}
	return fieldProblem("install", "an allocation cannot install with profile "+set.Profile+"; specify an image")
}
