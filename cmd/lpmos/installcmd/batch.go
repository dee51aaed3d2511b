package installcmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const batchExitHelp = "The exit code is 6 if an approval is still required. Otherwise it is 1 if a machine was left out or did not boot, " +
	"or if its user data failed or did not finish."

const currentBatchHelp = "BATCH is a batch ID, an ID prefix or a machine in the batch. The default is the open batch, or the latest batch if none is open."

func BatchCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "batch", Short: "Manage batches of installs and erases",
		Long: "A batch is the group of tasks created by a single lpmos install or lpmos erase, with one task per\n" +
			"machine. These commands show, approve, pause, reject or cancel the whole batch. Use lpmos watch to follow its progress.\n\n" +
			"BATCH is a batch ID, an ID prefix or a machine. Specifying a machine selects the whole batch " +
			"that contains its open or latest task."}
	list := cli.ListCommand(node, "List batches, newest first", (*client.Client).Batches, func(w io.Writer, all []types.Batch) {
		cli.Header(w, "ID", "STATE", "IMAGE", "BY", "CREATED", "DETAIL")
		for _, b := range all {
			cli.Row(w, b.ID, b.State, work(b.Image, b.Erase), b.By, cli.When(b.CreatedAt), b.Text)
		}
	})
	show := &cobra.Command{Use: "show [BATCH]", Short: "Show a batch and its machines", Args: cobra.MaximumNArgs(1),
		Long: "Shows a batch and its machines. " + currentBatchHelp,
		RunE: withBatch(node, func(cmd *cobra.Command, _ *client.Client, b types.Batch) error {
			return node.Print(cmd.OutOrStdout(), b, func(w io.Writer) { showBatch(w, b) })
		})}
	cmd.AddCommand(list, show, batchApprove(node), batchReject(node), batchPause(node), batchResume(node), batchCancel(node))
	return cmd
}

// WatchBatch follows the batch that the argument names, or else the current one.
func WatchBatch(node *cli.Node) func(*cobra.Command, []string) error {
	return withBatch(node, func(cmd *cobra.Command, c *client.Client, b types.Batch) error {
		b, err := awaitBatch(cmd, c, b, isSettled)
		if err != nil {
			return err
		}
		defer showBatchLogins(cmd, c, b)
		return reportBatch(cmd, node, b, nil)
	})
}

// withBatch is with for a command whose argument names a batch. If the command can do without one, it gets
// the current batch.
func withBatch(n *cli.Node, f func(*cobra.Command, *client.Client, types.Batch) error) func(*cobra.Command, []string) error {
	return n.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		var b types.Batch
		var err error
		if len(args) == 0 {
			b, err = cli.CurrentBatch(cmd, c)
		} else {
			b, err = cli.FindBatch(cmd, c, args[0])
		}
		if err != nil {
			return err
		}
		return f(cmd, c, b)
	})
}

func batchApprove(node *cli.Node) *cobra.Command {
	var flags reviewFlags
	cmd := &cobra.Command{Use: "approve BATCH", Short: "Review and approve a batch's pending plans", Args: cli.Exactly(1, "a batch ID or a machine in the batch"),
		Long: "Shows a batch's pending plans and prompts for the number of disks. A plan is pending if it requires a second approval, if it " +
			"changed, or if the machine PXE booted after the first review.\n\n" +
			batchExitHelp,
		Example: `  lpmos batch approve b-01kd3v7q8w
  # Skip the prompt if the batch erases exactly 40 disks
  lpmos batch approve b-01kd3v7q8w --confirm 40 --wait`,
		RunE: withBatch(node, func(cmd *cobra.Command, c *client.Client, b types.Batch) error {
			return flags.approveBatch(cmd, node, c, b)
		})}
	flags.add(cmd)
	allowLockoutFlag(cmd, &flags.allowLockout)
	UserDataFlags(cmd)
	return cmd
}

func batchReject(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "reject BATCH", Short: "Reject a batch's pending plans; approved tasks continue", Args: cli.Exactly(1, "a batch ID or a machine in the batch"),
		Example: `  lpmos batch reject b-01kd3v7q8w`,
		RunE: withBatch(node, func(cmd *cobra.Command, c *client.Client, b types.Batch) error {
			b, err := c.RejectBatch(cmd.Context(), b.ID)
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), b, func(w io.Writer) { cli.Row(w, "rejected", b.ID, b.Text) })
		})}
}

func batchCancel(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "cancel BATCH", Short: "Cancel a batch's open tasks; running tasks leave disks partially written or erased", Args: cli.Exactly(1, "a batch ID or a machine in the batch"),
		Long:    "Cancels a batch's open tasks. Running tasks leave disks partially written or erased.\n\n" + cancelHelp,
		Example: `  lpmos batch cancel b-01kd3v7q8w`,
		RunE: withBatch(node, func(cmd *cobra.Command, c *client.Client, b types.Batch) error {
			open := itemsIn(b, "waiting", "running")
			if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { showItems(w, open) }); err != nil {
				return err
			}
			confirm.ShowCancellations(cmd, cancellationsIn(b))
			if err := confirm.ConfirmAtMost(cmd, len(open), "cancel "+plain.Count(len(open), confirm.TaskNoun(b.Erase))); err != nil {
				return err
			}
			err := confirm.CancelAsShown(cmd, cancellationsIn(b), func(r types.CancelRequest) (_ []types.Cancellation, err error) {
				b, err = c.CancelBatchIf(cmd.Context(), b.ID, r)
				return cancellationsIn(b), err
			})
			if err != nil {
				return err
			}
			if b.Correction != "" {
				defer cli.Row(cmd.ErrOrStderr(), "hint: "+b.Correction+"; a retry would reuse the failed user data")
			}
			return node.Print(cmd.OutOrStdout(), b, func(w io.Writer) {
				cli.Row(w, "cancelled", b.ID, b.Text)
				for _, m := range b.Machines {
					if m.ShutDown {
						cli.Row(w, m.Name, m.Reason)
					}
				}
			})
		})}
	confirm.ConfirmFlag(cmd, "open tasks; a higher value is also accepted")
	return cmd
}

// itemsIn returns the machines of a batch that are in one of these states.
func itemsIn(b types.Batch, states ...string) []types.BatchItem {
	return slices.DeleteFunc(slices.Clone(b.Machines), func(m types.BatchItem) bool { return !slices.Contains(states, m.State) })
}

func showBatch(w io.Writer, b types.Batch) {
	cli.Row(w, "batch", b.ID)
	cli.Row(w, "state", b.State+" ("+b.Text+")")
	showWork(w, b.Image, b.Erase, nil)
	cli.Row(w, "created", "by "+b.By+" at "+cli.When(b.CreatedAt))
	cli.OptionalRows(w, "first approval", b.FirstBy)
	showTimeSpent(w, b.TimeSpent)
	if b.Roll != nil {
		cli.OptionalRows(w, "next step", b.Roll.Advice)
	}
	cli.OptionalRows(w, "next step", b.Correction)
	cli.OptionalRows(w, "actions", strings.Join(b.Actions, ", "))
	_, _ = fmt.Fprintln(w)
	showItems(w, b.Machines)
}

func showItems(w io.Writer, items []types.BatchItem) {
	if len(items) > 0 {
		cli.Header(w, "MACHINE", "STATE", "TASK", "DETAIL")
	}
	for _, m := range items {
		detail := cmp.Or(m.Reason, m.FastBootText)
		if m.Hostname != "" && m.State != "failed" {
			detail = strings.TrimSuffix("new hostname "+m.Hostname+"; "+detail, "; ")
		}
		cli.Row(w, m.Name, m.DisplayState, m.TaskID, detail)
	}
}

// showFastBoots says what became of the machines' fast boots, once for all that fared alike.
func showFastBoots(w io.Writer, items []types.BatchItem) {
	var notes confirm.SharedNotes
	for _, m := range items {
		if m.FastBootText != "" {
			notes.Add("fast boot", m.FastBootText, m.Name)
		}
	}
	notes.Show(w, nil)
}

// reportBatch prints what went wrong and the batch's closing sentence, and chooses the exit code.
// leftOut are machines of the review that were not approved.
func reportBatch(cmd *cobra.Command, node *cli.Node, b types.Batch, leftOut []types.BatchItem) error {
	bad := failedBesides(b, leftOut)
	var unverified, timedOut []types.BatchItem
	for _, m := range itemsIn(b, "written") {
		silentAfterFastBoot := m.Reason != "" && m.Reason == m.FastBootText
		switch {
		case m.NoReport:
			unverified = append(unverified, m)
		case b.State == "done" || silentAfterFastBoot:
			bad = append(bad, m)
		case m.FirstBootResult == fleet.UserDataRunning && waits(cmd):
			timedOut = append(timedOut, m)
		}
	}
	for _, m := range b.Machines {
		if isSilentInstaller(m) {
			bad = append(bad, m)
		}
	}
	for _, m := range itemsIn(b, "erased") {
		if m.Incomplete {
			bad = append(bad, m)
		}
	}
	if b.State == "done" { // this goes with the progress, since scripts read the result
		_ = cli.Table(cmd.ErrOrStderr(), func(w io.Writer) {
			parts := b.TimeSpent
			if node.Standalone && cli.ForPerson(w) {
				parts = slices.DeleteFunc(slices.Clone(parts), isFleetTime)
			}
			showTimeSpent(w, parts)
			showFastBoots(w, itemsIn(b, "up"))
		})
	}
	err := printBatch(cmd, node, b, slices.Concat(unverified, bad), leftOut)
	userDataErr := ReportUserData(cmd, slices.Concat(itemsIn(b, "up"), timedOut, unverified), b.Roll)
	switch {
	case err != nil:
		return err
	case b.Roll != nil && b.Roll.Paused:
		return pausedError(cmd, b)
	case b.Waiting > 0 && !slices.Contains(b.Actions, "approve"):
		_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "hint: PXE boot %s, then run %s\n", plain.Count(b.Waiting, "waiting machine"), approvalCommand(cmd, b.ID))
		return &cli.ExitStatus{Code: cli.ExitWaiting}
	case b.Waiting > 0:
		_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "hint: approval is still required for %s: %s\n", plain.Count(b.Waiting, "machine"), approvalCommand(cmd, b.ID))
		return &cli.ExitStatus{Code: cli.ExitWaiting}
	case b.State != "done":
		_, _ = fmt.Fprintf(cli.Notes(cmd), "hint: to follow progress, run %s\n", cli.NextCommand(cmd, []string{"watch", b.ID}))
	case b.Erased > 0 && b.Erase != wire.EraseQuick:
		_, _ = fmt.Fprintln(cli.Notes(cmd), "hint:", certificateHint(b))
	}
	if len(bad) > 0 && b.Erase != "" {
		return fmt.Errorf("%d of %s could not be fully erased; for the status of each disk, use lpmos task show", len(bad), plain.Count(b.Total, "machine"))
	}
	if len(bad) > 0 && b.Roll != nil { // a skipped member may never have been shut down
		return fmt.Errorf("%d of %s did not finish the rollout", len(bad), plain.Count(b.Total, "machine"))
	}
	if len(bad) > 0 {
		return fmt.Errorf("%d of %s did not boot", len(bad), plain.Count(b.Total, "machine"))
	}
	return cmp.Or(userDataErr, leftOutError(leftOut))
}

// approvalCommand returns the command that approves the rest of a batch on the terms that the user has given.
// It must not be folded, or it could not be copied.
func approvalCommand(cmd *cobra.Command, batch string) string {
	return cli.NextCommand(cmd, []string{"batch", "approve", batch}, "--erase-data", "--any-contents", "--allow-lockout", "--over-cap", "--wait")
}

// failedBesides returns the failed machines of a batch, without those that its review has left out. A rollout lists
// these too.
func failedBesides(b types.Batch, leftOut []types.BatchItem) []types.BatchItem {
	return slices.DeleteFunc(itemsIn(b, "failed", "left_out"), func(m types.BatchItem) bool {
		return slices.ContainsFunc(leftOut, func(left types.BatchItem) bool { return left.MachineID == m.MachineID })
	})
}

func printBatch(cmd *cobra.Command, node *cli.Node, b types.Batch, bad, leftOut []types.BatchItem) error {
	result := struct {
		types.Batch
		LeftOut []types.BatchItem `json:"left_out,omitempty"`
	}{b, leftOut}
	return node.Print(cmd.OutOrStdout(), result, func(w io.Writer) {
		if node.Standalone && cli.ForPerson(w) && cmd.Flags().Changed("ssh") {
			return // the login or the error follows
		}
		showItems(w, slices.Concat(bad, leftOut))
		cli.Row(w, "batch "+b.ID+": "+b.Text)
	})
}
