package netboot

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot/lease"
)

// A disconnected node cannot learn from the replicated log which other nodes lease addresses on its network, so nodes
// also discover each other with hello packets. This file tracks the hellos received. neighbor_announce.go sends hellos,
// and neighbor_unsigned.go detects nodes that send no valid hello for this cluster.

const (
	listenFirst  = time.Second     // after a start, before any new lease: neighbors list theirs meanwhile
	neighborGone = 7 * time.Second // three hellos were missed
	maxNeighbors = 64              // remembered per subnet, of either kind
	strayAfter   = 30 * time.Second
	quorumWithin = 25 * time.Second // a node syncs with the leader every 10 s, and may miss once
)

// neighbors watches one interface for other LPMOS nodes. Its times are by the lease clock.
type neighbors struct {
	link    link
	self    string // node id
	key     []byte // signs hellos
	peers   Peers
	leases  *lease.Store
	stats   *counters
	send    func(packet []byte) // broadcasts an IPv4 packet; n.mu is not held
	carrier func() bool
	sleep   func(ctx context.Context, d time.Duration)
	started time.Time

	segments atomic.Pointer[segmentTable]

	mu      sync.Mutex
	upSince time.Time // zero while the interface has no carrier
}

// segment is what is known about one subnet of the interface.
type segment struct {
	subnet netip.Prefix
	addr   netip.Addr // this node's
	behind bool       // it is relayed

	// neighbors.mu guards the rest.
	pool          lease.Range // zero if this node has no range here
	started       time.Time   // zero from when it is added until its first hello
	signed        map[neighborKey]*neighbor
	unsigned      map[netip.Addr]*unsignedNode
	shared        time.Time // until when another node counts as leasing here; at least the start
	unsignedUntil time.Time // the same for unsigned nodes only
	announcer
}

type neighborKey struct {
	node   string
	subnet netip.Prefix
}

// neighbor is a node of this cluster, current or removed, as of its last hello.
type neighbor struct {
	hello
	since, heard time.Time
}

func (o *neighbor) isPresent(now time.Time) bool { return now.Sub(o.heard) < neighborGone }

// watchNeighbors needs Config.NodeID and Config.Peers.
func (s *Server) watchNeighbors(l link, send func([]byte), carrier func() bool) *neighbors {
	now := s.leases.Now()
	n := &neighbors{
		link: l, self: s.cfg.NodeID, key: helloSignature(s.cfg.PathKey[:], []byte("lpmos hello")),
		peers: s.cfg.Peers, leases: s.leases, stats: &s.stats, send: send, carrier: carrier, sleep: sleepFor, started: now,
	}
	n.segments.Store(&segmentTable{})
	n.setNetworks(newNetworkTable(l))
	for _, seg := range n.segments.Load().all {
		seg.started = now
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.neighbors = append(s.neighbors, n)
	return n
}

func sleepFor(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// hasCarrier reports whether the interface is up and plugged in.
func hasCarrier(index int) bool {
	ifi, err := net.InterfaceByIndex(index)
	return err == nil && ifi.Flags&net.FlagRunning != 0
}

// hear processes the hellos in a received IPv4 packet, and ignores other packets.
func (n *neighbors) hear(packet []byte) {
	payload, _, ok := udpPayload(packet, helloPort)
	if !ok {
		return
	}
	now := n.leases.Now()
	hellos, signed := parseHellos(payload, n.key, now)
	answers := n.newSender(now)
	for _, h := range hellos {
		n.hearHello(h, signed, answers, now)
	}
	answers.flush()
}

func (n *neighbors) hearHello(h hello, signed bool, answers *helloSender, now time.Time) {
	for _, seg := range n.segments.Load().concernedBy(h.subnet, signed) {
		overlaps := seg.subnet.Overlaps(h.subnet)
		isNew := false
		switch {
		case signed:
			isNew = n.noteHello(seg, h, now)
		case overlaps && h.flags&helloLeasing != 0:
			n.noteUnsigned(seg, h.addr, now.Add(neighborGone), now)
		}
		if !overlaps || (signed && h.node == n.self) {
			continue
		}
		if isNew || h.flags&helloQuery != 0 {
			n.answer(answers, seg, isNew || (signed && h.flags&helloWantsLeases != 0), now)
		}
	}
}

// noteHello records a signed hello, and reports whether its sender has just appeared.
func (n *neighbors) noteHello(seg *segment, h hello, now time.Time) (isNew bool) {
	overlaps := seg.subnet.Overlaps(h.subnet)
	for _, l := range h.leases {
		if h.node != n.self && seg.subnet.Contains(l.Addr) {
			n.leases.NoteElsewhere(h.node, l)
		}
	}
	h.leases = nil
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(seg.unsigned, h.addr) // its DHCP probes came first
	key := neighborKey{h.node, h.subnet}
	if !overlaps {
		key.subnet = netip.PrefixFrom(h.addr, 32) // only its address matters
	}
	if seg.signed[key] == nil && len(seg.signed) >= maxNeighbors {
		maps.DeleteFunc(seg.signed, func(_ neighborKey, o *neighbor) bool { return !o.isPresent(now) })
	}
	old := seg.signed[key]
	isNew = old == nil || !old.isPresent(now)
	entry := &neighbor{hello: h, since: now, heard: now}
	if !isNew {
		entry.since = old.since
	}
	if old != nil || len(seg.signed) < maxNeighbors {
		seg.signed[key] = entry
	}
	if n.competes(seg, entry) {
		seg.sharedUntil(now.Add(neighborGone))
	}
	return isNew
}

// competes reports whether a neighbor leases addresses in the segment's subnet.
func (n *neighbors) competes(seg *segment, o *neighbor) bool {
	return o.node != n.self && o.flags&helloLeasing != 0 && o.subnet.Overlaps(seg.subnet)
}

func (seg *segment) sharedUntil(t time.Time) {
	if t.After(seg.shared) {
		seg.shared = t
	}
}

// isStarting reports whether it is too early to tell who else serves a subnet. n may be nil.
func (n *neighbors) isStarting(subnet netip.Prefix) bool {
	return n != nil && n.company(subnet, true, n.leases.Now()).starting
}

// company says who else leases addresses in a subnet now.
type company struct {
	starting bool          // it is too early to tell
	alone    bool          // nobody does
	settled  bool          // nobody has for LeaseMost, so every lease in use is on this node's disk
	unsigned bool          // a node does that tells neither its claims nor its leases
	claims   []lease.Range // of neighbors, where they outrank this node's
	other    netip.Addr    // one of those nodes
}

// company looks at a subnet. fresh says whether this node's own claims are. Without n, nothing can be ruled out.
func (n *neighbors) company(subnet netip.Prefix, fresh bool, now time.Time) (c company) {
	if n == nil {
		return company{unsigned: true}
	}
	seg := n.segment(subnet)
	if seg == nil {
		return company{starting: true}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	c.starting = seg.isStarting(now)
	for _, o := range seg.signed {
		if !o.isPresent(now) || !n.competes(seg, o) {
			continue
		}
		c.other = o.addr
		if !fresh || o.flags&helloFresh != 0 {
			c.claims = append(c.claims, o.claims...)
		}
	}
	aloneFor := now.Sub(seg.shared)
	for _, source := range n.unsignedSources(seg) {
		if source.unsignedUntil.After(seg.shared) {
			aloneFor = now.Sub(source.unsignedUntil)
		}
		for addr, u := range source.unsigned {
			if now.Before(u.until) {
				c.unsigned = true
				c.other = addr
			}
		}
	}
	c.alone = !c.starting && !c.other.IsValid()
	c.settled = c.alone && aloneFor >= LeaseMost
	return c
}

// addresses are those of the neighbors that are present. A disconnected node does not know them from the log.
// A host with this node's own address is left out, so that it is reported. n may be nil.
func (n *neighbors) addresses() (out []netip.Addr) {
	if n == nil {
		return nil
	}
	now := n.leases.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, seg := range n.segments.Load().attached {
		for _, o := range seg.signed {
			if o.isPresent(now) && o.addr != seg.addr {
				out = append(out, o.addr)
			}
		}
	}
	return out
}

// alarms names the neighbors that are not members. Only a node that is in sync can tell.
func (n *neighbors) alarms() (out []service.Report) {
	now := n.leases.Now()
	if !n.peers.Share(n.link.subnet).IsSynced(now) {
		return nil
	}
	members := n.peers.Addresses()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, seg := range n.segments.Load().all {
		for _, o := range seg.signed {
			if n.competes(seg, o) && o.isPresent(now) && now.Sub(o.since) >= strayAfter && !slices.Contains(members, o.addr) {
				text := fmt.Sprintf("an LPMOS node that is no longer in this cluster still serves DHCP at %s on %s; "+
					"stop that node so that its addresses can be reused", o.addr, n.link.Name)
				out = append(out, service.NetbootAlarm(fmt.Sprintf("former node %s %s", n.link.Name, o.addr), text))
			}
		}
	}
	slices.SortFunc(out, func(a, b service.Report) int { return cmp.Compare(a.Cause, b.Cause) })
	return slices.Compact(out)
}

// Listening describes the neighbors that this node has detected on one of its networks.
type Listening struct {
	Subnet    netip.Prefix
	Relayed   bool          // other nodes can serve this network without being detected
	For       time.Duration // since the start or since the carrier came back; 0 without a carrier
	Neighbors []Neighbor    // all nodes with an overlapping subnet that were seen since startup
}

// Neighbor is another node on the same wire.
type Neighbor struct {
	NodeID  string
	Subnet  netip.Prefix
	Present bool
}

// Listening returns the networks on which this node sends and receives hellos.
func (s *Server) Listening() (all []Listening) {
	now := s.leases.Now()
	for _, n := range s.allNeighbors() {
		n.mu.Lock()
		for _, seg := range n.segments.Load().all {
			one := Listening{Subnet: seg.subnet, Relayed: seg.behind}
			if !n.upSince.IsZero() {
				one.For = now.Sub(n.upSince)
			}
			for _, o := range seg.signed {
				if o.node != n.self && o.subnet.Overlaps(seg.subnet) {
					one.Neighbors = append(one.Neighbors, Neighbor{NodeID: o.node, Subnet: o.subnet, Present: o.isPresent(now)})
				}
			}
			all = append(all, one)
		}
		n.mu.Unlock()
	}
	return all
}

// NeighborWithQuorum returns the id of another node on one of this node's networks that has quorum, or "".
func (s *Server) NeighborWithQuorum() (nodeID string) {
	now := s.leases.Now()
	for _, n := range s.allNeighbors() {
		n.mu.Lock()
		for _, seg := range n.segments.Load().attached {
			for _, o := range seg.signed {
				if o.node != n.self && o.isPresent(now) && o.flags&helloQuorum != 0 {
					nodeID = max(nodeID, o.node)
				}
			}
		}
		n.mu.Unlock()
	}
	return nodeID
}

func (s *Server) allNeighbors() []*neighbors {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.neighbors)
}

// Contested reports whether another node may still be leasing from a block, so that it must not be taken over.
func (s *Server) Contested(subnet netip.Prefix, block lease.Range) bool {
	now := s.leases.Now()
	for _, n := range s.allNeighbors() {
		if n.segment(subnet) == nil {
			continue
		}
		c := n.company(subnet, false, now)
		return c.starting || slices.ContainsFunc(c.claims, block.Overlaps) || n.hasUnsignedStray(subnet, now)
	}
	return true // not listening yet
}
