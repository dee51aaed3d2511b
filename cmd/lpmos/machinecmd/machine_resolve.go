package machinecmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// WarningKinds are what machine resolve answers.
var WarningKinds = []string{"id-conflict", "hold", "fast-boot", "hardware", "storage", "missing-disks", "user-data", "silence", "power"}

// warning is a warning about a machine that a user can resolve.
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
		effect := "treat them as two machines (use --same if they are the same machine)"
		if same {
			effect = "treat them as one machine and save the new IDs"
		}
		all = append(all, warning{"id-conflict", m.IDConflict, effect, settleAs(same)})
	}
	if m.Held != nil {
		all = append(all, warning{"hold", m.Held.Reason, "allow the machine to PXE boot again", releaseHold})
	} else if m.HungModel != "" { // the same request answers both, the hold first
		all = append(all, warning{"fast-boot", "a fast boot hung on this machine", "allow fast boots on " + m.HungModel + " again", releaseHold})
	}
	if len(unaccepted(m)) > 0 {
		all = append(all, warning{"hardware", strings.Join(unaccepted(m), "; "), "accept the current hardware", acceptHardware})
	}
	if m.Storage != nil && len(m.Storage.Faults) > 0 {
		all = append(all, warning{"storage", strings.Join(m.Storage.Faults, "; "), "accept the missing array or mount", acceptStorage})
	}
	if len(m.MissingDisks) > 0 {
		all = append(all, warning{"missing-disks", m.Verdict.Unsettled, "confirm that the missing disks are accounted for", acceptMissingDisks})
	}
	if fleet.HasUserDataFailure(m.Installed) && m.FirstBootText != "" {
		all = append(all, warning{"user-data", m.FirstBootText, "accept the machine as it is", acceptUserData})
	}
	if m.Silent && m.Installed != nil {
		all = append(all, warning{"silence", "the installed OS does not report to LPMOS, or answers from another MAC", "accept that", acceptSilence})
	}
	if m.Power.FailedAction != "" {
		all = append(all, warning{"power", "the power " + m.Power.FailedAction + " request failed", "dismiss that request", dismissPowerFailure})
	}
	return all
}

func dismissPowerFailure(cmd *cobra.Command, node *cli.Node, c *client.Client, m types.Machine) error {
	m, err := c.DismissPowerFailure(cmd.Context(), m.ID)
	if err != nil {
		return err
	}
	return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) { cli.Row(w, "dismissed", m.Name, "failed power action") })
}

func acceptSilence(cmd *cobra.Command, node *cli.Node, c *client.Client, m types.Machine) error {
	m, err := c.AcceptSilence(cmd.Context(), m.ID, m.Installed.TaskID)
	if err != nil {
		return err
	}
	return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) { cli.Row(w, "accepted", m.Name, "missing reports") })
}

func acceptUserData(cmd *cobra.Command, node *cli.Node, c *client.Client, m types.Machine) error {
	m, err := c.AcceptUserData(cmd.Context(), m.ID, m.Installed.TaskID)
	if err != nil {
		return err
	}
	return node.Print(cmd.OutOrStdout(), m, func(w io.Writer) { cli.Row(w, "accepted", m.Name, "failed user data") })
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
	var filter string
	cmd := &cobra.Command{Use: "resolve MACHINE…|--select FILTER [WARNING]", Short: "Show and resolve a machine's warning",
		Long: "Shows and resolves a machine's warning. In a terminal, you are prompted first unless you specify WARNING. If " +
			"the machine has multiple warnings, you must specify which to resolve:\n\n" +
			"  id-conflict    treat hardware with overlapping identifiers as two machines or, with --same, as one machine with replaced parts\n" +
			"  hold           allow PXE boot again after the agent failed to connect\n" +
			"  fast-boot      re-enable fast boot for this model after a hang\n" +
			"  hardware       accept failing or unexpected hardware; disk rules still skip failing disks\n" +
			"  storage        accept a missing array or mount; a lost disk cannot be accepted\n" +
			"  missing-disks  confirm that disks removed without being erased are accounted for\n" +
			"  user-data      accept a machine whose user data failed\n" +
			"  silence        accept a missing first-boot or disk report, user data that never ends, or answers from a bridge's MAC\n" +
			"  power          dismiss a failed power action, such as a reboot that was not carried out\n\n" +
			"Only user-data can be resolved for several machines or with --select. Machines whose user data did not fail are not changed.\n\n" +
			"Only current problems are resolved. In scripts, always specify WARNING. The exit code is 5 if " +
			"no warning matches, or if more than one matches.",
		Example: `  lpmos machine resolve web-17
  # Keep the same machine record after a motherboard replacement
  lpmos machine resolve web-01 --same
  # Accept only the hardware warning, then undo that
  lpmos machine resolve web-17 hardware
  lpmos machine resolve web-17 --cancel
  # Accept the failed user data of a whole rack
  lpmos machine resolve --select rack=r7 user-data`,
		Args: func(cmd *cobra.Command, args []string) error {
			if names, ok := userDataMachines(args); ok && !same && !cancel && (len(names) > 0 || cmd.Flags().Changed("select")) {
				return nil
			}
			if cmd.Flags().Changed("select") {
				return &cli.UsageError{Err: errors.New("with --select, specify user-data; other warnings are resolved for one machine at a time")}
			}
			_, err := namedWarning(args, same, cancel)
			return err
		},
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			names, isUserData := userDataMachines(args)
			if cmd.Flags().Changed("select") || (isUserData && cli.AreSeveral(cmd.Context(), c, names)) {
				return acceptUserDataOfSeveral(cmd, node, c, names, filter)
			}
			id, err := cli.MachineID(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			if cancel {
				return endAcceptance(cmd, node, c, id)
			}
			m, err := c.Machine(cmd.Context(), id)
			if err != nil {
				return err
			}
			kind, _ := namedWarning(args, same, cancel) // Args has checked it
			chosen, err := chooseWarning(cmd, m, kind, same)
			if err != nil {
				return err
			}
			return chosen.answer(cmd, node, c, m)
		})}
	confirm.SelectFlag(cmd, &filter)
	cmd.Flags().BoolVar(&same, "same", false, "resolve an ID conflict as the same machine with replaced parts, and save the new IDs")
	cmd.Flags().BoolVar(&cancel, "cancel", false, "undo accepting the machine's hardware")
	return cmd
}

// namedWarning returns the kind that the command line is about, or "" if it does not say.
func namedWarning(args []string, same, cancel bool) (string, error) {
	if len(args) == 0 {
		return "", &cli.UsageError{Err: errors.New("specify a machine ID, name, MAC address or serial number")}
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
		return "", &cli.UsageError{Err: fmt.Errorf("the warning must be %s, not %q; only user-data can be resolved for several machines", cli.Alternatives(WarningKinds), kinds[0])}
	case len(kinds) > 1:
		return "", &cli.UsageError{Err: errors.New("resolve one warning at a time; --same applies to id-conflict, and --cancel applies to hardware")}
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
		return warning{}, &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("machine %s has no %s to resolve", name, cli.JoinWords(kind, "warning"))},
			Hint: "to check for other problems, run lpmos machine show " + name}
	case len(open) > 1:
		return warning{}, &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("machine %s has %d warnings; nothing was changed", name, len(open))},
			Hint: "specify a warning, as in lpmos machine resolve " + name + " " + open[0].kind}
	case kind != "" || !cli.IsTerminal(cmd.InOrStdin()):
		return open[0], nil
	}
	typed, err := cli.PromptLine(cmd, "\nType yes to "+strings.Map(cli.Harmless, open[0].effect)+": ")
	if err == nil && typed != "yes" {
		err = errors.New("confirmation failed: expected yes; nothing was changed")
	}
	return open[0], err
}

func settleAs(same bool) answer {
	return func(cmd *cobra.Command, node *cli.Node, c *client.Client, m types.Machine) error {
		if same {
			cli.OptionalRows(cmd.ErrOrStderr(), "WARNING", m.SameMachineWarning)
		}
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
