package power

import (
	"context"
	"slices"
	"time"

	"github.com/lpmos/lpmos/appliance/power/bios"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// idleJobPause is for BIOS settings that wait for a boot, which LPMOS may not notice.
const idleJobPause = time.Hour

// jobWatch is what the leader remembers about a machine's fleet.BMCJob. Losing it only costs time.
type jobWatch struct {
	seen      jobFacts
	changedAt time.Time
	bootedAt  time.Time // the last sign of a boot while the job was open
	next      time.Time
	bios      bios.Follower
	// hasDeleted says that the BMC has accepted the deletion of its RAID job.
	hasDeleted bool
	// unlistedSince is when the BMC stopped showing an unfinished RAID job.
	unlistedSince time.Time
}

// jobFacts are what makes a job worth another look at once.
type jobFacts struct {
	id, interruption string
	stage            fleet.JobStage
	isStaging        bool
	boot             bootSigns
}

type bootSigns struct {
	powerSeq uint64
	bootID   string
	bootedAt int64
}

// isDue reports whether the machine's job needs a step now.
func (w *jobWatch) isDue(m *fleet.Machine, now time.Time) bool {
	job := m.BMCJob
	if !job.IsOpen() {
		return false
	}
	facts := jobFacts{id: job.ID, interruption: job.Interruption, stage: job.Stage, isStaging: job.BIOS != nil && bios.IsStaging(job),
		boot: bootSigns{m.Power.Seq, m.BootID, m.Monitoring.BootedAt.Unix()}}
	switch {
	case facts.id != w.seen.id:
		*w = jobWatch{}
	case facts.boot != w.seen.boot:
		w.bootedAt = now
	}
	if facts != w.seen {
		w.seen, w.changedAt, w.next = facts, now, now
	}
	return !now.Before(w.next)
}

// followJob takes one step of the machine's job. It looks often after a change, and then less and less often.
func (j *job) followJob(ctx context.Context) {
	defer j.disconnect()
	job, w := j.m.BMCJob, &j.watch
	var err error
	if job.RAID != nil {
		err = j.followRAID(ctx, job)
	} else {
		err = j.followBIOS(ctx, job)
	}
	if err != nil && ctx.Err() == nil {
		j.Log.Debug("a BMC job has to wait", "machine", j.m.Name, "reason", err)
	}
	pause := min(max(time.Since(w.changedAt)/4, j.waits.scan), j.waits.job)
	waitsForBoot := job.BIOS != nil && job.Stage == fleet.JobStaged && job.Power == nil
	if waitsForBoot && (w.bios.IsIdle || err != nil) && time.Since(w.bootedAt) > fleet.BootTime {
		pause = idleJobPause
	}
	w.next = time.Now().Add(pause)
}

func (j *job) followBIOS(ctx context.Context, job *fleet.BMCJob) error {
	if bios.IsStaging(job) && j.since(job.At) < bios.StagingTime {
		return nil
	}
	if failed := j.m.Power.Failure(); job.Stage == fleet.JobBooting && j.m.Power.Failed().IsForJob() {
		return j.endJob(ctx, fleet.JobFailed, "the settings are still pending, because the reboot failed: "+fleet.DisplayText(failed.Text))
	}
	var reading bios.Reading
	editor, err := openAs[bmc.BIOSEditor](ctx, j)
	if err == nil {
		reading, err = bios.ReadJob(ctx, editor, j.m, j.reading)
	}
	switch {
	case err != nil && job.IsLate(j.now()):
		return j.endJob(ctx, fleet.JobFailed, "timed out, and the settings could not be read back: "+j.problemOf(err).Text)
	case err != nil: // during a POST, BMCs fail in many ways
		return err
	}
	note := j.watch.bios.Next(job, reading, j.now())
	isSame := slices.EqualFunc(job.BIOS.Items, note.States, func(item fleet.BIOSItem, state string) bool { return item.State == state })
	if note.To == job.Stage && (isSame || note.States == nil) {
		return nil
	}
	return j.noteJob(ctx, note)
}

// openAs opens a session with a BMC that is still verified, and has the interface T.
func openAs[T any](ctx context.Context, j *job) (editor T, err error) {
	err = j.connect(ctx)
	if (!bmc.MayPass(err) && ctx.Err() == nil) || bmc.KindOf(err) == bmc.KindPassword {
		j.record(ctx, err) // a rejected password is not repeated
	}
	if err != nil {
		return editor, err
	}
	editor, ok := j.driver.(T)
	if !ok || !j.reading.Verified {
		return editor, &bmc.Error{Kind: bmc.KindRefused, Text: "the machine no longer has a verified Redfish BMC"}
	}
	return editor, nil
}

// noteJob moves the job on from the stage that this step has started from.
func (j *job) noteJob(ctx context.Context, note fleet.NoteBMCJob) error {
	note.MachineID, note.JobID, note.From = j.m.ID, j.m.BMCJob.ID, j.m.BMCJob.Stage
	result, err := j.Cluster.Propose(ctx, note)
	if err == nil {
		j.m = result.(*fleet.Machine)
	}
	return err
}

func (j *job) endJob(ctx context.Context, stage fleet.JobStage, problem string) error {
	return j.noteJob(ctx, fleet.NoteBMCJob{To: stage, Problem: problem})
}
