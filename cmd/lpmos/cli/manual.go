package cli

import (
	"context"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/ui/api/types"
)

func PageOfStall(id string) string { return "docs/reference/stalls.md#" + id }

// PageOfMachine returns the manual page that explains a machine's problem, or "".
func PageOfMachine(m types.Machine) string {
	switch {
	case m.IDConflict != "":
		return "docs/inventory.md#resolve-an-id-conflict"
	case m.Stall != nil:
		return PageOfStall(m.Stall.ID)
	case m.Power.Problem != "":
		return "docs/power.md#when-power-control-fails"
	case m.Storage.Degraded():
		return "docs/raid.md#when-a-disk-fails"
	}
	return ""
}

// PageOfStatus returns the manual page that explains a problem with the nodes or their networks, or "".
func PageOfStatus(problems []string, cluster *types.ClusterView) string {
	switch {
	case len(problems) > 0:
		return "docs/reference/doctor.md#cluster"
	case cluster != nil && len(cluster.Alarms) > 0:
		return "docs/reference/doctor.md#alarms"
	}
	return ""
}

// PointTo adds to a command's result where to read a page, unless the result is JSON.
func (n *Node) PointTo(cmd *cobra.Command, page string) {
	if !n.JSON {
		PointToManual(cmd, cmd.OutOrStdout(), page)
	}
}

// PointToManual prints the address of a manual page if w is a terminal. Output that programs read is unchanged.
func PointToManual(cmd *cobra.Command, w io.Writer, page string) {
	standalone, _ := cmd.Flags().GetBool("standalone") // no dashboard serves the manual then
	if page != "" && IsTerminal(w) && !standalone {
		Row(w, "manual: "+ManualAddress(cmd, page))
	}
}

// ManualAddress says where the node that a command works with serves a page.
func ManualAddress(cmd *cobra.Command, page string) string {
	path := "/manual/" + strings.Replace(strings.TrimPrefix(page, "docs/"), ".md", "", 1)
	dashboard := knownDashboard(cmd.Root())
	if dashboard == "" {
		return path + " on the dashboard of any node"
	}
	return dashboard + path
}

// knownDashboard returns the address of the node that was named, signed in to, or runs on this host.
// Only that last one is asked anything. It returns "" rather than guess.
func knownDashboard(root *cobra.Command) string {
	node := &Node{Root: root, URL: root.Flag("node").Value.String()}
	c, err := node.Client()
	switch {
	case err != nil:
		return ""
	case c.Local():
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		return DashboardOf(ctx, c)
	case node.URL == "" && c.Address() == DefaultNode:
		return ""
	}
	return c.Address()
}
