// Package poolcmd has the commands that create machine pools, allocate machines from them, and release machines.
package poolcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

func PoolCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "pool", Short: "Manage pools of machines for self-service allocation",
		Long: "A pool is a set of machines that users and scripts can allocate temporarily. An admin creates the pool and approves its disks once. " +
			"Holders can then install and erase their own machines. Every machine is erased between allocations.\n\n" +
			"Use lpmos machine allocate to get a machine, and lpmos machine return to return it."}
	show := &cobra.Command{Use: "show NAME", Short: "Show a pool's free and allocated machines", Args: cli.Exactly(1, "a pool name"),
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			p, err := c.Pool(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), p, func(w io.Writer) { showPool(w, p) })
		})}
	remove := &cobra.Command{Use: "delete NAME", Short: "Delete a pool without changing its machines", Args: cli.Exactly(1, "a pool name"),
		Example: "  lpmos pool delete lab", RunE: node.Act("deleted", (*client.Client).DeletePool)}
	cmd.AddCommand(cli.ListCommand(node, "List pools", (*client.Client).Pools, showPools), show, poolAdd(node), poolSet(node), poolApprove(node), remove)
	return cmd
}

// poolFlags are those of pool add and pool set.
type poolFlags struct {
	filter, erase string
	longest       cli.Span
}

func (f *poolFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.filter, "select", "", "add the machines that currently match this `filter`, unless they are protected or out of service")
	cmd.Flags().StringVar(&f.erase, "method", "", "erase `method` used between allocations: clear (default) or purge")
	cmd.Flags().Var(&f.longest, "longest", "maximum allocation `time`, such as 14d; 0 for no limit")
}

// save applies the flags to a pool, and stores it under the client's precondition.
func (f *poolFlags) save(cmd *cobra.Command, node *cli.Node, c *client.Client, name string, change types.PoolChange) error {
	if f.longest.Duration%time.Hour != 0 {
		return &cli.UsageError{Err: errors.New("--longest must be in whole hours or days, such as 8h or 14d")}
	}
	if cmd.Flags().Changed("longest") {
		change.LongestHours = int(f.longest.Hours())
	}
	change.Erase = cmp.Or(wire.EraseMethod(f.erase), change.Erase)
	if cmd.Flags().Changed("select") {
		matching, err := confirm.Matching(cmd, c, f.filter)
		if err != nil {
			return err
		}
		isIncluded := func(m types.Machine) bool {
			return slices.Contains(change.Machines, m.ID) || slices.Contains(change.Machines, m.Name)
		}
		added, err := confirm.PreviewSelection(cmd, c, shared.ActionAddToPool, slices.DeleteFunc(matching, isIncluded))
		_, areAllLeftOut := errors.AsType[*cli.ConflictError](err)
		if err != nil && (!areAllLeftOut || len(change.Machines) == 0) {
			return err
		}
		change.Selected = cli.MachineIDsOf(added)
	}
	p, err := c.PutPool(cmd.Context(), name, change)
	if err != nil {
		return err
	}
	err = printCounts(cmd, node, p)
	if slices.ContainsFunc(p.Machines, isUnapproved) {
		cli.Row(cmd.ErrOrStderr(), "hint: new machines can be allocated after you approve their disks: lpmos pool approve "+p.Name)
	}
	return err
}

func isUnapproved(m types.PoolMachine) bool { return m.Unapproved }

func poolAdd(node *cli.Node) *cobra.Command {
	var flags poolFlags
	cmd := &cobra.Command{Use: "add NAME MACHINE…|--select FILTER", Short: "Create a pool of machines",
		Long: "Creates a pool without erasing anything. Its machines can be allocated after you run lpmos pool approve.\n\n" +
			"The filter is evaluated once. Machines that match later are not added.",
		Example: `  lpmos pool add lab lab-01 lab-02 lab-03
  # A whole rack, for two weeks at a time
  lpmos pool add lab --select rack=r7 --longest 14d`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if len(args) == 0 || len(args) == 1 && flags.filter == "" {
				return &cli.UsageError{Err: errors.New("specify a pool name, followed by machines or --select")}
			}
			_, err := c.Pool(cmd.Context(), args[0]) // first, or the error could be about the machines that it already has
			if err == nil {
				return &cli.ConflictError{Err: fmt.Errorf("pool %s already exists; to change it, use lpmos pool set", args[0])}
			}
			if client.StatusOf(err) != http.StatusNotFound {
				return err
			}
			return flags.save(cmd, node, c.IfAbsent(), args[0], types.PoolChange{Machines: args[1:]})
		})}
	flags.add(cmd)
	return cmd
}

// rejoinRanges undoes the splitting of a flag's value at the commas of a range such as node[01,04].
func rejoinRanges(items []string) []string {
	words := []string{}
	for _, item := range items {
		last := len(words) - 1
		if last >= 0 && strings.Count(words[last], "[") > strings.Count(words[last], "]") {
			words[last] += "," + item
		} else {
			words = append(words, item)
		}
	}
	return words
}

func poolSet(node *cli.Node) *cobra.Command {
	var flags poolFlags
	var joining, leaving []string
	cmd := &cobra.Command{Use: "set NAME", Short: "Change a pool's machines or settings", Args: cli.Exactly(1, "a pool name"),
		Example: `  lpmos pool set lab --add lab-04 --remove lab-01
  lpmos pool set lab --method purge`,
		RunE: node.WithRetries(func(cmd *cobra.Command, c *client.Client, args []string) error {
			p, err := c.Pool(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			removed, err := cli.NamedMachines(cmd.Context(), c, rejoinRanges(leaving))
			if err != nil {
				return err
			}
			for _, m := range removed {
				if m.Pool == nil || m.Pool.Pool != p.Name {
					return cli.NotFound("machine %s is not in pool %s", m.Name, p.Name)
				}
				p.Machines = slices.DeleteFunc(p.Machines, func(member types.PoolMachine) bool { return member.ID == m.ID })
			}
			change := types.PoolChange{Erase: p.Erase, LongestHours: p.LongestHours, Machines: rejoinRanges(joining)}
			for _, m := range p.Machines {
				change.Machines = append(change.Machines, m.ID)
			}
			return flags.save(cmd, node, c.IfVersion(p.Version), p.Name, change)
		})}
	cmd.Flags().StringSliceVar(&joining, "add", nil, "`machines` to add to the pool")
	cmd.Flags().StringSliceVar(&leaving, "remove", nil, "`machines` to remove from the pool")
	flags.add(cmd)
	return cmd
}

func printCounts(cmd *cobra.Command, node *cli.Node, p types.MachinePool) error {
	return node.Print(cmd.OutOrStdout(), p, func(w io.Writer) { showPools(w, []types.MachinePool{p}) })
}

func showPools(w io.Writer, all []types.MachinePool) {
	cli.Header(w, "NAME", "FREE", "HELD", "RETURNING", "UNAVAILABLE", "METHOD", "MAX DURATION")
	for _, p := range all {
		longest := cli.Span{Duration: time.Duration(p.LongestHours) * time.Hour}
		cli.Row(w, p.Name, p.Count(types.MemberFree), p.Count(types.MemberHeld), p.Count(types.MemberReturning), p.Count(types.MemberUnavailable), p.Erase, longest.String())
	}
}

func showPool(w io.Writer, p types.MachinePool) {
	cli.Header(w, "MACHINE", "STATE", "HOLDER", "SINCE", "UNTIL", "DETAIL")
	for _, m := range p.Machines {
		if a := m.Held(); a != nil {
			cli.Row(w, m.Name, m.State, a.Holder.String(), cli.When(a.Since), untilText(a), a.Purpose)
		} else {
			cli.Row(w, m.Name, m.State, "", "", "", m.Problem)
		}
	}
}
