package machinecmd

import (
	"context"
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
			all := client.ExportOptions{Format: "ansible", Select: filter}
			if !list {
				return printHostVars(cmd, c, all, host)
			}
			out, err := c.ExportMachines(cmd.Context(), all)
			if err != nil {
				return err
			}
			_, err = cmd.OutOrStdout().Write(out)
			return err
		})}
	cmd.Flags().BoolVar(&list, "list", false, "print all groups and hosts with their variables")
	cmd.Flags().StringVar(&host, "host", "", "print the variables of the host with this `name`")
	confirm.SelectFlag(cmd, &filter)
	return cmd
}

func printHostVars(cmd *cobra.Command, c *client.Client, all client.ExportOptions, host string) error {
	// Nearly every host has its machine's name. Only an alias, such as for a duplicate name, needs the whole inventory.
	if all.Select == "" {
		vars, err := hostVars(cmd.Context(), c, client.ExportOptions{Format: all.Format, Machine: host})
		if err == nil && vars[host] != nil {
			return cli.PrintJSON(cmd.OutOrStdout(), vars[host])
		}
	}
	vars, err := hostVars(cmd.Context(), c, all)
	if err != nil {
		return err
	}
	if vars[host] == nil {
		return cli.PrintJSON(cmd.OutOrStdout(), struct{}{}) // Ansible expects an object for any host
	}
	return cli.PrintJSON(cmd.OutOrStdout(), vars[host])
}

func hostVars(ctx context.Context, c *client.Client, options client.ExportOptions) (map[string]json.RawMessage, error) {
	out, err := c.ExportMachines(ctx, options)
	if err != nil {
		return nil, err
	}
	var inventory struct {
		Meta struct {
			Hostvars map[string]json.RawMessage `json:"hostvars"`
		} `json:"_meta"`
	}
	if err := json.Unmarshal(out, &inventory); err != nil {
		return nil, fmt.Errorf("cannot read the inventory from node %s: %w", c.Name(), err)
	}
	return inventory.Meta.Hostvars, nil
}
