package powercmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	maxBIOSPoll  = 15 * time.Second
	busyBIOSPoll = 3 * time.Second
	// ignoredGrace allows for firmware that takes the pending values as its POST begins, and reports the current
	// ones at the end. Many BMCs do not report a POST.
	ignoredGrace = 10 * time.Minute
)

// powerAction returns what makes the changes take effect, or "" if nothing is needed.
func (j *biosJob) powerAction() string {
	isPlanned := j.has(types.BIOSPlanned)
	switch {
	case !isPlanned && !j.has(types.BIOSPending):
		return ""
	case j.Power == "off":
		return "on"
	case !isPlanned && (j.InPOST || j.Job == types.BIOSJobRunning): // an earlier run has rebooted it
		return ""
	case j.Job == "" && !j.changesValues(): // without a task list, only this shows that a job may be running
		return ""
	}
	return "cycle"
}

// changesValues is false if every new value is also the current one.
func (j *biosJob) changesValues() bool {
	return slices.ContainsFunc(j.Changes, func(c types.BIOSChange) bool { return c.Old != c.New })
}

// noteSent drops the reviewed power action if it has become needless: a job has started or ended since the review,
// or a pending value was only taken back.
func (j *biosJob) noteSent(result types.BIOSResult) {
	isOnlyWaiting := result.Job == types.BIOSJobRunning && !j.has(types.BIOSPlanned)
	j.Changes = result.Changes
	j.Job = result.Job
	isSettled := !j.has(types.BIOSPending) && !j.changesValues()
	if isOnlyWaiting || isSettled {
		j.Action = ""
	}
}

func (j *biosJob) isWaiting() bool {
	return j.err == nil && (j.has(types.BIOSPending) || j.Job == types.BIOSJobRunning)
}

// awaitBIOSJob waits until the BMC has finished an earlier job, because it takes no changes meanwhile.
func awaitBIOSJob(cmd *cobra.Command, c *client.Client, j *biosJob, timeout time.Duration) error {
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); {
		if err := plain.Sleep(cmd.Context(), min(busyBIOSPoll, time.Until(deadline))); err != nil {
			return err
		}
		b, err := c.BIOSValues(cmd.Context(), j.MachineID)
		if err == nil && b.Job != types.BIOSJobRunning {
			return nil
		}
	}
	return j.errJobHangs()
}

func (j *biosJob) errJobHangs() error {
	return fmt.Errorf("machine %s: timed out while a BIOS job was running; repeat the command to keep waiting or, "+
		"if the job hangs, run lpmos machine power %[1]s restart --hard", j.Name)
}

// restartForBIOS uses ordinary power requests, which the node refuses if the boot would erase a disk.
func restartForBIOS(cmd *cobra.Command, c *client.Client, jobs []*biosJob) {
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *biosJob) bool { return j.Action == "" })
	eachBIOSJob(jobs, func(j *biosJob) error {
		power := powerOptions{request: types.PowerRequest{Action: j.Action}}
		_, err := c.Power(cmd.Context(), j.MachineID, power.requestFor(nil))
		return err
	})
	for _, j := range jobs {
		if j.err == nil {
			result, err := awaitPower(cmd, c, j.MachineID)
			if cmd.Context().Err() != nil { // the node carries on, so nothing has failed
				return
			}
			j.err = cmp.Or(err, result.err())
			if result.Kind == string(bmc.KindBusy) && isJobRunning(cmd, c, j) { // a POST has started the job after all
				j.err = replaceRefusedRestart(cmd, c, j)
			}
		}
	}
}

// replaceRefusedRestart powers on a machine that is on. Otherwise the refusal would keep it listed as failed.
func replaceRefusedRestart(cmd *cobra.Command, c *client.Client, j *biosJob) error {
	if _, err := c.Power(cmd.Context(), j.MachineID, types.PowerRequest{Action: "on"}); err != nil {
		return err
	}
	result, err := awaitPower(cmd, c, j.MachineID)
	return cmp.Or(err, result.err())
}

func isJobRunning(cmd *cobra.Command, c *client.Client, j *biosJob) bool {
	b, err := c.BIOSValues(cmd.Context(), j.MachineID)
	return err == nil && b.Job == types.BIOSJobRunning
}

// awaitBIOS polls until each change is applied or has failed.
func awaitBIOS(cmd *cobra.Command, c *client.Client, jobs []*biosJob, timeout time.Duration) {
	deadline := time.Now().Add(timeout)
	announced := 0
	for pause := 250 * time.Millisecond; ; pause = min(2*pause, maxBIOSPoll) {
		jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *biosJob) bool { return !j.isWaiting() })
		if len(jobs) == 0 || plain.Sleep(cmd.Context(), min(pause, time.Until(deadline))) != nil {
			return
		}
		if len(jobs) != announced {
			announced = len(jobs)
			printLine(cli.Notes(cmd), "waiting for "+plain.Count(len(jobs), "machine")+" to apply the settings during POST")
		}
		eachBIOSJob(jobs, func(j *biosJob) error {
			b, err := c.BIOSValues(cmd.Context(), j.MachineID)
			if err == nil {
				return j.observe(b, time.Now(), deadline)
			}
			// During POST, BMCs fail in many ways. The node does not repeat a rejected password.
			if time.Now().Before(deadline) {
				return nil
			}
			return err
		})
	}
}

// observe updates the changes from a reading, and fails when it is no longer worth waiting.
func (j *biosJob) observe(b types.BIOS, now, deadline time.Time) error {
	j.Job = b.Job
	isBusy := b.InPOST || b.Job == types.BIOSJobRunning
	isPending := func(c types.BIOSChange) bool { return b.StateOf(c) == types.BIOSPending }
	isLate := !now.Before(deadline)
	isFinal := isLate
	switch {
	case isBusy || slices.ContainsFunc(j.Changes, isPending):
		j.ignoredSince = time.Time{}
	case j.ignoredSince.IsZero():
		j.ignoredSince = now
	case now.Sub(j.ignoredSince) >= ignoredGrace:
		isFinal = true
	}
	for i, c := range j.Changes {
		state := b.StateOf(c)
		if state == types.BIOSIgnored && (isBusy || !isFinal) { // a POST may still apply it
			state = types.BIOSPending
		}
		if c.State != types.BIOSUnchanged {
			j.Changes[i].State = state
		}
	}
	switch {
	case isLate && b.Job == types.BIOSJobRunning:
		return j.errJobHangs()
	case isLate && j.has(types.BIOSPending):
		return fmt.Errorf("machine %s: timed out while %s was still pending; check the console and the BMC's job queue",
			j.Name, strings.Join(j.Names(types.BIOSPending), ", "))
	}
	return j.checkIgnored()
}
