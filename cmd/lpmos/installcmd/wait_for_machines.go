package installcmd

import (
	"errors"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func waitForMachinesFlag(cmd *cobra.Command, timeout *time.Duration) {
	cmd.Flags().DurationVar(timeout, "wait-for-machines", 0,
		"how long to wait for declared machines to boot the agent before the review, such as 15m; add --restart to power on those that are off")
}

// machineWait is the wait for the machines that a review knows too little about.
type machineWait struct {
	cmd             *cobra.Command
	client          *client.Client
	restart, dryRun bool

	poweredOn, givenUp map[string]bool // by machine ID
}

// awaitMachines waits until each machine of a review has reported, or cannot come. Running out of time is not an error,
// and neither is a review that fails meanwhile: the caller's next review shows both.
func awaitMachines(cmd *cobra.Command, c *client.Client, req types.BatchRequest, review types.Review, timeout time.Duration, dryRun bool) error {
	w := &machineWait{cmd: cmd, client: c, restart: req.Restart, dryRun: dryRun, poweredOn: map[string]bool{}, givenUp: map[string]bool{}}
	end := time.Now().Add(timeout)
	announced := 0
	for {
		var missing []string
		for _, row := range review.Machines {
			if row.Awaited != nil && w.mayCome(row) {
				missing = append(missing, row.Name)
			}
		}
		if len(missing) == 0 || time.Now().After(end) {
			return nil
		}
		if len(missing) != announced {
			announced = len(missing)
			names := ", including " + missing[0]
			if announced == 1 {
				names = ": " + missing[0]
			}
			cli.Row(cmd.ErrOrStderr(), "waiting for "+plain.Count(announced, "machine")+" to boot the agent"+names)
		}
		if err := NextPoll(cmd.Context()); err != nil {
			return err
		}
		var err error
		review, err = c.PlanBatch(cmd.Context(), req)
		if refusal, ok := errors.AsType[*client.Error](err); ok && refusal.Status < http.StatusInternalServerError {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// mayCome powers a machine on if the node says that this brings it, or says why it is not waited for.
func (w *machineWait) mayCome(row types.ReviewRow) bool {
	id, awaited := row.MachineID, row.Awaited
	var why string
	switch {
	case w.givenUp[id]:
		return false
	case awaited.Problem != "":
		why = "it " + awaited.Problem
	case w.poweredOn[id]:
		why = awaited.Failure
	case awaited.Running && w.restart: // without that flag, the user may have just powered it on
		why = "it is running, and is not rebooted before the approval"
	case awaited.PowerOn && w.dryRun:
		why = "a dry run powers nothing on"
	case awaited.PowerOn:
		why = w.powerOn(row)
	}
	if why != "" {
		w.givenUp[id] = true
		cli.Row(w.cmd.ErrOrStderr(), "not waiting for "+row.Name+": "+why)
	}
	return why == ""
}

// powerOn leaves a machine alone that turns out to be running. It returns why it has failed, or "".
func (w *machineWait) powerOn(row types.ReviewRow) string {
	request := types.PowerRequest{Action: fleet.PowerOn, Netboot: true, Erases: new("")}
	if _, err := w.client.Power(w.cmd.Context(), row.MachineID, request); err != nil {
		return err.Error()
	}
	w.poweredOn[row.MachineID] = true
	cli.Row(w.cmd.ErrOrStderr(), "powering on "+row.Name)
	return ""
}
