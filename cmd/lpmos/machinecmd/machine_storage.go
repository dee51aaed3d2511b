package machinecmd

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func machineAcceptStorage(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "accept-storage MACHINE", Short: "Clear the alarm for an intentionally removed array or mount", Args: cli.Exactly(1, "a machine ID, name, MAC address or serial number"),
		Long: "Accepts the storage faults that the machine's OS currently reports, such as a missing array. Any " +
			"other fault raises the alarm again.\n\n" +
			"A lost disk cannot be accepted. Replace it or remove it from its arrays.",
		Example: `  lpmos machine accept-storage db-1`,
		RunE: node.WithMachine(func(cmd *cobra.Command, c *client.Client, id string) error {
			m, err := c.Machine(cmd.Context(), id)
			if err != nil {
				return err
			}
			return acceptStorage(cmd, node, c, m)
		})}
}

func acceptStorage(cmd *cobra.Command, node *cli.Node, c *client.Client, m types.Machine) error {
	var faults []string
	if m.Storage != nil {
		faults = m.Storage.Faults
	}
	m, err := c.AcceptStorage(cmd.Context(), m.ID, faults)
	if err != nil {
		return err
	}
	return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) {
		for _, fault := range faults {
			cli.Row(w, "accepted", m.Name, fault)
		}
	})
}

// showStorageHealth prints nothing for nil.
func showStorageHealth(w io.Writer, h *types.StorageHealth) {
	switch {
	case h == nil:
		return
	case h.Degraded():
		cli.Row(w, "DEGRADED", h.Text+", since "+cli.When(h.Since))
	default:
		cli.Row(w, "storage", h.Text)
	}
	if h.Hint != "" {
		cli.Row(w, "next step", h.Hint)
	}
}
