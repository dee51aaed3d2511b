package machinecmd

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// previewEdit shows what an edit would change.
func previewEdit(n *cli.Node, cmd *cobra.Command, c *client.Client, edit types.MachinesAction) error {
	edit.DryRun = true
	err := confirm.ActOnMachines(n, cmd, c, edit)
	if err == nil && !n.JSON {
		cli.Row(cmd.ErrOrStderr(), "dry run: nothing was saved")
	}
	return err
}

// applyEdit sends an edit. If the node finds that a pattern would replace addresses, it shows the assignment and asks.
func applyEdit(n *cli.Node, cmd *cobra.Command, c *client.Client, edit types.MachinesAction, yes bool) error {
	err := confirm.ActOnMachines(n, cmd, c, edit)
	refusal, isRefusal := errors.AsType[*client.Error](err)
	if !isRefusal || refusal.Kind != types.ErrorReplacesAddresses {
		return err
	}
	plan, err := c.PlanAction(cmd.Context(), edit)
	if err != nil {
		return err
	}
	if !yes {
		if err := confirmAssignment(cmd, plan.Machines); err != nil {
			return err
		}
	}
	edit.Assignment = plan.Assignment
	return confirm.ActOnMachines(n, cmd, c, edit)
}

func confirmAssignment(cmd *cobra.Command, outcomes []types.Outcome) error {
	for _, o := range outcomes {
		if o.Result == "changed" || o.LeftOut != "" {
			cli.Row(cmd.ErrOrStderr(), o.Name+": "+confirm.OutcomeDetail(o))
		}
	}
	if !cli.IsTerminal(cmd.InOrStdin()) {
		err := errors.New("this would replace existing addresses, and standard input is not a terminal; nothing was changed")
		return &cli.Hinted{Err: &cli.UsageError{Err: err}, Hint: "use --yes to replace them"}
	}
	answer, err := cli.PromptLine(cmd, "Type replace to apply this assignment and replace existing addresses: ")
	if err == nil && answer != "replace" {
		err = errors.New("confirmation failed: expected replace; nothing was changed")
	}
	return err
}
