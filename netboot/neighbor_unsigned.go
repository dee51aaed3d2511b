package netboot

import (
	"cmp"
	"crypto/rand"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/internal/socket"
	"github.com/lpmos/lpmos/netboot/lease"
)

// Some nodes send no hello that this node can receive and verify: older versions, nodes of another cluster, and nodes
// that reach a relayed network by another route. They are detected by their DHCP traffic. While such a node is present,
// this node leases only from its own share of the pool, and grants no new leases if that share is stale. The traffic can
// be forged, like that of any other DHCP server, so it never stops a renewal.

const (
	// probesMissed is how long a node counts as present after it has answered. It probes, and so is
	// asked again, once a minute.
	probesMissed = 2*probeEvery + probeEvery/2
	// overheardFor is how long it does after a client behind a relay has chosen it.
	overheardFor = 10 * time.Minute
	// queryMark ends the client identifier of a query. Older versions ignore the probes of the nodes that they know,
	// but cannot read the address with this mark, and so they answer.
	queryMark = "?"
)

type unsignedNode struct {
	first, last time.Time
	until       time.Time // it counts as present until then
	isLPMOS     bool      // otherwise it has only answered a query, as any DHCP server may
}

// queryOldNodes broadcasts an INFORM for each attached subnet with a range. Only a server that leases there answers it.
func (n *neighbors) queryOldNodes() {
	for _, seg := range n.segments.Load().attached {
		if !n.poolOf(seg).IsValid() {
			continue
		}
		p := &dhcpv4.DHCPv4{
			OpCode: dhcpv4.OpcodeBootRequest, HWType: hwEthernet, ClientHWAddr: n.link.mac,
			ClientIPAddr: seg.addr.AsSlice(), YourIPAddr: net.IPv4zero, ServerIPAddr: net.IPv4zero, GatewayIPAddr: net.IPv4zero,
			Options: dhcpv4.Options{
				optMessageType: {byte(dhcpv4.MessageTypeInform)},
				optClientID:    []byte(seg.queryID()),
			},
		}
		_, _ = rand.Read(p.TransactionID[:]) // never fails
		from := netip.AddrPortFrom(seg.addr, dhcpClientPort)
		n.send(socket.UDPPacket(from, netip.AddrPortFrom(broadcast, dhcpServerPort), p.ToBytes()))
	}
}

// queryID is the client identifier of the query for this subnet.
func (seg *segment) queryID() string { return proberID + seg.addr.String() + queryMark }

// isQuery reports whether a request is a node's query.
func (r request) isQuery() bool {
	id := string(r.pkt.Options[optClientID])
	return strings.HasPrefix(id, proberID) && strings.HasSuffix(id, queryMark)
}

// hearReply takes another server's DHCP reply. One that answers a query is taken for a node until it should have
// sent a probe of its own.
func (n *neighbors) hearReply(reply *dhcpv4.DHCPv4, src netip.Addr, _ string) {
	server := cmp.Or(addrOption(reply, optServerID), src)
	now := n.leases.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, seg := range n.segments.Load().attached {
		if string(reply.Options[optClientID]) != seg.queryID() || server == seg.addr {
			continue
		}
		u := seg.unsignedAt(server, now)
		switch {
		case u == nil:
		case u.isLPMOS:
			seg.extend(u, now.Add(probesMissed))
		default:
			seg.extend(u, u.first.Add(probesMissed))
		}
	}
}

// hearProbe takes a request that may be another node's search for DHCP servers. subnet is the network that it is
// from. n may be nil.
func (n *neighbors) hearProbe(req request, subnet netip.Prefix) {
	if n == nil || !strings.HasPrefix(string(req.pkt.Options[optClientID]), proberID) {
		return
	}
	from := sender(req)
	now := n.leases.Now()
	seg := n.segment(subnet)
	switch {
	case !from.IsValid(), seg == nil:
	case seg.behind: // it cannot be asked
		if subnet.Contains(from) {
			n.noteUnsigned(seg, from, now.Add(probesMissed), now)
		}
	case req.relay.IsValid():
	case from == seg.addr: // its answer would not leave its host
		n.noteUnsigned(seg, from, now.Add(probesMissed), now)
	default:
		// It may be a proxy, or serve another subnet, so it counts only if it answers a query.
		isUnsigned := false
		for _, each := range n.segments.Load().attached {
			isUnsigned = n.noteUnsigned(each, from, time.Time{}, now) || isUnsigned
		}
		if isUnsigned && !req.isQuery() {
			n.ask(subnet)
		}
	}
}

// overhear notes that a client behind a relay has chosen another server's offer from this node's range. n may be nil.
func (n *neighbors) overhear(req request, subnet netip.Prefix) {
	if n == nil {
		return
	}
	seg := n.segment(subnet)
	if seg == nil || !seg.behind || !n.poolOf(seg).Contains(req.requested) {
		return
	}
	now := n.leases.Now()
	if !n.noteUnsigned(seg, req.serverID, now.Add(overheardFor), now) {
		return
	}
	own := n.leases.InUseAt(req.requested)
	if own.State == "" && lease.Within(n.peers.Share(subnet).Spare, req.requested) {
		n.leases.NoteElsewhere("", lease.Lease{MAC: req.machine.MAC, Addr: req.requested, Until: now.Add(LeaseMost)})
	}
}

// noteUnsigned counts a node as present, and returns false if it is a neighbor that sends hellos.
func (n *neighbors) noteUnsigned(seg *segment, addr netip.Addr, until, now time.Time) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	u := seg.unsignedAt(addr, now)
	if u == nil {
		return false
	}
	u.isLPMOS = true
	seg.extend(u, until)
	return true
}

func (seg *segment) extend(u *unsignedNode, until time.Time) {
	if until.After(u.until) {
		u.until = until
	}
	if until.After(seg.unsignedUntil) {
		seg.unsignedUntil = until
	}
	seg.sharedUntil(until)
}

// unsignedAt finds or adds the entry of an address. It returns nil for a neighbor that sends hellos.
func (seg *segment) unsignedAt(addr netip.Addr, now time.Time) *unsignedNode {
	for _, o := range seg.signed {
		if o.addr == addr && o.isPresent(now) {
			return nil
		}
	}
	if seg.unsigned[addr] == nil {
		if len(seg.unsigned) >= maxNeighbors {
			seg.forgetOldestUnsigned()
		}
		seg.unsigned[addr] = &unsignedNode{first: now}
	}
	seg.unsigned[addr].last = now
	return seg.unsigned[addr]
}

func (seg *segment) forgetOldestUnsigned() {
	var oldest netip.Addr
	for addr, u := range seg.unsigned {
		if !oldest.IsValid() || u.last.Before(seg.unsigned[oldest].last) {
			oldest = addr
		}
	}
	delete(seg.unsigned, oldest)
}

// hasUnsignedStray reports whether a node is present that is no member, and whose claims are unknown.
func (n *neighbors) hasUnsignedStray(subnet netip.Prefix, now time.Time) bool {
	seg := n.segment(subnet)
	if seg == nil {
		return true // no longer listening
	}
	members := n.peers.Addresses()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, source := range n.unsignedSources(seg) {
		for addr, u := range source.unsigned {
			if now.Before(u.until) && !slices.Contains(members, addr) {
				return true
			}
		}
	}
	return false
}
