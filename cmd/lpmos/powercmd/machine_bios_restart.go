package powercmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	maxBIOSPoll = 15 * time.Second
	// ignoredGrace allows for firmware that takes the pending values first, and reports the current ones later.
	ignoredGrace = time.Minute
)

// powerAction returns what makes the changes take effect, or "" if nothing is needed.
func (j *biosJob) powerAction() string {
	switch {
	case !j.has(types.BIOSPlanned) && !j.has(types.BIOSPending):
		return ""
	case j.Power == "off":
		return "on"
	case j.InPOST && !j.has(types.BIOSPlanned): // an earlier run has rebooted it
		return ""
	case slices.ContainsFunc(j.Changes, func(c types.BIOSChange) bool { return c.Old != c.New }):
		return "cycle"
	}
	return "" // the values are both current and pending, so a BIOS job is running and must not be interrupted
}

func (j *biosJob) isWaiting() bool {
	return j.err == nil && (j.has(types.BIOSPending) || j.has(types.BIOSIgnored))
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
			j.err = cmp.Or(err, result.err())
		}
	}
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
	for i, c := range j.Changes {
		if c.State != types.BIOSUnchanged {
			j.Changes[i].State = b.StateOf(c)
		}
	}
	switch {
	case j.has(types.BIOSPending) && !now.Before(deadline):
		return fmt.Errorf("machine %s: timed out while %s was still pending; check the console and the BMC's job queue",
			j.Name, strings.Join(j.Names(types.BIOSPending), ", "))
	case !now.Before(deadline):
		return j.checkIgnored()
	case j.has(types.BIOSPending) || b.InPOST:
		j.ignoredSince = time.Time{}
	case j.ignoredSince.IsZero():
		j.ignoredSince = now
	case now.Sub(j.ignoredSince) >= ignoredGrace:
		return j.checkIgnored()
	}
	return nil
}
