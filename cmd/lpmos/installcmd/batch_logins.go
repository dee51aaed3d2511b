package installcmd

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// maxLogins limits the table of logins, which takes one request per machine.
const maxLogins = 50

// showBatchLogins says how to log in to the machines that have booted. It writes to standard error, because
// scripts read the batch's result from standard output.
func showBatchLogins(cmd *cobra.Command, c *client.Client, b types.Batch) {
	ctx, cancel := context.WithTimeout(cmd.Context(), cli.Silence)
	defer cancel()
	booted := itemsIn(b, "up")
	var machines []types.Machine
	for _, item := range booted[:min(len(booted), maxLogins)] {
		m, err := c.Machine(ctx, item.MachineID)
		if err == nil && m.Login != nil && m.Installed.TaskID == item.TaskID {
			machines = append(machines, m)
		}
	}
	if len(machines) == 0 {
		return
	}
	_ = cli.Table(cmd.ErrOrStderr(), func(w io.Writer) {
		cli.Header(w, "MACHINE", "ADDRESS", "LOGIN")
		for _, m := range machines {
			cli.Row(w, m.Name, m.Login.Address, m.Login.Text)
		}
		if len(machines) < len(booted) {
			cli.Row(w, "hint: for the other machines, run lpmos machine list")
		}
	})
}
