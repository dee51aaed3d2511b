package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lpmos/lpmos/cmd/lpmos/cli"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func NodeCommand(node *cli.Node) *cobra.Command {
	cmd := &cobra.Command{Use: "node", Short: "Manage cluster nodes",
		Long: "A node is a host that runs lpmos up. All nodes in a cluster share the same state. Voters elect a\n" +
			"leader, and every change requires a quorum of voters. A standby does not vote, but serves machines\n" +
			"and users like any other node."}
	promote := nodeVerb(node, "promote", "Promote a node to voter", "promoted", "Promote n3 to voter", (*client.Client).Promote)
	promote.Long = `Makes a node a voter, and remembers that until you run lpmos node unpromote. A promoted node keeps
its vote when other nodes join, regains it after a failure, and is preferred as the leader. If you
demoted the node, this only clears the demotion; run the command again to promote it.`
	cmd.AddCommand(nodeToken(node), nodeList(node), nodeShow(node), promote,
		nodeVerb(node, "unpromote", "Clear a node's promotion without demoting it", "unpromoted",
			"Let the cluster decide whether n3 votes", (*client.Client).ClearPromotion),
		nodeVerb(node, "demote", "Demote a node to standby; it still serves machines and users", "demoted", "Demote n3 to standby", (*client.Client).Demote),
		nodeTransfer(node), nodeRemove(node), nodeIntroduce(node), nodeAuthority(node), nodeCertificates(node), nodeRenew(node))
	return cmd
}

func nodeToken(node *cli.Node) *cobra.Command {
	var setup bool
	cmd := &cobra.Command{Use: "token", Short: "Print the command that joins a new node to the cluster", Args: cobra.NoArgs,
		Long: "Prints a command with a single-use join token. Run it as root on the new node. The new node needs\n" +
			"no configuration: it gets an unused name and listens on the address it uses to reach this node.\n" +
			"This node's cluster_listen address must be reachable from the new node; the default is loopback.",
		Example: "  # Print the command, then run it as root on the new host\n" +
			"  lpmos node token --setup\n" +
			"  # Print only the token and the address, for scripts\n" +
			"  lpmos node token --json",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			t, err := c.NewToken(cmd.Context())
			if err != nil {
				return err
			}
			line := "lpmos up --join " + t.Token + " " + t.Address
			if setup {
				line = "sudo lpmos setup --join " + t.Token + " " + cli.ShellQuoted(t.Address)
			}
			if err := node.Print(cmd.OutOrStdout(), t, func(w io.Writer) { _, _ = fmt.Fprintln(w, line) }); err != nil {
				return err
			}
			if !node.JSON {
				_, _ = fmt.Fprintf(cli.Notes(cmd), "run this command on the new node before %s; the token can be used only once\n", cli.When(t.ExpiresAt))
				if !setup {
					_, _ = fmt.Fprintln(cli.Notes(cmd), "hint: to run the new node as a service, replace up with setup")
				}
				warnOfLoopback(cmd.ErrOrStderr(), t.Address)
			}
			return nil
		})}
	cmd.Flags().BoolVar(&setup, "setup", false, "print a join command that also prompts for a network interface and starts the service on the new node")
	return cmd
}

// warnOfLoopback says what to do if no other host can reach the address in a join command.
func warnOfLoopback(w io.Writer, address string) {
	host, _, _ := net.SplitHostPort(address)
	if host != "localhost" && !net.ParseIP(host).IsLoopback() {
		return
	}
	_, _ = fmt.Fprintf(cli.Folded(w), "warning: %s is a loopback address, so this command will not work on other hosts\n"+
		"hint: set cluster_listen: IP:4747 in this node's configuration (%s), with an\n"+
		"      address that the new host can reach; restart the node, and run lpmos node token again\n"+
		"hint: to test on this host, run the new node with a separate data directory and ports by adding\n"+
		"      --config= --data-dir DIR --listen 127.0.0.1:0 --cluster-listen 127.0.0.1:0\n", address, cli.DefaultConfig)
}

func nodeList(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "list", Short: "List cluster nodes", Args: cobra.NoArgs,
		Example: "  # Find the leader and check that all nodes are reachable\n" +
			"  lpmos node list",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			v, err := c.Cluster(cmd.Context())
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), v.Members, func(w io.Writer) {
				cli.Header(w, "NAME", "ID", "REGION", "ROLE", "REACHABLE", "BEHIND", "ROUND TRIP", "VERSION", "FREE", "ADDRESS", "DETAIL")
				for _, m := range v.Members {
					details := slices.Clone(m.Warnings)
					for _, alarm := range types.AlarmsOf(m) {
						details = append(details, "alarm: "+alarm.Text)
					}
					cli.Row(w, m.Name, m.ID, m.Region, memberRole(m), reached(m, v.Node), m.Lag, roundTrip(m, v.Node), m.Version,
						cli.Size(m.Described.FreeBytes), m.Address, strings.Join(details, "; "))
				}
			})
		})}
}

// memberRole names a node's role in the cluster.
func memberRole(m types.Member) string {
	switch {
	case m.Leader:
		return "leader"
	case m.Voter:
		return "voter"
	}
	return "standby"
}

func reached(m types.Member, here string) string {
	switch {
	case m.ID == here:
		return "this node"
	case m.Reachable:
		return "yes"
	case m.SeenAt.IsZero():
		return "never seen"
	}
	return "not since " + cli.When(m.SeenAt)
}

func roundTrip(m types.Member, here string) string {
	if m.ID == here || !m.Reachable {
		return ""
	}
	return fmt.Sprintf("%.1f ms", m.RoundTrip)
}

func nodeShow(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "status", Short: "Show cluster and image replication status, as seen from this node", Args: cobra.NoArgs,
		Example: "  # See whether every node has a copy of each image\n" +
			"  lpmos node status",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			v, err := c.Cluster(cmd.Context())
			if err != nil {
				return err
			}
			images, err := c.Images(cmd.Context())
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), v, func(w io.Writer) { showCluster(w, v, images) })
		})}
}

func showCluster(w io.Writer, v types.ClusterView, images []types.Image) {
	cli.Row(w, "node", fmt.Sprintf("%s (%s)", nameOf(v, v.Node), v.Role))
	cli.Row(w, "cluster", v.Summary)
	if v.Sites != "" {
		cli.Row(w, "sites", v.Sites)
	}
	cli.Row(w, "term", v.Term)
	cli.Row(w, "index", fmt.Sprintf("%d applied here, %d committed", v.Applied, v.Committed))
	if v.Problem != "" {
		cli.Row(w, "PROBLEM", v.Problem)
		if !v.Quorum {
			cli.Row(w, "as of", cli.When(v.HeardAt))
		}
	}
	for _, m := range v.Members {
		_, _ = fmt.Fprintln(w)
		cli.Row(w, m.Name, fmt.Sprintf("%s in %s, %s", memberRole(m), m.Region, m.ID))
		if m.Promoted {
			cli.Row(w, "  promoted", "yes")
		}
		cli.Row(w, "  reachable", reached(m, v.Node))
		if m.ID != v.Node {
			entries := "entries"
			if m.Lag == 1 {
				entries = "entry"
			}
			cli.Row(w, "  behind", fmt.Sprint(m.Lag, " ", entries))
			cli.Row(w, "  clock", fmt.Sprintf("%+.2f s", m.ClockOff))
		}
		cli.Row(w, "  version", m.Version)
		cli.Row(w, "  free", cli.Size(m.Described.FreeBytes))
		cli.Row(w, "  dashboard", m.Dashboard)
		cli.Row(w, "  address", m.Address)
		for _, digest := range slices.Sorted(maps.Keys(m.Described.Images)) {
			h := m.Described.Images[digest]
			cli.Row(w, "  holds", fmt.Sprintf("%d of %d chunks of %s", h.Have, h.Total, imageNamed(images, digest)))
		}
		for _, text := range m.Warnings {
			cli.Row(w, "  WARNING", text)
		}
		for _, alarm := range types.AlarmsOf(m) {
			cli.Row(w, "  ALARM", alarm.Text)
		}
	}
}

func nameOf(v types.ClusterView, id string) string {
	for _, m := range v.Members {
		if m.ID == id {
			return m.Name
		}
	}
	return id
}

func imageNamed(images []types.Image, digest string) string {
	for _, i := range images {
		if i.Digest == digest {
			return "image " + i.Name
		}
	}
	return "a deleted image, " + digest
}

// member finds a node by its id or, if only one has it, its name.
func member(ctx context.Context, c *client.Client, word string) (types.Member, error) {
	v, err := c.Cluster(ctx)
	if err != nil {
		return types.Member{}, err
	}
	var named []types.Member
	var all []string
	for _, m := range v.Members {
		if m.ID == word {
			return m, nil
		}
		if m.Name == word {
			named = append(named, m)
		}
		all = append(all, m.Name)
	}
	switch len(named) {
	case 1:
		return named[0], nil
	case 0:
		return types.Member{}, &cli.Hinted{Err: &client.Error{Problem: *types.NewProblem(http.StatusNotFound, "node not found: "+word)},
			Hint: "available nodes: " + strings.Join(all, ", ")}
	}
	var ids []string
	for _, m := range named {
		ids = append(ids, m.ID)
	}
	return types.Member{}, &cli.Hinted{Err: &cli.ConflictError{Err: fmt.Errorf("%d nodes are named %s", len(named), word)}, Hint: "specify the node by ID: " + strings.Join(ids, ", ")}
}

// nodeVerb is a command that does one thing to one node.
func nodeVerb(node *cli.Node, verb, short, done, example string, do func(*client.Client, context.Context, string) error) *cobra.Command {
	return &cobra.Command{Use: verb + " NODE", Short: short, Args: cli.Exactly(1, "a node name or ID"),
		Example: "  # " + example + "\n  lpmos node " + verb + " n3",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			m, err := member(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			if err := do(c, cmd.Context(), m.ID); err != nil {
				return err
			}
			return node.Done(cmd.OutOrStdout(), done, m.Name)
		})}
}

func atMostOneNode(_ *cobra.Command, args []string) error {
	if len(args) > 1 {
		return &cli.UsageError{Err: errors.New("specify at most one node name or ID")}
	}
	return nil
}

func nodeIntroduce(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "introduce ADDRESS", Short: "Reconnect this node after the IP addresses of all nodes changed", Args: cli.Exactly(1, "the cluster address of another node"),
		Long: "Sends this node's address to the node at ADDRESS. Pick one node, and run this command with its new\n" +
			"cluster address on each of the other nodes. No quorum is required. Nodes reconnect automatically if\n" +
			"they share an IPv4 network, or if at least one node kept its address.",
		Example: "  # Run on n2 and n3 after n1 moved to 10.1.0.1\n" +
			"  lpmos node introduce 10.1.0.1:4747",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := c.Introduce(cmd.Context(), args[0]); err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), map[string]string{"introduced": args[0]}, func(w io.Writer) {
				_, _ = fmt.Fprintf(cli.Folded(w), "sent this node's address to the node at %s; run lpmos node list to check for unreachable nodes\n", args[0])
			})
		})}
}

func nodeTransfer(node *cli.Node) *cobra.Command {
	return &cobra.Command{Use: "transfer-leadership [NODE]", Short: "Transfer leadership to the specified node, or to any other voter",
		Args: atMostOneNode,
		Example: "  # Before you reboot the leader's host\n" +
			"  lpmos node transfer-leadership\n" +
			"  # Make n2 the leader\n" +
			"  lpmos node transfer-leadership n2",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			to := ""
			if len(args) == 1 {
				m, err := member(cmd.Context(), c, args[0])
				if err != nil {
					return err
				}
				to = m.ID
			}
			before, err := c.Cluster(cmd.Context())
			if err != nil {
				return err
			}
			if err := c.Transfer(cmd.Context(), to); err != nil {
				return err
			}
			leader, err := awaitLeader(cmd.Context(), c, func(id string) bool { return id == to || to == "" && id != before.Leader })
			if err != nil {
				return err
			}
			return node.Print(cmd.OutOrStdout(), map[string]string{"leader": leader}, func(w io.Writer) { _, _ = fmt.Fprintln(w, leader, "leads") })
		})}
}

// awaitLeader waits until the node reports a leader that fits, and returns its name.
func awaitLeader(ctx context.Context, c *client.Client, fits func(id string) bool) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for {
		v, err := c.Cluster(ctx)
		if err != nil {
			return "", err
		}
		if v.Leader != "" && fits(v.Leader) {
			return nameOf(v, v.Leader), nil
		}
		select {
		case <-ctx.Done():
			return "", errors.New("leadership transfer was requested, but the new leader is not known yet; see lpmos node list")
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func nodeRemove(node *cli.Node) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{Use: "remove NODE", Short: "Remove a node from the cluster permanently", Args: cli.Exactly(1, "a node name or ID"),
		Long: "Removes a node from the cluster. The node stops voting and receiving updates, and can rejoin only\n" +
			"with an empty data directory. Machines that no other node can reach can no longer PXE boot.",
		Example: "  # Remove n3, with a confirmation prompt\n" +
			"  lpmos node remove n3\n" +
			"  # In a script\n" +
			"  lpmos node remove n3 --yes",
		RunE: node.With(func(cmd *cobra.Command, c *client.Client, args []string) error {
			m, err := member(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			if !yes {
				if err := confirmRemove(cmd, m); err != nil {
					return err
				}
			}
			if err := c.RemoveNode(cmd.Context(), m.ID); err != nil {
				return err
			}
			if !node.JSON {
				_, _ = fmt.Fprintf(cli.Notes(cmd), "hint: the disk of %s still holds the cluster secret, BMC passwords and recovery keys; "+
					"if the node is retired or stolen, see %s\n", m.Name, cli.ManualAddress(cmd, "docs/runbook.md#a-retired-or-stolen-node"))
			}
			return node.Done(cmd.OutOrStdout(), "removed", m.Name)
		})}
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

// confirmRemove makes sure that the user knows which node is removed.
func confirmRemove(cmd *cobra.Command, m types.Member) error {
	if !cli.IsTerminal(cmd.InOrStdin()) {
		return &cli.Hinted{Err: &cli.UsageError{Err: errors.New("standard input is not a terminal; nothing was removed")}, Hint: "use --yes to skip the confirmation prompt"}
	}
	_, _ = fmt.Fprintf(cli.Notes(cmd), "%s in %s (%s) will be removed from the cluster. It can rejoin only with an empty data directory.\n", m.Name, m.Region, memberRole(m))
	prompt := fmt.Sprintf("Type the node name to confirm (%s): ", m.Name)
	return cli.Confirm(cmd, prompt, "name", "nothing was removed", func(answer string) bool { return answer == m.Name })
}
