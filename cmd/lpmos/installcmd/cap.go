package installcmd

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// showWaysPastCap says how somebody who works alone can go on.
func showWaysPastCap(w io.Writer, second types.Second) {
	if second.MayLift {
		cli.Row(w, "To skip the second approval, add --over-cap.")
	}
	if !second.Until.IsZero() {
		cli.Row(w, "After "+cli.When(second.Until)+", a single approval is sufficient again.")
	}
}

const (
	approveAlone = "to approve without a second admin"
	hintTime     = 10 * time.Second
)

// OfferOverCap ends the program with the same command and --over-cap, if only that lets the user's approval count.
// second is from the review, and may be nil.
func OfferOverCap(node *cli.Node, cmd *cobra.Command, second *types.Second) {
	if second == nil || !second.MayLift || node.JSON || cmd.Flags().Changed("over-cap") {
		return
	}
	isSecondApprover := second.First != "" && second.Refusal == ""
	if !isSecondApprover {
		cli.OfferCommands(cmd, approveAlone, cli.SameCommand(cmd, nil, "--over-cap"))
	}
}

// offerBatchesOverCap ends the program with the commands that let the user approve these batches alone, if there are any.
func offerBatchesOverCap(node *cli.Node, cmd *cobra.Command, c *client.Client, ids ...string) {
	restart, _ := cmd.Flags().GetBool("restart") // false if the command has no such flag
	anyContents, _ := cmd.Flags().GetBool("any-contents")
	ctx, cancel := context.WithTimeout(context.WithoutCancel(cmd.Context()), hintTime) // Ctrl-C is one way to end --follow
	defer cancel()
	var commands [][]string
	for _, id := range ids {
		review, err := c.ReviewBatch(ctx, id, restart)
		if err != nil || !review.Second.MayLift { // only a hint depends on it
			continue
		}
		words := []string{"lpmos", "batch", "approve", id, "--over-cap"}
		erasesData := func(m types.ReviewRow) bool { return needsEraseData(m, anyContents) }
		if review.Erase == "" && slices.ContainsFunc(review.Machines, erasesData) {
			words = append(words, "--erase-data")
		}
		if restart {
			words = append(words, "--restart")
		}
		if anyContents {
			words = append(words, "--any-contents")
		}
		commands = append(commands, words)
	}
	if len(commands) > 0 && !node.JSON {
		cli.OfferCommands(cmd, approveAlone, commands...)
	}
}
