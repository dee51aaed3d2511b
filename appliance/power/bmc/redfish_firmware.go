package bmc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

const (
	tasksPath = rootPath + "TaskService/Tasks"
	// maxTasks is how many of a BMC's tasks are searched for a firmware update.
	maxTasks = 1024
	// maxBrokenTasks is how many of them may answer with a server error before the list counts as failed.
	maxBrokenTasks = 3
)

var (
	firmwareJob  = lazyregexp.New(`(?i)firmware|update|upgrade|flash`)
	scheduledJob = lazyregexp.New(`(?i)\b(scheduled|staged)\b`)
)

// checkNoJob fails while a firmware update or a BIOS or RAID job runs, and while an update is staged, because the next
// start would begin it. A scheduled BIOS or RAID job is waiting for that start. It also fails if the BMC has tasks and
// does not show them.
func (d *redfishDriver) checkNoJob(ctx context.Context) error {
	var update, running, staged error
	err := d.eachUnfinishedTask(ctx, func(task resource) (stop bool) {
		isUpdate := task.isFirmwareJob()
		name := fmt.Sprintf(`"%s" (%s)`, d.target.clean(task.Name), task.TaskState)
		updateText := "the machine was left on, because its BMC has an unfinished firmware job: " + name
		switch {
		case isUpdate && task.isStaged():
			staged = &Error{Kind: KindBusy, Firmware: true, Advisory: true, Text: updateText,
				Hint: "The job may run at the next boot. Cancel it on the BMC, or use --hard to force the power action."}
		case isUpdate:
			update = &Error{Kind: KindBusy, Firmware: true, Text: updateText,
				Hint: "Wait for the job to finish or cancel it on the BMC, then try again."}
		case task.biosJobState() == JobRunning:
			running = errJobRuns("BIOS", name)
		case task.isRAIDJob() && task.volumeJobState() == JobRunning:
			running = errJobRuns("RAID", name)
		}
		return update != nil
	})
	if errors.Is(err, errNoTaskService) {
		return nil
	}
	return cmp.Or(update, d.errTasksUnknown(err), running, staged)
}

func errJobRuns(kind, name string) error {
	return &Error{Kind: KindBusy, BIOSJob: true, Advisory: true,
		Text: "the machine was left on, because its BMC was running a " + kind + " job: " + name,
		Hint: "Wait for the job to finish, then try again. If it hangs, use --hard to force the power action."}
}

func (r resource) isFirmwareJob() bool {
	return firmwareJob.MatchString(r.Name + " " + r.Payload.TargetURI)
}

var (
	errNoTaskService       = errors.New("the BMC has no task service")
	errTooManyTasks  error = &Error{Kind: KindRefused, Text: "the BMC has too many tasks to check for an unfinished job",
		Hint: "Delete old tasks on the BMC."}
)

// eachUnfinishedTask fails if it may have missed a task before visit stopped it.
func (d *redfishDriver) eachUnfinishedTask(ctx context.Context, visit func(task resource) (stop bool)) error {
	tasks, more, listErr := d.members(ctx, tasksPath, maxTasks)
	if len(tasks) == 0 && (isAbsent(listErr) || mentions(listErr, "ServiceDisabled")) {
		return errNoTaskService
	}

	broken := 0
	for _, path := range slices.Backward(tasks) { // the newest are usually last
		task, err := d.get(ctx, path)
		if isServerError(err) || notNow(err) {
			broken++
		}
		if isUnanswered(err) || broken > maxBrokenTasks || broken == len(tasks) {
			return err
		}
		if task.isUnfinished() && visit(task) {
			return nil
		}
	}

	if listErr == nil && more {
		return errTooManyTasks
	}
	return listErr
}

// errTasksUnknown can be overruled only if waiting would not help: a BMC that is being updated fails in just this way.
func (d *redfishDriver) errTasksUnknown(err error) error {
	switch {
	case errors.Is(err, errTooManyTasks):
		return &Error{Kind: KindRefused, Advisory: true, Text: "the machine was left on, because its BMC has too many tasks to check for a running firmware job",
			Hint: "Delete old tasks on the BMC, or use --hard to force the power action."}
	case err == nil, isUnanswered(err):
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

func (r resource) isUnfinished() bool {
	return slices.Contains([]string{"New", "Pending", "Starting", "Running", "Stopping", "Cancelling", "Suspended", "Interrupted"}, r.TaskState)
}

// isStaged reports whether an unfinished task has yet to begin, or to go on. An iDRAC may call such a task Starting.
func (r resource) isStaged() bool {
	switch r.TaskState {
	case "New", "Pending", "Suspended", "Interrupted":
		return true
	case "Starting":
		saysSo := scheduledJob.MatchString(r.lastMessage())
		return saysSo || r.Oem.Dell.JobState == "Scheduled"
	}
	return false
}
