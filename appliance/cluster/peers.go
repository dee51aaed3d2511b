package cluster

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/lease"
)

// Peers tells netboot and the agents' server about the other nodes: which ones a machine can fall back
// on, and which one leases which addresses. It answers from memory.
type Peers struct {
	self   string
	view   func(func(*fleet.State))
	served []netboot.ServedNetwork

	soon chan struct{} // asks PoolKeeper for an early sync

	mu    sync.Mutex
	alive map[string]bool            // ids of the members that answered lately
	heard time.Time                  // everything committed before this is applied here
	pools map[netip.Prefix]poolShare // cache
}

// poolShare caches this node's blocks of a pool, which every packet needs. Pools in the state are
// immutable, so the pointer identifies the version.
type poolShare struct {
	pool   *fleet.Pool
	blocks []lease.Block
}

// NewPeers returns the peers of a node that serves the given networks.
func NewPeers(cluster *consensus.Node, served []netboot.ServedNetwork) *Peers {
	return &Peers{self: cluster.ID(), view: cluster.View, served: served, soon: make(chan struct{}, 1), alive: map[string]bool{}}
}

// setAlive notes which members are reachable.
func (n *Peers) setAlive(st roster.Status) {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.alive)
	for _, m := range st.Members {
		n.alive[m.ID] = m.Reachable
	}
	n.alive[n.self] = true
}

// setSynced notes that everything committed before upTo is applied here.
func (n *Peers) setSynced(upTo time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.heard = upTo
}

// HearSoon asks the PoolKeeper to catch up with the leader ahead of schedule.
func (n *Peers) HearSoon() {
	select {
	case n.soon <- struct{}{}:
	default:
	}
}

func (n *Peers) isAlive(id string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return id == n.self || n.alive[id]
}

// Nodes are the other nodes, one URL each: those on the machine's own network
// first, which need no router, then those of the same region, and those that
// answer before those that do not.
func (n *Peers) Nodes(own netip.AddrPort) []string {
	var network netip.Prefix
	for _, s := range n.served {
		if s.Addr == own.Addr().Unmap() {
			network = s.Prefix
		}
	}
	type choice struct {
		url, name string
		rank      int
	}
	var all []choice
	n.view(func(st *fleet.State) {
		region := ""
		if me := st.Node(n.self); me != nil {
			region = me.RegionID
		}
		for _, o := range st.Nodes() {
			if o.ID == n.self || len(o.BootURLs) == 0 {
				continue
			}
			c := choice{url: o.BootURLs[0], name: o.Name + o.ID}
			if o.RegionID != region {
				c.rank++
			}
			near := false
			for _, u := range o.BootURLs {
				if at, err := netip.ParseAddrPort(strings.TrimPrefix(u, "http://")); err == nil && !near && network.Contains(at.Addr()) {
					c.url, near = u, true
				}
			}
			if !near {
				c.rank += 2
			}
			if !n.isAlive(o.ID) {
				c.rank += 4
			}
			all = append(all, c)
		}
	})
	slices.SortFunc(all, func(a, b choice) int { return cmp.Or(cmp.Compare(a.rank, b.rank), strings.Compare(a.name, b.name)) })
	urls := make([]string, len(all))
	for i, c := range all {
		// The record says where the boot port is; agents ask there over TLS.
		urls[i] = "https://" + strings.TrimPrefix(c.url, "http://")
	}
	return urls
}

// Addresses returns all addresses at which peers serve machines.
func (n *Peers) Addresses() (out []netip.Addr) {
	n.view(func(st *fleet.State) {
		for _, o := range st.Nodes() {
			if o.ID == n.self {
				continue
			}
			for _, u := range o.BootURLs {
				if at, err := netip.ParseAddrPort(strings.TrimPrefix(u, "http://")); err == nil {
					out = append(out, at.Addr().Unmap())
				}
			}
		}
	})
	return out
}

// NodesOf is Nodes for the agents' server, which knows this node by its URL.
func (n *Peers) NodesOf(own string) []string {
	at, err := netip.ParseAddrPort(strings.TrimPrefix(own, "https://"))
	if err != nil {
		return nil
	}
	return n.Nodes(at)
}

// SameNetwork reports whether both addresses are on one network that a node serves.
func (n *Peers) SameNetwork(a, b netip.Addr) (same bool) {
	n.view(func(st *fleet.State) {
		for _, o := range st.Nodes() {
			for _, text := range o.Networks {
				p, err := netip.ParsePrefix(text)
				same = same || err == nil && p.Contains(a) && p.Contains(b)
			}
		}
	})
	return same
}

// Answering returns the reachable nodes that lease addresses on the network or, in proxy mode, those
// that serve it without leasing.
func (n *Peers) Answering(network netip.Prefix, mode netboot.Mode) (self string, alive []string) {
	name := network.String()
	n.view(func(st *fleet.State) {
		leases := map[string]bool{}
		if p := st.Pool(name); p != nil {
			for _, b := range p.Blocks {
				leases[b.Owner] = leases[b.Owner] || b.Lends(b.Owner)
			}
		}
		for _, o := range st.Nodes() {
			if leases[o.ID] == (mode == netboot.ModeDHCP) && slices.Contains(o.Networks, name) && n.isAlive(o.ID) {
				alive = append(alive, o.ID)
			}
		}
	})
	return n.self, alive
}

// Share is this node's part of the network's range.
func (n *Peers) Share(network netip.Prefix) lease.Share {
	n.mu.Lock()
	heard := n.heard // read first: it must not be newer than the pool
	n.mu.Unlock()
	var pool *fleet.Pool
	n.view(func(st *fleet.State) { pool = st.Pool(network.String()) })
	n.mu.Lock()
	defer n.mu.Unlock()
	known, ok := n.pools[network]
	if !ok || known.pool != pool {
		known = poolShare{pool, lease.ShareOf(n.self, poolBlocks(pool), heard).Blocks}
		if n.pools == nil {
			n.pools = map[netip.Prefix]poolShare{}
		}
		n.pools[network] = known
	}
	return lease.Share{Blocks: known.blocks, Heard: heard}
}

// poolBlocks is a pool in netboot's terms.
func poolBlocks(p *fleet.Pool) []lease.PoolBlock {
	if p == nil {
		return nil
	}
	out := make([]lease.PoolBlock, len(p.Blocks)) // indexes matter, so none is left out
	for i, b := range p.Blocks {
		first, err := netip.ParseAddr(b.First)
		last, err2 := netip.ParseAddr(b.Last)
		if err != nil || err2 != nil || !b.Lends(b.Owner) {
			continue // no node leases from it
		}
		out[i] = lease.PoolBlock{Range: lease.Range{First: first, Last: last}, Owner: b.Owner, Wanted: b.Wanted}
	}
	return out
}
