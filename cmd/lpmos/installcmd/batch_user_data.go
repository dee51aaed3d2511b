package installcmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const strictFlag = "strict-user-data"

// StrictUserDataFlag lets a command with --wait fail if user data does. Call it once RunE is set.
func StrictUserDataFlag(cmd *cobra.Command) {
	strict := cmd.Flags().Bool(strictFlag, false, "with --wait, exit with 1 instead of warning if user data fails or does not finish in time, or if the image cannot report its boot")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		waits, _ := cmd.Flags().GetBool("wait")
		if *strict && !waits {
			return &cli.UsageError{Err: errors.New("--" + strictFlag + " requires --wait")}
		}
		return run(cmd, args)
	}
}

// refuseUserDataFlags is for a relayed install, whose OS has no route to a node.
func refuseUserDataFlags(cmd *cobra.Command) error {
	for _, name := range []string{strictFlag, "user-data-timeout", "ignore-user-data-errors"} {
		if cmd.Flags().Changed(name) {
			return &cli.UsageError{Err: fmt.Errorf("--%s cannot be combined with --relay or --standalone, because the new OS "+
				"cannot report its result; run cloud-init status --wait on the server instead", name)}
		}
	}
	return nil
}

// ReportUserData warns of installed machines whose user data has failed or is still running. It returns an error for
// them, and for those that cannot report their boot, only with --strict-user-data.
func ReportUserData(cmd *cobra.Command, installed []types.BatchItem) error {
	strict, _ := cmd.Flags().GetBool(strictFlag) // false if the command has no such flag
	unsuccessful, unverified := 0, 0
	for _, m := range installed {
		switch {
		case m.NoReport:
			unverified++
		case m.FirstBootResult == fleet.UserDataFailed || m.FirstBootResult == fleet.UserDataRunning:
			cli.Row(cmd.ErrOrStderr(), "warning: "+m.Name+": "+m.Reason)
			unsuccessful++
		case m.FirstBootResult == "" && strict:
			cli.Row(cmd.ErrOrStderr(), "warning: "+m.Name+": the user data was not checked, because no result was reported")
		}
	}
	if strict && unsuccessful > 0 {
		return fmt.Errorf("the user data did not succeed on %s", plain.Count(unsuccessful, "machine"))
	}
	if strict && unverified > 0 {
		return fmt.Errorf("the image was written to %s, but --%s cannot be met, because the image does not report its first boot; "+
			"check the console", plain.Count(unverified, "machine"), strictFlag)
	}
	return nil
}
