package powercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/cmd/lpmos/confirm"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/namerange"
)

// bmcOptions are the flags of "machine bmc".
type bmcOptions struct {
	credentialFlags
	certificateFlags
	ranges                  []string // given in place of --select
	filter, trust           string
	confirm, delete, noWait bool

	account accountFlags
}

// bmcResult is a machine's BMC with what came of the last contact.
type bmcResult struct {
	MachineID string `json:"machine_id"`
	Name      string `json:"name"`
	types.MachineBMC
	Power types.Power `json:"power"`
}

func MachineBMC(node *cli.Node) *cobra.Command {
	var o bmcOptions
	cmd := &cobra.Command{Use: "bmc MACHINE [ADDRESS]|--select FILTER", Short: "Show or change a machine's BMC settings (admins only)",
		Long: "Shows the BMC settings, or changes them and waits for a connection test. A BMC without its own credentials " +
			"uses the defaults of its network (see lpmos bmc-network). ADDRESS is one of:\n\n" +
			"  HOST                       an IP address or hostname in a BMC network\n" +
			"  ipmi://HOST                like HOST, but use only IPMI\n" +
			"  redfish://HOST             like HOST, but use only Redfish\n" +
			"  wol                        Wake-on-LAN, for a machine without a BMC\n" +
			"  webhook+https://HOST/PATH  your own service, for example to control a PDU or virtual machine\n\n" +
			"Webhook requests are signed with the password.\n\n" +
			"A password and a pinned certificate are used only at their own address. A new address is stored even if its " +
			"connection test fails. To undo the change, set the old address again, which restores its user, password and " +
			"certificate. --delete and --no-password also remove the settings kept for earlier addresses.",
		Example: `  # Set a BMC's address and credentials
  lpmos machine bmc web-3 10.0.9.13 --user root --ask-password
  # List the BMC addresses reported by the machines in a rack, then use them
  lpmos machine bmc --select rack=r7
  lpmos machine bmc --select rack=r7 --use-reported
  # Create accounts on BMCs whose passwords you do not have
  lpmos machine bmc --select rack=r7 --create-account
  # Enable IPMI through Redfish, for the console
  lpmos machine bmc web-3 --enable-ipmi
  # Trust new BMC certificates after a firmware update
  lpmos machine bmc --select rack=r7 --trust-certificates`,
		Args: func(cmd *cobra.Command, args []string) error {
			if mayBeRange(cmd, args) { // only the node can tell a range from a serial number
				return nil
			}
			return o.check(cmd, args)
		},
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if mayBeRange(cmd, args) && cli.IsRange(cmd.Context(), c, args[0]) {
				o.ranges, args = args, nil
			}
			if err := o.check(cmd, args); err != nil {
				return err
			}
			if o.account.create {
				return o.createAccounts(cmd, node, c, args)
			}
			if len(args) == 0 {
				return o.runSelected(cmd, node, c)
			}
			if o.account.enableIPMI {
				return enableIPMI(cmd, node, c, args[0])
			}
			return o.runOne(cmd, node, c, args)
		})}
	o.register(cmd)
	o.registerCertificates(cmd)
	o.account.register(cmd)
	confirm.SelectFlag(cmd, &o.filter)
	cmd.Flags().BoolVar(&o.confirm, "use-reported", false, "if no BMC address is set, use the address that the machine reports; prompts for confirmation")
	cmd.Flags().StringVar(&o.trust, "trust", "", "replace the pinned certificate with the certificate that has this `fingerprint`. To accept a BMC that appears to belong to another machine, pass the value shown by lpmos machine bmc")
	cmd.Flags().BoolVar(&o.delete, "delete", false, "delete the BMC settings, including the passwords and pinned certificates of the current and earlier addresses")
	cmd.Flags().BoolVar(&o.noWait, "no-wait", false, "do not wait for the connection test")
	return cmd
}

func mayBeRange(cmd *cobra.Command, args []string) bool {
	return len(args) == 1 && namerange.Contains(args[0]) && !cmd.Flags().Changed("select")
}

// selects reports whether the command is for a selection of machines.
func (o *bmcOptions) selects(cmd *cobra.Command) bool {
	return cmd.Flags().Changed("select") || len(o.ranges) > 0
}

func (o *bmcOptions) check(cmd *cobra.Command, args []string) error {
	if err := o.checkCertificateFlags(cmd, args); err != nil {
		return err
	}
	given := cmd.Flags().Changed
	switch {
	case o.selects(cmd) == (len(args) > 0) || len(args) > 2 || slices.Contains(args, ""):
		return &cli.UsageError{Err: errors.New("specify a machine and an optional BMC address, or --select FILTER")}
	case given("trust") && o.trust == "": // an unset shell variable must not trust any certificate
		return &cli.UsageError{Err: errors.New("--trust requires the fingerprint shown by lpmos machine bmc MACHINE")}
	case o.selects(cmd) && (o.delete || given("trust")):
		return &cli.UsageError{Err: errors.New("--trust and --delete cannot be combined with --select or a range; to trust multiple certificates, use --trust-certificates")}
	case o.confirm && len(args) == 2:
		return &cli.UsageError{Err: errors.New("specify either an address or --use-reported, not both")}
	case o.account.onlyEnablesIPMI() && (o.delete || o.trustCertificates || o.noWait || o.changes(cmd, args)):
		return &cli.UsageError{Err: errors.New("--enable-ipmi cannot be combined with --no-wait or other changes, except with --create-account")}
	case o.delete && o.changes(cmd, args):
		return &cli.UsageError{Err: errors.New("--delete cannot be combined with new settings")}
	}
	return o.account.check(cmd)
}

func (o *bmcOptions) changes(cmd *cobra.Command, args []string) bool {
	return len(args) == 2 || o.confirm || o.trust != "" || o.given(cmd)
}

// setter asks its questions once, and returns what applies the flags to a machine.
func (o *bmcOptions) setter(cmd *cobra.Command, c *client.Client, args []string, all []types.Machine) (_ func(id string) error, err error) {
	var shown map[string]string
	if o.confirm {
		if shown, err = reviewClaims(cmd, c, all); err != nil {
			return nil, err
		}
	}
	user, secret, err := o.read(cmd)
	return func(id string) error {
		change := types.BMCChange{User: user, Password: secret}
		if len(args) == 2 {
			change.Address = &args[1]
		}
		if o.trust != "" {
			change.Pin = &o.trust
		}
		if o.confirm {
			if err := confirmBMC(cmd.Context(), c, id, shown[id]); err != nil || change == (types.BMCChange{}) {
				return err
			}
		}
		if change.Address != nil {
			return setAddress(cmd, c, id, args[0], change)
		}
		_, err := c.SetBMC(cmd.Context(), id, change)
		return err
	}, err
}

// setAddress says how to undo the change before the connection test starts, which may fail or be interrupted.
func setAddress(cmd *cobra.Command, c *client.Client, id, name string, change types.BMCChange) error {
	before, err := c.BMC(cmd.Context(), id)
	if err != nil {
		return err
	}
	after, err := c.SetBMC(cmd.Context(), id, change)
	if err != nil || before.Address == "" || before.Address == after.Address {
		return err
	}
	out := cmd.ErrOrStderr()
	cli.Row(out, fmt.Sprintf("changed the BMC address of %s from %s to %s", name, before.Address, after.Address))
	if slices.Contains(keptAddresses(before), after.Address) && change.Password == nil {
		cli.Row(out, "restored the settings that were kept for "+after.Address)
	}
	undo := "to undo: lpmos machine bmc " + cli.ShellQuoted(name) + " " + cli.ShellQuoted(before.Address)
	if slices.Contains(keptAddresses(after), before.Address) {
		cli.Row(out, "the password and pinned certificate for "+before.Address+", if any, are kept but not used at the new address")
		cli.Row(out, undo)
		return nil
	}
	if before.User != after.User {
		undo += " --user " + cli.SingleQuoted(before.User)
	}
	if before.HasPassword { // with --no-password
		cli.Row(out, "the password for "+before.Address+" was deleted")
		undo += " --ask-password"
	}
	cli.Row(out, undo)
	return nil
}

func keptAddresses(b types.MachineBMC) []string {
	if b.Kept == nil {
		return nil
	}
	return b.Kept.Addresses
}

// reviewClaims has the admin read and accept the reported addresses, and returns them by machine.
func reviewClaims(cmd *cobra.Command, c *client.Client, all []types.Machine) (map[string]string, error) {
	shown := map[string]string{}
	for _, m := range all {
		b, err := c.BMC(cmd.Context(), m.ID)
		if err != nil {
			return nil, err
		}
		if b.Address == "" && b.Claimed != "" {
			shown[m.ID] = b.Claimed
			cli.Row(cmd.ErrOrStderr(), m.Name+" reports its BMC at "+b.Claimed)
		}
	}
	if len(shown) == 0 {
		return shown, nil
	}
	if !cli.IsTerminal(cmd.InOrStdin()) {
		return nil, &cli.Hinted{Err: &cli.UsageError{Err: errors.New("standard input is not a terminal; nothing was changed")}, Hint: "specify the address: lpmos machine bmc MACHINE ADDRESS"}
	}
	answer, err := cli.PromptLine(cmd, "\nType yes to send the BMC password to each address above: ")
	if err == nil && answer != "yes" {
		err = errors.New("not confirmed; nothing was changed")
	}
	return shown, err
}

// confirmBMC leaves it to the node to take the reported address, because it refuses a suspicious one.
func confirmBMC(ctx context.Context, c *client.Client, id, address string) error {
	outcomes, err := c.ActOnMachines(ctx, types.MachinesAction{Action: "confirm_bmc", Selection: types.Selection{Machines: []string{id}}, BMCs: map[string]string{id: address}})
	if len(outcomes) == 1 && outcomes[0].Problem != "" {
		return &client.Error{Problem: *types.NewProblem(http.StatusConflict, outcomes[0].Problem)}
	}
	return err
}

func (o *bmcOptions) runOne(cmd *cobra.Command, node *cli.Node, c *client.Client, args []string) error {
	ctx := cmd.Context()
	id, err := cli.MachineID(ctx, c, args[0])
	if err != nil {
		return err
	}
	if o.delete {
		if err := c.DeleteBMC(ctx, id); err != nil {
			return err
		}
		return node.Print(cmd.OutOrStdout(), map[string]string{"deleted": id}, func(w io.Writer) { cli.Row(w, "deleted the BMC settings of "+args[0]) })
	}
	var tried powerResult
	if o.changes(cmd, args) {
		set, err := o.setter(cmd, c, args, []types.Machine{{ID: id, Name: args[0]}})
		if err == nil {
			err = set(id)
		}
		if err == nil && !o.noWait {
			tried, err = awaitPower(cmd, c, id)
		}
		if err != nil {
			return err
		}
	}
	m, err := c.Machine(ctx, id)
	if err != nil {
		return err
	}
	b, err := c.BMC(ctx, id)
	if err != nil {
		return err
	}
	r := bmcResult{m.ID, m.Name, b, m.Power}
	return cmp.Or(node.Print(cmd.OutOrStdout(), r, func(w io.Writer) {
		showBMC(w, r)
		if tried.err() == nil {
			ShowPowerProblem(w, r.Power)
		}
	}), tried.err())
}

func (o *bmcOptions) runSelected(cmd *cobra.Command, node *cli.Node, c *client.Client) error {
	all, err := confirm.NamedOrMatching(cmd, c, o.ranges, o.filter)
	if err != nil {
		return err
	}
	if o.account.enableIPMI {
		return enableIPMIOnAll(cmd, node, c, all)
	}
	if o.trustCertificates {
		return o.trustSelected(cmd, node, c, all)
	}
	if o.changes(cmd, nil) {
		set, err := o.setter(cmd, c, nil, all)
		if err != nil {
			return err
		}
		return powerEach(node, cmd, c, all, !o.noWait, isIdle, set)
	}
	var results []bmcResult
	for _, m := range all {
		b, err := c.BMC(cmd.Context(), m.ID)
		if err != nil {
			return err
		}
		results = append(results, bmcResult{m.ID, m.Name, b, m.Power})
	}
	return node.Print(cmd.OutOrStdout(), results, func(w io.Writer) {
		cli.Header(w, "NAME", "ADDRESS", "REPORTED", "USER", "POWER", "PROBLEM")
		for _, r := range results {
			cli.Row(w, r.Name, r.Address, r.Claimed, r.User, r.Power.State, r.Power.Problem)
		}
	})
}

// showBMCIdentity gives an admin what there is to compare, and the way to vouch for it if there is one.
func showBMCIdentity(w io.Writer, r bmcResult) {
	key := r.Vouch
	switch {
	case r.Power.Kind != "identity":
		cli.OptionalRows(w, "identity", IdentityText(r.Power))
	case r.Says != nil:
		cli.Row(w, "BMC REPORTS", r.Says.String())
		key = r.SeenPin
	default: // an earlier release stored the problem without the identity
		cli.OptionalRows(w, "BMC REPORTS", r.SeenPin)
		key = r.SeenPin
	}
	if key == "" {
		return
	}
	if r.Says != nil {
		cli.OptionalRows(w, "reported UUID", r.Says.UUID)
		cli.OptionalRows(w, "reported MACs", strings.Join(r.Says.MACs, ", "))
	}
	cli.Row(w, "if this is the right BMC", fmt.Sprintf("lpmos machine bmc %s --trust '%s'", r.MachineID, strings.ReplaceAll(key, "'", `'\''`)))
}

func showBMC(w io.Writer, r bmcResult) {
	const fallback = "the network's default"
	cli.Row(w, "machine", r.Name)
	cli.Row(w, "address", cmp.Or(r.Address, "none"))
	cli.OptionalRows(w, "reported address", r.Claimed)
	if r.Address != "" && r.Power.Driver != "wol" {
		if r.Power.Driver != "webhook" {
			cli.Row(w, "user", cmp.Or(r.User, fallback))
		}
		cli.Row(w, "password", map[bool]string{true: "its own", false: fallback}[r.HasPassword])
	}
	cli.OptionalRows(w, "settings kept for", strings.Join(keptAddresses(r.MachineBMC), ", "))
	ShowPower(w, r.Power)
	showAccount(w, r.Power.Account)
	cli.OptionalRows(w, "trusted certificate", r.Pin)
	showBMCIdentity(w, r)
	switch {
	case r.SeenPin != "" && r.Power.Kind != "identity":
		cli.Row(w, "NEW CERTIFICATE", r.SeenPin)
		cli.Row(w, "to trust it", fmt.Sprintf("lpmos machine bmc %s --trust %s", r.MachineID, r.SeenPin))
	case r.Address == "" && r.Claimed != "":
		cli.Row(w, "to use it", fmt.Sprintf("lpmos machine bmc %s --use-reported", r.MachineID))
	}
}
