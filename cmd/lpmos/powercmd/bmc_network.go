package powercmd

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func BMCNetworkCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "bmc-network", Short: "Name the networks in which BMCs may be contacted (admins only)",
		Long: "A node contacts a BMC only if its address is in one of these networks. A network can also hold the\n" +
			"user and password for those of its BMCs that have none of their own. These commands are for admins."}
	network := cli.Exactly(1, "a network, such as 10.0.9.0/24")
	var credential credentialFlags
	add := &cobra.Command{Use: "add NETWORK", Short: "Add a network, or change the default user and password of its BMCs", Args: network,
		Example: "  lpmos bmc-network add 10.0.9.0/24 --user root --ask-password",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			user, secret, err := credential.read(cmd)
			if err != nil {
				return err
			}
			n, err := c.PutBMCNetwork(cmd.Context(), types.BMCNetworkChange{Network: args[0], User: user, Password: secret})
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), n, func(w io.Writer) { showBMCNetworks(w, []types.BMCNetwork{n}) })
		})}
	credential.register(add)
	cmd.AddCommand(add, cli.ListCommand(node, "List the BMC networks", (*client.Client).BMCNetworks, showBMCNetworks),
		&cobra.Command{Use: "delete NETWORK", Short: "Stop contacting the BMCs of a network, and forget its password", Args: network,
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
