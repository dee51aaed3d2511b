package machinecmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func machineReplace(node *cli.Node) *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{Use: "replace OLD NEW", Short: "Give a spare the name, addresses and settings of a dead machine",
		Args: cli.Exactly(2, "the dead machine and the spare"),
		Long: "The spare NEW takes over the name, IP addresses, labels, preset and saved install settings of OLD. OLD is forgotten " +
			"and its leases end, but its recovery keys and erase certificates are kept. No disk is changed and nothing reboots: " +
			"run lpmos reinstall next.\n\n" +
			"Disks, MACs, the BMC, and labels such as rack and asset-tag stay with the hardware. OLD must not respond, and NEW must " +
			"not be installed. Neither may be protected, be in a pool or have an open task.",
		Example: "  lpmos machine replace web-01 spare-3\n  lpmos reinstall web-01 --wait"}
	cmd.RunE = node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		old, err := cli.MachineID(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		spare, err := cli.MachineID(cmd.Context(), c, args[1])
		if err != nil {
			return err
		}
		r, err := c.ReplaceMachine(cmd.Context(), old, types.ReplaceRequest{Spare: spare, DryRun: true})
		if err != nil {
			return err
		}
		if dryRun {
			node.OfferCommand(cmd, "--confirm", "1")
			return node.Print(cmd.OutOrStdout(), r, func(w io.Writer) { showReplacement(w, r) })
		}
		showReplacement(cmd.ErrOrStderr(), r)
		if err := confirm.ConfirmCount(cmd, 1, "replace "+r.Name+" with "+r.SpareName); err != nil {
			return err
		}
		r, err = c.ReplaceMachine(cmd.Context(), old, types.ReplaceRequest{Spare: spare, PlanHash: r.PlanHash})
		if err != nil {
			return err
		}
		if r.Settings != "" {
			cli.OfferCommands(cmd, "to install the spare", []string{"lpmos", "reinstall", r.Name})
		}
		return node.Print(cmd.OutOrStdout(), r, func(w io.Writer) { cli.Row(w, "replaced", r.SpareID, r.Name) })
	})
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would move, without changing anything")
	confirm.ConfirmFlag(cmd, "machines to replace, which is 1")
	return cmd
}

func showReplacement(w io.Writer, r types.Replacement) {
	cli.Row(w, "forget", fmt.Sprintf("%s (%s), including its BMC settings, and end its leases", r.Name, r.OldID))
	cli.Row(w, "spare", fmt.Sprintf("%s (%s)", r.SpareName, r.SpareID))
	for _, change := range r.Changes {
		cli.Row(w, "change", change)
	}
	cli.OptionalRows(w, "reinstall", r.Settings)
	for _, warning := range r.Warnings {
		cli.Row(w, "warning", warning)
	}
}
