package bmc

import (
	"context"
	"fmt"
	"regexp"
	"slices"
)

const (
	tasksPath = rootPath + "TaskService/Tasks"
	// maxTasks is how many of a BMC's tasks are searched for a firmware update.
	maxTasks = 1024
	// maxBrokenTasks is how many of them may answer with a server error before the list counts as failed.
	maxBrokenTasks = 3
)

var (
	firmwareJob  = regexp.MustCompile(`(?i)firmware|update|upgrade|flash`)
	scheduledJob = regexp.MustCompile(`(?i)\b(scheduled|staged)\b`)
)

// checkNoFirmwareJob fails while an update runs, and while one is staged, because the next start would
// begin it. It also fails if the BMC has tasks and does not show them.
func (d *redfishDriver) checkNoFirmwareJob(ctx context.Context) error {
	tasks, more, err := d.members(ctx, tasksPath, maxTasks)
	if len(tasks) == 0 && (isAbsent(err) || mentions(err, "ServiceDisabled")) {
		return nil
	}
	listErr := err

	var staged error
	broken := 0
	for _, path := range slices.Backward(tasks) { // the newest are usually last
		task, err := d.get(ctx, path)
		if isServerError(err) || notNow(err) {
			broken++
		}
		if isUnanswered(err) || broken > maxBrokenTasks || broken == len(tasks) {
			return d.errTasksUnknown(err)
		}
		if !task.isUnfinishedUpdate() {
			continue
		}
		e := &Error{Kind: KindBusy, Firmware: true, Hint: "Wait for the job to finish or cancel it on the BMC, then try again.",
			Text: fmt.Sprintf(`the machine was left on, because its BMC has an unfinished firmware job: "%s" (%s)`, d.target.clean(task.Name), task.TaskState)}
		if !task.isStaged() {
			return e
		}
		e.Advisory = true
		e.Hint = "The job is scheduled for the next boot. Cancel it on the BMC, or use --hard to force the power action."
		staged = e
	}

	switch {
	case listErr != nil:
		return d.errTasksUnknown(listErr)
	case more:
		return &Error{Kind: KindRefused, Advisory: true, Text: "the machine was left on, because its BMC has too many tasks to check for a running firmware job",
			Hint: "Delete old tasks on the BMC, or use --hard to force the power action."}
	}
	return staged
}

// errTasksUnknown can be overruled only if waiting would not help: a BMC that is being updated fails in just this way.
func (d *redfishDriver) errTasksUnknown(err error) error {
	if isUnanswered(err) {
		return err
	}
	e := d.describe("list its tasks", err)
	e.Text = "the machine was left on, because a firmware job may be running: " + e.Text
	switch {
	case MayPass(e):
		e.Hint = hintBusy + " If the error persists, restart the BMC or prefix its address with ipmi://."
	case e.Kind == KindRefused:
		e.Advisory = true
		e.Hint += " To force the power action, use --hard."
	}
	return e
}

func (r resource) isUnfinishedUpdate() bool {
	unfinished := slices.Contains([]string{"New", "Pending", "Starting", "Running", "Stopping", "Cancelling"}, r.TaskState)
	return unfinished && firmwareJob.MatchString(r.Name+" "+r.Payload.TargetURI)
}

// isStaged reports whether an unfinished task has yet to begin. An iDRAC may call such a task Starting.
func (r resource) isStaged() bool {
	switch r.TaskState {
	case "New", "Pending":
		return true
	case "Starting":
		saysSo := len(r.Messages) > 0 && scheduledJob.MatchString(r.Messages[len(r.Messages)-1].Message)
		return saysSo || r.Oem.Dell.JobState == "Scheduled"
	}
	return false
}
