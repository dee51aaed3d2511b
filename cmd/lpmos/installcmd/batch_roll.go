package installcmd

import (
	"errors"
	"fmt"
	"io"
	"reflect"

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
	f.IntVar(&r.roll.AtATime, "at-a-time", 0, "`number` of machines to take down at a time; each group waits until the previous group is up, and the first failure stops the rollout")
	f.StringVar(&r.roll.Ready, "ready", "", "readiness check: wait for a response from this `port` on each machine, or from a URL such as http://{address}:8080/healthz")
	f.StringVar(&r.roll.Drain, "drain", "", "call this `webhook` before each shutdown and wait for it to succeed")
	f.Var(&r.patience, "patience", "maximum `time` to wait for each --ready or --drain check (default 15m)")
	f.Var(&r.within, "within", "`time` until the approval expires, such as 8h, with --at-a-time or --next-boot; the review shows the default. With --follow, how long to wait for machines (default 4h)")
	cli.ListFlagsUnder(cmd, cli.RollFlagsTitle, "at-a-time", "ready", "drain", "patience", "within")
}

// read returns nil if all machines are to go at once.
func (r *rollFlags) read(cmd *cobra.Command) (*types.Roll, error) {
	roll := r.roll
	roll.PatienceSeconds, roll.WithinSeconds = int(r.patience.Seconds()), int(r.within.Seconds())
	for _, name := range []string{"ready", "drain"} {
		if f := cmd.Flag(name); f.Changed && f.Value.String() == "" {
			return nil, &cli.UsageError{Err: fmt.Errorf("--%s is empty; specify a value or omit the flag", name)}
		}
	}
	switch {
	case roll.AtATime > 0:
		roll.UserDataTimeoutSeconds = int(userDataTimeout(cmd).Seconds())
		roll.IgnoreUserDataErrors = isOn(cmd, ignoreFlag)
		return &roll, nil
	case cmd.Flags().Changed("within") && !cmd.Flags().Changed("at-a-time"):
		return nil, &cli.UsageError{Err: errors.New("--within requires --next-boot, or a rollout with --at-a-time")}
	case !reflect.ValueOf(roll).IsZero() || cmd.Flags().Changed("at-a-time"):
		return nil, &cli.UsageError{Err: errors.New("a rollout requires --at-a-time with a value of 1 or more")}
	}
	return nil, nil
}

func batchPause(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "pause [BATCH]", Short: "Pause a rollout so that no more machines are shut down", Args: cobra.MaximumNArgs(1),
		Long:    "Pauses a batch that was started with --at-a-time. Installs in progress will complete.\n\n" + currentBatchHelp,
		Example: "  lpmos batch pause b-01kd3v7q8w",
		RunE:    steer(node, func() string { return fleet.BatchPause })}
}

func batchResume(node *cli.Node) *cobra.Command {
	var skip bool
	cmd := &cobra.Command{Use: "resume BATCH", Short: "Resume a rollout after a pause or failure", Args: cli.Exactly(1, "a batch ID or a machine in the batch"),
		Long: "Resumes a batch that was started with --at-a-time. A rollout cannot resume while a machine is blocking it, " +
			"or with user data that has failed in it, unless you accept that failure or use --skip-failed. " +
			"Run lpmos batch show to see the cause and how to fix it.",
		Example: "  lpmos batch resume b-01kd3v7q8w",
		RunE: steer(node, func() string {
			if skip {
				return fleet.BatchSkip
			}
			return fleet.BatchResume
		})}
	cmd.Flags().BoolVar(&skip, "skip-failed", false, "skip the machines that are blocking the rollout, which may stay down, and continue even if their user data failed")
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

// pausedError returns the error that a command exits with when the rollout that it follows has paused.
func pausedError(cmd *cobra.Command, b types.Batch) error {
	if b.Roll.Failure != "" && !b.Roll.AwaitsApproval {
		return &cli.Hinted{Err: errors.New("the rollout stopped at " + b.Roll.Failure), Hint: b.Roll.Advice}
	}
	cli.Row(cmd.ErrOrStderr(), "hint: "+b.Roll.Advice)
	return &cli.ExitStatus{Code: cli.ExitWaiting}
}
