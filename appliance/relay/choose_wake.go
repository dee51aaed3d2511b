package relay

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Broadcast is one boot network on which a machine is woken.
type Broadcast struct {
	Addr  netip.Addr
	Nodes []*Node // best first
}

// ChooseBroadcasts decides which nodes send a machine's Wake-on-LAN packet: one on each boot network of its site.
// If none can be asked, this node sends a directed broadcast, unless that could end up at another site.
func (t *Topology) ChooseBroadcasts(m *fleet.Machine) ([]Broadcast, error) {
	site := t.Nodes
	if len(t.Nodes) > 1 {
		h, err := t.homeOf(m)
		if err != nil {
			return nil, err
		}
		site = h.nodes
	}
	var broadcasts []Broadcast
	for _, n := range site {
		for _, network := range n.Served {
			if !network.Addr().Is4() {
				continue
			}
			addr := broadcastOf(network)
			if !slices.ContainsFunc(broadcasts, func(b Broadcast) bool { return b.Addr == addr }) {
				broadcasts = append(broadcasts, Broadcast{addr, t.senders(site, addr)})
			}
		}
	}
	return broadcasts, nil
}

func (t *Topology) senders(site []*Node, addr netip.Addr) []*Node {
	if t.LocalOnly || isHostLocal(addr) {
		return []*Node{t.Own()}
	}
	nodes := t.ranked(filter(site, func(n *Node) bool { return n.serves(addr) }), addr, nil)
	mayFallBack := !t.isDuplicate(addr) && t.distance(t.Own(), nodes, addr) < overlapping
	if mayFallBack && !slices.Contains(nodes, t.Own()) {
		nodes = append(nodes, t.Own())
	}
	return nodes
}

func broadcastOf(network netip.Prefix) netip.Addr {
	last := network.Addr().As4()
	hostBits := ^uint32(0) >> network.Bits()
	binary.BigEndian.PutUint32(last[:], binary.BigEndian.Uint32(last[:])|hostBits)
	return netip.AddrFrom4(last)
}
