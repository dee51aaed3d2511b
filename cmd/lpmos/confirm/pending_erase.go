package confirm

import (
	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/types"
)

// IsInteractive reports whether stdin and stderr are terminals, so that a user can see a prompt and answer it.
func IsInteractive(cmd *cobra.Command) bool {
	return cli.IsTerminal(cmd.InOrStdin()) && cli.IsTerminal(cmd.ErrOrStderr())
}

// IfInteractive is ConfirmCount for a command that scripts have always run without --confirm.
func IfInteractive(cmd *cobra.Command, n int, action string) error {
	if n == 0 || (!IsInteractive(cmd) && !cmd.Flags().Changed("confirm")) {
		return nil
	}
	return ConfirmCount(cmd, n, action)
}

// PendingErases warns of the erases that start once the machines are unprotected or in service, and asks at a terminal.
func PendingErases(cmd *cobra.Command, machines ...types.Machine) error {
	n := warnOfPendingErases(cmd, machines)
	return IfInteractive(cmd, n, "continue and allow the pool to ERASE "+plain.Count(n, "machine"))
}

func warnOfPendingErases(cmd *cobra.Command, machines []types.Machine) (n int) {
	for _, m := range machines {
		if m.Pool != nil && m.Pool.PendingErase != "" {
			cli.Row(cmd.ErrOrStderr(), "WARNING: "+m.Pool.PendingErase)
			n++
		}
	}
	return n
}
