package cluster

import (
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
)

// servedNetworks is an immutable index of this node's networks. There may be thousands, and every packet needs one.
type servedNetworks struct {
	leasing  map[netip.Prefix]*netboot.ServedNetwork // in mode dhcp
	attached map[netip.Addr]netip.Prefix             // by this node's address
}

// SetServed replaces the networks that this node serves. The PoolKeeper then claims the ranges that have changed.
func (n *Peers) SetServed(all []netboot.ServedNetwork) {
	next := &servedNetworks{leasing: map[netip.Prefix]*netboot.ServedNetwork{}, attached: map[netip.Addr]netip.Prefix{}}
	for i, s := range all {
		if s.Mode == netboot.ModeDHCP && next.leasing[s.Prefix] == nil {
			next.leasing[s.Prefix] = &all[i]
		}
		if s.Prefix.Contains(s.Addr) {
			next.attached[s.Addr] = s.Prefix
		}
	}
	n.served.Store(next)
	n.HearSoon()
}

// leasing returns a network on which this node is the DHCP server, or nil.
func (n *Peers) leasing(network netip.Prefix) *netboot.ServedNetwork {
	return n.served.Load().leasing[network]
}

// announcedNetworks caches the parsed networks of one version of a node's record.
type announcedNetworks struct {
	record   *fleet.Node
	networks map[netip.Prefix]bool
}

// networksOf returns the networks that a member serves.
func (n *Peers) networksOf(member *fleet.Node) map[netip.Prefix]bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if known := n.announced[member.ID]; known.record == member {
		return known.networks
	}
	networks := map[netip.Prefix]bool{}
	for _, text := range slices.Concat(member.Networks, member.Networks6) {
		if network, err := netip.ParsePrefix(text); err == nil {
			networks[network.Masked()] = true
		}
	}
	if n.announced == nil {
		n.announced = map[string]announcedNetworks{}
	}
	n.announced[member.ID] = announcedNetworks{member, networks}
	return networks
}

// SameNetwork reports whether both addresses are on one IPv4 network that a node serves. Over IPv6, a machine has
// the same address at every stage, so no other address stands for it.
func (n *Peers) SameNetwork(a, b netip.Addr) (same bool) {
	if !a.Is4() {
		return false
	}
	n.view(func(st *fleet.State) {
		for _, member := range st.Nodes() {
			networks := n.networksOf(member)
			for bits := range a.BitLen() + 1 {
				network := netip.PrefixFrom(a, bits).Masked()
				if networks[network] && network.Contains(b) {
					same = true
				}
			}
		}
	})
	return same
}
