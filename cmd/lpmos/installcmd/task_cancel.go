package installcmd

import (
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const cancelHelp = "At a terminal, a task that is writing to disk is interrupted only if you have confirmed that. " +
	"With --confirm or in a script, every open task is cancelled."

func taskCancel(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "cancel TASK", Short: "Cancel a task; a running task leaves disks partially written or erased",
		Long: "Cancels a task. A running task leaves disks partially written or erased.\n\n" + cancelHelp,
		Args: cli.Exactly(1, cli.TaskArgument),
		Example: `  lpmos task cancel web-14
  # Cancel a rack's tasks, skipping the prompt if at most 40 machines match
  lpmos task cancel --select rack=r7 --confirm 40`,
		RunE: node.WithTask(cli.OpenTask, func(cmd *cobra.Command, c *client.Client, id string) error {
			t, err := c.Task(cmd.Context(), id)
			if err != nil {
				return err
			}
			shown := cancellationOf(t)
			isWriting := t.Cancellation != nil && t.Cancellation.Writing
			if isWriting || confirm.IsPrompted(cmd) {
				confirm.ShowCancellations(cmd, shown)
			}
			if isWriting && confirm.IsPrompted(cmd) {
				if err := confirm.ConfirmCount(cmd, 1, "interrupt 1 task"); err != nil {
					return err
				}
			}
			err = confirm.CancelAsShown(cmd, shown, func(r types.CancelRequest) ([]types.Cancellation, error) {
				var err error
				t, err = c.CancelTaskIf(cmd.Context(), id, r)
				if client.StatusOf(err) != http.StatusPreconditionFailed {
					return nil, err
				}
				now, readErr := c.Task(cmd.Context(), id)
				if readErr != nil || now.Cancellation == nil || !now.Cancellation.Writing || len(r.Writing) > 0 {
					return nil, err
				}
				return cancellationOf(now), nil
			})
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), t, func(w io.Writer) { cli.Row(w, t.ID, t.Status, t.PhaseText) })
		})}
}

func cancellationOf(t types.Task) []types.Cancellation {
	if t.Cancellation == nil {
		return nil
	}
	return []types.Cancellation{*t.Cancellation}
}

func cancellationsIn(b types.Batch) (open []types.Cancellation) {
	for _, m := range b.Machines {
		if m.Cancellation != nil {
			open = append(open, *m.Cancellation)
		}
	}
	return open
}
