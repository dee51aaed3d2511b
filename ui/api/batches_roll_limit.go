package api

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// leftOutOfRoll returns the IDs of the selected machines that have no row in the draft, and count toward its limit.
// asked may be nil.
func (d *batchDraft) leftOutOfRoll(asked *types.Roll) (ids []string) {
	if asked == nil {
		return nil
	}
	seen := map[string]bool{}
	for _, row := range d.rows {
		seen[row.machine.ID] = true
	}
	for _, id := range asked.Selected {
		if !seen[id] && fleet.CountsIfLeftOut(d.state.Machine(id)) {
			ids = append(ids, id)
		}
		seen[id] = true
	}
	return ids
}

// checkRollLimit refuses a rollout that could shut nothing down, because left-out machines use up its limit.
// leftOut has the IDs of those that have no row.
func (d *batchDraft) checkRollLimit(leftOut []string, now time.Time) error {
	if d.roll == nil {
		return nil
	}
	needsRoom := false
	leftOut = slices.Clone(leftOut)
	for _, row := range d.rows {
		if row.err != nil {
			leftOut = append(leftOut, row.machine.ID)
		} else if !d.state.IsDown(row.machine, *d.roll, now) {
			needsRoom = true
		}
	}
	var names []string
	for _, id := range leftOut {
		if m := d.state.Machine(id); fleet.CountsIfLeftOut(m) && d.state.LacksProof(m, *d.roll, now) {
			names = append(names, m.Name)
		}
	}
	if !needsRoom || len(names) < d.roll.AtATime {
		return nil
	}
	return types.NewProblem(http.StatusConflict, fmt.Sprintf("the rollout could not shut down any machine, because its limit of %d at a time "+
		"is used up by selected machines that are left out and not known to be up: %s; bring them up, or exclude them from the selection, "+
		"for example with the filter -name=%s", d.roll.AtATime, someOf(names), strings.Join(names, ",")))
}

// showRollLimit says in the review of a rollout how its machines are counted.
func showRollLimit(v *types.Review, d *batchDraft) {
	if v.Roll == nil {
		return
	}
	var leftOut, unprobed []string
	for _, row := range d.rows {
		m := row.machine
		v.Roll.Selected = append(v.Roll.Selected, m.ID)
		if !fleet.CountsIfLeftOut(m) {
			continue
		}
		if row.err != nil {
			leftOut = append(leftOut, m.Name)
		}
		if !fleet.IsProbed(m) && !m.RunsAgent() && !m.IsOff() {
			unprobed = append(unprobed, m.Name)
		}
	}
	if len(leftOut) > 0 {
		v.RollText += " Left-out machines count toward the limit while they are down: " + someOf(leftOut) + "."
	}
	if len(unprobed) > 0 {
		v.RollText += " Machines that no node is known to probe are assumed to be up 10 minutes after a boot: " + someOf(unprobed) + "."
	}
}
