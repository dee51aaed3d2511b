package installcmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// notWithNextBoot are the flags that boot machines, or take machines that have already booted.
var notWithNextBoot = []string{"restart", "ssh", "follow", "at-a-time", "ready", "drain", "patience"}

func nextBootFlag(cmd *cobra.Command, nextBoot *bool) {
	cmd.Flags().BoolVar(nextBoot, "next-boot", false, "approve now, reboot nothing, and start at the machine's next network boot; "+
		"the approval expires after --within (default: the policy's approval life)")
}

// readNextBoot completes a request that has --next-boot.
func readNextBoot(cmd *cobra.Command, req *types.BatchRequest, within cli.Span) error {
	given := cmd.Flags().Changed
	for _, name := range notWithNextBoot {
		if given(name) {
			return &cli.UsageError{Err: fmt.Errorf("--%s cannot be combined with --next-boot, which approves now and reboots nothing", name)}
		}
	}
	if given("within") && (within.Duration < time.Second || within.Duration > fleet.MaxRollLife) {
		return &cli.UsageError{Err: errors.New("--within must be between 1s and 7d")}
	}
	req.NextBoot, req.WithinSeconds = true, int(within.Seconds())
	return nil
}

// hintNextBoot says how to start or cancel what has been approved for the next boot.
func hintNextBoot(cmd *cobra.Command, b types.Batch) {
	if len(itemsIn(b, "running")) == 0 {
		return
	}
	_, _ = fmt.Fprintf(cli.Notes(cmd), "hint: nothing was rebooted; to cancel before the next network boot, run lpmos batch cancel %s\n", b.ID)
}
