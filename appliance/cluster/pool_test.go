package cluster

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/lease"
)

var (
	rack   = netip.MustParsePrefix("10.77.0.0/24")
	office = netip.MustParsePrefix("10.78.0.0/24")
)

// rackNode is one node's half of what netboot is given, on a fake network.
type rackNode struct {
	*Peers
	keeper    *PoolKeeper
	held      []netip.Addr // leased, so a block with one of these is not yielded
	contested bool         // a removed node still answers
}

// Yield mimics netboot: it yields all wanted blocks that are unused.
func (n *rackNode) Yield(self string, pool []lease.PoolBlock) (places []int) {
	for i, b := range pool {
		if b.Owner == self && b.Wanted != "" && !slices.ContainsFunc(n.held, b.Contains) {
			places = append(places, i)
		}
	}
	return places
}

func (n *rackNode) Contested(netip.Prefix, lease.Range) bool { return n.contested }

func (n *rackNode) Vouches(context.Context, netip.Addr, []string) bool { return !n.contested }

func (n *rackNode) LeaseTime() time.Time { return time.Now() }

func newRackNode(t *testing.T, node *consensus.Node, i int, mode netboot.Mode) *rackNode {
	t.Helper()
	r, err := lease.ParseRange("10.77.0.100-10.77.0.195")
	if err != nil {
		t.Fatal(err)
	}
	served := []netboot.ServedNetwork{{Interface: netboot.Interface{Name: "br0", Mode: mode, Range: r}, Addr: netip.AddrFrom4([4]byte{10, 77, 0, byte(i + 1)}), Prefix: rack, SeenClient: true}}
	n := &rackNode{Peers: NewPeers(node, served)}
	n.keeper = NewPoolKeeper(node, nil, n.Peers, slog.New(slog.DiscardHandler))
	n.keeper.boot = n
	own := fleet.Node{ID: node.ID(), Name: node.ID(), RegionID: "dc1", Networks: []string{rack.String()}}
	consensustest.Propose[*fleet.Node](t, node, fleet.PutNode{Node: own})
	return n
}

// lends lists what the node may lease to new nodes, as far as it knows.
func (n *rackNode) lends() (out []lease.Range) {
	for _, b := range n.Share(rack).Blocks {
		if !b.Wanted {
			out = append(out, b.Range)
		}
	}
	return out
}

// Three nodes on one network join in turn and end up with a share each; a
// node that is cut off keeps its own and changes nothing.
func TestNodesOfOneNetworkShareItsRange(t *testing.T) {
	testkit.Slow(t)
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, nil)
		var nodes []*rackNode
		turn := func(times int) {
			for range times {
				for _, n := range nodes {
					n.keeper.reconcile(t.Context())
				}
			}
		}
		for i := range 3 {
			nodes = append(nodes, newRackNode(t, c.Nodes[i], i, netboot.ModeDHCP))
			if i == 1 {
				nodes[0].held = []netip.Addr{netip.MustParseAddr("10.77.0.195")} // in the block that is wanted first
			}
			turn(2)
		}
		if n := len(nodes[0].lends()) + len(nodes[1].lends()) + len(nodes[2].lends()); n > 15 {
			t.Errorf("%d blocks are lent from; one is in use and wanted", n)
		}
		nodes[0].held = nil
		turn(2)
		seen := map[lease.Range]int{}
		for i, n := range nodes {
			if got := len(n.lends()); got < 5 || got > 6 {
				t.Errorf("node %d lends %d of 16 blocks", i, got)
			}
			for _, r := range n.lends() {
				seen[r]++
			}
		}
		if len(seen) != 16 {
			t.Errorf("%d different blocks are lent", len(seen))
		}
		for i, n := range nodes {
			n.setAlive(c.Nodes[i].Status())
		}
		c.Until("each knows all that answer", func() bool {
			for i, n := range nodes {
				n.setAlive(c.Nodes[i].Status())
				if self, alive := n.Answering(rack, netboot.ModeDHCP); self != consensustest.Name(i) || len(alive) != 3 {
					return false
				}
			}
			return true
		})

		c.Isolate(2)
		c.Until("the others notice", func() bool {
			nodes[0].setAlive(c.Nodes[0].Status())
			_, alive := nodes[0].Answering(rack, netboot.ModeDHCP)
			return len(alive) == 2
		})
		before := nodes[2].Share(rack)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		nodes[2].keeper.reconcile(ctx)
		if after := nodes[2].Share(rack); !after.Heard.Equal(before.Heard) || before.Heard.IsZero() || len(after.Blocks) != len(before.Blocks) {
			t.Errorf("cut off, its share went from %+v to %+v", before, after)
		}
	})
}

func TestWhatANodeTakesOver(t *testing.T) {
	t.Parallel()
	node := consensustest.Node(t)
	n := newRackNode(t, node, 0, netboot.ModeDHCP)
	now := time.Now()
	n.keeper.now = func() time.Time { return now }
	freed := now.Add(-27 * time.Hour)
	p := &fleet.Pool{Network: rack.String(), Blocks: []fleet.PoolBlock{
		{First: "10.77.0.100", Last: "10.77.0.105", Owner: "gone", FreedAt: freed},
		{First: "10.77.0.106", Last: "10.77.0.111", Owner: "gone", FreedAt: now.Add(-25 * time.Hour)},
		{First: "10.77.0.112", Last: "10.77.0.117", Owner: "there"},
		{First: "10.77.0.118", Last: "10.77.0.123", Owner: node.ID()},
	}}
	if got := n.keeper.takable(p); !slices.Equal(got, []int{0}) {
		t.Errorf("takes %v", got)
	}
	n.contested = true
	if got := n.keeper.takable(p); got != nil {
		t.Errorf("takes %v while a removed node still leases there", got)
	}
	n.contested = false
	p.Network = office.String()
	if got := n.keeper.takable(p); got != nil {
		t.Errorf("takes %v of a network it does not serve", got)
	}
}

// The agreed state is read every ten seconds, or within a second or two when an address is waiting on
// it.
func TestAnAddressThatWaitsIsHeardFor(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 1, nil)
		n := newRackNode(t, c.Nodes[0], 0, netboot.ModeDHCP)
		looks := &countedLooks{poolCluster: n.keeper.cluster}
		n.keeper.cluster = looks
		n.keeper.Claim(t.Context())
		go n.keeper.Run(t.Context()) //nolint:errcheck // it ends with the test
		heard := n.Share(rack).Heard
		asked := time.Now()
		before := looks.n.Load()
		for n.Share(rack).Heard.Equal(heard) {
			n.HearSoon() // with every packet, as in a flood of unknown clients
			time.Sleep(time.Millisecond)
			if time.Since(asked) > syncEvery/2 {
				t.Fatalf("nothing newer was heard in %s", syncEvery/2)
			}
		}
		if looked := looks.n.Load() - before; looked > 10 {
			t.Errorf("the cluster was looked at %d times in %s", looked, time.Since(asked))
		}
	})
}

// countedLooks counts how often the cluster is looked at.
type countedLooks struct {
	poolCluster
	n atomic.Int64
}

func (c *countedLooks) Status() roster.Status {
	c.n.Add(1)
	return c.poolCluster.Status()
}
