package machinecmd

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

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
