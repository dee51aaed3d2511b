package power

import (
	"cmp"
	"context"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/power/raid"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// sendTime bounds the commit and the request together, far below the time for which another leader would look for it.
const sendTime = 3 * time.Minute

// relistTime is how long an unidentified job must be off the BMC's list. One look may miss it.
const relistTime = 30 * time.Second

func (j *job) followRAID(ctx context.Context, job *fleet.BMCJob) error {
	isLate := job.IsLate(j.now())
	switch {
	case job.MayBeStaged():
		err := j.followVolumeChange(ctx, job, isLate)
		if err != nil && isLate && job.Interruption == "" { // the rule ends the approval, which raises a problem
			return j.noteJob(ctx, fleet.NoteBMCJob{To: job.Stage})
		}
		return err
	case job.RAID.Applied && j.m.BootID != job.RAID.BootID:
		return j.endJob(ctx, fleet.JobDone, "")
	case job.RAID.Applied && isLate:
		return j.endJob(ctx, fleet.JobFailed, "the change was made, but the agent did not report afterward; "+
			"run lpmos machine boot "+j.m.Name+" agent --restart")
	case isLate: // the rule ends the approval
		return j.noteJob(ctx, fleet.NoteBMCJob{To: job.Stage})
	case job.Stage == fleet.JobApproved && j.m.RunsAgent() && j.heardFromAgent():
		return j.sendVolumeChange(ctx, job)
	}
	return nil
}

// sendVolumeChange checks everything again in the session that sends. Once the log says that the request is being sent,
// no node sends it again.
func (j *job) sendVolumeChange(ctx context.Context, job *fleet.BMCJob) error {
	editor, request, err := j.prepareVolumeChange(ctx, job.RAID)
	switch {
	case bmc.MayPass(err) || ctx.Err() != nil:
		return err
	case bmc.KindOf(err) != "":
		return j.endJob(ctx, fleet.JobFailed, "nothing was sent: "+j.problemOf(err).Text)
	case err != nil:
		return j.endJob(ctx, fleet.JobFailed, "nothing was sent: "+err.Error())
	case !j.isOn() || !j.heardFromAgent() || j.yields():
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sendTime) // a lost answer costs ten minutes
	defer cancel()
	if err := j.noteJob(ctx, fleet.NoteBMCJob{To: fleet.JobStaged, BootID: j.m.BootID}); err != nil {
		return err
	}
	task, err := editor.SendVolumeChange(ctx, request)
	switch {
	case bmc.IsRejected(err):
		return j.endJob(ctx, fleet.JobFailed, "nothing was changed: "+j.problemOf(err).Text)
	case err != nil:
		return j.noteJob(ctx, fleet.NoteBMCJob{To: fleet.JobStaged, Problem: j.problemOf(err).Text})
	case task != "":
		return j.noteJob(ctx, fleet.NoteBMCJob{To: fleet.JobStaged, BMCTask: task})
	}
	return nil
}

func (j *job) prepareVolumeChange(ctx context.Context, r *fleet.RAIDJob) (editor bmc.VolumeEditor, request bmc.VolumeRequest, err error) {
	editor, err = openAs[bmc.VolumeEditor](ctx, j)
	if err != nil {
		return nil, request, err
	}
	storage, err := editor.Storage(ctx)
	if err != nil {
		return nil, request, err
	}
	if err := raid.VerifyJob(j.m, storage, r); err != nil {
		return nil, request, err
	}
	request, err = editor.PrepareVolumeChange(ctx, r.Change)
	return editor, request, err
}

// followVolumeChange finds out what has become of the request. It only reads, or deletes the job that the
// BMC has named in its response.
func (j *job) followVolumeChange(ctx context.Context, job *fleet.BMCJob, isLate bool) error {
	editor, err := openAs[bmc.VolumeEditor](ctx, j)
	if err != nil {
		return err
	}
	r, isWithdrawn := job.RAID, job.Interruption != ""
	task, err := editor.VolumeJob(ctx, r.Change.Controller, r.BMCTask)
	if err != nil {
		return err
	}
	isUnfinished := task.State == bmc.JobScheduled || task.State == bmc.JobRunning
	if isUnfinished {
		j.watch.unlistedSince = time.Time{}
	} else {
		j.watch.unlistedSince = cmp.Or(j.watch.unlistedSince, time.Now())
	}
	isOwn := r.BMCTask != ""
	switch {
	case task.NeedsReboot && !isOwn && task.URI != r.Unidentified && j.level() >= fleet.LevelEvidence:
		return j.noteJob(ctx, fleet.NoteBMCJob{To: job.Stage, Unidentified: task.URI})
	case task.State == bmc.JobScheduled && isOwn && isWithdrawn:
		err := editor.DeleteVolumeJob(ctx, task.URI) // the next step confirms it
		j.watch.hasDeleted = err == nil
		return err
	case task.NeedsReboot && isOwn && job.Stage == fleet.JobStaged:
		return j.rebootForVolumeJob(ctx, editor, r.Change)
	case isUnfinished && isLate && !isWithdrawn: // the rule ends the approval
		return j.noteJob(ctx, fleet.NoteBMCJob{To: job.Stage})
	case isUnfinished:
		return nil
	case r.Unidentified != "" && time.Since(j.watch.unlistedSince) < relistTime:
		return nil
	}
	return j.readBackVolumeChange(ctx, editor, job, task, isLate)
}

func (j *job) level() (level int) {
	j.Cluster.View(func(s *fleet.State) { level = s.Level() })
	return level
}

// rebootForVolumeJob checks the drives once more, because a staged job names bays and takes whatever they hold.
func (j *job) rebootForVolumeJob(ctx context.Context, editor bmc.VolumeEditor, change hwraid.Change) error {
	storage, err := editor.Storage(ctx)
	if err != nil {
		return err
	}
	return j.noteJob(ctx, fleet.NoteBMCJob{To: fleet.JobBooting, DrivesChanged: !raid.HasDrives(storage, change)})
}

// readBackVolumeChange is for a BMC that shows no unfinished job. It can end the job without a reading, because a
// machine that is off has none, and is not powered on until the job has ended.
func (j *job) readBackVolumeChange(ctx context.Context, editor bmc.VolumeEditor, job *fleet.BMCJob, task bmc.VolumeJob, isLate bool) error {
	storage, readErr := editor.Storage(ctx)
	isDone := false
	unknown := cmp.Or(job.Problem, "the BMC shows neither the change nor a job for it")
	if readErr == nil {
		_ = j.recordStorage(ctx, storage, nil) // the next poll tries again
		_, isDone = raid.IsDone(storage, job.RAID.Change)
	} else {
		unknown = j.problemOf(readErr).Text
	}
	isWithdrawn := job.Interruption != ""
	isMissing := isWithdrawn && job.RAID.BMCTask != "" && task.State == bmc.JobNone
	isGone := isMissing && time.Since(j.watch.changedAt) > j.waits.persist // an iDRAC lists a new job late
	isDeleted := (isMissing && j.watch.hasDeleted) || (isGone && readErr == nil)
	waitsInVain := !j.isOn() && (isGone || task.State == bmc.JobCompleted)
	const look = "; look at the controller with lpmos machine raid before you approve it again"
	switch {
	case task.State == bmc.JobFailed:
		return j.endJob(ctx, fleet.JobFailed, "the BMC's job failed: "+cmp.Or(task.Message, "it gave no reason")+look)
	case isDone && isWithdrawn:
		return j.noteJob(ctx, fleet.NoteBMCJob{To: fleet.JobDone, Applied: true})
	case isDone:
		return j.noteJob(ctx, fleet.NoteBMCJob{To: fleet.JobBooting, Applied: true})
	case isDeleted && job.WasCancelled():
		return j.endJob(ctx, fleet.JobCancelled, "")
	case isDeleted:
		return j.endJob(ctx, fleet.JobFailed, "its approval ended before it ran, so the BMC's job was deleted")
	case job.RAID.Unidentified != "" && (readErr == nil || !j.isOn()):
		return j.endJob(ctx, fleet.JobFailed, "the BMC shows no such change, and its unidentified job is gone"+look)
	case isLate || waitsInVain:
		return j.endJob(ctx, fleet.JobFailed, "outcome unknown: "+unknown+look)
	}
	return readErr
}
