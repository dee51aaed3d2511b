package confirm

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// PreviewSelection names the matches of a filter that the node would leave out of an action, and returns the others.
// The node decides again when it acts.
func PreviewSelection(cmd *cobra.Command, c *client.Client, action string, matching []types.Machine) ([]types.Machine, error) {
	if len(matching) == 0 {
		return nil, nil
	}
	selection := types.Selection{Machines: cli.MachineIDsOf(matching)}
	plan, err := c.PlanAction(cmd.Context(), types.MachinesAction{Action: action, Selection: selection, Selected: true})
	if err != nil {
		return nil, err
	}
	leftOut := map[string]bool{}
	for _, o := range plan.Machines {
		if o.LeftOut != "" {
			leftOut[o.MachineID] = true
			cli.Row(cmd.ErrOrStderr(), "LEFT OUT "+o.Name+": "+o.LeftOut)
		}
	}
	rest := slices.DeleteFunc(matching, func(m types.Machine) bool { return leftOut[m.ID] })
	if len(rest) == 0 {
		return nil, &cli.Hinted{Err: &cli.ConflictError{Err: errors.New("every machine was left out; nothing was changed")},
			Hint: "to include an out-of-service machine, specify its name"}
	}
	return rest, nil
}

// WarnBeforeForgetting prints the node's warnings, and reports whether there were any.
func WarnBeforeForgetting(cmd *cobra.Command, c *client.Client, ids ...string) (warned bool) {
	// If the preview fails, so does the request itself, with a better error.
	plan, _ := c.PlanAction(cmd.Context(), types.MachinesAction{Action: "forget", Selection: types.Selection{Machines: ids}})
	var notes SharedNotes
	for _, o := range plan.Machines {
		for _, warning := range o.Warnings {
			notes.Add("WARNING", warning, o.Name)
		}
	}
	for _, n := range notes.Order {
		cli.Row(cmd.ErrOrStderr(), n.Kind+" "+strings.Join(notes.Machines[n], ", ")+": "+n.Text)
	}
	return len(notes.Order) > 0
}
