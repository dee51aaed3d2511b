package bmc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
)

const realTimeJob = "RealTimeNoRebootConfiguration"

var (
	// dellJobID must not match JID_CLEARALL, with which an iDRAC deletes its whole queue.
	dellJobID = lazyregexp.New(`^JID_\d+$`)
	// dellRAIDJob matches "Configure: RAID.SL.3-1" and "Config:RAID:BOSS.Integrated.1-1".
	dellRAIDJob = lazyregexp.New(`^Config(ure)?: ?(RAID|BOSS|AHCI)\b`)
	jobErrors   = lazyregexp.New(`(?i)\bwith errors?\b`)
)

// jobOf returns the URI of the job behind an answer, or "" if there is none.
func jobOf(answer *reply) (string, error) {
	link, err := taskOf(answer)
	if link == "" {
		return "", err
	}
	uri, err := pathOf(link)
	if id := path.Base(uri); dellJobID.MatchString(id) { // an iDRAC may name a monitor, which says less than the task
		uri = tasksPath + "/" + id
	}
	return uri, err
}

func (r resource) isRAIDJob() bool {
	hasRAIDType := slices.Contains([]string{"RAIDConfiguration", realTimeJob}, r.Oem.Dell.JobType)
	return hasRAIDType || dellRAIDJob.MatchString(r.Name) || strings.Contains(r.Payload.TargetURI, "/Volumes")
}

func (r resource) isJobOf(controller string) bool {
	namesIt := strings.HasSuffix(r.Name, controller) || strings.Contains(r.Payload.TargetURI, "/"+controller+"/")
	return r.isRAIDJob() && namesIt
}

func (r resource) lastMessage() string {
	if len(r.Messages) == 0 {
		return ""
	}
	return r.Messages[len(r.Messages)-1].Message
}

// volumeJobState prefers an iDRAC's own state, which is more exact than the task's.
func (r resource) volumeJobState() JobState {
	dell := r.Oem.Dell.JobState
	hasEnded := cmp.Or(dell, r.TaskState) == "Completed"
	switch {
	case r.taskHasFailed(), dell == "Failed", dell == "CompletedWithErrors":
		return JobFailed
	case hasEnded && (r.TaskStatus == "Warning" || jobErrors.MatchString(r.lastMessage())):
		return JobFailed
	case hasEnded:
		return JobCompleted
	case dell == "Running":
		return JobRunning
	case dell != "", r.isStaged():
		return JobScheduled
	}
	return JobRunning
}

func (d *redfishDriver) volumeJobOf(task resource) VolumeJob {
	job := VolumeJob{URI: task.Path, State: task.volumeJobState()}
	switch job.State {
	case JobFailed:
		job.Message = d.target.clean((&failedTask{task}).reason())
	case JobScheduled: // a boot misses a job that is still being scheduled
		isReady := task.Oem.Dell.JobState == "Scheduled" || scheduledJob.MatchString(task.lastMessage())
		job.NeedsReboot = isReady && task.Oem.Dell.JobType != realTimeJob
	}
	return job
}

func (d *redfishDriver) VolumeJob(ctx context.Context, controller, uri string) (VolumeJob, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if uri != "" {
		job, err := d.readVolumeJob(ctx, uri)
		return job, d.explain(ctx, "report the RAID job", err)
	}
	job := VolumeJob{State: JobNone}
	err := d.everyUnfinishedTask(ctx, func(task resource) (stop bool) {
		if task.isJobOf(controller) {
			job = d.volumeJobOf(task)
		}
		return job.State != JobNone
	})
	if err != nil {
		return VolumeJob{}, d.explain(ctx, "list its tasks", err)
	}
	return job, nil
}

// everyUnfinishedTask is eachUnfinishedTask, but passes over nothing that it cannot read. That could be a job which
// destroys a volume at the next boot.
func (d *redfishDriver) everyUnfinishedTask(ctx context.Context, visit func(task resource) (stop bool)) error {
	tasks, more, err := d.members(ctx, tasksPath, maxTasks)
	if isAbsent(err) && len(tasks) == 0 {
		root, rootErr := d.get(ctx, rootPath)
		if rootErr != nil || root.Tasks.Path == "" {
			return rootErr
		}
	}
	if err == nil && more {
		return errTooManyTasks
	}
	for i := len(tasks) - 1; i >= 0 && err == nil; i-- { // the newest are usually last
		var task resource
		task, err = d.get(ctx, tasks[i])
		if err == nil && task.isUnfinished() && visit(task) {
			return nil
		}
	}
	if err != nil && ctx.Err() == nil {
		return d.describeGap("list its tasks", err)
	}
	return err
}

// readVolumeJob reads a task or its monitor.
func (d *redfishDriver) readVolumeJob(ctx context.Context, uri string) (VolumeJob, error) {
	var answer *reply
	err := d.retryRead(ctx, func() (err error) {
		answer, err = d.send(ctx, http.MethodGet, uri, nil, nil)
		return err
	})
	switch {
	case httpStatus(err) == http.StatusNotFound, httpStatus(err) == http.StatusGone:
		return VolumeJob{State: JobNone}, nil
	case err != nil:
		return VolumeJob{}, err
	}
	task, _ := answer.resource(uri) // a monitor needs no body
	switch {
	case task.TaskState != "":
		return d.volumeJobOf(task), nil
	case answer.status == http.StatusAccepted:
		return VolumeJob{URI: uri, State: JobRunning}, nil
	case dellJobID.MatchString(path.Base(uri)): // a staged job must not pass for completed
		return VolumeJob{}, errors.New("the task has no state")
	}
	return VolumeJob{URI: uri, State: JobCompleted}, nil
}

// checkNoOpenJob refuses the jobs of every controller, and BIOS and firmware jobs. The reboot after a volume change
// would start or interrupt them, or be blocked by them.
func (d *redfishDriver) checkNoOpenJob(ctx context.Context) error {
	var open error
	err := d.everyUnfinishedTask(ctx, func(task resource) (stop bool) {
		if !task.isRAIDJob() && !task.isFirmwareJob() && task.biosJobState() == JobNone {
			return false
		}
		name := d.target.clean(task.Name)
		switch task.volumeJobState() {
		case JobScheduled:
			open = &Error{Kind: KindRefused, Text: fmt.Sprintf(`the BMC has a scheduled job: "%s"`, name),
				Hint: "Delete the job on the BMC, or reboot the machine to run it. Then try again."}
		case JobRunning:
			open = &Error{Kind: KindBusy, Text: fmt.Sprintf(`the BMC is running a job: "%s"`, name), Hint: hintBusy}
		}
		return open != nil
	})
	if err != nil {
		return d.explain(ctx, "list its tasks", err)
	}
	return open
}

func (d *redfishDriver) DeleteVolumeJob(ctx context.Context, uri string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.explain(ctx, "delete the RAID job", d.deleteVolumeJob(ctx, uri))
}

func (d *redfishDriver) deleteVolumeJob(ctx context.Context, uri string) error {
	job, err := d.readVolumeJob(ctx, uri)
	id := path.Base(uri)
	switch {
	case err != nil:
		return err
	case job.State == JobCompleted, job.State == JobFailed:
		return nil
	case job.State == JobRunning:
		return &Error{Kind: KindBusy, Text: "the RAID job has started, so it cannot be deleted", Hint: "Wait for the job to finish."}
	case !dellJobID.MatchString(id) && job.State == JobNone:
		return nil
	case !dellJobID.MatchString(id):
		return &Error{Kind: KindRefused, Text: "LPMOS cannot delete jobs on this BMC", Hint: hintDeleteJob}
	}

	// A job without a task is deleted too, because an iDRAC shows a new task only after a moment.
	refusal := d.deleteDellJob(ctx, id)
	mayBeUnknownJob := httpStatus(refusal) == http.StatusNotFound || httpStatus(refusal) == http.StatusBadRequest
	if refusal != nil && (!mayBeUnknownJob || notNow(refusal)) {
		return refusal
	}
	job, err = d.readVolumeJob(ctx, uri)
	if err != nil || (job.State != JobScheduled && job.State != JobRunning) {
		return err
	}
	return cmp.Or[error](refusal, &Error{Kind: KindBusy, Text: "the BMC still lists the deleted RAID job", Hint: hintDeleteJob})
}

const hintDeleteJob = "Delete the job in the BMC's web interface before the machine reboots."

func (d *redfishDriver) deleteDellJob(ctx context.Context, id string) error {
	system, err := d.get(ctx, d.system)
	if err != nil {
		return err
	}
	manager, err := d.readManager(ctx, system)
	if err != nil {
		return err
	}
	service := manager.Links.Oem.Dell.DellJobService.Path
	if service == "" { // iDRAC 8
		_, err = d.send(ctx, http.MethodDelete, path.Join(manager.path, "Jobs", id), nil, nil)
		return err
	}
	target := path.Join(service, "Actions/DellJobService.DeleteJobQueue")
	_, err = d.send(ctx, http.MethodPost, target, nil, map[string]string{"JobID": id})
	return err
}
