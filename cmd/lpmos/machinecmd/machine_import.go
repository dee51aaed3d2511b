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
	var netBox netBoxFlags
	cmd := &cobra.Command{Use: "import [FILE]", Short: "Declare or update machines from a host list or NetBox", Args: netBox.checkArgs,
		Long: "Imports a spreadsheet (.xlsx), CSV, YAML or JSON file, or the hosts in a dnsmasq, ISC dhcpd or Kea configuration. Use " +
			"- to read standard input. Importing the same list again has no effect.\n\n" +
			"Invalid rows are reported by line number, and the remaining rows are imported. The exit code is then 1.\n\n" +
			"Conflicts are checked against the final result, so one import can swap IP addresses or names. A row with an existing machine's MAC address " +
			"and a different name renames that machine. Confirm risky changes, such as renames and replaced IP or BMC addresses, at the prompt or with --yes.\n\n" +
			"With --netbox, the devices that match --filter are read from NetBox's API instead of a file. New machines from NetBox boot from " +
			"their local disk unless their status is planned, staged or inventory. Active ones are also protected. " +
			"Without a confirmation, devices with risky changes are left out, the others are imported, and the exit code is 5.\n\n" +
			"Hosts from a DHCP server configuration keep their hostname, domain, router and DNS options. Router and DNS options require the admin role. " +
			"Existing machines get these options only with --adopt. All DHCP options that will change are listed. " +
			"New machines from a DHCP server's file boot from their local disk.\n\n" +
			"Use --column to map a column to a field: " + strings.Join(hostlist.Fields, ", ") + " or label:KEY. Map a column to - to ignore it.\n\n" +
			"Admins can include a bmc_password column. The passwords are stored encrypted, but only for machines with a BMC address. For other machines, use lpmos bmc discover --passwords.",
		Example: `  # Preview the changes, then import a spreadsheet
  lpmos machine import rack7.xlsx --dry-run
  lpmos machine import rack7.xlsx
  # Adopt running servers without rebooting them
  lpmos machine import dhcpd.conf --adopt
  # Import unknown columns as labels
  lpmos machine import hosts.csv --unknown-as-labels
  # Map the columns of another tool's export
  lpmos machine import nodes.csv --column ADMIN_MAC=mac --column 'Asset no=label:asset'
  # Import servers from NetBox
  lpmos machine import --netbox https://netbox.example --token-file netbox.token --filter role=server`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			var source hostSource
			var err error
			if netBox.url != "" {
				o.SkipUnchanged = true
				source, err = netBox.fetch(cmd)
			} else {
				source, err = openHostList(cmd, args[0])
			}
			if err != nil {
				return err
			}
			defer func() { _ = source.list.Close() }()
			var list io.Reader = source.list
			if !o.Rename && !o.DryRun && !node.JSON && cli.IsTerminal(cmd.InOrStdin()) && cli.IsTerminal(cmd.OutOrStdout()) {
				list, err = confirmChanges(cmd, c, source, &o)
				if err != nil {
					return importError(source.name, err)
				}
			}
			result, err := c.ImportMachines(cmd.Context(), list, o)
			if err != nil {
				return importError(source.name, err)
			}
			source.annotate(&result)
			if len(result.UnknownColumns) > 0 && !o.UnknownAsLabels {
				cli.Row(cmd.ErrOrStderr(), "hint: ignored columns: "+strings.Join(result.UnknownColumns, ", ")+
					"; use --unknown-as-labels to import them as labels, or --column COLUMN=FIELD to map them to fields")
			}
			err = node.Print(cmd.OutOrStdout(), result, func(w io.Writer) { showHostImport(w, result, source.rowName()) })
			if o.DryRun && result.Added+result.Changed > 0 {
				node.OfferCommand(cmd, changeConfirmation(result)...)
			}
			if leftOut := countLeftOut(result); err == nil && leftOut > 0 {
				node.OfferWithFlag(cmd, "if NetBox is right, confirm the changes", "--yes")
				return &cli.ConflictError{Err: fmt.Errorf("%s with risky changes left out", plain.Count(leftOut, "device"))}
			}
			if err == nil && result.Refused > 0 {
				err = &cli.Hinted{Err: fmt.Errorf("%s: %s rejected", source.name, plain.Count(result.Refused, "row")), Hint: "fix the rejected rows and import the whole list again"}
			}
			return err
		})}
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, "show the changes without applying them")
	cmd.Flags().BoolVar(&o.UnknownAsLabels, "unknown-as-labels", false, "import unknown columns as labels")
	cmd.Flags().BoolVar(&o.Adopt, "adopt", false, "adopt machines that are already in use: protect them and boot them from local disk")
	cmd.Flags().StringArrayVar(&o.Columns, "column", nil, "map a column to a field, as `COLUMN=FIELD`; may be repeated")
	cmd.Flags().BoolVar(&o.Rename, "yes", false, "make risky changes without asking, such as renaming machines and replacing IP or BMC addresses")
	netBox.addTo(cmd)
	return cmd
}

func countLeftOut(result types.HostImport) (count int) {
	for _, r := range result.Rows {
		if r.Result == "refused" && isRisky(r) {
			count++
		}
	}
	return count
}

// hostSource is a host list and where it came from.
type hostSource struct {
	name   string
	list   io.ReadCloser
	netBox *hostlist.NetBoxList // nil for a file
}

func openHostList(cmd *cobra.Command, file string) (hostSource, error) {
	if file == "-" {
		// Hide Stat: the client would announce the whole size of a file that a shell has partly read.
		return hostSource{name: file, list: io.NopCloser(cmd.InOrStdin())}, nil
	}
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		return hostSource{}, &cli.UsageError{Err: fmt.Errorf("%s is a directory; specify a file", file)}
	}
	f, err := os.Open(file)
	if err != nil {
		return hostSource{}, fmt.Errorf("cannot read the host list: %w", err)
	}
	return hostSource{name: file, list: f}, nil
}

// importError points to --column if the node found columns in a list that it refused, and has not done so itself.
func importError(file string, err error) error {
	err = fmt.Errorf("cannot import %s: %w", file, err)
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok || len(refusal.Columns) == 0 || refusal.Reason != "" {
		return err
	}
	return &cli.Hinted{Err: err, Hint: "use --column COLUMN=FIELD to map a column to a field, as in --column ADMIN_MAC=mac"}
}

// showHostImport prints refused rows last, where a long list does not scroll them away.
func showHostImport(w io.Writer, result types.HostImport, rowName string) {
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
		if result.DryRun && isRisky(r) {
			detail += "; RISKY: " + strings.Join(r.Cautions, "; ")
		}
		cli.Row(w, fmt.Sprintf("%s %d", rowName, r.Line), r.Name, r.Result, detail)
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
	cmd := &cobra.Command{Use: "export [FILTER…]", Short: "Print machines as a host list, a hosts file or DNS records",
		Long: "Prints machines as a host list, a hosts file or DNS records. For a dynamic Ansible inventory, use lpmos inventory.\n\n" +
			"--format ansible prints the same as lpmos inventory --list.",
		Args:    cobra.ArbitraryArgs,
		Example: "  lpmos machine export > hosts.csv\n  lpmos machine export --format zone --domain example.org rack=r7",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
			o.Select, err = filterOfArguments(cmd.Context(), c, args, o.Select)
			if err != nil {
				return err
			}
			if node.JSON {
				if cmd.Flags().Changed("format") && o.Format != "json" {
					return &cli.UsageError{Err: errors.New("specify --format or --json, not both")}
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
	cmd.Flags().StringVar(&o.Format, "format", "csv", "output format: csv, yaml, json, dnsmasq, isc, kea, hosts, zone, ptr, ansible-yaml or hardware")
	cmd.Flags().StringVar(&o.Domain, "domain", "", "DNS domain for the hosts, zone and ptr formats")
	confirm.SelectFlag(cmd, &o.Select)
	return cmd
}
