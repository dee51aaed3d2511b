package powercmd

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func BMCNetworkCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "bmc-network", Short: "Manage the networks where LPMOS may contact BMCs (admins only)",
		Long: "A node contacts a BMC only if its address is in one of these networks. Each network can also store a\n" +
			"default username and password for its BMCs. These commands require the admin role."}
	network := cli.Exactly(1, "a network, such as 10.0.9.0/24")
	var credential credentialFlags
	var replace bool
	add := &cobra.Command{Use: "add NETWORK", Short: "Add a BMC network", Args: network,
		Example: "  lpmos bmc-network add 10.0.9.0/24 --user root --ask-password\n" +
			"  # Change its default password\n" +
			"  lpmos bmc-network add 10.0.9.0/24 --ask-password --replace",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			user, secret, err := credential.read(cmd)
			if err != nil {
				return err
			}
			n, err := c.PutBMCNetwork(cmd.Context(), types.BMCNetworkChange{Network: args[0], User: user, Password: secret, Replace: replace})
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), n, func(w io.Writer) { showBMCNetworks(w, []types.BMCNetwork{n}) })
		})}
	credential.register(add)
	add.Flags().BoolVar(&replace, "replace", false, "replace the default username or password of an existing network")
	cmd.AddCommand(add, cli.ListCommand(node, "List BMC networks", (*client.Client).BMCNetworks, showBMCNetworks),
		&cobra.Command{Use: "delete NETWORK", Short: "Delete a BMC network and its password, and stop contacting its BMCs", Args: network,
			Example: "  lpmos bmc-network delete 10.0.9.0/24",
			RunE:    node.Act("deleted", (*client.Client).DeleteBMCNetwork)})
	return cmd
}

func showBMCNetworks(w io.Writer, all []types.BMCNetwork) {
	cli.Header(w, "NETWORK", "DEFAULT USER", "DEFAULT PASSWORD")
	for _, n := range all {
		cli.Row(w, n.Network, n.User, map[bool]string{true: "set"}[n.HasPassword])
	}
}
