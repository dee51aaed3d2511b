package machinecmd

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
)

func InventoryCommand(node *cli.Node) *cobra.Command {
	var list bool
	var host, filter string
	cmd := &cobra.Command{Use: "inventory --list|--host NAME", Short: "Print machines as a dynamic inventory for Ansible", Args: cobra.NoArgs,
		Long: "Acts as an Ansible inventory script. Save these lines in an executable file and pass it to ansible -i:\n\n" +
			"  #!/bin/sh\n  exec lpmos inventory \"$@\"",
		Example: "  lpmos inventory --list --select rack=r7",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if list == (host != "") {
				return &cli.UsageError{Err: errors.New("specify either --list or --host NAME")}
			}
			out, err := c.ExportMachines(cmd.Context(), client.ExportOptions{Format: "ansible", Select: filter})
			if err != nil {
				return err
			}
			if list {
				_, err = cmd.OutOrStdout().Write(out)
				return err
			}
			var inventory struct {
				Meta struct {
					Hostvars map[string]json.RawMessage `json:"hostvars"`
				} `json:"_meta"`
			}
			if err := json.Unmarshal(out, &inventory); err != nil {
				return fmt.Errorf("cannot read the inventory from node %s: %w", c.Name(), err)
			}
			vars, known := inventory.Meta.Hostvars[host]
			if !known {
				return cli.PrintJSON(cmd.OutOrStdout(), struct{}{}) // Ansible expects an object for any host
			}
			return cli.PrintJSON(cmd.OutOrStdout(), vars)
		})}
	cmd.Flags().BoolVar(&list, "list", false, "print all groups and hosts with their variables")
	cmd.Flags().StringVar(&host, "host", "", "print the variables of the host with this `name`")
	confirm.SelectFlag(cmd, &filter)
	return cmd
}
