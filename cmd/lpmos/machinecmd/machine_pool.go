package machinecmd

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// This file has what the general machine commands need to know about pools.

func machineUnprotect(node *cli.Node) (cmd *cobra.Command) {
	cmd = machineVerb(node, "unprotect", "Remove a machine's protection", "unprotected",
		func(c *client.Client, ctx context.Context, id string) (types.Machine, error) {
			m, err := c.Machine(ctx, id)
			if err == nil && m.Protected {
				err = confirm.PendingErases(cmd, m)
			}
			if err != nil {
				return m, err
			}
			return c.Protect(ctx, id, false)
		})
	return cmd
}

// confirmInService asks before --in-service starts an erase. A script gets the node's warning with the result instead.
func confirmInService(cmd *cobra.Command, c *client.Client, sel types.Selection) (err error) {
	if !confirm.IsInteractive(cmd) && !cmd.Flags().Changed("confirm") {
		return nil
	}
	all, err := confirm.NamedOrMatching(cmd, c, sel.Machines, sel.Select)
	if err != nil {
		return err
	}
	isUnaffected := func(m types.Machine) bool { return m.OutOfService == "" || m.Pool.Held() != nil }
	return confirm.PendingErases(cmd, slices.DeleteFunc(all, isUnaffected)...)
}
