package api

import (
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// isUpWithoutResult reports whether a plain batch has stopped waiting for the machine's user data. Its OS is
// running, so it counts as up.
func isUpWithoutResult(b *fleet.Batch, place int) bool {
	return b.Roll == nil && b.Steps[place] == fleet.StepSilent && fleet.BatchResult(b, place) == fleet.UserDataRunning
}

// isNotAwaited reports whether the batch has never waited for the first boot of a task, which may be nil.
func isNotAwaited(b *fleet.Batch, t *fleet.Task) bool {
	if t == nil || t.Plan == nil {
		return false
	}
	return t.Silent || (t.Plan.Layout.NoSeed && b.Roll == nil)
}

// failedItsTurn reports whether the machine's failed user data has stopped a rollout.
func failedItsTurn(b *fleet.Batch, place int) bool {
	if b.Roll == nil || fleet.BatchResult(b, place) != fleet.UserDataFailed {
		return false
	}
	turn := b.Roll.Turns[place]
	return !turn.Late && (turn.Stage == fleet.TurnDown || turn.Skipped)
}

// countFirstBoots corrects the counts of a batch by its results.
func countFirstBoots(v *types.Batch, b *fleet.Batch) {
	for place := range b.Results {
		switch {
		case isUpWithoutResult(b, place):
			v.Up++
		case failedItsTurn(b, place):
			v.Up--
			v.Failed++
		}
	}
}

// addFirstBoot corrects the view of a machine of a batch by its result.
func addFirstBoot(v *types.BatchItem, st *fleet.State, b *fleet.Batch, place int) {
	v.FirstBootResult = fleet.BatchResult(b, place)
	hasTimedOut := v.FirstBootResult == fleet.UserDataRunning && b.Steps[place] != fleet.StepWritten
	if v.FirstBootResult != fleet.UserDataFailed && !hasTimedOut {
		return
	}
	boot := &fleet.FirstBootStatus{Result: v.FirstBootResult}
	if t := st.Task(v.TaskID); t != nil {
		boot = t.FirstBoot
	}
	v.Reason = view.FirstBootText(boot)
	switch {
	case isUpWithoutResult(b, place):
		v.State = "up"
		v.Phase = "done"
	case failedItsTurn(b, place):
		v.State = "failed"
		v.Phase = "first_boot"
	}
}

// userDataRollText describes a rollout's options for user data in its review.
func userDataRollText(p *fleet.RollPlan) (text string) {
	if p.UserDataTimeout > 0 {
		text = " User data may take " + spanText(p.UserDataTimeout) + "."
	}
	switch {
	case p.Ready != "":
		text += " If the readiness check passes, failed or unfinished user data does not stop the rollout."
	case p.IgnoreUserDataErrors:
		text += " Failed or unfinished user data does not stop the rollout."
	}
	return text
}
