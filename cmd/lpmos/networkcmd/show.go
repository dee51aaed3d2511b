package networkcmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func listCommand(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List the networks of all nodes and their DHCP range usage", Args: cobra.NoArgs,
		Long: "Lists the networks of all nodes. SOURCE is file if the configuration file supplies every setting, " +
			"file+cluster if the cluster overrides some settings, and cluster if the network is not in any configuration file.",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			all, err := c.Subnets(cmd.Context())
			if err != nil {
				return err
			}
			if err := node.Print(cmd.OutOrStdout(), all.Networks, func(w io.Writer) { printList(w, all.Networks) }); err != nil {
				return err
			}
			for _, name := range all.Unreachable {
				cli.Row(cmd.ErrOrStderr(), "warning: node "+name+" did not respond, so its networks and leases may be missing")
			}
			if !node.JSON && !node.List.Quiet {
				printListNotes(cmd.ErrOrStderr(), all.Networks)
			}
			return nil
		})}
}

func printList(w io.Writer, networks []types.Subnet) {
	cli.Header(w, "NETWORK", "MODE", "RELAYED", "RANGE", "USED", "ROUTER", "DNS", "NODES", "SOURCE")
	for _, n := range networks {
		values := map[string]string{}
		for _, s := range n.Settings {
			values[s.Key] = s.Value
		}
		var nodes []string
		for _, node := range n.Nodes {
			nodes = append(nodes, node.Name)
		}
		used := ""
		if n.Usage != nil {
			used = fmt.Sprintf("%d/%d", n.Usage.Used, n.Usage.Size)
		}
		cli.Row(w, n.Network, n.Mode, cli.YesOrNo(n.Relayed), values["range"], used, values["router"], values["dns"],
			strings.Join(nodes, ","), sourceOf(n))
	}
}

func sourceOf(n types.Subnet) string {
	switch {
	case len(n.Via) > 0, len(n.Nodes) == 0:
		return "cluster"
	case len(storedKeys(n)) > 0:
		return "file+cluster"
	}
	return "file"
}

func printListNotes(w io.Writer, networks []types.Subnet) {
	const maxWarnings = 10
	var warnings []string
	anyStored := false
	for _, n := range networks {
		anyStored = anyStored || n.Revision > 0
		for _, warning := range n.Warnings {
			warnings = append(warnings, n.Network+": "+warning)
		}
		for _, node := range n.Nodes {
			if node.Problem != "" {
				warnings = append(warnings, n.Network+": node "+describeNode(node))
			}
		}
	}
	if len(warnings) > maxWarnings {
		warnings = append(warnings[:maxWarnings], fmt.Sprintf("%d more; use --json to see all warnings", len(warnings)-maxWarnings))
	}
	printWarnings(w, warnings)
	if anyStored {
		cli.Row(w, "hint: run lpmos network show NETWORK to see the source of each value, or lpmos network reset to undo an override")
	}
}

func printWarnings(w io.Writer, warnings []string) {
	for _, warning := range warnings {
		cli.Row(w, "warning: "+warning)
	}
}

func showCommand(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "show NETWORK", Short: "Show a network's settings and their sources",
		Args: cli.Exactly(1, networkArgument),
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			n, err := findNetwork(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), n, func(w io.Writer) { printNetwork(w, n) })
		})}
}

func printNetwork(w io.Writer, n types.Subnet) {
	cli.Row(w, "network", n.Network)
	mode := n.Mode
	if n.Relayed && mode != "" {
		mode += ", behind relays"
	}
	cli.OptionalRows(w, "mode", mode)
	cli.OptionalRows(w, "via", strings.Join(n.Via, ", "))
	printNodes(w, n.Nodes)
	if n.Usage != nil {
		cli.Row(w, "addresses", fmt.Sprintf("%d of %d used, %d free", n.Usage.Used, n.Usage.Size, n.Usage.Free))
	}
	if n.ChangedBy != "" {
		cli.Row(w, "changed", fmt.Sprintf("by %s at %s", n.ChangedBy, cli.When(n.ChangedAt)))
	}
	for _, warning := range n.Warnings {
		cli.Row(w, "WARNING", warning)
	}

	if n.Mode == "ipv6" {
		cli.Row(w, "to change", "edit the interface's ipv6 setting in the configuration file, and restart the node")
		return
	}

	_, _ = fmt.Fprintln(w)
	cli.Header(w, "SETTING", "VALUE", "SOURCE", "AFTER RESET")
	for _, s := range n.Settings {
		afterReset := ""
		if s.Source == types.SourceCluster {
			afterReset = cli.NetworkValue(s.Key, s.FileValue)
		}
		cli.Row(w, s.Key, cli.NetworkValue(s.Key, s.Value), s.Source, afterReset)
	}

	_, _ = fmt.Fprintln(w)
	cli.Row(w, "to change", "lpmos network set "+n.Network+" FLAGS")
	if len(storedKeys(n)) > 0 {
		cli.Row(w, "to reset", "lpmos network reset "+n.Network+" SETTING")
	}
	if len(n.Via) > 0 || len(n.Nodes) == 0 {
		cli.Row(w, "to remove", "lpmos network remove "+n.Network)
	}
}

func printNodes(w io.Writer, nodes []types.SubnetNode) {
	for _, node := range nodes {
		cli.Row(w, "node", describeNode(node))
	}
	if len(nodes) == 0 {
		cli.Row(w, "node", "no node serves this network")
	}
}

func describeNode(n types.SubnetNode) string {
	text := n.Name
	if n.Interface != "" {
		text += " on " + n.Interface
	}
	switch {
	case n.Unreachable:
		return text + " did not respond; it applies changes when it reconnects"
	case n.Problem != "":
		return text + " cannot use the cluster's settings: " + n.Problem
	case n.Pending:
		return text + " has not applied the settings yet"
	}
	return text
}
