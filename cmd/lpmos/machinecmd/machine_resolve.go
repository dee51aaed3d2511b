package machinecmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// WarningKinds are what machine resolve answers.
var WarningKinds = []string{"id-conflict", "hold", "fast-boot", "hardware", "storage", "missing-disks"}

// warning is something about a machine that a person can answer.
type warning struct {
	kind, text string
	effect     string // of the answer, as in "let it netboot again"
	answer     answer
}

// answer gets the machine as it was shown, so that the node can refuse to accept anything else.
type answer func(*cobra.Command, *cli.Node, *client.Client, types.Machine) error

// warningsOf lists what is unanswered. same chooses the answer to an id conflict.
func warningsOf(m types.Machine, same bool) (all []warning) {
	if m.IDConflict != "" {
		effect := "treat them as two machines (--same says that they are one)"
		if same {
			effect = "treat them as one machine, and store its new ids"
		}
		all = append(all, warning{"id-conflict", m.IDConflict, effect, settleAs(same)})
	}
	if m.Held != nil {
		all = append(all, warning{"hold", m.Held.Reason, "let it netboot again", releaseHold})
	} else if m.HungModel != "" { // the same request answers both, the hold first
		all = append(all, warning{"fast-boot", "a fast boot has hung on it", "allow fast boots on " + m.HungModel + " again", releaseHold})
	}
	if len(unaccepted(m)) > 0 {
		all = append(all, warning{"hardware", strings.Join(unaccepted(m), "; "), "accept the machine as it is", acceptHardware})
	}
	if m.Storage != nil && len(m.Storage.Faults) > 0 {
		all = append(all, warning{"storage", strings.Join(m.Storage.Faults, "; "), "accept that this is meant", acceptStorage})
	}
	if len(m.MissingDisks) > 0 {
		all = append(all, warning{"missing-disks", m.Verdict.Unsettled, "record that you know where the data is", acceptMissingDisks})
	}
	return all
}

// unaccepted lists what is bad or not as expected.
func unaccepted(m types.Machine) []string {
	if m.Checkup == nil || m.Checkup.Accepted != nil {
		return m.Verdict.Concerns
	}
	return slices.Concat(m.Checkup.Unmet, m.Verdict.Concerns)
}

func machineResolve(node *cli.Node) *cobra.Command {
	var same, cancel bool
	cmd := &cobra.Command{Use: "resolve MACHINE [WARNING]", Short: "Show a machine's warning, and answer it",
		Long: "Shows the warning that a machine has, and answers it. At a terminal you are asked first, unless you name the warning. If " +
			"there are several, none is answered until you name one:\n\n" +
			"  id-conflict    other hardware reports some of its identifiers: they are two machines or, with --same, one with parts replaced\n" +
			"  hold           its agent never reported: it may netboot again\n" +
			"  fast-boot      one has hung on it: its model may have fast boots again\n" +
			"  hardware       it is bad or not as expected: it is accepted as it is, but disk rules still pass over bad disks\n" +
			"  storage        an array or mount is missing: that is meant. A lost disk cannot be accepted\n" +
			"  missing-disks  disks have left it with data: you know where they are\n\n" +
			"An answer covers only what is wrong now. A script should name the warning that it means. The exit code is 5 if " +
			"there is no such warning, or if there are several.",
		Example: `  lpmos machine resolve web-17
  # It is the same machine with a new mainboard
  lpmos machine resolve web-01 --same
  # Accept its hardware and nothing else, and take that back
  lpmos machine resolve web-17 hardware
  lpmos machine resolve web-17 --cancel`,
		Args: func(_ *cobra.Command, args []string) error {
			_, err := namedWarning(args, same, cancel)
			return err
		},
		RunE: node.WithMachine(func(cmd *cobra.Command, c *client.Client, id string) error {
			if cancel {
				return endAcceptance(cmd, node, c, id)
			}
			m, err := c.Machine(cmd.Context(), id)
			if err != nil {
				return err
			}
			kind, _ := namedWarning(cmd.Flags().Args(), same, cancel) // Args has checked it
			chosen, err := chooseWarning(cmd, m, kind, same)
			if err != nil {
				return err
			}
			return chosen.answer(cmd, node, c, m)
		})}
	cmd.Flags().BoolVar(&same, "same", false, "for an id conflict: it is one machine with parts replaced, so store its new ids")
	cmd.Flags().BoolVar(&cancel, "cancel", false, "take back that its hardware was accepted")
	return cmd
}

// namedWarning returns the kind that the command line is about, or "" if it does not say.
func namedWarning(args []string, same, cancel bool) (string, error) {
	if len(args) == 0 {
		return "", &cli.UsageError{Err: errors.New("give a machine's id, name, MAC or serial")}
	}
	kinds := slices.Clone(args[1:])
	if same {
		kinds = append(kinds, "id-conflict")
	}
	if cancel {
		kinds = append(kinds, "hardware")
	}
	kinds = slices.Compact(kinds)
	switch {
	case len(kinds) == 0:
		return "", nil
	case !slices.Contains(WarningKinds, kinds[0]):
		return "", &cli.UsageError{Err: fmt.Errorf("a warning is %s, not %q", cli.Alternatives(WarningKinds), kinds[0])}
	case len(kinds) > 1:
		return "", &cli.UsageError{Err: errors.New("answer one warning at a time; --same is for id-conflict, and --cancel for hardware")}
	}
	return kinds[0], nil
}

// chooseWarning shows the warnings of a kind, or all, and succeeds only if that leaves no doubt.
func chooseWarning(cmd *cobra.Command, m types.Machine, kind string, same bool) (warning, error) {
	name := cli.ShellQuoted(cmd.Flags().Arg(0))
	open := slices.DeleteFunc(warningsOf(m, same), func(w warning) bool { return kind != "" && w.kind != kind })
	err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) {
		for _, one := range open {
			cli.Row(w, one.kind, one.text)
		}
	})
	switch {
	case err != nil:
		return warning{}, err
	case len(open) == 0:
		return warning{}, &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("machine %s has no %s to answer", name, cli.JoinWords(kind, "warning"))},
			Hint: "to see whether anything else needs attention: lpmos machine show " + name}
	case len(open) > 1:
		return warning{}, &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("machine %s has %d warnings; nothing was changed", name, len(open))},
			Hint: "name one, as in lpmos machine resolve " + name + " " + open[0].kind}
	case kind != "" || !cli.IsTerminal(cmd.InOrStdin()):
		return open[0], nil
	}
	typed, err := cli.PromptLine(cmd, "\nType yes to "+strings.Map(cli.Harmless, open[0].effect)+": ")
	if err == nil && typed != "yes" {
		err = errors.New("that is not yes; nothing was changed")
	}
	return open[0], err
}

func settleAs(same bool) answer {
	return func(cmd *cobra.Command, node *cli.Node, c *client.Client, m types.Machine) error {
		m, err := c.Settle(cmd.Context(), m.ID, same)
		if err != nil {
			return err
		}
		return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) { cli.Row(w, "settled", m.ID, m.Name, m.PhaseText) })
	}
}

func releaseHold(cmd *cobra.Command, node *cli.Node, c *client.Client, m types.Machine) error {
	m, err := c.Release(cmd.Context(), m.ID)
	if err != nil {
		return err
	}
	return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) { cli.Row(w, "released", m.ID, m.Name) })
}
