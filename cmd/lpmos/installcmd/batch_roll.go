package installcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// rollFlags have an install take a few machines at a time.
type rollFlags struct {
	roll             types.Roll
	patience, within cli.Span
}

func (r *rollFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.IntVar(&r.roll.AtATime, "at-a-time", 0, "take down only this `number` of machines, and the next when those have come up; the first failure stops it")
	f.StringVar(&r.roll.Ready, "ready", "", "also wait until this `port` of each machine answers, or a URL such as http://{address}:8080/healthz")
	f.StringVar(&r.roll.Drain, "drain", "", "before each shutdown, wait until this `webhook` agrees")
	f.Var(&r.patience, "patience", "the `time` that --ready and --drain may each take; 15m unless given")
	f.Var(&r.within, "within", "the `time` that the approval lasts, such as 8h; the review shows the default")
	cli.ListFlagsUnder(cmd, cli.RollFlagsTitle, "at-a-time", "ready", "drain", "patience", "within")
}

// read returns nil if all machines are to go at once.
func (r *rollFlags) read(cmd *cobra.Command) (*types.Roll, error) {
	roll := r.roll
	roll.PatienceSeconds, roll.WithinSeconds = int(r.patience.Seconds()), int(r.within.Seconds())
	for _, name := range []string{"ready", "drain"} {
		if f := cmd.Flag(name); f.Changed && f.Value.String() == "" {
			return nil, &cli.UsageError{Err: fmt.Errorf("--%s is empty; give it a value, or leave it out", name)}
		}
	}
	switch {
	case roll.AtATime > 0:
		return &roll, nil
	case roll != types.Roll{} || cmd.Flags().Changed("at-a-time"):
		return nil, &cli.UsageError{Err: errors.New("say with --at-a-time how many machines may be down together: 1 or more")}
	}
	return nil, nil
}

func batchPause(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "pause [BATCH]", Short: "Shut down no further machine of a rolling batch", Args: cobra.MaximumNArgs(1),
		Long:    "Pauses a batch that was started with --at-a-time. The machines that are down are finished.\n\n" + currentBatchHelp,
		Example: "  lpmos batch pause b-01kd3v7q8w",
		RunE:    steer(node, func() string { return fleet.BatchPause })}
}

func batchResume(node *cli.Node) *cobra.Command {
	var skip bool
	cmd := &cobra.Command{Use: "resume BATCH", Short: "Go on with a rolling batch after a pause or a failure", Args: cli.Exactly(1, "a batch's id, or one of its machines"),
		Long: "Continues a batch that was started with --at-a-time. This is refused while a machine blocks the rollout. " +
			"lpmos batch show prints the reason and the commands that fix it.",
		Example: "  lpmos batch resume b-01kd3v7q8w",
		RunE: steer(node, func() string {
			if skip {
				return fleet.BatchSkip
			}
			return fleet.BatchResume
		})}
	cmd.Flags().BoolVar(&skip, "skip-failed", false, "continue without the machines that block the rollout, although they may stay down")
	return cmd
}

func steer(node *cli.Node, action func() string) func(*cobra.Command, []string) error {
	return withBatch(node, func(cmd *cobra.Command, c *client.Client, b types.Batch) error {
		wasRunning := b.Roll != nil && !b.Roll.Paused
		b, err := c.SteerBatch(cmd.Context(), b.ID, action())
		if err != nil {
			return err
		}
		switch {
		case wasRunning && action() == fleet.BatchResume:
			cli.Row(cmd.ErrOrStderr(), "note: the rollout was already running")
		case b.Roll != nil && b.Roll.Advice != "":
			cli.Row(cmd.ErrOrStderr(), "hint: "+b.Roll.Advice)
		}
		return node.Print(cmd.OutOrStdout(), b, func(w io.Writer) { cli.Row(w, "batch "+b.ID+": "+b.Text) })
	})
}

// pausedError ends a command that has followed a roll up to a pause.
func pausedError(cmd *cobra.Command, b types.Batch) error {
	advice := cmp.Or(b.Roll.Advice, "to continue: lpmos batch resume "+b.ID) // an older node gives none
	if b.Roll.Failure != "" && !b.Roll.AwaitsApproval {
		return &cli.Hinted{Err: errors.New("the rollout has stopped at " + b.Roll.Failure), Hint: advice}
	}
	cli.Row(cmd.ErrOrStderr(), "hint: "+advice)
	return &cli.ExitStatus{Code: cli.ExitWaiting}
}
