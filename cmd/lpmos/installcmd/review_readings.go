package installcmd

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// readingsPatience is how long a review waits for the readings of machines that have only just reported.
const readingsPatience = 5 * time.Second

// planWithReadings lets readings follow the reports, so that the review can name a bad disk.
func planWithReadings(ctx context.Context, c *client.Client, req types.BatchRequest) (types.Review, error) {
	due := func(row types.ReviewRow) bool { return row.ReadingsDue }
	end := time.Now().Add(readingsPatience)
	for {
		review, err := c.PlanBatch(ctx, req)
		if err != nil || time.Now().After(end) || !slices.ContainsFunc(review.Machines, due) {
			return review, err
		}
		if err := NextPoll(ctx); err != nil {
			return review, err
		}
	}
}

func ShowWarnings(w io.Writer, warnings []string) {
	for _, warning := range warnings {
		cli.Row(w, "WARNING", warning)
	}
}

// warningsOf lists the warnings of a review, each with its machine.
func warningsOf(review types.Review) (all []string) {
	for _, m := range review.Machines {
		if m.Problem != "" {
			continue
		}
		for _, warning := range slices.Concat(review.Warnings, m.Warnings) {
			all = append(all, m.Name+": "+warning)
		}
	}
	return all
}

// confirmLateWarnings asks for confirmation again if new warnings appeared while the user was reading the review. That
// happens when a switch takes half a minute to announce itself, for example.
func confirmLateWarnings(cmd *cobra.Command, shown, now []string) error {
	late := slices.DeleteFunc(slices.Clone(now), func(warning string) bool { return slices.Contains(shown, warning) })
	if len(late) == 0 {
		return nil
	}
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { ShowWarnings(w, late) }); err != nil {
		return err
	}
	answer, err := cli.PromptLine(cmd, "\nThese warnings are new since the review. Type yes to continue: ")
	if err == nil && !strings.EqualFold(answer, "yes") {
		err = errors.New("nothing was approved")
	}
	return err
}

// confirmLateReview is confirmLateWarnings for a batch whose number was typed.
func confirmLateReview(cmd *cobra.Command, shown types.Review, again func() (types.Review, error)) error {
	if cmd.Flags().Changed("confirm") || !cli.IsTerminal(cmd.InOrStdin()) {
		return nil
	}
	now, err := again()
	if err != nil {
		return err
	}
	return confirmLateWarnings(cmd, warningsOf(shown), warningsOf(now))
}

// confirmLateTask is confirmLateWarnings for a task whose serial was typed.
func confirmLateTask(a *confirm.ApprovalFlags, cmd *cobra.Command, c *client.Client, shown types.Task, restart bool) error {
	if a.Yes {
		return nil
	}
	now, err := c.ReviewTask(cmd.Context(), shown.ID, restart)
	if err != nil {
		return err
	}
	return confirmLateWarnings(cmd, shown.Warnings, now.Warnings)
}
