package powercmd

import (
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// MachineFirmware is "machine firmware".
func MachineFirmware(node *cli.Node) *cobra.Command {
	o := biosOptions{node: node}
	cmd := &cobra.Command{Use: "firmware MACHINE|--select FILTER", Short: "Show or compare firmware versions",
		Long: "Reads the firmware inventory from a Redfish BMC, without disturbing a running OS. With --select or a range, " +
			"shows only the versions that differ between machines of the same model.\n\n" +
			"The exit code is 1 if a selected machine could not be read.",
		Example: `  # List the version of each component
  lpmos machine firmware db-1
  # Show what differs in a rack
  lpmos machine firmware --select rack=r7`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 || (len(args) == 1) == cmd.Flags().Changed("select") {
				return &cli.UsageError{Err: errors.New("specify one machine, a range, or --select FILTER")}
			}
			o.machine = strings.Join(args, "")
			return nil
		},
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			machines, err := o.machines(cmd, c)
			if err != nil {
				return err
			}
			if !cmd.Flags().Changed("select") && !cli.IsRange(cmd.Context(), c, o.machine) {
				return showFirmware(cmd, node, c, machines[0])
			}
			found, err := c.CompareFirmware(cmd.Context(), selectionOfMachines(machines))
			if err != nil {
				return err
			}
			return printComparison(cmd, node, found, len(machines), firmwareDifferenceTable)
		})}
	confirm.SelectFlag(cmd, &o.filter)
	return cmd
}

func showFirmware(cmd *cobra.Command, node *cli.Node, c *client.Client, m types.Machine) error {
	inventory, err := c.Firmware(cmd.Context(), m.ID)
	if err != nil {
		return err
	}
	return node.Print(cmd.OutOrStdout(), inventory, func(w io.Writer) {
		cli.Header(w, "COMPONENT", "COUNT", "VERSION")
		for _, component := range inventory.Components {
			cli.Row(w, component.Name, strconv.Itoa(component.Count), strings.Join(component.Versions, ", "))
		}
	})
}

func firmwareDifferenceTable(w io.Writer, differences []types.BIOSDifference) {
	cli.Header(w, "COMPONENT", "VERSION", "MACHINES")
	for _, d := range differences {
		if d.Missing {
			d.Value = "(not listed)"
		}
		cli.Row(w, d.Name, d.Value, strings.Join(d.Machines, ", "))
	}
}
