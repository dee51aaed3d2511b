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

// hasUnacceptedFailure reports whether the batch's user data failed on a machine, even if that has since been reinstalled.
func hasUnacceptedFailure(st *fleet.State, b *fleet.Batch, place int) bool {
	if fleet.BatchResult(b, place) != fleet.UserDataFailed {
		return false
	}
	in := installedBy(st, b.Items[place])
	return in == nil || fleet.HasUserDataFailure(in)
}

// installedBy returns the OS of a batch's machine, or nil unless the batch has installed it.
func installedBy(st *fleet.State, item fleet.BatchItem) *fleet.Installed {
	m := st.Machine(item.MachineID)
	if m == nil || m.Installed == nil || m.Installed.TaskID != item.TaskID {
		return nil
	}
	return m.Installed
}

// awaitingCorrection returns a machine that still has its task from the batch, and whose user data has failed or has
// not run. It returns nil if there is none.
func awaitingCorrection(st *fleet.State, b *fleet.Batch) *fleet.Machine {
	for i, item := range b.Items {
		m := st.Machine(item.MachineID)
		if m == nil || item.TaskID == "" || m.TaskID != item.TaskID {
			continue
		}
		if installedBy(st, item) == nil || hasUnacceptedFailure(st, b, i) {
			return m
		}
	}
	return nil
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
	if !hasTimedOut && installedBy(st, b.Items[place]) == nil {
		v.Reason = view.UserDataFailure(boot) + "; that OS has since been replaced"
	}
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
