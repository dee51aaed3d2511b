package bmc

import (
	"context"
	"strings"
)

// JobState is the state of a BMC's BIOS job. The API has the same values.
type JobState string

// A BMC that does not list its tasks has JobUnknown.
const (
	JobUnknown   JobState = ""
	JobNone      JobState = "none"
	JobScheduled JobState = "scheduled"
	JobRunning   JobState = "running"
)

func (d *redfishDriver) BIOSJob(ctx context.Context) JobState {
	d.mu.Lock()
	defer d.mu.Unlock()
	state := JobNone
	err := d.eachUnfinishedTask(ctx, func(task resource) (stop bool) {
		if found := task.biosJobState(); found != JobNone {
			state = found
		}
		return state == JobRunning
	})
	if err != nil {
		return JobUnknown
	}
	return state
}

// biosJobState returns JobNone if an unfinished task does not change BIOS settings.
func (r resource) biosJobState() JobState {
	dell := r.Oem.Dell
	switch {
	case !strings.Contains(strings.ToUpper(r.Name+" "+dell.JobType), "BIOS"), firmwareJob.MatchString(r.Name):
		return JobNone
	case dell.JobState == "Running": // an iDRAC's own state is more exact than the task's
		return JobRunning
	case dell.JobState != "", r.isStaged():
		return JobScheduled
	}
	return JobRunning
}
