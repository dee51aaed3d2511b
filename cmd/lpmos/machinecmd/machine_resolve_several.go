package machinecmd

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// userDataMachines returns the words before "user-data", if that is the only warning on the command line.
func userDataMachines(args []string) (names []string, ok bool) {
	if len(args) == 0 || args[len(args)-1] != "user-data" {
		return nil, false
	}
	names = args[:len(args)-1]
	return names, len(names) < 2 || !slices.Contains(WarningKinds, names[1])
}

// acceptUserDataOfSeveral accepts each failure that it has read, so that the node refuses a machine that has been
// reinstalled since.
func acceptUserDataOfSeveral(cmd *cobra.Command, node *cli.Node, c *client.Client, names []string, filter string) error {
	machines, err := confirm.NamedOrMatching(cmd, c, names, filter)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(machines, func(m types.Machine) bool { return fleet.HasUserDataFailure(m.Installed) }) {
		return &cli.Hinted{Err: &cli.ConflictError{Err: errors.New("none of these machines has failed user data to accept")},
			Hint: "to check for other problems, run lpmos machine list needs:attention"}
	}
	var outcomes []types.Outcome
	for _, m := range machines {
		outcome := types.Outcome{MachineID: m.ID, Name: m.Name, Result: "unchanged"}
		if fleet.HasUserDataFailure(m.Installed) {
			if _, err := c.AcceptUserData(cmd.Context(), m.ID, m.Installed.TaskID); err != nil {
				outcome.Result, outcome.Problem = "refused", err.Error()
			} else {
				outcome.Result, outcome.Changes = "changed", []string{"accepted: " + m.FirstBootText}
			}
		}
		outcomes = append(outcomes, outcome)
	}
	return confirm.ReportOutcomes(node, cmd, outcomes)
}
