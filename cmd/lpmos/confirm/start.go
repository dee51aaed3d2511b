package confirm

import (
	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// StartMachines carries out an action that starts machines as the first step of a command, and so prints only to
// standard error. It returns the machines by id, since a start may change what a filter selects.
func StartMachines(cmd *cobra.Command, c *client.Client, action types.MachinesAction) (types.Selection, error) {
	if err := reviewAction(cmd, c, &action); err != nil {
		return types.Selection{}, err
	}
	if len(action.Machines) == 0 {
		return types.Selection{}, NoMatch(cmd.Context(), c, action.Select)
	}
	outcomes, err := c.ActOnMachines(cmd.Context(), action)
	for _, o := range outcomes {
		if o.Problem != "" {
			cli.Row(cmd.ErrOrStderr(), o.Name+" could not be booted: "+o.Problem)
		}
	}
	return action.Selection, err
}
