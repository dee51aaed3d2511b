package installcmd

import (
	"cmp"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func restartFlag(cmd *cobra.Command, restart *bool) {
	cmd.Flags().BoolVar(restart, "restart", false, "power on the machine, or reboot it if it is running; you approve the plan first, based on the last reported disks")
}

const advanceNote = "nothing is erased unless the disk still matches this plan when the agent boots, " +
	"so you may have to approve again"

// ShowStart says how a machine gets to netboot, and how old the report is that its plan rests on.
func ShowStart(w io.Writer, machine string, s *types.Start) {
	if s == nil {
		return
	}
	cli.Row(w, "START", machine+" "+s.Text)
	if s.InAdvance {
		cli.Row(w, "in advance", "disks last reported at "+cli.When(s.ReportedAt)+"; "+advanceNote)
	}
	if s.Later != "" {
		cli.Row(w, "LATER", laterNote(s))
	}
}

// laterNote says why a plan cannot be approved yet.
func laterNote(s *types.Start) string {
	switch {
	case s == nil:
		return "not running the agent; PXE boot it, then approve its plan"
	case s.Later == "":
		return "not running the agent; PXE boot it and then approve its plan, or use --restart to approve now"
	}
	return "not running the agent, and " + s.Later + "; approve its plan after it PXE boots"
}

// laterNoteOfBatch is laterNote for install, reinstall and erase, which replace their unapproved task when repeated.
func laterNoteOfBatch(s *types.Start) string {
	if s == nil || s.Later != "" {
		return laterNote(s)
	}
	return "not running the agent; PXE boot it and then approve its plan, or repeat the command with --restart or --next-boot to approve now"
}

func taskRetry(node *cli.Node) *cobra.Command {
	cmd := startingTask(node, cli.OpenOrLatestTask, "retry", "Retry a failed or cancelled task")
	cmd.Long = "Reopens a failed or cancelled task, which then requires a new approval. If the task is still open but the machine " +
		"could not be booted, the BMC request is retried instead."
	cmd.Example = `  lpmos task retry web-14
  lpmos task retry --select state=failed`
	return cmd
}

func taskScan(node *cli.Node) *cobra.Command {
	cmd := startingTask(node, cli.OpenTask, "scan", "Rescan the machine's hardware for a pending task")
	cmd.Example = `  # After a disk was replaced
  lpmos task scan web-14 --restart`
	return cmd
}

// startingTask is a command after which a task's machine may have to netboot.
func startingTask(node *cli.Node, choice cli.TaskChoice, verb, short string) *cobra.Command {
	var restart bool
	cmd := &cobra.Command{Use: verb + " TASK", Short: short, Args: cli.Exactly(1, cli.TaskArgument),
		RunE: node.WithTask(choice, func(cmd *cobra.Command, c *client.Client, id string) error {
			shown, err := confirmStart(cmd, c, id, types.MachinesAction{Action: verb, Restart: restart})
			if err != nil {
				return err
			}
			t, err := c.StartTask(cmd.Context(), id, verb, restart, shown)
			if err != nil {
				return err
			}
			err = node.Print(cmd.OutOrStdout(), t, func(w io.Writer) { cli.Row(w, t.ID, t.Status, t.PhaseText) })
			_, _ = fmt.Fprintln(cli.Notes(cmd), "hint:", nextStep(t))
			return err
		})}
	restartFlag(cmd, &restart)
	confirm.ConfirmFlag(cmd, confirm.ShutDownMachines)
	return cmd
}

// nextStep names the command that follows a retry or a rescan.
func nextStep(t types.Task) string {
	const approve = "nothing is erased until you review and approve the new plan: "
	switch {
	case t.Status == wire.StatusApproved:
		return "to follow progress, run lpmos watch " + t.ID
	case t.BatchID != "":
		return approve + "lpmos batch approve " + t.BatchID
	}
	return approve + "lpmos task approve " + t.ID
}

// confirmStart shows what an action does to a task's machine, and has a shutdown confirmed.
func confirmStart(cmd *cobra.Command, c *client.Client, taskID string, action types.MachinesAction) (shown types.ShownPower, err error) {
	t, err := c.ReviewTask(cmd.Context(), taskID, false)
	if err != nil {
		return shown, err
	}
	m, err := c.Machine(cmd.Context(), t.MachineID)
	if t.MachineID == "" || err != nil || m.TaskID != t.ID { // the node says what is wrong, or counts for itself
		if given, _ := cmd.Flags().GetInt("confirm"); cmd.Flag("confirm").Changed {
			shown.Shutdowns = &given
		}
		return shown, nil
	}
	action.Machines = []string{m.ID}
	plan, err := c.PlanAction(cmd.Context(), action)
	if err != nil || plan.Machines[0].Effect == nil {
		return shown, err
	}
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { confirm.ShowEffects(w, plan.Machines, false) }); err != nil {
		return shown, err
	}
	effect := plan.Machines[0].Effect
	return confirm.ConfirmRestart(cmd, c, m.Name, fleet.PowerChange(effect.Power), effect.IsUnverified())
}

// confirmNewTask has a shutdown confirmed that comes before any approval, since the machine has no plan yet.
func confirmNewTask(cmd *cobra.Command, c *client.Client, req types.TaskRequest) (shown types.ShownPower, err error) {
	if !req.Restart {
		return shown, nil
	}
	p, err := c.Plan(cmd.Context(), req)
	if err != nil {
		return shown, err
	}
	if !p.Restart || p.Start.Change() != fleet.ChangeRestart {
		return types.ShownPower{Shutdowns: new(0)}, nil
	}
	m, err := c.Machine(cmd.Context(), cmp.Or(req.MachineID, req.TargetMAC))
	if err != nil {
		return shown, err
	}
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { ShowStart(w, m.Name, p.Start) }); err != nil {
		return shown, err
	}
	return confirm.ConfirmRestart(cmd, c, m.Name, fleet.ChangeRestart, p.Start.Unverified)
}
