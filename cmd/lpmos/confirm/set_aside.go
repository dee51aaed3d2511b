package confirm

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

// LeaveOutSetAside drops the protected and out-of-service machines from the matches of a filter, and names them.
func LeaveOutSetAside(cmd *cobra.Command, matching []types.Machine) (rest []types.Machine, err error) {
	for _, m := range matching {
		if why := shared.WhySetAside(m.Protected, m.OutOfService); why != "" {
			cli.Row(cmd.ErrOrStderr(), "LEFT OUT "+m.Name+": "+why)
		} else {
			rest = append(rest, m)
		}
	}
	if len(rest) == 0 && len(matching) > 0 {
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
