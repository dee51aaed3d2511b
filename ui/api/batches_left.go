package api

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// planIfLeft lets a machine that has left the agent be approved in advance, as with a restart but without allowing one.
// An idle machine leaves after a minute, which is often in the middle of its review.
func (d *batchDraft) planIfLeft(req types.BatchRequest, row *draftRow, p *fleet.BatchPlan, now time.Time) {
	st, m := d.state, row.machine
	if req.Restart || req.NextBoot || req.Roll != nil {
		return // a rollout would reboot the machine, so it has to ask for that
	}
	if !st.HasLeftAgent(m, now) || st.NotInAdvance(m) != "" || st.TaskForBatch(m) != nil {
		return
	}
	p.InAdvance = true
	if !m.IsOff() {
		row.warnings = append(row.warnings, view.Warnings("Has left the agent",
			"the machine has left the agent; approve it in advance, and then restart it")...)
	}
}
