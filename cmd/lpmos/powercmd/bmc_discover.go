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
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func BMCGroupCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "bmc", Short: "Find the BMCs of a network (admins only)",
		Long: "A BMC is the controller that switches a server on and off and shows its console, such as an iDRAC or\n" +
			"an iLO. These commands find many BMCs at once, and are for admins. lpmos machine bmc sets up a\n" +
			"single one."}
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
}

func discoverCommand(node *cli.Node) *cobra.Command {
	var f discoverFlags
	cmd := &cobra.Command{Use: "discover NETWORK", Short: "Find the BMCs of a network, and match them to machines or declare new ones",
		Long: "Finds BMCs in three steps:\n\n" +
			"  1.  It scans the network and lists the hosts that answer. No user or password is sent yet. A scan covers up to 4096 addresses, at 40 probes a second.\n" +
			"  2.  It asks for the password. By typing it you agree that it is sent to those hosts, once to each.\n" +
			"  3.  It shows which machine each BMC belongs to, and stores nothing until you confirm that.\n\n" +
			"A script agrees to step 2 with --confirm-hosts, and to step 3 with --confirm. The exit code is 1 if\n" +
			"a BMC of the table is left out.",
		Example: "  # Only see what answers\n" +
			"  lpmos bmc discover 10.0.9.0/24 --scan-only\n" +
			"  # Store the BMCs, and label the machines that are new\n" +
			"  lpmos bmc discover 10.0.9.0/24 --user root --label rack=r7\n" +
			"  # In a script, provided that there are 40\n" +
			"  lpmos bmc discover 10.0.9.0/24 --user root --password-file pw --confirm-hosts 40 --confirm 40",
		Args: cli.Exactly(1, "a network, such as 10.0.9.0/24"),
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			f.request.Network = args[0]
			return f.run(cmd, node, c)
		})}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&f.user, "user", "", "user `name` at the BMCs; if not given, that of the BMC network")
	flags.StringVar(&f.file, "password-file", "", "read the password from the first line of this `file`")
	flags.BoolVar(&f.ask, "ask-password", false, "ask for the password even if the BMC network has one")
	flags.StringArrayVar(&f.labels, "label", nil, "a label for new machines, as `KEY=VALUE`; may be repeated")
	flags.StringSliceVar(&f.except, "except", nil, "send no password to these `addresses`")
	flags.BoolVar(&f.all, "all", false, "also log in at BMCs that a machine uses already")
	flags.IntSliceVar(&f.request.RedfishPorts, "redfish-port", nil, "`ports` to try in place of 443; 0 leaves Redfish out")
	flags.IntSliceVar(&f.request.IPMIPorts, "ipmi-port", nil, "`ports` to try in place of 623; 0 leaves IPMI out")
	flags.StringVar(&f.request.Region, "region", "", "scan from this `region`, if the network exists at several sites")
	flags.BoolVar(&f.scanOnly, "scan-only", false, "list the hosts that answer, and send no password")
	flags.BoolVar(&f.dryRun, "dry-run", false, "log in and show the table, but store nothing")
	flags.Int("confirm-hosts", 0, "do not ask, provided that this is the `number` of hosts that are sent the password")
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
	cli.Row(cmd.ErrOrStderr(), fmt.Sprintf("scanning %s with %s, %d a second; no user or password is sent", d.Network, plain.Count(d.Total, "probe"), d.Rate))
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
		return &cli.Hinted{Err: cli.NotFound("no BMC answers in %s", d.Network), Hint: "check that the node can reach that network; --redfish-port and --ipmi-port try other ports"}
	}
	if err := f.checkExceptions(d.Hosts); err != nil {
		return err
	}
	for _, h := range d.Hosts {
		if f.whyNot(h) == "" {
			login.Hosts = append(login.Hosts, h.Address)
		}
	}
	if f.scanOnly || len(login.Hosts) == 0 {
		return node.Print(cmd.OutOrStdout(), d, func(w io.Writer) {
			f.showHosts(w, d.Hosts)
			cli.Row(w)
			cli.Row(w, "no password was sent, and nothing was changed")
		})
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
		return err
	}
	if f.dryRun && d.Changes > 0 {
		node.OfferCommand(cmd, "--confirm-hosts", strconv.Itoa(len(login.Hosts)), "--confirm", strconv.Itoa(d.Changes))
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
		case api.DiscoveryScanning:
			_, _ = fmt.Fprintf(screen, "%s%d of %d probes, %s; Ctrl-C stops", cli.ClearLine, d.Done, d.Total, plain.Count(len(d.Hosts), "host"))
		case api.DiscoveryReading:
			_, _ = fmt.Fprintf(screen, "%sread %d of %s; Ctrl-C stops", cli.ClearLine, d.Done, plain.Count(d.Total, "host"))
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
