package confirm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// IsPrompted reports whether a user answers the command's prompts. A script is shown nothing that could go stale.
func IsPrompted(cmd *cobra.Command) bool {
	return cli.IsTerminal(cmd.InOrStdin()) && !cmd.Flag("confirm").Changed
}

// ShowCancellations says what cancelling leaves behind, once for all machines that fare alike.
func ShowCancellations(cmd *cobra.Command, all []types.Cancellation) {
	var notes SharedNotes
	for _, c := range all {
		kind := "CANCEL"
		if c.Writing {
			kind = "INTERRUPT"
		}
		notes.Add(kind, c.Leaves, c.Name)
	}
	for _, n := range notes.Order {
		cli.Row(cmd.ErrOrStderr(), n.Kind+" "+strings.Join(notes.Machines[n], ", ")+": "+n.Text)
	}
}

// CancelFunc sends a cancellation, and returns the tasks that are still open.
type CancelFunc func(types.CancelRequest) ([]types.Cancellation, error)

// CancelAsShown cancels what the user has confirmed, and asks again about the tasks that have begun to write since.
func CancelAsShown(cmd *cobra.Command, shown []types.Cancellation, cancel CancelFunc) error {
	if !IsPrompted(cmd) {
		_, err := cancel(types.CancelRequest{})
		return err
	}
	return cancelInRounds(shown, cancel, func(begun []types.Cancellation) error {
		tasks := plain.Count(len(begun), "task")
		_, _ = fmt.Fprintln(cmd.ErrOrStderr(), tasks+" began to write in the meantime; any others were cancelled")
		ShowCancellations(cmd, begun)
		return ConfirmCountOr(cmd, "confirm", len(begun), "interrupt "+tasks, "the tasks that are writing continue")
	})
}

func cancelInRounds(shown []types.Cancellation, cancel CancelFunc, askAgain func([]types.Cancellation) error) error {
	request := types.CancelRequest{Writing: []string{}}
	for {
		for _, c := range shown {
			if c.Writing {
				request.Writing = append(request.Writing, c.TaskID)
			}
		}
		open, err := cancel(request)
		shown = slices.DeleteFunc(open, func(c types.Cancellation) bool {
			return !c.Writing || slices.Contains(request.Writing, c.TaskID)
		})
		if err != nil || len(shown) == 0 {
			return err
		}
		if err := askAgain(shown); err != nil {
			return err
		}
	}
}

// cancelSelection cancels the tasks of several machines, after the user has confirmed their number.
func cancelSelection(node *cli.Node, cmd *cobra.Command, c *client.Client, all []types.Machine, question string) error {
	action := types.MachinesAction{Action: "cancel", Selection: types.Selection{Machines: cli.MachineIDsOf(all)}}
	plan, err := c.PlanAction(cmd.Context(), action)
	if err != nil {
		return err
	}
	if err := cli.MachineTable(cmd.ErrOrStderr(), all); err != nil {
		return err
	}
	var shown []types.Cancellation
	for _, o := range plan.Machines {
		if o.Cancellation != nil {
			shown = append(shown, *o.Cancellation)
		}
	}
	ShowCancellations(cmd, shown)
	if err := ConfirmAtMost(cmd, len(all), fmt.Sprintf(question, plain.Count(len(all), "machine"))); err != nil {
		return err
	}
	var settled, pending []types.Outcome
	err = CancelAsShown(cmd, shown, func(r types.CancelRequest) (open []types.Cancellation, _ error) {
		action.CancelRequest = r
		outcomes, err := c.ActOnMachines(cmd.Context(), action)
		if err != nil {
			return nil, err
		}
		action.Machines, pending = nil, nil
		for _, o := range outcomes {
			if o.Result != "refused" || o.Cancellation == nil {
				settled = append(settled, o)
				continue
			}
			action.Machines = append(action.Machines, o.MachineID)
			pending, open = append(pending, o), append(open, *o.Cancellation)
		}
		return open, nil
	})
	outcomes := slices.Concat(settled, pending)
	if len(outcomes) == 0 {
		return err
	}
	return cmp.Or(err, ReportOutcomes(node, cmd, outcomes))
}
