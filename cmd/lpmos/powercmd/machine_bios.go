package powercmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// biosOptions are the arguments and flags of "machine bios".
type biosOptions struct {
	node            *cli.Node
	machine, filter string
	patterns        []*regexp.Regexp
	settings        map[string]string

	restart, dryRun, skipMissing, eraseData bool
	timeout                                 time.Duration
}

// MachineBIOS is "machine bios".
func MachineBIOS(node *cli.Node) *cobra.Command {
	o := biosOptions{node: node}
	cmd := &cobra.Command{Use: "bios MACHINE|--select FILTER [PATTERN…|NAME=VALUE…]", Short: "Show, compare or change BIOS settings (admins only)",
		Long: "Reads BIOS settings from a Redfish BMC, under the vendor's own names. With --select or a range, shows only the settings " +
			"that differ between machines of the same model. A pattern such as pxe or 'Pxe*' limits the list.\n\n" +
			"NAME=VALUE changes a setting after a review. The change is pending until the next boot, and is reported as applied " +
			"only after it has been read back. Machines that already have the values are not changed or rebooted. " +
			"With --restart, the node reboots the machines and reads the values back, even if you interrupt the command. " +
			"Repeat the command to watch again.\n\n" +
			"The exit code is 1 if a machine was skipped or a BMC ignored a value.",
		Example: `  # Show the current, pending and allowed values
  lpmos machine bios web-1 'Pxe*'
  # Show what differs in a rack
  lpmos machine bios --select rack=r7
  # Change a setting, reboot, and read it back
  lpmos machine bios --select rack=r7 PxeDev1EnDis=Enabled --restart`,
		Args: func(cmd *cobra.Command, args []string) error {
			if err := o.parse(cmd, args); err != nil {
				return &cli.UsageError{Err: err}
			}
			return nil
		},
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			machines, err := o.machines(cmd, c)
			switch {
			case err != nil:
				return err
			case len(o.settings) > 0:
				return o.change(cmd, c, machines)
			case cmd.Flags().Changed("select") || cli.IsRange(cmd.Context(), c, o.machine):
				return o.compare(cmd, c, machines)
			}
			return o.show(cmd, c, machines[0])
		})}
	confirm.SelectFlag(cmd, &o.filter)
	confirm.ConfirmFlag(cmd, "machines to change, with or without those that already have the values")
	f := cmd.Flags()
	f.BoolVar(&o.restart, "restart", false, "reboot or power on the changed machines, and wait until the values are applied")
	f.BoolVar(&o.dryRun, "dry-run", false, "show the review without changing anything")
	f.BoolVar(&o.eraseData, "erase-data", false, "allow a change that loses data according to the BMC's warning")
	f.BoolVar(&o.skipMissing, "skip-missing", false, "for a mix of models: change each setting only on the machines that have it")
	f.DurationVar(&o.timeout, "timeout", 30*time.Minute, "with --restart: how long to wait for the values after each reboot")
	return cmd
}

func (o *biosOptions) parse(cmd *cobra.Command, args []string) error {
	if !cmd.Flags().Changed("select") {
		if len(args) == 0 || strings.Contains(args[0], "=") {
			return errors.New("specify a machine or --select FILTER")
		}
		o.machine = args[0]
		args = args[1:]
	}
	o.settings = map[string]string{}
	for _, arg := range args {
		name, value, isChange := strings.Cut(arg, "=")
		_, repeated := o.settings[name]
		switch {
		case !isChange:
			o.patterns = append(o.patterns, biosPattern(arg))
		case repeated:
			return fmt.Errorf("setting %q is specified twice", name)
		default:
			o.settings[name] = value
		}
	}
	if len(o.settings) > 0 && len(o.patterns) > 0 {
		return errors.New("write each change as NAME=VALUE, and quote values that contain spaces; for several machines, use --select")
	}
	for _, flag := range []string{"restart", "dry-run", "skip-missing", "erase-data", "confirm", "timeout"} {
		if len(o.settings) == 0 && cmd.Flags().Changed(flag) {
			return fmt.Errorf("--%s applies only to changes; specify NAME=VALUE", flag)
		}
	}
	if o.timeout <= 0 {
		return errors.New("--timeout must be positive")
	}
	return nil
}

// biosPattern ignores case. Without a star, it matches any part of a name.
func biosPattern(text string) *regexp.Regexp {
	pattern := regexp.QuoteMeta(strings.ToValidUTF8(text, "?"))
	if strings.Contains(text, "*") {
		pattern = "^" + strings.ReplaceAll(pattern, `\*`, ".*") + "$"
	}
	return regexp.MustCompile("(?i)" + pattern)
}

func (o *biosOptions) hides(name string) bool {
	return len(o.patterns) > 0 && !slices.ContainsFunc(o.patterns, func(p *regexp.Regexp) bool { return p.MatchString(name) })
}

func (o *biosOptions) machines(cmd *cobra.Command, c *client.Client) ([]types.Machine, error) {
	if cmd.Flags().Changed("select") {
		all, err := confirm.Matching(cmd, c, o.filter)
		slices.SortFunc(all, func(a, b types.Machine) int { return cmp.Compare(a.Name, b.Name) })
		return all, err
	}
	return cli.NamedMachines(cmd.Context(), c, []string{o.machine})
}

func (o *biosOptions) show(cmd *cobra.Command, c *client.Client, m types.Machine) error {
	b, err := c.BIOS(cmd.Context(), m.ID)
	if err != nil {
		return err
	}
	b.Settings = slices.DeleteFunc(b.Settings, func(s types.BIOSSetting) bool { return o.hides(s.Name) })
	if len(b.Settings) == 0 {
		return &cli.Hinted{Err: cli.NotFound("no BIOS setting of machine %s matches", m.Name),
			Hint: "omit the pattern to list all settings, or use --select to compare machines"}
	}
	return o.node.Print(cmd.OutOrStdout(), b, func(w io.Writer) {
		cli.Header(w, "SETTING", "VALUE", "PENDING", "ALLOWED")
		for _, s := range b.Settings {
			allowed := cmp.Or(strings.Join(s.Allowed, " | "), s.Range)
			if s.ReadOnly {
				allowed = cli.JoinWords(allowed, "(read-only)")
			}
			cli.Row(w, s.Name, s.Value, pendingText(s.Pending), allowed)
		}
	})
}

func pendingText(value *string) string {
	if value == nil {
		return ""
	}
	return cmp.Or(*value, "(empty)")
}

func (o *biosOptions) compare(cmd *cobra.Command, c *client.Client, machines []types.Machine) error {
	found, err := c.CompareBIOS(cmd.Context(), selectionOfMachines(machines))
	if err != nil {
		return err
	}
	for i, model := range found.Models {
		found.Models[i].Differences = slices.DeleteFunc(model.Differences, func(d types.BIOSDifference) bool { return o.hides(d.Name) })
	}
	return printComparison(cmd, o.node, found, len(machines), biosDifferenceTable)
}

func selectionOfMachines(machines []types.Machine) (selection types.Selection) {
	for _, m := range machines {
		selection.Machines = append(selection.Machines, m.ID)
	}
	return selection
}

type differenceTable func(io.Writer, []types.BIOSDifference)

func printComparison(cmd *cobra.Command, node *cli.Node, found types.BIOSComparison, selected int, table differenceTable) error {
	err := node.Print(cmd.OutOrStdout(), found, func(w io.Writer) {
		for _, model := range found.Models {
			showModelDifferences(w, model, table)
		}
		for _, failure := range found.Failed {
			printLine(w, "FAILED: "+failure.Problem)
		}
	})
	if err == nil && len(found.Failed) > 0 {
		return fmt.Errorf("failed to read %d of %s", len(found.Failed), plain.Count(selected, "machine"))
	}
	return err
}

func showModelDifferences(w io.Writer, model types.BIOSModel, table differenceTable) {
	title := cmp.Or(model.Model, "unknown model") + ": "
	switch {
	case len(model.Machines) == 1:
		printLine(w, title+"no other machine to compare "+model.Machines[0]+" with")
	case len(model.Differences) == 0:
		printLine(w, title+"no differences between "+plain.Count(len(model.Machines), "machine"))
	default:
		printLine(w, title+plain.Count(len(model.Machines), "machine"))
		table(w, model.Differences)
		printLine(w, "")
	}
}

func biosDifferenceTable(w io.Writer, differences []types.BIOSDifference) {
	cli.Header(w, "SETTING", "VALUE", "PENDING", "MACHINES")
	for _, d := range differences {
		if d.Missing {
			d.Value = "(no such setting)"
		}
		cli.Row(w, d.Name, d.Value, pendingText(d.Pending), strings.Join(d.Machines, ", "))
	}
}

// printLine ends the table above it.
func printLine(w io.Writer, text string) { _, _ = fmt.Fprintln(w, strings.Map(cli.Harmless, text)) }
