package poolcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/cmd/lpmos/installcmd"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// members returns the machines that are named or selected, which all have to be in a pool.
func members(cmd *cobra.Command, c *client.Client, names []string, filter string) ([]types.Machine, error) {
	all, err := confirm.NamedOrMatching(cmd, c, names, filter)
	if err != nil {
		return nil, err
	}
	for _, m := range all {
		if m.Pool == nil {
			return nil, &cli.ConflictError{Err: fmt.Errorf("machine %s is not in a pool; nothing was changed", m.Name)}
		}
	}
	return all, nil
}

// each goes on after a refusal, and returns the machines that were changed.
func each(all []types.Machine, change func(types.Machine) (types.Machine, error)) ([]types.Machine, error) {
	changed := []types.Machine{}
	var refusals []error
	for _, old := range all {
		m, err := change(old)
		if err == nil {
			changed = append(changed, m)
		}
		refusals = append(refusals, err)
	}
	return changed, errors.Join(refusals...)
}

func MachineReturn(node *cli.Node) *cobra.Command {
	var filter string
	var wait bool
	cmd := &cobra.Command{Use: "return MACHINE…|--select FILTER", Short: "Return machines to their pool and erase them",
		Long: "Shuts down the machines, erases all their disks and restores their original names. Each machine becomes free when its " +
			"erase certificate is issued.\n\n" +
			"If the erase fails, an admin can retry it with the same command.",
		Example: `  lpmos machine return lab-01
  # Skip the prompt if exactly two machines match
  lpmos machine return --select holder=ci --confirm 2 --wait`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			all, err := members(cmd, c, args, filter)
			if err != nil {
				return err
			}
			if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { showMembers(w, all) }); err != nil {
				return err
			}
			if err := confirm.ConfirmCount(cmd, len(all), "shut down and ERASE "+plain.Count(len(all), "machine")); err != nil {
				return err
			}
			changed, err := each(all, func(m types.Machine) (types.Machine, error) {
				return c.Return(cmd.Context(), m.ID, cmp.Or(m.Pool.Held(), &types.Allocation{}).ID)
			})
			if len(changed) == 0 {
				return err
			}
			if wait {
				var stuck error
				changed, stuck = each(changed, func(m types.Machine) (types.Machine, error) { return awaitFree(cmd.Context(), c, m) })
				err = errors.Join(err, stuck)
			}
			return cmp.Or(node.Print(cmd.OutOrStdout(), changed, func(w io.Writer) { showMembers(w, changed) }), err)
		})}
	confirm.SelectFlag(cmd, &filter)
	confirm.ConfirmFlag(cmd, "machines")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the machines are erased")
	return cmd
}

func awaitFree(ctx context.Context, c *client.Client, m types.Machine) (_ types.Machine, err error) {
	for m.Pool != nil && m.Pool.State == types.MemberReturning {
		if m.Pool.Problem != "" {
			return m, fmt.Errorf("machine %s was returned but needs attention: %s", m.Name, m.Pool.Problem)
		}
		if err := installcmd.NextPoll(ctx); err != nil {
			return m, err
		}
		m, err = c.Machine(ctx, m.ID)
	}
	return m, err
}

func showMembers(w io.Writer, all []types.Machine) {
	for _, m := range all {
		cli.Row(w, m.Name, cli.MemberText(m.Pool))
	}
}
