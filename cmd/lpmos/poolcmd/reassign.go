package poolcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	disksPassOn = "Nothing is erased: disks and OS accounts stay unchanged. " +
		"The new holder can read all data, and anyone who could log in before still can."
	settingsEnd = "The previous holder's stored settings (user data, network files and SSH keys) are deleted, " +
		"and pending tasks and boot requests are canceled."
)

type reassignFlags struct {
	types.Reassignment
	filter string
	dryRun bool
}

func MachineReassign(node *cli.Node) *cobra.Command {
	var f reassignFlags
	cmd := &cobra.Command{Use: "reassign MACHINE…|--select FILTER", Short: "Reassign pool machines to a holder without erasing them",
		Long: "Lets an admin change a machine's holder, for example after a restore. The machine can be allocated, free or being returned.\n\n" +
			disksPassOn + " " + settingsEnd,
		Example: `  lpmos machine reassign lab-01 --user anna --for 'load tests' --until 7d
  # To the API token ci, in a script
  lpmos machine reassign lab-01 --group ci --for builds --confirm 1`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error { return f.run(cmd, node, c, args) })}
	cmd.Flags().StringVar(&f.User, "user", "", "`name` of the user to assign the machines to")
	cmd.Flags().StringVar(&f.Group, "group", "", "`name` of the group or API token to assign the machines to")
	cmd.Flags().StringVar(&f.Purpose, "for", "", "`purpose` of the allocation, visible to other users")
	cmd.Flags().String("until", "", untilHelp)
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "show the plan for each machine without making changes")
	confirm.SelectFlag(cmd, &f.filter)
	confirm.ConfirmFlag(cmd, "machines")
	return cmd
}

func (f *reassignFlags) run(cmd *cobra.Command, node *cli.Node, c *client.Client, names []string) (err error) {
	if (f.User == "") == (f.Group == "") {
		return &cli.UsageError{Err: errors.New("specify the new holder with either --user or --group (for a group or API token)")}
	}
	if strings.TrimSpace(f.Purpose) == "" {
		return &cli.UsageError{Err: errors.New("specify the purpose of the allocation with --for")}
	}
	f.AllocationEnd, err = endIn(cmd)
	if err != nil {
		return err
	}
	all, err := members(cmd, c, names, f.filter)
	if err != nil {
		return err
	}
	expiries, err := f.expiriesByPool(cmd.Context(), c)
	if err != nil {
		return err
	}
	review := func(w io.Writer) { f.show(w, all, expiries) }
	if f.dryRun {
		node.OfferCommand(cmd, "--confirm", strconv.Itoa(len(all)))
		return node.Print(cmd.OutOrStdout(), all, review)
	}
	if err := cli.Table(cmd.ErrOrStderr(), review); err != nil {
		return err
	}
	action := fmt.Sprintf("reassign %s to %s without erasing", plain.Count(len(all), "machine"), f.holder())
	if err := confirm.ConfirmCount(cmd, len(all), action); err != nil {
		return err
	}
	changed, err := each(all, func(m types.Machine) (types.Machine, error) { return c.Reassign(cmd.Context(), m.ID, f.Reassignment) })
	if len(changed) == 0 {
		return err
	}
	for _, m := range changed {
		if m.Pool != nil && m.Pool.Unapproved {
			cli.Row(cmd.ErrOrStderr(), "hint: to allow the holder to install "+m.Name+", run lpmos pool approve "+m.Pool.Pool)
		}
	}
	return cmp.Or(node.Print(cmd.OutOrStdout(), changed, func(w io.Writer) { showMembers(w, changed) }), err)
}

func (f *reassignFlags) holder() string { return cmp.Or(f.User, "group "+f.Group) }

// expiriesByPool says when the new allocations would expire, so that the review hides no timer.
func (f *reassignFlags) expiriesByPool(ctx context.Context, c *client.Client) (map[string]time.Time, error) {
	pools, err := c.Pools(ctx)
	expiries := map[string]time.Time{}
	for _, p := range pools {
		longest := types.AllocationEnd{Seconds: p.LongestHours * 3600}
		expiries[p.Name] = expiryOf(cmp.Or(f.AllocationEnd, longest))
	}
	return expiries, err
}

func (f *reassignFlags) show(w io.Writer, all []types.Machine, expiries map[string]time.Time) {
	cli.Header(w, "MACHINE", "NEW HOLDER", "EXPIRES", "NOW")
	for _, m := range all {
		cli.Row(w, m.Name, f.holder(), expiryText(expiries[m.Pool.Pool]), cli.MemberText(m.Pool))
	}
	cli.Row(w)
	cli.Row(w, disksPassOn)
	cli.Row(w, settingsEnd)
}
