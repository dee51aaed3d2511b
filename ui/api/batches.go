package api

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// BatchView is the view of a batch in lists.
func BatchView(st *fleet.State, b *fleet.Batch) types.Batch {
	undecided := b.Count(fleet.StepReview, fleet.StepSecond)
	v := types.Batch{ID: b.ID, Image: b.Image, Erase: b.Erase, By: b.By, Title: b.Title(), Text: view.BatchSummary(st, b), FirstBy: b.FirstBy, CreatedAt: b.CreatedAt, FinishedAt: b.FinishedAt,
		Total: len(b.Items), Up: b.Count(fleet.StepUp), Erased: b.Count(fleet.StepErased), Waiting: undecided + b.Count(fleet.StepNetboot),
		Failed: b.Count(fleet.StepFailed, fleet.StepCancelled, fleet.StepLeftOut)}
	switch {
	case !b.FinishedAt.IsZero():
		v.State, v.Actions = "done", []string{}
	case undecided > 0:
		v.State, v.Actions = "waiting", []string{"approve", "reject", "cancel"}
	case b.Count(fleet.StepInstall, fleet.StepWritten) > 0:
		v.State, v.Actions = "running", []string{"cancel"}
	default:
		v.State, v.Actions = "waiting", []string{"cancel"}
	}
	untimed := view.WithManualBoots(st, b)
	untimed.Slowest = "" // which is too much for a title
	v.Summary = untimed.Summary()
	v.ApprovedFailures, _ = st.ApprovedFailures(b)
	for i := range b.Items {
		if isCancelledUntouched(st, b, i) {
			v.Cancelled++
		}
		if hasUnacceptedFailure(st, b, i) {
			v.FailedUserData++
		}
	}
	hasEnded := v.State == "done" || (b.Roll != nil && b.Roll.Cancelled)
	if hasEnded && v.FailedUserData > 0 && awaitingCorrection(st, b) != nil {
		v.Correction = "to correct the user data: " + st.CorrectionCommand(b)
	}
	countFirstBoots(&v, b)
	addRollState(&v, st, b)
	if b.Roll != nil {
		v.Roll.UserDataTimeoutSeconds = int(b.Roll.UserDataTimeout.Seconds())
		v.Roll.IgnoreUserDataErrors = b.Roll.IgnoreUserDataErrors
	}
	if slices.Contains(v.Actions, fleet.BatchResume) {
		v.Roll.Resumable = endsOnResume(b.Stopped())
	}
	// A rollout can approve the retried task of a running machine, which otherwise waits for a network boot.
	if v.Roll != nil && v.Roll.Cause == string(fleet.StopUnapproved) && undecided == 0 {
		v.Actions = slices.Insert(v.Actions, 0, "approve")
	}
	return v
}

// endsOnResume reports whether a stop, which may be nil, is only a timeout that a resume restarts.
func endsOnResume(stop *fleet.RollStop) bool {
	return stop == nil || stop.Cause == fleet.StopNotDrained || stop.Cause == fleet.StopNotReady
}

// batchItem is the view of the machine at an index of a batch.
func batchItem(st *fleet.State, b *fleet.Batch, i int) types.BatchItem {
	item := b.Items[i]
	v := types.BatchItem{MachineID: item.MachineID, Name: item.Name, TaskID: item.TaskID}
	if m := st.Machine(item.MachineID); m != nil && m.Name != item.Name {
		v.Name = m.Name
		// The names also differ if the machine has been renamed since.
		t := st.Task(item.TaskID)
		if t != nil && t.Status != wire.StatusCompleted && t.Spec.Hostname == item.Name {
			v.Hostname = item.Name
		}
	}
	if t := st.Task(item.TaskID); t != nil {
		v.Profile = t.Spec.Profile
	}
	switch b.Steps[i] {
	case fleet.StepNetboot, fleet.StepSecond:
		v.State, v.Reason = "waiting", taskText(st.Task(item.TaskID))
	case fleet.StepReview:
		v.State, v.Reason = "waiting", cmp.Or(item.Reason, taskText(st.Task(item.TaskID)))
	case fleet.StepInstall:
		v.State = "running"
	case fleet.StepWritten:
		v.State = "written"
	case fleet.StepSilent:
		v.State, v.Reason = "written", "the OS did not report its first boot; check the console"
		if isNotAwaited(b, st.Task(item.TaskID)) {
			v.NoReport, v.Reason = true, "this image does not report its first boot"
		}
		if m := st.Machine(item.MachineID); m != nil && m.Installed != nil && m.Installed.TaskID == item.TaskID {
			v.Reason = cmp.Or(view.RelayedBootText(m.Installed), v.Reason)
			v.NoReport = v.NoReport && m.Installed.Relayed != fleet.RelayedTimeout
		}
	case fleet.StepUp:
		v.State = "up"
	case fleet.StepErased:
		v.State, v.Reason = "erased", missedDisks(st, st.Task(item.TaskID))
		v.Incomplete = v.Reason != ""
	case fleet.StepFailed:
		v.State, v.Reason = "failed", taskText(st.Task(item.TaskID))
	case fleet.StepCancelled:
		v.State, v.Reason = "failed", "cancelled"
		if m := st.Machine(item.MachineID); m != nil && m.Power.OwesStart() {
			v.ShutDown, v.Reason = true, "cancelled; "+shutDownText(m)
		}
	case fleet.StepLeftOut:
		v.State, v.Reason = "left_out", item.Reason
	}
	v.Phase = batchPhase(st, b, i)
	v.Cancellation = view.Cancellation(st.Task(item.TaskID), st.Machine(item.MachineID))
	addFirstBoot(&v, st, b, i)
	view.AddPower(&v, st)
	view.AddFastBoot(&v, st.Machine(item.MachineID))
	addTurn(&v, b, i)
	if v.State == "failed" {
		v.Cause = cmp.Or(v.Cause, v.Reason)
		v.Reason = view.WithApproval(v.Reason, nil, st.Task(item.TaskID))
	}
	v.DisplayState = view.BatchItemState(&v, st)
	if v.NoReport && v.Profile != "" {
		v.DisplayState, v.Reason = "handed over", "profile "+v.Profile+" does not report; check the console"
	}
	if isCancelledUntouched(st, b, i) {
		v.Cancelled, v.DisplayState = true, "cancelled"
	}
	return v
}

// missedDisks describes the disks that a finished erase, which may be nil, should have erased and could not.
func missedDisks(st *fleet.State, t *fleet.Task) string {
	if t == nil || t.Plan == nil {
		return ""
	}
	var reasons []string
	for _, f := range planner.MissedByErase(t.Plan, t.Spec.EraseDisks) {
		reasons = append(reasons, finding.Text(f))
	}
	if m := st.Machine(t.MachineID); m != nil && len(t.Spec.EraseDisks) == 0 {
		if err := m.CheckMissingDisks(); err != nil {
			reasons = append(reasons, err.Error())
		}
	}
	return strings.Join(reasons, "; ")
}

// isCancelledUntouched reports whether a machine's task was cancelled without writing a disk or leaving it shut down.
func isCancelledUntouched(st *fleet.State, b *fleet.Batch, i int) bool {
	if b.Steps[i] != fleet.StepCancelled {
		return false
	}
	m, t := st.Machine(b.Items[i].MachineID), st.Task(b.Items[i].TaskID)
	isShutDown := m != nil && m.Power.OwesStart()
	hasStarted := t != nil && !t.StartedAt.IsZero()
	return !isShutDown && !hasStarted
}

// shutDownText says what becomes of a machine that was shut down for a cancelled task.
func shutDownText(m *fleet.Machine) string {
	if failure := m.Power.Failure(); failure != nil {
		return "the machine may be powered off: " + failure.Text
	}
	return "the machine was shut down and is being powered on again"
}

func taskText(t *fleet.Task) string {
	if t == nil {
		return "the task was deleted"
	}
	_, text := view.TaskPhase(t, t.Progress)
	return text
}
