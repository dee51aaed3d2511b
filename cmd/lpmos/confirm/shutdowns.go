package confirm

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

const ShutDownMachines = "running machines to shut down"

// ConfirmShutdowns has the user give the number n of machines at stake, of which some are shut down. Only
// under the policy interactive may a script leave it out, or give a number that releases have taken.
func ConfirmShutdowns(cmd *cobra.Command, c *client.Client, n int, action string, released ...int) error {
	given := cmd.Flag("confirm")
	number, _ := strconv.Atoi(given.Value.String()) // the flag takes only numbers
	asReleased := !cli.IsTerminal(cmd.InOrStdin())
	if given.Changed {
		asReleased = slices.Contains(released, number)
	}
	if !asReleased {
		return ConfirmCount(cmd, n, action)
	}
	return confirmIfDemanded(cmd, c, n, action)
}

// ConfirmThroughBMCs is confirmShutdowns, but takes no script's word where a BMC is not verified.
func ConfirmThroughBMCs(cmd *cobra.Command, c *client.Client, n int, action string, unverified bool, released ...int) error {
	if unverified {
		return ConfirmCount(cmd, n, action)
	}
	return ConfirmShutdowns(cmd, c, n, action, released...)
}

// confirmIfDemanded asks for the number only if the policy makes scripts give it.
func confirmIfDemanded(cmd *cobra.Command, c *client.Client, n int, action string) error {
	policy, err := c.Policy(cmd.Context())
	if err != nil || policy.ConfirmShutdowns != shared.ConfirmAlways {
		return err
	}
	return ConfirmCount(cmd, n, action)
}

// ConfirmRestart is confirmShutdowns for one machine. It returns what the request has to carry.
func ConfirmRestart(cmd *cobra.Command, c *client.Client, machine string, change fleet.PowerChange, unverified bool) (types.ShownPower, error) {
	shown := ShownPower(change)
	return shown, ConfirmThroughBMCs(cmd, c, *shown.Shutdowns, restartAction(machine, change), unverified)
}

// restartAction describes what --confirm counts. Rebooting a machine that only runs the agent is no shutdown.
func restartAction(machine string, change fleet.PowerChange) string {
	if change == fleet.ChangeRestart {
		return "reboot " + machine
	}
	return "shut down 0 running machines"
}

// ConfirmRestart is for an approval. Whoever types a disk's serial has confirmed the restart with it.
func (a *ApprovalFlags) ConfirmRestart(cmd *cobra.Command, c *client.Client, machine string, change fleet.PowerChange, unverified bool) (types.ShownPower, error) {
	shown, action := ShownPower(change), restartAction(machine, change)
	switch {
	case cmd.Flag("confirm").Changed, a.Yes && unverified:
		return shown, ConfirmCount(cmd, *shown.Shutdowns, action)
	case a.Yes:
		return shown, confirmIfDemanded(cmd, c, *shown.Shutdowns, action)
	}
	return shown, nil
}

// ShownPower is what a request about one machine has to carry, once its change of power is confirmed.
func ShownPower(change fleet.PowerChange) types.ShownPower {
	if change == fleet.ChangeRestart {
		return types.ShownPower{Power: change, Shutdowns: new(1)}
	}
	return types.ShownPower{Power: change, Shutdowns: new(0)}
}

// ShowEffects says which machines are shut down, which disks that erases, and who is left out.
func ShowEffects(w io.Writer, outcomes []types.Outcome, cancelInstall bool) {
	var notes SharedNotes
	for _, o := range outcomes {
		switch {
		case o.LeftOut != "":
			notes.Add("LEFT OUT", o.LeftOut, o.Name)
		case o.Effect.ShutsDown() && !o.Effect.RunsNothing:
			notes.Add("SHUT DOWN", "all running workloads will stop", o.Name)
		}
		if o.Effect.IsUnverified() {
			notes.Add("WARNING", o.Effect.Unverified, o.Name)
		}
		if o.Effect == nil {
			continue
		}
		if o.Effect.Protected {
			notes.Add("PROTECTED", "protection does not block powering on", o.Name)
		}
		for _, warning := range o.Warnings {
			notes.Add("WARNING", warning, o.Name)
		}
		if o.Effect.Install != nil {
			ShowApprovedInstall(w, o.Name, o.Effect.Install, cancelInstall)
		}
	}
	for _, n := range notes.Order {
		cli.Row(w, n.Kind, strings.Join(notes.Machines[n], ", ")+": "+n.Text)
	}
}

func ShowApprovedInstall(w io.Writer, machine string, install *types.ApprovedInstall, cancelled bool) {
	if cancelled {
		cli.Row(w, "CANCEL", machine+": the approved "+TaskNoun(install.Erase)+" will be canceled, and nothing will be erased")
		return
	}
	disks := strings.Join(install.Disks, ", ")
	if install.Until.IsZero() {
		cli.Row(w, "ERASE", machine+": an erase already started, so this will continue erasing "+disks)
		return
	}
	cli.Row(w, "ERASE", fmt.Sprintf("%s: a pending %s is approved until %s, so this will erase %s", machine, TaskNoun(install.Erase), cli.When(install.Until), disks))
}

// reviewAction shows what an action that starts machines would do, has that confirmed, and binds the
// action to it.
func reviewAction(cmd *cobra.Command, c *client.Client, action *types.MachinesAction) error {
	plan, err := c.PlanAction(cmd.Context(), *action)
	if err != nil || len(plan.Machines) == 0 {
		return err
	}
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { ShowEffects(w, plan.Machines, false) }); err != nil {
		return err
	}
	action.Selection, action.Shown, action.Shutdowns = types.Selection{}, map[string]types.Effect{}, &plan.Shutdowns
	for _, o := range plan.Machines {
		action.Machines = append(action.Machines, o.MachineID)
		if o.Effect != nil {
			action.Shown[o.MachineID] = *o.Effect
		}
	}
	unverified := slices.ContainsFunc(plan.Machines, func(o types.Outcome) bool { return o.Effect.IsUnverified() })
	return ConfirmThroughBMCs(cmd, c, plan.Shutdowns, "reboot "+plain.Count(plan.Shutdowns, "machine"), unverified)
}

// AskAboutInstalls asks the user at a terminal whether to start the approved installs or cancel them. onlyErases is true
// if all the tasks only erase disks.
func AskAboutInstalls(cmd *cobra.Command, onlyErases bool) (cancel bool, err error) {
	if !cli.IsTerminal(cmd.InOrStdin()) || cmd.Flag("confirm").Changed {
		_, err = fmt.Fprintln(cmd.ErrOrStderr(), "hint: use --cancel-install to boot a machine without erasing it")
		return false, err
	}
	word, does := "install", "erase and install"
	if onlyErases {
		word, does = "erase", "erase"
	}
	answer, err := cli.PromptLine(cmd, "\nType "+word+" to "+does+", or cancel to boot without erasing: ")
	if err == nil && answer != word && answer != "cancel" {
		err = errors.New("confirmation failed: expected " + word + " or cancel; nothing was changed")
	}
	return answer == "cancel", err
}

// ConfirmAtMost is confirmCount for cancelling. What is open shrinks by the second, so any --confirm
// that covers it will do.
func ConfirmAtMost(cmd *cobra.Command, n int, action string) error {
	if given, err := cmd.Flags().GetInt("confirm"); err == nil && given > n {
		return nil
	}
	return ConfirmCount(cmd, n, action)
}
