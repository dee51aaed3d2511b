package poolcmd

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func MachineExtend(node *cli.Node) *cobra.Command {
	var filter string
	cmd := &cobra.Command{Use: "extend MACHINE…|--select FILTER", Short: "Change when an allocation expires",
		Long: "Changes when an allocation expires. Without --until, the allocation is extended to the pool's limit " +
			"and is never shortened. If --until is earlier than the current expiry, the command warns and, in a terminal, prompts for confirmation.\n\n" +
			"This command also reactivates an expiry that was suspended by a restore. An admin can extend an expired allocation until the erase starts.",
		Example: "  lpmos machine extend lab-01 --until 7d",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			end, err := endIn(cmd)
			if err != nil {
				return err
			}
			all, err := members(cmd, c, args, filter)
			if err != nil {
				return err
			}
			if err := confirmShortening(cmd, all, expiryOf(end)); err != nil {
				return err
			}
			changed, err := each(all, func(old types.Machine) (types.Machine, error) {
				m, err := c.Extend(cmd.Context(), old.ID, end)
				if err == nil {
					reportExtension(cmd.ErrOrStderr(), old, m, end)
				}
				return m, err
			})
			if len(changed) == 0 {
				return err
			}
			return cmp.Or(node.Print(cmd.OutOrStdout(), changed, func(w io.Writer) { showHeld(w, changed) }), err)
		})}
	confirm.SelectFlag(cmd, &filter)
	confirm.ConfirmFlag(cmd, "allocations to shorten")
	cmd.Flags().String("until", "", untilHelp)
	return cmd
}

// expiryOf is zero if the pool decides.
func expiryOf(end types.AllocationEnd) time.Time {
	if end.Seconds > 0 {
		return time.Now().Add(time.Duration(end.Seconds) * time.Second)
	}
	return end.Until
}

func expiryText(until time.Time) string {
	if until.IsZero() {
		return "never"
	}
	return cli.When(until)
}

// untilText is a cell of the column UNTIL.
func untilText(a *types.Allocation) string {
	if !a.SuspendedUntil.IsZero() {
		return "suspended"
	}
	return cli.When(a.Until)
}

func shortens(until time.Time, m types.Machine) bool {
	a := m.Pool.Held()
	return a != nil && a.SuspendedUntil.IsZero() && fleet.ExpiresSooner(until, a.Until)
}

func confirmShortening(cmd *cobra.Command, all []types.Machine, until time.Time) error {
	n := 0
	for _, m := range all {
		if !shortens(until, m) {
			continue
		}
		n++
		if confirm.IsInteractive(cmd) {
			cli.Row(cmd.ErrOrStderr(), fmt.Sprintf("%s would be erased earlier, at %s (current expiry: %s)",
				m.Name, cli.When(until), expiryText(m.Pool.Held().Until)))
		}
	}
	return confirm.IfInteractive(cmd, n, "SHORTEN "+plain.Count(n, "allocation"))
}

// reportExtension notes a result that the user may not expect.
func reportExtension(w io.Writer, old, m types.Machine, end types.AllocationEnd) {
	was, now := old.Pool.Held(), m.Pool.Held()
	switch {
	case now == nil:
	case was == nil:
		cli.Row(w, "note: the allocation of "+m.Name+" had expired; the pending erase is now canceled. Check that the machine is powered on")
	case shortens(now.Until, old):
		cli.Row(w, fmt.Sprintf("WARNING: this shortened the allocation of %s: it will be erased earlier, at %s (previous expiry: %s)",
			m.Name, cli.When(now.Until), expiryText(was.Until)))
	case !now.SuspendedUntil.IsZero():
		cli.Row(w, "note: the expiry of "+m.Name+" is still suspended; use --until to set a new expiry")
	case expiryOf(end).IsZero() && now.Until.Equal(was.Until):
		cli.Row(w, "note: the expiry of "+m.Name+" is unchanged because the pool does not allow a later expiry")
	}
}
