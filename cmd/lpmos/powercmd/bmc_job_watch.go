package powercmd

import (
	"cmp"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

var errJobsSettled = errors.New("no job is left to watch")

// isUnderway reports whether the node is working on a job. Other open jobs wait for a person.
func isUnderway(job *types.BMCJob) bool {
	if job == nil || !job.Open {
		return false
	}
	return !job.NeedsAttention && !job.WaitsForBoot && job.Stage != fleet.JobApproving
}

// jobWatcher has the jobs that are underway, by machine ID.
type jobWatcher struct {
	cmd  *cobra.Command
	jobs map[string]types.MachineJob
}

// watchJobs prints the progress of BIOS or RAID jobs, and updates them in place until none is underway.
func watchJobs(cmd *cobra.Command, c *client.Client, jobs []types.MachineJob) error {
	w := jobWatcher{cmd: cmd, jobs: map[string]types.MachineJob{}}
	for _, j := range jobs {
		if isUnderway(j.BMCJob) {
			w.jobs[j.MachineID] = j
		}
	}
	if len(w.jobs) == 0 {
		return nil
	}
	printLine(cli.Notes(cmd), "waiting for "+plain.Count(len(w.jobs), "machine")+"; Ctrl-C stops watching but does not cancel the change")
	err := cli.FollowFleet(cmd.Context(), &cli.Ring{Named: c}, w.update)
	if errors.Is(err, errJobsSettled) {
		return nil
	}
	printLine(cli.Notes(cmd), "hint: the node carries on; repeat the command to watch again, or stop with lpmos machine cancel-job MACHINE")
	return cmp.Or(cmd.Context().Err(), err)
}

func (w jobWatcher) update(u client.Update) error {
	switch {
	case u.Snapshot != nil:
		current := map[string]*types.BMCJob{}
		for _, m := range u.Snapshot.Machines {
			current[m.ID] = cmp.Or(m.BMCJob, &types.BMCJob{})
		}
		for id := range w.jobs {
			w.note(id, current[id])
		}
	case u.Frame.Type == string(fleet.EventMachineDeleted):
		w.note(u.Frame.MachineID, nil)
	case u.Frame.Machine != nil && u.Frame.Machine.BMCJob != nil:
		w.note(u.Frame.Machine.ID, u.Frame.Machine.BMCJob)
	}
	if len(w.jobs) == 0 {
		return errJobsSettled
	}
	return nil
}

// note takes a machine's current job, or nil if the machine is gone.
func (w jobWatcher) note(machineID string, current *types.BMCJob) {
	j, isWatched := w.jobs[machineID]
	if !isWatched {
		return
	}
	before := *j.BMCJob
	switch {
	case current != nil && current.ID == j.BMCJob.ID:
		*j.BMCJob = *current
	case current != nil && current.CreatedAt.Before(j.BMCJob.CreatedAt): // this node has yet to learn of the job
		return
	default:
		j.BMCJob.Open = false
		j.BMCJob.Text = "outcome unknown: another job has replaced this one, or the machine was forgotten; see lpmos audit"
	}
	isSameBoot := isUnderway(j.BMCJob) && before.Stage == fleet.JobBooting && before.Applied == j.BMCJob.Applied
	if j.BMCJob.Text != before.Text && !isSameBoot { // a reboot has many small steps
		printLine(cli.Notes(w.cmd), time.Now().Format(time.TimeOnly)+"  "+j.Name+": "+j.BMCJob.Text)
	}
	if !isUnderway(j.BMCJob) {
		delete(w.jobs, machineID)
	}
}
