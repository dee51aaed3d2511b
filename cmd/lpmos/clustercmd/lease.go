package clustercmd

import (
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

func LeaseCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "lease", Short: "List, export and release DHCP leases"}
	var all bool
	list := &cobra.Command{Use: "list", Short: "List DHCP leases and reservations", Args: cobra.NoArgs,
		Long: "Lists the IP addresses that are in use. Each node lists only its own leases; use --node to query another " +
			"node. The states are:\n\n" +
			"  kept      permanently assigned to a known machine, on every node\n" +
			"  lent      leased by this node to an unknown machine, until the time shown\n" +
			"  reserved  reserved for a machine in this node's configuration\n" +
			"  resting   temporarily unavailable, because another host used it or it was just released\n" +
			"  ended     expired (listed only with --all)\n\n" +
			"A machine whose lease expired gets the same address again, unless it was reassigned in the meantime.",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			leases, err := c.Leases(cmd.Context(), all)
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), leases, func(w io.Writer) {
				cli.Header(w, "ADDRESS", "STATE", "MAC", "MACHINE", "UNTIL", "NODE", "DETAIL")
				for _, l := range leases {
					cli.Row(w, l.Address, l.State, l.MAC, l.Machine, cli.When(l.Until), l.Node, l.Why)
				}
			})
		})}
	list.Flags().BoolVar(&all, "all", false, "include expired leases")
	cmd.AddCommand(list, leaseExport(node), leaseRelease(node))
	return cmd
}

func leaseExport(node *cli.Node) *cobra.Command {
	var format string
	cmd := &cobra.Command{Use: "export", Short: "Export leases and reservations in csv, dnsmasq or isc format", Args: cobra.NoArgs,
		Long: "Prints the addresses in use in one of these formats:\n\n" +
			"  csv      one line per address, with a header\n" +
			"  dnsmasq  a file for dnsmasq's dhcp-hostsfile: MAC,ADDRESS,NAME\n" +
			"  isc      host declarations for dhcpd.conf\n\n" +
			"The dnsmasq and isc formats include kept, reserved and lent addresses with a known MAC address. A NIC that is moving to " +
			"another IP address is listed only with its new address.",
		Example: `  lpmos lease export --format dnsmasq > hosts.dhcp`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			write, ok := LeaseFormats[format]
			if !ok {
				return &cli.UsageError{Err: fmt.Errorf("unknown format %q; use csv, dnsmasq or isc", format)}
			}
			leases, err := c.Leases(cmd.Context(), false)
			if err != nil {
				return err
			}
			if node.JSON && !cmd.Flags().Changed("format") {
				return cli.PrintJSON(cmd.OutOrStdout(), leases)
			}
			return write(cmd.OutOrStdout(), leases)
		})}
	cmd.Flags().StringVar(&format, "format", "csv", "output format: csv, dnsmasq or isc")
	return cmd
}

var LeaseFormats = map[string]func(io.Writer, []types.Lease) error{"csv": leasesCSV, "dnsmasq": leasesDnsmasq, "isc": leasesISC}

func leasesCSV(w io.Writer, leases []types.Lease) error {
	out := csv.NewWriter(w)
	lines := [][]string{{"address", "state", "mac", "machine", "until", "node"}}
	for _, l := range leases {
		until := ""
		if !l.Until.IsZero() {
			until = l.Until.UTC().Format(time.RFC3339)
		}
		lines = append(lines, []string{l.Address, l.State, l.MAC, l.Machine, until, l.Node})
	}
	return out.WriteAll(lines) // which flushes
}

func leasesDnsmasq(w io.Writer, leases []types.Lease) error {
	for _, l := range held(leases) {
		line := l.MAC + "," + l.Address
		if name := hostName(l.Machine); name != "" {
			line += "," + name
		}
		if _, err := fmt.Fprintln(w, line); err != nil {
			return err
		}
	}
	return nil
}

func leasesISC(w io.Writer, leases []types.Lease) error {
	for _, l := range held(leases) {
		// The MAC makes it unique: machines can share a name and have several cards.
		name := strings.Trim(hostName(l.Machine)+"-"+strings.ReplaceAll(l.MAC, ":", ""), "-")
		if _, err := fmt.Fprintf(w, "host %s { hardware ethernet %s; fixed-address %s; }\n", name, l.MAC, l.Address); err != nil {
			return err
		}
	}
	return nil
}

// held returns one lease for each card, since other DHCP servers take only one.
func held(leases []types.Lease) (out []types.Lease) {
	best := map[string]types.Lease{}
	for _, l := range leases {
		if l.MAC != "" && precedence(l) > precedence(best[l.MAC]) {
			best[l.MAC] = l
		}
	}
	for _, l := range leases {
		if best[l.MAC] == l {
			out = append(out, l)
		}
	}
	return out
}

// precedence is highest for the address that a node would offer the card, and 0 for one not in use.
func precedence(l types.Lease) int {
	switch {
	case l.State == shared.LeaseReserved:
		return 4
	case l.State == shared.LeaseKept && l.Why != "": // assigned manually
		return 3
	case l.State == shared.LeaseKept:
		return 2
	case l.State == shared.LeaseLent:
		return 1
	}
	return 0
}

var notInHostNames = regexp.MustCompile(`[^a-z0-9-]+`)

// hostName turns a machine's name into a host name. The name can come from firmware, and must not
// inject anything into another program's configuration.
func hostName(name string) string {
	name = notInHostNames.ReplaceAllString(strings.ToLower(name), "-")
	return strings.Trim(name[:min(len(name), 40)], "-")
}

func leaseRelease(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "release ADDRESS|MAC", Short: "Release a leased or temporarily unavailable IP address on this node", Args: cli.Exactly(1, "the IPv4 address or MAC address of a lease"),
		Long: "Releases an IP address so that it can be assigned to another machine. The current client is not notified and may keep using the address " +
			"until it tries to renew the lease, so release only addresses that are no longer in use. The node logs who released the address.",
		Example: `  lpmos lease release 10.0.0.123
  lpmos lease release 52:54:00:12:34:56`,
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			addr, err := leasedTo(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			l, err := c.ReleaseLease(cmd.Context(), addr)
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), l, func(w io.Writer) { cli.Row(w, "released", l.Address, "was "+l.State, l.MAC) })
		})}
}

// leasedTo resolves a MAC to its leased address, and returns anything else unchanged.
func leasedTo(ctx context.Context, c *client.Client, name string) (string, error) {
	mac, err := wire.ParseMAC(name)
	if err != nil {
		if wire.MeansMAC(name) {
			return "", &cli.UsageError{Err: err}
		}
		return name, nil
	}
	leases, err := c.Leases(ctx, false)
	if err != nil {
		return "", err
	}
	for _, l := range leases {
		if l.MAC == mac && l.State == shared.LeaseLent {
			return l.Address, nil
		}
	}
	return "", &cli.ConflictError{Err: fmt.Errorf("this node has no lease for %s", mac)}
}
