package installcmd

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
)

// deletePreset deletes a preset, and names the machines whose record names it.
func deletePreset(n *cli.Node, cmd *cobra.Command, c *client.Client, args []string) error {
	machines, err := c.SelectMachines(cmd.Context(), "*")
	if err != nil {
		return err
	}
	if err := c.DeletePreset(cmd.Context(), args[0]); err != nil {
		return err
	}
	var naming []string
	for _, m := range machines {
		if m.Preset == args[0] {
			naming = append(naming, m.Name)
		}
	}
	if len(naming) > 0 {
		cli.Row(cmd.ErrOrStderr(), "WARNING: these machines use this preset and cannot be reinstalled until you assign a different preset: "+strings.Join(naming, ", "))
	}
	return n.Done(cmd.OutOrStdout(), "deleted", args[0])
}
