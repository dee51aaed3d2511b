package api

import (
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// chooseReplaced has each plan replace its machine's task, if that has no approval.
func chooseReplaced(st *fleet.State, plans []fleet.BatchPlan) {
	for i := range plans {
		m := st.Machine(plans[i].MachineID)
		if m == nil {
			continue
		}
		if t := st.Replaceable(m); t != nil {
			plans[i].Replaces = t.ID
		}
	}
}

// replaceOnlyAsReviewed holds each plan to the task that its review named. reviewed has the same order as plans.
func replaceOnlyAsReviewed(plans []fleet.BatchPlan, reviewed []types.ApprovedPlan) {
	for i := range plans {
		p, shown := &plans[i], reviewed[i].Replaces
		if shown == nil {
			continue
		}
		if *shown == "" && p.Replaces != "" {
			p.Problem = "the review did not show that task " + p.Replaces + " would be replaced; review the machine again"
			continue
		}
		p.Replaces = *shown
	}
}

// replacementNotices says which task is given up. t may be nil.
func replacementNotices(t *fleet.Task) []types.Notice {
	if t == nil {
		return nil
	}
	return view.Warnings("Replaces an unapproved task",
		"this replaces task "+t.ID+", which "+t.Spec.Purpose()+" and has no approval; only the settings in this review apply")
}
