package netboot

import (
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/netboot/internal/subnetindex"
)

// networkTable indexes the networks of one interface, so that no packet has to scan them. It is immutable.
type networkTable struct {
	all      []*link // the primary network first
	attached []*link // those that are not behind relays
	subnets  subnetindex.Index[*link]
	byRelay  map[netip.Addr]*link // the relays that the configuration lists
	servers  map[[4]byte]bool     // see link.names
}

func newNetworkTable(l link) *networkTable {
	t := &networkTable{byRelay: map[netip.Addr]*link{}, servers: map[[4]byte]bool{}}
	all := l.all()
	for i := range all {
		n := &all[i]
		t.all = append(t.all, n)
		if !n.behind {
			t.attached = append(t.attached, n)
		}
		for _, relay := range n.relays {
			// A relay that several networks list belongs to the network that it is in, or else to the first.
			if t.byRelay[relay] == nil || n.subnet.Contains(relay) {
				t.byRelay[relay] = n
			}
		}
		for _, server := range n.servers() {
			if server.Is4() {
				t.servers[server.As4()] = true
			}
		}
	}
	t.subnets = subnetindex.New(t.all, func(n *link) netip.Prefix { return n.subnet })
	return t
}

// find returns the network that contains an address.
func (t *networkTable) find(addr netip.Addr) (*link, bool) { return t.subnets.Find(addr) }

func (t *networkTable) contains(addr netip.Addr) bool {
	_, ok := t.find(addr)
	return ok
}

// isOwn reports whether this node serves a network from the address.
func (t *networkTable) isOwn(addr netip.Addr) bool {
	return slices.ContainsFunc(t.attached, func(n *link) bool { return n.addr == addr })
}

// servesRelay reports whether any network accepts the relay.
func (t *networkTable) servesRelay(relay netip.Addr) bool {
	if t.byRelay[relay] != nil {
		return true
	}
	n, ok := t.find(relay)
	return ok && n.serves(relay)
}

// relayed returns the network of a relayed request. selected is its link selection, or else the relay's address.
func (t *networkTable) relayed(relay, selected netip.Addr) (*link, bool) {
	if !t.servesRelay(relay) || t.isOwn(relay) {
		return nil, false
	}
	// A relay may send from outside its clients' network, even from ours, so configuration comes first.
	if n := t.byRelay[relay]; n != nil && selected == relay {
		return n, true
	}
	return t.find(selected)
}

// attachedWithRange returns the first attached network that has a range, or nil.
func (t *networkTable) attachedWithRange() *link {
	for _, n := range t.attached {
		if n.Range.IsValid() {
			return n
		}
	}
	return nil
}

// hasRangeOf reports whether the table has a network with the same subnet and range.
func (t *networkTable) hasRangeOf(other *link) bool {
	n, ok := t.find(other.subnet.Addr())
	return ok && n.subnet == other.subnet && n.Range == other.Range
}
