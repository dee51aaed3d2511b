package machinecmd

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func machineHistory(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "history MACHINE", Short: "Show changes to disks, memory, NICs, cabling and firmware", Args: cli.Exactly(1, "a machine name or disk serial number"),
		Long: "Lists added, removed and changed components, oldest first. Changes are detected each time the machine boots the agent.\n\n" +
			"Specify a disk serial number or WWN to select the machine where that disk was last seen.",
		Example: `  lpmos machine history web-01
  lpmos machine history S4EVNX0R123456`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			id, err := machineOrOwnerOfDisk(cmd, c, args[0])
			if err != nil {
				return err
			}
			m, err := c.Machine(cmd.Context(), id)
			if err != nil {
				return err
			}
			if len(m.History) == 0 {
				cli.Row(cmd.ErrOrStderr(), "no hardware changes recorded for machine "+m.Name)
			}
			return node.Print(cmd.OutOrStdout(), append([]types.PartChange{}, m.History...), func(w io.Writer) {
				for _, h := range m.History {
					cli.Row(w, cli.When(h.At), m.Name, h.Text)
				}
			})
		})}
}

// showHistory adds the latest changes to machine show.
func showHistory(w io.Writer, m types.Machine) {
	const most = 3
	for _, h := range m.History[max(0, len(m.History)-most):] {
		cli.Row(w, "changed", cli.When(h.At)+": "+h.Text)
	}
	if len(m.History) > most {
		cli.Row(w, "changed", "for earlier changes, run lpmos machine history "+m.Name)
	}
}

func acceptMissingDisks(cmd *cobra.Command, node *cli.Node, c *client.Client, old types.Machine) error {
	m, err := c.AcceptMissingDisks(cmd.Context(), old.ID, append([]wire.DiskID{}, old.MissingDisks...))
	if err != nil {
		return err
	}
	return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) {
		for _, id := range old.MissingDisks {
			cli.Row(w, "accepted", m.Name, "disk "+id.String()+" was removed")
		}
	})
}
