package bmcsim

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"
)

const (
	jobServicePath = managerPath + "/Oem/Dell/DellJobService"
	deleteJobPath  = jobServicePath + "/Actions/DellJobService.DeleteJobQueue"
	oldJobsPath    = managerPath + "/Jobs/" // of an iDRAC 8, which has no job service
)

// raidJob is an iDRAC's job for one volume.
type raidJob struct {
	id     string
	change volumeChange
	staged bool
	state  string // Scheduled, Running, Completed or Failed
	queued time.Time
	ends   time.Time
}

// QueueRAIDJob is another admin who schedules a change on a Dell for the next boot. It deletes the volume if that has an
// ID, and otherwise creates it. The result is the job's ID, or "" if the controller already has a job.
func (b *BMC) QueueRAIDJob(v Volume) (id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.settleRAIDJob()
	if b.openRAIDJob() != nil {
		return ""
	}
	change := volumeChange{request: len(b.storage.requests), create: v, delete: v.ID}
	method := either(v.ID == "", http.MethodPost, http.MethodDelete)
	b.storage.requests = append(b.storage.requests, VolumeRequest{Method: method})
	b.queueRAIDJob(http.Header{}, change, "OnReset")
	return b.openRAIDJob().id
}

// DeleteRAIDJob is an admin who deletes a scheduled job in the BMC's web interface.
func (b *BMC) DeleteRAIDJob(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.settleRAIDJob()
	b.deleteRAIDJob(id)
}

// RAIDJobs returns the state of each job that has not been deleted, by ID: Scheduled, Running, Completed or Failed.
func (b *BMC) RAIDJobs() map[string]string {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.settleRAIDJob()
	states := map[string]string{}
	for _, job := range b.storage.jobs {
		states[job.id] = job.state
	}
	return states
}

// The callers of the methods below hold b.mu.

func (b *BMC) applyTimes() []string {
	if b.controllerIsUp() && !b.config.RAID.Staged {
		return []string{"Immediate", "OnReset"}
	}
	return []string{"OnReset"}
}

func (b *BMC) openRAIDJob() *raidJob {
	for _, job := range b.storage.jobs {
		if job.state == "Scheduled" || job.state == "Running" {
			return job
		}
	}
	return nil
}

func (b *BMC) queueRAIDJob(header http.Header, change volumeChange, applyTime string) answer {
	applyTime = cmp.Or(applyTime, b.applyTimes()[0])
	switch {
	case b.openRAIDJob() != nil:
		return refuse(http.StatusBadRequest, "STOR023", "A configuration job already exists for the controller.")
	case !slices.Contains(b.applyTimes(), applyTime):
		return refuse(http.StatusBadRequest, "PropertyValueNotInList", "The apply time is not supported.")
	}
	job := &raidJob{id: fmt.Sprintf("JID_%012d", change.request+1), change: change, staged: true, state: "Scheduled", queued: time.Now()}
	if applyTime == "Immediate" {
		job.staged = false
		job.state = "Running"
		job.ends = time.Now().Add(b.config.RAID.JobTime)
	}
	b.storage.jobs = append(b.storage.jobs, job)
	b.settleRAIDJob()
	header.Set("Location", tasksPath+"/"+job.id)
	return answer{status: http.StatusAccepted}
}

// startStagedRAIDJob is part of every POST, and returns how much longer that takes. The change takes effect at once,
// so that the machine boots with it even if nobody asks the BMC.
func (b *BMC) startStagedRAIDJob(postTime time.Duration) time.Duration {
	job := b.openRAIDJob()
	if job == nil || job.state != "Scheduled" {
		return 0
	}
	job.state = "Running"
	job.ends = time.Now().Add(postTime + b.config.RAID.JobTime)
	if b.has("raid-job-fails") {
		job.state = "Failed"
	} else {
		b.applyVolumeChange(job.change)
	}
	return b.config.RAID.JobTime
}

// settleRAIDJob ends a job whose time is up, or that has lost its power.
func (b *BMC) settleRAIDJob() {
	job := b.openRAIDJob()
	if job == nil || job.state != "Running" {
		return
	}
	isDue := !time.Now().Before(job.ends) && !b.has("raid-job-hangs")
	switch {
	case isDue && job.staged:
		job.state = "Completed"
	case isDue && !b.has("raid-job-fails"):
		job.state = "Completed"
		b.applyVolumeChange(job.change)
	case isDue, !b.config.Host.IsOn():
		job.state = "Failed"
	}
}

func (b *BMC) raidJobPaths() (paths []string) {
	for _, job := range b.storage.jobs {
		paths = append(paths, tasksPath+"/"+job.id)
	}
	return paths
}

func (b *BMC) raidJobResource(at string) object {
	i := slices.Index(b.raidJobPaths(), at)
	if i < 0 {
		return nil
	}
	job := b.storage.jobs[i]
	if b.has("raid-job-hidden") && time.Since(job.queued) < 15*time.Second {
		return nil
	}
	shown := map[string]struct{ taskState, message string }{
		"Scheduled": {"Starting", "Task successfully scheduled."},
		"Running":   {"Running", "Job in progress."},
		"Completed": {"Completed", "Job completed successfully."},
		"Failed":    {"Completed", "Job failed."},
	}[job.state]
	jobType := either(job.staged, "RAIDConfiguration", "RealTimeNoRebootConfiguration")
	return object{
		"Name": "Configure: " + b.storageModel().id, "TaskState": shown.taskState,
		"TaskStatus": either(job.state == "Failed", "Critical", "OK"), "Messages": []object{{"Message": shown.message}},
		"Oem": object{"Dell": object{"JobState": job.state, "JobType": jobType, "Message": shown.message}},
	}
}

func (b *BMC) deleteRAIDJob(id any) answer {
	i := slices.IndexFunc(b.storage.jobs, func(job *raidJob) bool { return job.id == id })
	switch {
	case i < 0:
		return refuse(http.StatusBadRequest, "SUP011", "Invalid job ID.")
	case b.has("raid-job-stays"):
		return internalError()
	case b.storage.jobs[i].state == "Running":
		return refuse(http.StatusBadRequest, "SUP0517", "A running job cannot be deleted.")
	}
	b.storage.jobs = slices.Delete(b.storage.jobs, i, i+1)
	return answer{status: http.StatusOK}
}
