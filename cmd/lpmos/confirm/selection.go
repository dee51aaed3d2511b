package confirm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/namerange"
)

const FilterHelp = `A filter is a list of terms. A machine must match every term:

  role=worker   a label or field has this value
  rack=r1,r2    a label or field has either value
  name=web-*    * matches any text
  name=n[01-09] a range of names
  disk:S4EV     a field contains this text
  web           this text appears anywhere
  -rack=r7      excludes machines that match the term
  state=failed  also declared, discovered, waiting, installing, installed, degraded and more
  is:protected  also is:stalled, is:unseen, is:out-of-service and needs:attention
  is:drifted    differs from its preset; also is:old-image, is:encrypted and is:booted
  is:free       also is:held, is:returning, pool=lab and holder=anna
  power=off     also power=on and power=unknown
  memory>128G   also cores>=32, disks=4, nvme=2x960G, links=2x25G, health:bad, switch=leaf-7`

func SelectFlag(cmd *cobra.Command, filter *string) {
	cmd.Flags().StringVar(filter, "select", "", "select machines by `filter`, such as 'role=worker rack=r7'")
}

// Matching lists the machines that a filter selects, and fails if there are none.
func Matching(cmd *cobra.Command, c *client.Client, filter string) ([]types.Machine, error) {
	if _, err := cli.Selection(nil, filter); err != nil {
		return nil, err
	}
	all, err := c.SelectMachines(cmd.Context(), filter)
	if err == nil && len(all) == 0 {
		err = NoMatch(cmd.Context(), c, filter)
	}
	return all, err
}

// NamedOrMatching lists the machines that are named or, without names, those that a filter selects.
func NamedOrMatching(cmd *cobra.Command, c *client.Client, names []string, filter string) ([]types.Machine, error) {
	if _, err := cli.Selection(names, filter); err != nil {
		return nil, err
	}
	if len(names) > 0 {
		return cli.NamedMachines(cmd.Context(), c, names)
	}
	return Matching(cmd, c, filter)
}

// NoMatch is the error for a filter that selects nothing.
func NoMatch(ctx context.Context, c *client.Client, filter string) error {
	return &cli.Hinted{Err: cli.NotFound("no machine matches %q", filter), Hint: WhyNoMatch(ctx, c, filter)}
}

// WithSelect lets a command for one machine or task take --select or a range instead, and one for a machine also
// several machines. If there is a question, such as "forget %s", the user has to confirm the number of machines.
func WithSelect(node *cli.Node, cmd *cobra.Command, question string) *cobra.Command {
	var filter string
	SelectFlag(cmd, &filter)
	if question != "" {
		ConfirmFlag(cmd, "selected machines")
	}
	takesMachines := strings.HasSuffix(cmd.Use, "MACHINE")
	if takesMachines {
		cmd.Use += "…"
	}
	cmd.Use += "|--select FILTER"
	checkOne, runOne := cmd.Args, cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case !cmd.Flags().Changed("select") && takesMachines && len(args) > 1:
			return nil
		case !cmd.Flags().Changed("select"):
			return checkOne(cmd, args)
		case len(args) > 0:
			return &cli.UsageError{Err: fmt.Errorf("specify %q or --select, not both; quote a filter that has multiple terms", args[0])}
		}
		return nil
	}
	runMany := node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		all, err := NamedOrMatching(cmd, c, args, filter)
		if err == nil && cmd.Name() == "forget" && filter != "" {
			all, err = PreviewSelection(cmd, c, "forget", all)
		}
		if err != nil {
			return err
		}
		if cmd.Name() == "cancel" {
			return cancelSelection(node, cmd, c, all, question)
		}
		if question != "" {
			if err := confirmMachines(cmd, c, all, question); err != nil {
				return err
			}
		}
		// Send ids, so that a machine that begins to match while the user is reading is not touched.
		action := types.MachinesAction{Action: cmd.Name(), Selected: cmd.Name() == "forget" && filter != ""}
		action.Restart, _ = cmd.Flags().GetBool("restart") // false if the command has no such flag
		action.Machines = cli.MachineIDsOf(all)
		return ActOnMachines(node, cmd, c, action)
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		several := len(args) != 1
		if !several && namerange.Contains(args[0]) {
			err := node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
				several = cli.IsRange(cmd.Context(), c, args[0])
				return nil
			})(cmd, args)
			if err != nil {
				return err
			}
		}
		if several {
			return runMany(cmd, args)
		}
		return runOne(cmd, args)
	}
	return cmd
}

// confirmMachines lists the machines at stake, and has the user confirm their number.
func confirmMachines(cmd *cobra.Command, c *client.Client, all []types.Machine, question string) error {
	if err := cli.MachineTable(cmd.ErrOrStderr(), all); err != nil {
		return err
	}
	if cmd.Name() == "unprotect" {
		warnOfPendingErases(cmd, all)
	}
	if cmd.Name() == "forget" {
		WarnBeforeForgetting(cmd, c, cli.MachineIDsOf(all)...)
	}
	return ConfirmCount(cmd, len(all), fmt.Sprintf(question, plain.Count(len(all), "machine")))
}

func ConfirmFlag(cmd *cobra.Command, things string) {
	cmd.Flags().Int("confirm", 0, "skip the prompt if this value matches the `number` of "+things)
}

// ConfirmCount has the user give the number of things at stake, with --confirm or at the terminal.
// action reads like "erase 40 disks".
func ConfirmCount(cmd *cobra.Command, n int, action string) error {
	return ConfirmCountWith(cmd, "confirm", n, action)
}

// ConfirmCountWith is confirmCount for a command that takes the number in another flag.
func ConfirmCountWith(cmd *cobra.Command, flag string, n int, action string) error {
	return ConfirmCountOr(cmd, flag, n, action, "nothing was changed")
}

// ConfirmCountOr is ConfirmCountWith for a command that has already changed something. otherwise ends each error.
func ConfirmCountOr(cmd *cobra.Command, flag string, n int, action, otherwise string) error {
	want := strconv.Itoa(n)
	switch given := cmd.Flag(flag); {
	case given.Changed && given.Value.String() != want:
		return &cli.ConflictError{Err: fmt.Errorf("this would %s, but --%s is %s; %s", action, flag, given.Value, otherwise)}
	case given.Changed || n == 0:
		return nil
	case !cli.IsTerminal(cmd.InOrStdin()):
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("cannot prompt for confirmation: standard input is not a terminal; " + otherwise)}, Hint: "use --" + flag + " " + want + " to " + action}
	}
	answer, err := cli.PromptLine(cmd, "\nType "+want+" to "+action+": ")
	if err == nil && answer != want {
		err = fmt.Errorf("confirmation failed: expected %d; %s", n, otherwise)
	}
	return err
}

// ActOnMachines carries out an action, and reports its outcomes.
func ActOnMachines(n *cli.Node, cmd *cobra.Command, c *client.Client, action types.MachinesAction) error {
	if slices.Contains([]string{"retry", "scan", "boot"}, action.Action) {
		if err := reviewAction(cmd, c, &action); err != nil {
			return err
		}
	}
	outcomes, err := c.ActOnMachines(cmd.Context(), action)
	if err != nil {
		return err
	}
	if len(outcomes) == 0 {
		return NoMatch(cmd.Context(), c, action.Select)
	}
	err = ReportOutcomes(n, cmd, outcomes)
	if action.Action == "retry" {
		_, _ = fmt.Fprintln(cli.Notes(cmd), "hint: a task that had ended needs a new approval: lpmos batch approve MACHINE")
	}
	return err
}

// ReportOutcomes prints what happened to each machine, and fails if any was refused.
func ReportOutcomes(n *cli.Node, cmd *cobra.Command, outcomes []types.Outcome) error {
	err := n.Print(cmd.OutOrStdout(), outcomes, func(w io.Writer) {
		for _, o := range outcomes {
			result := o.Result
			if result == "changed" && cmd.Name() == "cancel" {
				result = "cancelled"
			}
			cli.Row(w, o.Name, result, OutcomeDetail(o))
		}
	})
	refused := 0
	for _, o := range outcomes {
		if o.Result == "refused" {
			refused++
		}
	}
	if err == nil && refused > 0 {
		err = fmt.Errorf("the request was rejected for %d of %s", refused, plain.Count(len(outcomes), "machine"))
	}
	return err
}

func OutcomeDetail(o types.Outcome) string {
	parts := slices.Clone(o.Changes)
	if len(o.Replaces) > 0 {
		parts = append(parts, "REPLACES "+strings.Join(o.Replaces, ", "))
	}
	for _, warning := range o.Warnings {
		parts = append(parts, "WARNING: "+warning)
	}
	if o.LeftOut != "" {
		parts = append(parts, "left out: "+o.LeftOut)
	}
	return cmp.Or(o.Problem, strings.Join(parts, "; "))
}

// WhyNoMatch says why a filter matches no machine. It is empty if some do, or if the node cannot tell.
func WhyNoMatch(ctx context.Context, c *client.Client, filter string) string {
	why, _ := c.WhyNoMachine(ctx, filter) // only a hint depends on it
	return strings.Map(cli.Harmless, why)
}
