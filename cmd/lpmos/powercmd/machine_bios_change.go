package powercmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	busyBIOSPoll   = 3 * time.Second
	maxBIOSTimeout = 24 * time.Hour // of the API
)

// biosJob is one machine's part in a change.
type biosJob struct {
	types.BIOSResult
	Problem string `json:"problem,omitempty"`

	err error
}

func (j *biosJob) has(state string) bool { return len(j.Names(state)) > 0 }

// eachBIOSJob works on the jobs that have not failed, several at a time, because BMCs are slow.
func eachBIOSJob(jobs []*biosJob, do func(*biosJob) error) {
	var group errgroup.Group
	group.SetLimit(16)
	for _, j := range jobs {
		if j.err == nil {
			group.Go(func() error {
				j.err = do(j)
				return nil
			})
		}
	}
	_ = group.Wait() // the errors are in the jobs
}

func (o *biosOptions) change(cmd *cobra.Command, c *client.Client, machines []types.Machine) error {
	jobs, err := o.review(cmd, c, machines)
	if err != nil {
		return err
	}
	todo := slices.DeleteFunc(slices.Clone(jobs), func(j *biosJob) bool {
		return j.err != nil || (j.PowerAction == "" && !j.has(types.BIOSPlanned))
	})
	if o.dryRun {
		if len(todo) > 0 {
			o.node.OfferCommand(cmd, "--confirm", strconv.Itoa(len(todo)))
		}
		return o.report(cmd, jobs, showBIOSReview)
	}
	if len(todo) > 0 {
		if err := confirmBIOS(cmd, jobs, todo); err != nil {
			return err
		}
	}
	eachBIOSJob(jobs, func(j *biosJob) error { return o.send(cmd, c, j) })
	var watchErr error
	if o.restart {
		watchErr = watchBIOS(cmd, c, jobs)
	}
	err = o.report(cmd, jobs, showBIOSResults)
	isPending := func(j *biosJob) bool { return j.err == nil && j.has(types.BIOSPending) }
	if !o.restart && slices.ContainsFunc(jobs, isPending) {
		printLine(cli.Notes(cmd), "hint: pending values take effect at the next boot; to reboot now, repeat the command with --restart")
	}
	return cmp.Or(cmd.Context().Err(), watchErr, err)
}

// send hands a reviewed change to the node. With --restart, that includes values that an earlier run has left pending.
func (o *biosOptions) send(cmd *cobra.Command, c *client.Client, j *biosJob) error {
	isPlanned := j.has(types.BIOSPlanned)
	if !isPlanned && (!o.restart || !j.has(types.BIOSPending)) {
		return nil
	}
	request := j.Request()
	request.EraseData = o.eraseData
	if o.restart {
		request.Restart = true
		request.TimeoutSeconds = int(math.Ceil(min(o.timeout, maxBIOSTimeout).Seconds()))
		changes := map[string]fleet.PowerChange{"": fleet.ChangeNone, "on": fleet.ChangePowerOn, "cycle": fleet.ChangeRestart}
		request.ShownPower = confirm.ShownPower(changes[j.PowerAction])
	}
	if o.restart && isPlanned && j.Job == types.BIOSJobRunning {
		if err := awaitEarlierJob(cmd, c, j, o.timeout); err != nil {
			return err
		}
	}
	result, err := c.ChangeBIOS(cmd.Context(), j.MachineID, request)
	if err != nil {
		return err
	}
	j.Changes, j.Job, j.PowerAction, j.BMCJob = result.Changes, result.Job, result.PowerAction, result.BMCJob
	return j.checkIgnored()
}

// awaitEarlierJob waits until the BMC has finished a job, because it takes no changes meanwhile.
func awaitEarlierJob(cmd *cobra.Command, c *client.Client, j *biosJob, timeout time.Duration) error {
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); {
		if err := plain.Sleep(cmd.Context(), min(busyBIOSPoll, time.Until(deadline))); err != nil {
			return err
		}
		b, err := c.BIOSValues(cmd.Context(), j.MachineID)
		if err == nil && b.Job != types.BIOSJobRunning {
			return nil
		}
	}
	return fmt.Errorf("machine %s: timed out while a BIOS job was running; repeat the command to keep waiting or, "+
		"if the job hangs, run lpmos machine power %[1]s restart --hard", j.Name)
}

// watchBIOS waits for the node's jobs, and takes over their results.
func watchBIOS(cmd *cobra.Command, c *client.Client, jobs []*biosJob) error {
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *biosJob) bool {
		return j.err != nil || j.BMCJob == nil || (!j.has(types.BIOSPending) && !isUnderway(j.BMCJob))
	})
	var watched []types.MachineJob
	for _, j := range jobs {
		watched = append(watched, types.MachineJob{MachineID: j.MachineID, Name: j.Name, BMCJob: j.BMCJob})
	}
	err := watchJobs(cmd, c, watched)
	for _, j := range jobs {
		for _, found := range j.BMCJob.Changes {
			i := slices.IndexFunc(j.Changes, func(c types.BIOSChange) bool { return c.Name == found.Name && c.New == found.New })
			if i >= 0 && found.State != types.BIOSPlanned {
				j.Changes[i].State = found.State
			}
		}
		if j.BMCJob.Stage != fleet.JobDone && !isUnderway(j.BMCJob) {
			j.err = fmt.Errorf("machine %s: %s", j.Name, j.BMCJob.Text)
		}
	}
	return err
}

// review fails as a whole for a mistake in the command. A machine that cannot be changed is only skipped.
func (o *biosOptions) review(cmd *cobra.Command, c *client.Client, machines []types.Machine) (jobs []*biosJob, err error) {
	for _, m := range machines {
		jobs = append(jobs, &biosJob{BIOSResult: types.BIOSResult{MachineID: m.ID, Name: m.Name, Changes: []types.BIOSChange{}}})
	}
	request := types.BIOSRequest{Settings: o.settings, SkipMissing: o.skipMissing, EraseData: o.eraseData, Restart: o.restart, DryRun: true}
	deadline := time.Now().Add(o.timeout)
	eachBIOSJob(jobs, func(j *biosJob) error {
		result, err := c.ChangeBIOS(cmd.Context(), j.MachineID, request)
		// Waiting helps if somebody else's power action is about to end.
		for o.restart && isPowerInProgress(err) && time.Now().Before(deadline) {
			if err := plain.Sleep(cmd.Context(), busyBIOSPoll); err != nil {
				return err
			}
			result, err = c.ChangeBIOS(cmd.Context(), j.MachineID, request)
		}
		if err == nil {
			j.BIOSResult = result
		}
		return err
	})
	unknown := maps.Clone(o.settings)
	for i, j := range jobs {
		if err := o.checkReviewed(j); err != nil {
			return nil, err
		}
		for _, change := range j.Changes {
			delete(unknown, change.Name)
		}
		if j.PowerAction != "" && o.machine == "" && machines[i].OutOfService != "" {
			j.err = fmt.Errorf("machine %s is out of service; to reboot it, run the command for that machine only", j.Name)
		}
	}
	allRead := !slices.ContainsFunc(jobs, func(j *biosJob) bool { return len(j.Changes) == 0 })
	names := strings.Join(slices.Sorted(maps.Keys(unknown)), " or ")
	if len(unknown) > 0 && allRead {
		return nil, fmt.Errorf("no selected machine has the setting %s; nothing was changed", names)
	}
	if len(unknown) > 0 && o.skipMissing {
		printLine(cli.Notes(cmd), "warning: no machine that can be changed has the setting "+names)
	}
	return jobs, nil
}

func isPowerInProgress(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Kind == types.ErrorPowerInProgress
}

// checkReviewed returns the errors that stop the whole command.
func (o *biosOptions) checkReviewed(j *biosJob) error {
	switch status := client.StatusOf(j.err); {
	case o.machine != "":
		return j.err
	case status == http.StatusConflict || status == http.StatusBadGateway:
		return nil
	case status == http.StatusBadRequest && !o.skipMissing:
		return &cli.Hinted{Err: j.err, Hint: "no machine was changed; if the selected models have different setting names, add --skip-missing"}
	}
	return j.err
}

func confirmBIOS(cmd *cobra.Command, jobs, todo []*biosJob) error {
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { showBIOSReview(w, jobs) }); err != nil {
		return err
	}
	actions := map[string]int{}
	for _, j := range todo {
		actions[j.PowerAction]++
	}
	question := "change the BIOS settings of " + plain.Count(len(todo), "machine")
	if actions["cycle"] > 0 {
		question += fmt.Sprintf(" and reboot %d", actions["cycle"])
	}
	if actions["on"] > 0 {
		question += fmt.Sprintf(" and power on %d", actions["on"])
	}
	// The same command must be able to finish an interrupted run, which leaves fewer machines to change.
	notSkipped := countFunc(jobs, func(j *biosJob) bool { return j.err == nil })
	if given, _ := cmd.Flags().GetInt("confirm"); given == notSkipped {
		return nil
	}
	return confirm.ConfirmCount(cmd, len(todo), question)
}

func showBIOSReview(w io.Writer, jobs []*biosJob) {
	cli.Header(w, "MACHINE", "SETTING", "OLD", "NEW", "ACTION")
	verbs := map[string]string{types.BIOSPlanned: "change", types.BIOSPending: "already pending"}
	power := map[string]string{"on": ", power on", "cycle": ", reboot"}
	var warnings []string
	warned := map[string][]string{}
	for _, j := range jobs {
		if j.err != nil {
			continue
		}
		for _, c := range j.Changes {
			action := c.State
			if c.State != types.BIOSUnchanged {
				action = verbs[c.State] + power[j.PowerAction]
			}
			cli.Row(w, j.Name, c.Name, c.Old, c.New, action)
		}
		for _, warning := range j.Warnings {
			if warned[warning] == nil {
				warnings = append(warnings, warning)
			}
			warned[warning] = append(warned[warning], j.Name)
		}
	}
	for _, warning := range warnings {
		printLine(w, "WARNING: "+strings.Join(warned[warning], ", ")+": "+warning)
	}
	for _, j := range jobs {
		if j.err != nil {
			printLine(w, "SKIPPED: "+j.err.Error())
		}
	}
}

func showBIOSResults(w io.Writer, jobs []*biosJob) {
	cli.Header(w, "MACHINE", "SETTING", "VALUE", "RESULT")
	for _, j := range jobs {
		for _, c := range j.Changes {
			if c.State == types.BIOSPlanned {
				c.State = "failed"
			}
			cli.Row(w, j.Name, c.Name, c.New, c.State)
		}
	}
	for _, j := range jobs {
		if j.err != nil && len(jobs) > 1 { // report returns a single machine's error
			printLine(w, "FAILED: "+j.Name+": "+strings.TrimPrefix(strings.TrimPrefix(j.Problem, "machine "+j.Name+": "), j.Name+": "))
		}
	}
}

func (o *biosOptions) report(cmd *cobra.Command, jobs []*biosJob, show func(io.Writer, []*biosJob)) error {
	failed := 0
	for _, j := range jobs {
		if j.err == nil {
			continue
		}
		failed++
		j.Problem = j.err.Error()
		if hinted, ok := errors.AsType[*cli.Hinted](j.err); ok {
			j.Problem += ". " + hinted.Hint
		}
	}
	err := o.node.Print(cmd.OutOrStdout(), jobs, func(w io.Writer) { show(w, jobs) })
	switch {
	case err != nil || failed == 0:
		return err
	case len(jobs) == 1:
		return jobs[0].err
	}
	return fmt.Errorf("failed for %d of %s", failed, plain.Count(len(jobs), "machine"))
}

func (j *biosJob) checkIgnored() error {
	if !j.has(types.BIOSIgnored) {
		return nil
	}
	return fmt.Errorf("machine %s: the BMC accepted %s, but reports the new value as neither current nor pending; "+
		"check the BMC log, and whether the setting depends on another", j.Name, strings.Join(j.Names(types.BIOSIgnored), ", "))
}
