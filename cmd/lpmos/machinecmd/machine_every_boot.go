package machinecmd

import (
	"errors"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// bootEveryTime is machine boot with --every-time. It sets the profile, or ends that.
func bootEveryTime(cmd *cobra.Command, c *client.Client, node *cli.Node, args []string, filter string, end bool) error {
	selects := cmd.Flags().Changed("select")
	machines, profile := args, ""
	if !end && len(args) > 0 {
		machines, profile = args[:len(args)-1], args[len(args)-1]
	}
	if selects == (len(machines) > 0) || end != (profile == "") {
		return &cli.UsageError{Err: errors.New("with --every-time, specify machines or --select, followed by a boot profile or --cancel")}
	}
	if selects || cli.AreSeveral(cmd.Context(), c, machines) {
		sel, err := cli.NamedOrSelected(cmd.Context(), c, machines, filter)
		if err != nil {
			return err
		}
		action := types.MachinesAction{Selection: sel, Action: shared.ActionBootEveryTime, Profile: profile}
		if end {
			action.Action = shared.ActionEndEveryBoot
		}
		return confirm.ActOnMachines(node, cmd, c, action)
	}
	id, err := cli.MachineID(cmd.Context(), c, machines[0])
	if err != nil {
		return err
	}
	if end {
		m, err := c.EndEveryBoot(cmd.Context(), id)
		if err != nil {
			return err
		}
		return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) { cli.Row(w, "ended", m.ID, m.Name) })
	}
	m, err := c.SetEveryBoot(cmd.Context(), id, types.EveryBootRequest{Profile: profile})
	if err != nil {
		return err
	}
	return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) {
		cli.Row(w, "set", m.ID, m.Name, "will boot profile "+profile+" on every network boot")
	})
}
