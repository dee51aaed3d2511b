package machinecmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/hostlist"
)

func machineImport(node *cli.Node) *cobra.Command {
	var o client.ImportOptions
	var yes bool
	cmd := &cobra.Command{Use: "import FILE", Short: "Declare or update machines from a host list", Args: cli.Exactly(1, "a host list, or - for standard input"),
		Long: "Reads a spreadsheet (.xlsx), CSV, YAML or JSON, or the hosts in a configuration of dnsmasq, ISC dhcpd or Kea. A FILE of " +
			"- is standard input. Importing the same list again changes nothing.\n\n" +
			"A bad row is reported with its line and does not stop the others. The exit code is then 1.\n\n" +
			"The list is judged by its end state, so it can swap or shift addresses and names. A row with the MAC of a known machine " +
			"and another name renames that machine; at a terminal you are asked first.\n\n" +
			"Hosts from a DHCP server's file keep their hostname, domain, router and DNS servers; the last two need an admin. " +
			"Machines that LPMOS already knows opt in with --adopt. Every option that will differ is listed.\n\n" +
			"--column says what a column holds: " + strings.Join(hostlist.Fields, ", ") + " or label:KEY. With - it is left out.\n\n" +
			"An admin's list may have a column bmc_password. The passwords are stored encrypted; delete the file afterwards.",
		Example: `  # See what a spreadsheet would change, and then import it
  lpmos machine import rack7.xlsx --dry-run
  lpmos machine import rack7.xlsx
  # Take over servers that run already, without restarting them
  lpmos machine import dhcpd.conf --adopt
  # Keep columns that LPMOS does not know as labels
  lpmos machine import hosts.csv --unknown-as-labels
  # Say what the columns of another tool's table hold
  lpmos machine import nodes.csv --column ADMIN_MAC=mac --column 'Asset no=label:asset'`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			// Hide Stat: the client would announce the whole size of a file that a shell has partly read.
			var list io.Reader = io.NopCloser(cmd.InOrStdin())
			if args[0] != "-" {
				f, err := os.Open(args[0])
				if err != nil {
					return fmt.Errorf("read the host list: %w", err)
				}
				defer func() { _ = f.Close() }()
				if info, err := f.Stat(); err == nil && info.IsDir() {
					return &cli.UsageError{Err: fmt.Errorf("%s is a directory; give a file", args[0])}
				}
				list = f
			}
			if !yes && !o.DryRun && !node.JSON && cli.IsTerminal(cmd.InOrStdin()) && cli.IsTerminal(cmd.OutOrStdout()) {
				var err error
				list, err = confirmRenames(cmd, c, list, o)
				if err != nil {
					return importError(args[0], err)
				}
			}
			result, err := c.ImportMachines(cmd.Context(), list, o)
			if err != nil {
				return importError(args[0], err)
			}
			if o.Adopt && !result.Adopts {
				return &cli.Hinted{Err: errors.New("the node is too old for --adopt: it has read the list, but protects none of its machines"), Hint: "upgrade the node, and import the list again"}
			}
			if len(result.UnknownColumns) > 0 && !o.UnknownAsLabels {
				cli.Row(cmd.ErrOrStderr(), "hint: ignored columns: "+strings.Join(result.UnknownColumns, ", ")+
					"; --unknown-as-labels keeps them as labels, and --column THEIRS=ours reads one as a field")
			}
			err = node.Print(cmd.OutOrStdout(), result, func(w io.Writer) { showHostImport(w, result) })
			if o.DryRun && result.Added+result.Changed > 0 {
				node.OfferCommand(cmd, renameConfirmation(result)...)
			}
			if err == nil && result.Refused > 0 {
				err = &cli.Hinted{Err: fmt.Errorf("%s: %s refused", args[0], plain.Count(result.Refused, "row")), Hint: "correct the list and import all of it again"}
			}
			return err
		})}
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "show what would change, and change nothing")
	cmd.Flags().BoolVar(&o.UnknownAsLabels, "unknown-as-labels", false, "turn unknown columns into labels")
	cmd.Flags().BoolVar(&o.Adopt, "adopt", false, "the machines run already: protect them, and have them boot their own disks")
	cmd.Flags().StringArrayVar(&o.Columns, "column", nil, "read a column as a field, as in `THEIRS=ours`; repeat it for more")
	cmd.Flags().BoolVar(&yes, "yes", false, "rename machines without asking")
	return cmd
}

// importError points to --column if the node found columns in a list that it refused, and has not done so itself.
func importError(file string, err error) error {
	err = fmt.Errorf("import %s: %w", file, err)
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok || len(refusal.Columns) == 0 || refusal.Reason != "" {
		return err
	}
	return &cli.Hinted{Err: err, Hint: "--column THEIRS=ours says what a column holds, as in --column ADMIN_MAC=mac"}
}

// showHostImport prints refused rows last, where a long list does not scroll them away.
func showHostImport(w io.Writer, result types.HostImport) {
	var taken, refused []types.HostRow
	for _, r := range result.Rows {
		if r.Result == "refused" {
			refused = append(refused, r)
		} else if r.Result != "unchanged" || len(r.Warnings) > 0 {
			taken = append(taken, r)
		}
	}
	for _, r := range append(taken, refused...) {
		detail := confirm.OutcomeDetail(r.Outcome)
		if r.Column != "" {
			detail = "column " + r.Column + ": " + detail
		}
		cli.Row(w, fmt.Sprintf("line %d", r.Line), r.Name, r.Result, detail)
	}
	showDHCPDifferences(w, result.DHCPDifferences)
	for _, warning := range result.Warnings {
		cli.Row(w, "WARNING: "+warning)
	}
	total := fmt.Sprintf("%d added, %d changed, %d unchanged, %d refused", result.Added, result.Changed, result.Unchanged, result.Refused)
	if result.DryRun {
		total += " (dry run: nothing was saved)"
	}
	cli.Row(w, total)
}

func showDHCPDifferences(w io.Writer, differences []types.DHCPDifference) {
	for _, d := range differences {
		option, hosts := d.Option, strings.Join(d.Examples, ", ")
		if d.Code != 0 && !strings.HasPrefix(option, "option.") {
			option += fmt.Sprintf(" (%d)", d.Code)
		}
		if d.Hosts > len(d.Examples) {
			hosts += fmt.Sprintf(" and %d more", d.Hosts-len(d.Examples))
		}
		change := fmt.Sprintf("changes from %s to %s", d.Old, d.New)
		if d.New == "" {
			change = "= " + d.Old + " will not be served"
		} else if d.Old == "" {
			change = "= " + d.New + " is new"
		}
		cli.Row(w, fmt.Sprintf("WARNING: DHCP %s %s for %s; %s", option, change, hosts, d.Fix))
	}
}

func machineExport(node *cli.Node) *cobra.Command {
	var o client.ExportOptions
	cmd := &cobra.Command{Use: "export [FILTER…]", Short: "Print machines as a host list, a hosts file or DNS records", Args: cobra.ArbitraryArgs,
		Example: "  lpmos machine export > hosts.csv\n  lpmos machine export --format zone --domain example.org rack=r7",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			o.Select = cli.JoinWords(append(args, o.Select)...)
			if node.JSON {
				if cmd.Flags().Changed("format") && o.Format != "json" {
					return &cli.UsageError{Err: errors.New("give --format or --json, not both")}
				}
				o.Format = "json"
			}
			list, err := c.ExportMachines(cmd.Context(), o)
			if err != nil {
				return err
			}
			if o.Select != "" {
				if why := confirm.WhyNoMatch(cmd.Context(), c, o.Select); why != "" {
					cli.Row(cmd.ErrOrStderr(), "hint: "+why)
				}
			}
			_, err = cmd.OutOrStdout().Write(list)
			return err
		})}
	cmd.Flags().StringVar(&o.Format, "format", "csv", "csv, yaml, json, dnsmasq, isc, kea, hosts, zone, ansible-yaml (an inventory file) or ansible (a script's output)")
	cmd.Flags().StringVar(&o.Domain, "domain", "", "the machines' DNS domain, for hosts and zone")
	confirm.SelectFlag(cmd, &o.Select)
	return cmd
}
