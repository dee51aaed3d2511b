// Package networkcmd is lpmos network, which shows and changes the DHCP settings of the networks that nodes serve.
package networkcmd

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// NetworkCommand returns lpmos network.
func NetworkCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "network", Short: "Show or change DHCP settings, and add relayed networks",
		Long: "Shows and changes the DHCP settings of the networks that nodes serve. Changes are stored in the cluster, " +
			"override the configuration files, and need no restart. Interfaces and their modes can only be changed in " +
			"a node's configuration file.\n\n" +
			"NETWORK is a subnet such as 10.9.0.0/24, an address in it, or the name of its interface."}
	cmd.AddCommand(listCommand(node), showCommand(node),
		setCommand(node), resetCommand(node), addCommand(node), removeCommand(node))
	return cmd
}

const (
	networkArgument = "a network, such as 10.9.0.0/24"
	listHint        = "lpmos network list shows the networks"
)

// findNetwork resolves a subnet, an address in it, or the name of its interface.
func findNetwork(ctx context.Context, c *client.Client, name string) (types.Subnet, error) {
	if strings.Contains(name, "/") {
		if _, err := netip.ParsePrefix(name); err != nil {
			return types.Subnet{}, &cli.UsageError{Err: fmt.Errorf("invalid network %.60q; use CIDR notation, such as 10.9.0.0/24", name)}
		}
		return c.Subnet(ctx, name)
	}
	all, err := c.Subnets(ctx)
	if err != nil {
		return types.Subnet{}, err
	}
	found := slices.DeleteFunc(all.Networks, func(n types.Subnet) bool { return !matches(n, name) })
	if len(found) > 1 { // the name of a dual-stack interface means its IPv4 network, which has the settings
		ipv4 := slices.DeleteFunc(slices.Clone(found), func(n types.Subnet) bool { return n.Mode == "ipv6" })
		if len(ipv4) > 0 {
			found = ipv4
		}
	}
	switch len(found) {
	case 0:
		return types.Subnet{}, &cli.Hinted{Err: cli.NotFound("no network has the address or interface %.60q", name), Hint: listHint}
	case 1:
		return found[0], nil
	}
	err = fmt.Errorf("%s matches %d networks, such as %s and %s; specify the subnet", name, len(found), found[0].Network, found[1].Network)
	return types.Subnet{}, &cli.Hinted{Err: &cli.ConflictError{Err: err}, Hint: listHint}
}

func matches(n types.Subnet, name string) bool {
	address, err := netip.ParseAddr(name)
	if err == nil {
		subnet, err := netip.ParsePrefix(n.Network)
		return err == nil && subnet.Contains(address)
	}
	if n.Relayed || name == "" {
		return false
	}
	return slices.ContainsFunc(n.Nodes, func(node types.SubnetNode) bool { return node.Interface == name })
}

// storedKeys returns the keys whose values come from the cluster.
func storedKeys(n types.Subnet) (keys []string) {
	for _, s := range n.Settings {
		if s.Source == types.SourceCluster {
			keys = append(keys, s.Key)
		}
	}
	return keys
}
