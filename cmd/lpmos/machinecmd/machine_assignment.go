package machinecmd

import (
	"errors"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// applyEdit sends an edit. With address patterns, it first gets the assignment, and asks if that replaces addresses.
func applyEdit(n *cli.Node, cmd *cobra.Command, c *client.Client, edit types.MachinesAction, yes bool) error {
	r := edit.Record
	hasLabelPattern := slices.ContainsFunc(slices.Collect(maps.Values(r.Labels)), shared.IsPatternLabel)
	if hasLabelPattern || shared.HasPattern(r.Address) || shared.HasPattern(r.Address6) {
		edit.Assignment = "preview"
		plan, err := c.PlanAction(cmd.Context(), edit)
		if err != nil {
			return err
		}
		replaces := slices.ContainsFunc(plan.Machines, func(o types.Outcome) bool { return len(o.Replaces) > 0 })
		if replaces && !yes {
			if err := confirmAssignment(cmd, plan.Machines); err != nil {
				return err
			}
		}
		edit.Assignment = plan.Assignment
	}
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
