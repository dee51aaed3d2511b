package networkcmd

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func setCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "set NETWORK", Short: "Change a network's DHCP settings on all nodes, without a restart",
		Args: oneNetwork,
		Long: "Stores the given settings in the cluster, where they override the configuration files until lpmos network " +
			"reset. Other settings keep their values. The command first shows which leases are affected and which machines " +
			"override these settings, then prompts for confirmation.",
		Example: "  lpmos network set 10.0.0.0/24 --dns 10.0.0.53,10.0.0.54\n" +
			"  # Preview which clients would get a new address with a smaller range\n" +
			"  lpmos network set 10.0.0.0/24 --range 10.0.0.100-10.0.0.149 --dry-run\n" +
			"  # In a script: send no NTP servers, overriding the configuration file\n" +
			"  lpmos network set 10.0.0.0/24 --ntp none --yes"}
	addSettingFlags(cmd)
	via := cmd.Flags().StringSlice("via", nil, "move a network created with lpmos network add to these `interfaces` (subnet, address or name)")
	review := newReview(node, cmd, "changed")
	cmd.RunE = node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		values, err := givenSettings(cmd)
		if err != nil {
			return err
		}
		if len(values) == 0 && len(*via) == 0 {
			return &cli.UsageError{Err: errors.New("specify a setting to change, such as --dns 10.0.0.53")}
		}
		n, err := findNetwork(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		return review.run(func(dryRun bool, revision *uint64) (types.SubnetResult, error) {
			return c.ChangeSubnet(cmd.Context(), n.Network, types.SubnetChange{Set: values, Via: *via, IfRevision: revision}, dryRun)
		})
	})
	return cmd
}

// oneNetwork explains the two usual causes of an extra argument.
func oneNetwork(cmd *cobra.Command, args []string) error {
	if len(args) > 1 {
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("specify only one network")},
			Hint: "use commas for lists (--dns 10.0.0.53,10.0.0.54) and = for boolean flags (--only-listed=false)"}
	}
	return cli.Exactly(1, networkArgument)(cmd, args)
}

func resetCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "reset NETWORK [SETTING…]", Short: "Reset settings to the values in the configuration file",
		Long: "Deletes settings stored in the cluster, so that each node falls back to its configuration file or the " +
			"default. SETTING is " + cli.Alternatives(Keys) + ".",
		Example: "  lpmos network reset 10.0.0.0/24 dns ntp\n" +
			"  lpmos network reset 10.0.0.0/24 --all --dry-run"}
	all := cmd.Flags().Bool("all", false, "reset every setting of the network")
	review := newReview(node, cmd, "changed")
	cmd.Args = func(_ *cobra.Command, args []string) error {
		namesSettings := len(args) > 1
		if len(args) == 0 || namesSettings == *all {
			return &cli.UsageError{Err: errors.New("specify a network followed by either setting names or --all, for example 10.0.0.0/24 dns ntp")}
		}
		return nil
	}
	cmd.RunE = node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		keys, err := parseKeys(args[1:])
		if err != nil {
			return err
		}
		n, err := findNetwork(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		if *all {
			keys = storedKeys(n)
		}
		return review.run(func(dryRun bool, revision *uint64) (types.SubnetResult, error) {
			return c.ChangeSubnet(cmd.Context(), n.Network, types.SubnetChange{Reset: keys, IfRevision: revision}, dryRun)
		})
	})
	return cmd
}

func addCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "add SUBNET", Short: "Add a network behind a DHCP relay",
		Args: oneNetwork,
		Long: "Adds a relayed network to the cluster. Every node with an interface in the subnet of --via serves it, in that " +
			"interface's mode. You can omit --via if the nodes serve only one subnet directly.\n\n" +
			"Without --range, only reservations and the addresses in machine records are served.",
		Example: "  lpmos network add 10.9.0.0/24 --range 10.9.0.100-10.9.0.199 --gateway 10.9.0.1\n" +
			"  # Only known machines, and only through one relay\n" +
			"  lpmos network add 10.8.0.0/24 --via eno2 --gateway 10.8.0.1 --relays 10.8.0.1"}
	addSettingFlags(cmd)
	via := cmd.Flags().StringSlice("via", nil, "the `interfaces` that the relay forwards to, by subnet, address or name")
	review := newReview(node, cmd, "added")
	cmd.RunE = node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		values, err := givenSettings(cmd)
		if err != nil {
			return err
		}
		return review.run(func(dryRun bool, _ *uint64) (types.SubnetResult, error) {
			return c.AddSubnet(cmd.Context(), types.NewSubnet{Network: args[0], Via: *via, Set: values}, dryRun)
		})
	})
	return cmd
}

func removeCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "remove NETWORK", Short: "Stop serving a relayed network that was added to the cluster",
		Args: cli.Exactly(1, networkArgument),
		Long: "Removes a network created with lpmos network add. Its clients can no longer renew their leases. You can also use this command to delete the stored " +
			"settings of a network that is no longer served. To remove a network defined in a configuration file, edit that file.",
		Example: "  lpmos network remove 10.9.0.0/24"}
	review := newReview(node, cmd, "removed")
	cmd.RunE = node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		n, err := findNetwork(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		return review.run(func(dryRun bool, _ *uint64) (types.SubnetResult, error) {
			return c.RemoveSubnet(cmd.Context(), n.Network, n.Revision, dryRun)
		})
	})
	return cmd
}
