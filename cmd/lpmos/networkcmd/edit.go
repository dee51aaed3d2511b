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
			"have their own values, and asks for confirmation.",
		Example: "  lpmos network set 10.0.0.0/24 --dns 10.0.0.53,10.0.0.54\n" +
			"  # See which clients a smaller range would move\n" +
			"  lpmos network set 10.0.0.0/24 --range 10.0.0.100-10.0.0.149 --dry-run\n" +
			"  # In a script: send no NTP servers, whatever the file says\n" +
			"  lpmos network set 10.0.0.0/24 --ntp none --yes"}
	addSettingFlags(cmd)
	via := cmd.Flags().StringSlice("via", nil, "move an added network to these `interfaces`, by subnet, address or name")
	review := newReview(node, cmd, "changed")
	cmd.RunE = node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		values, err := givenSettings(cmd)
		if err != nil {
			return err
		}
		if len(values) == 0 && len(*via) == 0 {
			return &cli.UsageError{Err: errors.New("give a setting to change, such as --dns 10.0.0.53")}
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
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("give only one network")},
			Hint: "write a list as --dns 10.0.0.53,10.0.0.54, and a switch as --only-listed=false"}
	}
	return cli.Exactly(1, networkArgument)(cmd, args)
}

func resetCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "reset NETWORK [SETTING…]", Short: "Return settings to the configuration file's values",
		Long: "Deletes settings from the cluster, so that each node uses its configuration file's value again, or else the " +
			"default. SETTING is " + cli.Alternatives(Keys) + ".",
		Example: "  lpmos network reset 10.0.0.0/24 dns ntp\n" +
			"  lpmos network reset 10.0.0.0/24 --all --dry-run"}
	all := cmd.Flags().Bool("all", false, "reset every setting of the network")
	review := newReview(node, cmd, "changed")
	cmd.Args = func(_ *cobra.Command, args []string) error {
		namesSettings := len(args) > 1
		if len(args) == 0 || namesSettings == *all {
			return &cli.UsageError{Err: errors.New("give a network and either its settings or --all, as in 10.0.0.0/24 dns ntp")}
		}
		return nil
	}
	cmd.RunE = node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
		keys, err := parseKeys(args[1:])
		if err != nil {
			return err
		}
		if *all {
			keys = Keys
		}
		n, err := findNetwork(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		return review.run(func(dryRun bool, revision *uint64) (types.SubnetResult, error) {
			return c.ChangeSubnet(cmd.Context(), n.Network, types.SubnetChange{Reset: keys, IfRevision: revision}, dryRun)
		})
	})
	return cmd
}

func addCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "add SUBNET", Short: "Serve a network whose requests arrive through a DHCP relay",
		Args: oneNetwork,
		Long: "Adds a relayed network to the cluster. Every node with an interface in the subnet of --via serves it, in that " +
			"interface's mode. You can leave out --via if the nodes serve only one subnet directly.\n\n" +
			"Without --range, only reservations and the addresses in machine records are served.",
		Example: "  lpmos network add 10.9.0.0/24 --range 10.9.0.100-10.9.0.199 --router 10.9.0.1\n" +
			"  # Only known machines, and only through one relay\n" +
			"  lpmos network add 10.8.0.0/24 --via eno2 --router 10.8.0.1 --relays 10.8.0.1"}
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
		Long: "Removes an added network, whose clients can then no longer renew their leases. It also deletes the stored " +
			"settings of a network that no node serves any more. A network in a configuration file can only be removed there.",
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
