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
	cmd := &cobra.Command{Use: "watch [MACHINE|BATCH|TASK]", Short: "Follow a machine as it boots, a batch or a task",
		Long: "For a machine, prints each step from its first network request to its running system, and says why it stalls. Past steps " +
			"come first. If you give a MAC that has not been seen yet, the command waits for it.\n\n" +
			"For a batch, shows progress until it is done. The exit code is then 1 unless every machine came up or was erased. At a " +
			"terminal, no argument means the open batch, or the latest if none is open.\n\n" +
			"For a task, prints its events as they happen.\n\n" +
			"Any node reports what the whole cluster sees. With --json, each step or event is a line of JSON.",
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
			return cli.Exactly(1, "a machine's MAC, id or name, or the id of a batch or a task")(cmd, args)
		},
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			switch {
			case all && len(args) > 0:
				return &cli.UsageError{Err: errors.New("give what to watch or --all, not both")}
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
	cmd.Flags().BoolVar(&all, "all", false, "print the events of all tasks, machines and images")
	return cmd
}

// isID reports whether a word stands for an id of this kind. A machine of that name comes first.
func isID(cmd *cobra.Command, c *client.Client, word, kind string) bool {
	if !strings.HasPrefix(strings.ToLower(word), kind) {
		return false
	}
	_, err := cli.MachineID(cmd.Context(), c, word)
	return client.StatusOf(err) == http.StatusNotFound
}
