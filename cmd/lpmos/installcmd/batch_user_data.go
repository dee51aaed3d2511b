package installcmd

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	strictFlag  = "strict-user-data"
	timeoutFlag = "user-data-timeout"
	ignoreFlag  = "ignore-user-data-errors"

	defaultUserDataTimeout = 15 * time.Minute
)

var userDataFlags = []string{strictFlag, timeoutFlag, ignoreFlag}

// UserDataFlags adds the flags for user data to a command that can wait for installs. Call it once RunE is set.
func UserDataFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.Var(new(cli.Span), timeoutFlag, "maximum `time` to wait for each machine's user data, up to 24h (default 15m)")
	f.Bool(ignoreFlag, false, "exit with 0, and continue a rollout, even if user data fails or times out")
	f.Bool(strictFlag, false, "also exit with 1 if the image cannot report its boot")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkUserDataFlags(cmd); err != nil {
			return &cli.UsageError{Err: err}
		}
		return run(cmd, args)
	}
}

func checkUserDataFlags(cmd *cobra.Command) error {
	given := cmd.Flags().Changed
	timeout := userDataTimeout(cmd)
	if given(timeoutFlag) && (timeout < time.Second || timeout > 24*time.Hour) {
		return errors.New("--" + timeoutFlag + " must be between 1s and 24h")
	}
	for _, name := range userDataFlags {
		isForRollout := name != strictFlag && given("at-a-time")
		if given(name) && !waits(cmd) && !isForRollout {
			return errors.New("--" + name + " requires --wait")
		}
	}
	return nil
}

// waits reports whether the command waits for the end of its batch. Those without a --wait flag always do.
func waits(cmd *cobra.Command) bool {
	return cmd.Flag("wait") == nil || isOn(cmd, "wait")
}

func isOn(cmd *cobra.Command, flag string) bool {
	on, _ := cmd.Flags().GetBool(flag) // false if the command has no such flag
	return on
}

// userDataTimeout returns 0 if the flag was not given.
func userDataTimeout(cmd *cobra.Command) time.Duration {
	if !cmd.Flags().Changed(timeoutFlag) {
		return 0
	}
	return cmd.Flag(timeoutFlag).Value.(*cli.Span).Duration
}

// refuseUserDataFlags is for a relayed install, whose OS has no route to a node.
func refuseUserDataFlags(cmd *cobra.Command) error {
	for _, name := range userDataFlags {
		if cmd.Flags().Changed(name) {
			return &cli.UsageError{Err: fmt.Errorf("--%s cannot be combined with --relay or --standalone, because the new OS "+
				"cannot report its result; run cloud-init status --wait on the server instead", name)}
		}
	}
	return nil
}

// userDataDeadlines has the time, by task, at which the command stops waiting for running user data. The batch
// cannot decide that, because only a rollout stores a timeout, and a readiness check can end one early.
type userDataDeadlines map[string]time.Time

// endsWait reports whether the command has waited long enough for a batch. enough decides that for the machines
// that are not running their user data.
func (deadlines userDataDeadlines) endsWait(cmd *cobra.Command, b types.Batch, enough func(types.Batch) bool) bool {
	roll := cmp.Or(b.Roll, &types.RollState{})
	timeout := userDataTimeout(cmd)
	if timeout == 0 && b.State != "done" { // a batch that has already ended has had its default timeout
		timeout = cmp.Or(time.Duration(roll.UserDataTimeoutSeconds)*time.Second, defaultUserDataTimeout)
	}
	others := b
	others.Machines = nil
	isAwaited := false
	for _, m := range b.Machines {
		if m.FirstBootResult != fleet.UserDataRunning {
			others.Machines = append(others.Machines, m)
			continue
		}
		if deadlines[m.TaskID].IsZero() {
			deadlines[m.TaskID] = time.Now().Add(timeout)
		}
		isAwaited = isAwaited || time.Now().Before(deadlines[m.TaskID])
	}
	if isAwaited {
		return false
	}
	return b.State == "done" || enough(others)
}

// ReportUserData lists the installed machines whose user data has failed or is still running, and returns an error
// for them unless the command or their rollout, which may be nil, ignores that.
func ReportUserData(cmd *cobra.Command, installed []types.BatchItem, roll *types.RollState) error {
	strict := isOn(cmd, strictFlag)
	ignores := isOn(cmd, ignoreFlag) || (roll != nil && roll.IgnoreUserDataErrors)
	failed, running, unverified := 0, 0, 0
	for _, m := range installed {
		switch {
		case m.NoReport:
			unverified++
		case m.FirstBootResult == fleet.UserDataFailed:
			cli.Row(cmd.ErrOrStderr(), m.Name+": "+m.Reason)
			failed++
		case m.FirstBootResult == fleet.UserDataRunning:
			cli.Row(cmd.ErrOrStderr(), m.Name+": "+cmp.Or(m.Reason, "user data is still running"))
			running++
		case m.FirstBootResult == "" && strict:
			cli.Row(cmd.ErrOrStderr(), "warning: "+m.Name+": the user data was not checked, because no result was reported")
		}
	}
	if failed+running > 0 && !ignores {
		hint := "correct the user data and reinstall, or fix the OS by hand and run lpmos machine resolve MACHINE user-data"
		if failed == 0 {
			hint = "the user data keeps running; to wait longer, use --" + timeoutFlag
		}
		return &cli.Hinted{Err: fmt.Errorf("the user data did not succeed on %s", plain.Count(failed+running, "machine")), Hint: hint}
	}
	if strict && unverified > 0 {
		return fmt.Errorf("--%s cannot be met, because the OS of %s does not report its first boot; check the console",
			strictFlag, plain.Count(unverified, "machine"))
	}
	return nil
}
