package machinecmd

import (
	"errors"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/ui/api/client"
)

// WatchCommand follows whatever its argument names.
func WatchCommand(node *cli.Node) *cobra.Command {
	var all bool
	cmd := &cobra.Command{Use: "watch [MACHINE|BATCH|TASK]", Short: "Follow the progress of a machine, batch or task",
		Long: "For a machine, prints each boot step from the first network request to the running OS, and explains any stall. Past steps " +
			"are printed first. If you specify an unknown MAC address, the command waits for it to appear.\n\n" +
			"For a batch, shows progress until it is done. The exit code is 1 unless every machine was erased, or booted and completed its user data. In a " +
			"terminal, the default is the open batch, or the latest batch if none is open.\n\n" +
			"For a task, prints its events as they happen.\n\n" +
			"Every node reports events for the whole cluster. With --json, each step or event is printed as one line of JSON.",
		Example: `  lpmos watch web-01
  lpmos watch 52:54:00:12:34:56
  lpmos watch b-01kd3v7q8w
  # Print each new status of any task
  lpmos watch --all --jq 'select(.type == "status").task.status'`,
		Args: func(cmd *cobra.Command, args []string) error {
			// In a script, a missing argument is more likely an unset variable.
			if len(args) == 0 && (all || cli.IsTerminal(cmd.OutOrStdout())) {
				return nil
			}
			return cli.Exactly(1, "a machine (MAC address, ID or name), a batch ID or a task ID")(cmd, args)
		},
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			switch {
			case all && len(args) > 0:
				return &cli.UsageError{Err: errors.New("specify either a machine, batch or task, or --all, not both")}
			case all:
				return installcmd.WatchTasks(node)(cmd, nil)
			case len(args) == 0 || isID(cmd, c, args[0], cli.BatchIDs):
				return installcmd.WatchBatch(node)(cmd, args)
			case isID(cmd, c, args[0], cli.TaskIDs):
				return installcmd.WatchTasks(node)(cmd, args)
			}
			w := &machineWatch{cmd: cmd, out: cmd.OutOrStdout(), json: node.JSON, printed: map[momentKey]bool{}, nodes: &cli.Ring{Named: c}}
			return w.run(cmd.Context(), args[0])
		})}
	cmd.Flags().BoolVar(&all, "all", false, "print events for all tasks, machines and images")
	installcmd.UserDataFlags(cmd)
	return cmd
}

// isID reports whether a word stands for an id of this kind. A machine of that name comes first.
func isID(cmd *cobra.Command, c *client.Client, word, kind string) bool {
	if !strings.HasPrefix(strings.ToLower(word), kind) {
		return false
	}
	_, err := c.Machine(cmd.Context(), word)
	return client.StatusOf(err) == http.StatusNotFound
}
