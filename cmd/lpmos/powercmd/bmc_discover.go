package powercmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/cmd/lpmos/peoplecmd"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
)

func BMCGroupCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "bmc", Short: "Discover BMCs on a network (admins only)",
		Long: "A BMC, such as iDRAC or iLO, controls a server's power and provides its console. These commands\n" +
			"discover BMCs in bulk and require the admin role. To configure a single BMC, use\n" +
			"lpmos machine bmc."}
	cmd.AddCommand(discoverCommand(node))
	return cmd
}

// discoverFlags are the flags of lpmos bmc discover.
type discoverFlags struct {
	request          types.BMCDiscoveryRequest
	user, file       string
	labels           []string
	except           []string
	ask, all         bool
	scanOnly, dryRun bool

	factoryFlags
}

func discoverCommand(node *cli.Node) *cobra.Command {
	var f discoverFlags
	cmd := &cobra.Command{Use: "discover NETWORK", Short: "Scan a network for BMCs and match them to existing or new machines",
		Long: "Discovers BMCs in three steps:\n\n" +
			"  1.  Scans the network and lists the hosts that respond. No credentials are sent yet. A scan covers up to 4096 addresses, at 40 probes per second.\n" +
			"  2.  Prompts for the BMC password, then sends it once to each of those hosts.\n" +
			"  3.  Shows which machine each BMC belongs to. Nothing is saved until you confirm.\n\n" +
			"For new servers, --passwords takes each BMC's password from the vendor's delivery list. --new-password-file and --enable-ipmi " +
			"change the BMCs during step 2. If the command is interrupted, run it again with the same passwords.\n\n" +
			"In scripts, confirm step 2 with --confirm-hosts and step 3 with --confirm. The exit code is 1 if\n" +
			"any listed BMC is skipped.",
		Example: "  # Scan without logging in\n" +
			"  lpmos bmc discover 10.0.9.0/24 --scan-only\n" +
			"  # Save the BMCs and label new machines\n" +
			"  lpmos bmc discover 10.0.9.0/24 --user root --label rack=r7\n" +
			"  # Replace the factory passwords, and enable IPMI for the console\n" +
			"  lpmos bmc discover 10.0.9.0/24 --passwords delivery.csv --new-password-file pw --enable-ipmi\n" +
			"  # In a script that expects exactly 40 BMCs\n" +
			"  lpmos bmc discover 10.0.9.0/24 --user root --password-file pw --confirm-hosts 40 --confirm 40",
		Args: cli.Exactly(1, "a network, such as 10.0.9.0/24"),
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			f.request.Network = args[0]
			return f.run(cmd, node, c)
		})}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&f.user, "user", "", "BMC user `name` (default: the BMC network's user)")
	flags.StringVar(&f.file, "password-file", "", "read the password from the first line of this `file`")
	flags.BoolVar(&f.ask, "ask-password", false, "prompt for the password even if the BMC network has a stored password")
	f.register(cmd)
	flags.StringArrayVar(&f.labels, "label", nil, "a label for new machines, as `KEY=VALUE`; may be repeated")
	flags.StringSliceVar(&f.except, "except", nil, "do not send the password to these `addresses`")
	flags.BoolVar(&f.all, "all", false, "also log in to BMCs that are already assigned to a machine")
	flags.IntSliceVar(&f.request.RedfishPorts, "redfish-port", nil, "Redfish `ports` to try instead of 443; use 0 to skip Redfish")
	flags.IntSliceVar(&f.request.IPMIPorts, "ipmi-port", nil, "IPMI `ports` to try instead of 623; use 0 to skip IPMI")
	flags.StringVar(&f.request.Region, "region", "", "scan from this `region`, if the network exists at several sites")
	flags.BoolVar(&f.scanOnly, "scan-only", false, "list the hosts that respond, without sending a password")
	flags.BoolVar(&f.dryRun, "dry-run", false, "log in and show the results without saving them or changing any BMC")
	flags.Int("confirm-hosts", 0, "skip the prompt if the password would be sent to exactly this `number` of hosts")
	confirm.ConfirmFlag(cmd, "BMCs to store")
	cmd.MarkFlagsMutuallyExclusive("password-file", "ask-password")
	return cmd
}

func (f *discoverFlags) run(cmd *cobra.Command, node *cli.Node, c *client.Client) error {
	login, err := f.loginFromFlags(cmd)
	if err != nil {
		return err
	}
	d, err := c.DiscoverBMCs(cmd.Context(), f.request)
	if err != nil {
		return err
	}
	defer endDiscovery(cmd, c, d.ID)
	cli.Row(cmd.ErrOrStderr(), fmt.Sprintf("scanning %s with %s, %d per second; no credentials are sent", d.Network, plain.Count(d.Total, "probe"), d.Rate))
	if d, err = awaitDiscovery(cmd, c, d); err != nil {
		return err
	}
	if d.Problem != "" {
		return fmt.Errorf("the scan of %s is incomplete: %s", d.Network, d.Problem)
	}
	if d.Node != "" {
		cli.Row(cmd.ErrOrStderr(), fmt.Sprintf("scanned from node %s in region %s", d.Node, d.Region))
	}
	if len(d.Hosts) == 0 {
		return &cli.Hinted{Err: cli.NotFound("no BMCs found in %s", d.Network), Hint: "check that the node can reach that network, or try other ports with --redfish-port and --ipmi-port"}
	}
	if err := f.checkExceptions(d.Hosts); err != nil {
		return err
	}
	if d, err = f.matchList(cmd, c, d); err != nil {
		return err
	}
	for _, h := range d.Hosts {
		if f.whyNot(h) == "" {
			login.Hosts = append(login.Hosts, h.Address)
		}
	}
	if f.scanOnly || len(login.Hosts) == 0 {
		err := node.Print(cmd.OutOrStdout(), d, func(w io.Writer) {
			f.showHosts(w, d.Hosts)
			cli.Row(w)
			cli.Row(w, "no password was sent, and nothing was changed")
		})
		return cmp.Or(err, f.checkMatches(d))
	}

	// What a question is about goes where the question goes, so it stays visible when the result is piped.
	if err := cli.Table(cmd.ErrOrStderr(), func(w io.Writer) { f.showHosts(w, d.Hosts) }); err != nil {
		return err
	}
	if err := f.agree(cmd, d, &login); err != nil {
		return err
	}
	if d, err = c.LogInToDiscovered(cmd.Context(), d.ID, login); err != nil {
		return err
	}
	if d, err = awaitDiscovery(cmd, c, d); err != nil {
		return f.interrupted(cmd, err)
	}
	if changes := d.Changes + countFunc(d.BMCs, f.awaitsChange); f.dryRun && changes > 0 {
		node.OfferCommand(cmd, "--confirm-hosts", strconv.Itoa(len(login.Hosts)), "--confirm", strconv.Itoa(changes))
	}
	return f.store(cmd, node, c, d)
}

// loginFromFlags comes before the scan, so that a mistake does not waste it.
func (f *discoverFlags) loginFromFlags(cmd *cobra.Command) (login types.BMCLogin, err error) {
	login.User = f.user
	if login.Labels, err = cli.ParseLabels(f.labels); err != nil {
		return login, err
	}
	if err := fleet.CheckLabels(login.Labels); err != nil {
		return login, &cli.UsageError{Err: err}
	}
	if err := f.readFactoryFlags(cmd, &login); err != nil {
		return login, err
	}
	if f.file != "" {
		login.Password, err = peoplecmd.NewPassword(cmd, f.file, "BMC password")
	}
	return login, err
}

// endDiscovery also stops a scan after Ctrl-C.
func endDiscovery(cmd *cobra.Command, c *client.Client, id string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(cmd.Context()), 3*time.Second)
	defer cancel()
	_ = c.EndDiscovery(ctx, id) // the node forgets it by itself, too
}

// awaitDiscovery shows the progress on a terminal until the step has ended.
func awaitDiscovery(cmd *cobra.Command, c *client.Client, d types.BMCDiscovery) (_ types.BMCDiscovery, err error) {
	screen := cmp.Or(cli.Terminal(cmd.ErrOrStderr()), io.Discard)
	defer func() { _, _ = fmt.Fprint(screen, cli.ClearLine) }()
	for err == nil {
		switch d.State {
		case shared.DiscoveryScanning:
			_, _ = fmt.Fprintf(screen, "%s%d of %d probes, %s; press Ctrl-C to stop", cli.ClearLine, d.Done, d.Total, plain.Count(len(d.Hosts), "host"))
		case shared.DiscoveryReading:
			_, _ = fmt.Fprintf(screen, "%squeried %d of %s; press Ctrl-C to stop", cli.ClearLine, d.Done, plain.Count(d.Total, "host"))
		default:
			return d, nil
		}
		select {
		case <-cmd.Context().Done():
			return d, cmd.Context().Err()
		case <-time.After(250 * time.Millisecond):
		}
		d, err = c.Discovery(cmd.Context(), d.ID)
	}
	return d, err
}
