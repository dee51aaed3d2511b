package fleet

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// The address in a machine's record is reserved at once: no node leases it to anyone else. It is
// assigned to a card, and so served, as soon as nobody else can be using it. Inside a range, only the
// node that owns the block knows that, and it says so with ServeAddresses. In a network where no node
// leases addresses, it is only recorded.

// ServeAddresses is a node's word that it has not leased these declared addresses to other clients.
type ServeAddresses struct {
	NodeID    string
	Addresses []string
}

func (b ServeAddresses) apply(s *State, c Command) (any, error) {
	for _, ip := range b.Addresses {
		old := s.MachineByAddress(ip)
		if old == nil {
			continue
		}
		mac := nicWith(old.WaitingAddresses, ip)
		if old.IP() == ip && s.mayServe(old, b.NodeID, c.At) {
			mac = old.AddressCard()
		} else if !s.mayServeFurther(old, mac, b.NodeID, c.At) {
			continue
		}
		m := *old
		s.assign(&m, mac, ip, c.At)
		s.putMachine(&m, EventMachine)
	}
	return nil, nil
}

// DeclaredAddress is an address in the record of the machine with these ids.
type DeclaredAddress struct {
	Address string
	IDs     IDs
}

// AwaitingAddress returns, in any order, the addresses that only need this node's ServeAddresses.
func (s *State) AwaitingAddress(node string, at time.Time) (out []DeclaredAddress) {
	for _, m := range s.machines {
		if s.mayServe(m, node, at) {
			out = append(out, DeclaredAddress{m.IP(), m.IDs})
		}
		for mac, ip := range m.WaitingAddresses {
			if s.mayServeFurther(m, mac, node, at) {
				out = append(out, DeclaredAddress{ip, m.IDs})
			}
		}
	}
	return out
}

// mayServe reports whether a declared address is not assigned yet and can be, on the word of a node
// or, with "", of none.
func (s *State) mayServe(m *Machine, node string, at time.Time) bool {
	ip := m.IP()
	if ip == "" || len(s.pools) == 0 || len(m.IDs.MACs) == 0 || m.servedCard() != "" {
		return false
	}
	if m.assignedTo(m.Card) == ip && m.assignedTo(m.AddressCard()) != "" {
		return false // its card is missing, which must not cost another card its address
	}
	return s.isSafeToServe(m, ip, node, at)
}

// isSafeToServe reports whether nodes serve the address's network, and only m can be using the address.
func (s *State) isSafeToServe(m *Machine, ip, node string, at time.Time) bool {
	pool, block := s.poolOf(ip)
	if pool == nil || s.leftBy(ip, m, at) != nil || s.LeaseOfAnother(ip, m, at) != nil {
		return false
	}
	if s.level >= LevelHosts && node != "" && block != nil && !block.FreedAt.IsZero() {
		return true // the block has no owner to ask, so the only node on the network answers for it
	}
	keepsIt := slices.ContainsFunc(m.IDs.MACs, func(mac string) bool { return m.Addresses[mac] == ip })
	return block == nil || block.Free(at) || block.Lends(node) || keepsIt
}

// whyNotServed explains a declared address that DHCP will not give out, where one might expect it to.
func (s *State) whyNotServed(m *Machine, ip string, at time.Time) string {
	if ip == "" || len(s.pools) == 0 {
		return ""
	}
	pool, _ := s.poolOf(ip)
	if pool == nil || (s.level >= LevelObserved && DHCPStopped(s, ip)) {
		return "the address is saved but not served, because no node serves DHCP on its subnet"
	}
	if l := s.LeaseOfAnother(ip, m, at); l != nil {
		return "the address is not served yet: " + l.waitText()
	}
	if other := s.leftBy(ip, m, at); other != nil {
		return "machine " + other.Name + " may still be using the address, so it will not be served until " +
			other.Left[ip].Add(leaseGrace).UTC().Format("15:04 MST") + " or until you forget that machine"
	}
	return ""
}

// DHCPStopped reports whether the nodes have given up the DHCP range of an address's network, as they do when an
// interface changes to proxy mode. The blocks of a removed node prove nothing, because its successor waits for them.
func DHCPStopped(s *State, ip string) bool {
	pool, _ := s.poolOf(ip)
	if pool == nil || pool.First == "" {
		return false
	}
	givenUp := false
	for _, b := range pool.Blocks {
		if b.FreedAt.IsZero() {
			return false
		}
		givenUp = givenUp || s.nodes[b.Owner] != nil
	}
	return givenUp
}

// poolOf returns the pool of an address's network and the block that holds it. Either may be nil.
func (s *State) poolOf(ip string) (pool *Pool, block *PoolBlock) {
	addr, _ := netip.ParseAddr(ip) // an invalid one is in no network
	for _, p := range s.PoolsAt(addr) {
		if p.Retired {
			continue
		}
		pool = p
		for i, b := range p.Blocks {
			if sp := b.span(); sp.first <= number(addr) && number(addr) <= sp.last {
				return p, &p.Blocks[i]
			}
		}
	}
	return pool, nil
}

// AddressCard is the MAC that the address in the record belongs to; empty while no card is known.
func (m *Machine) AddressCard() string {
	for _, mac := range slices.Concat([]string{m.cardWith(m.Addresses), m.Card, m.servedCard(), m.AgentMAC}, m.IDs.MACs) {
		if m.IDs.has(mac) {
			return mac
		}
	}
	return ""
}

// cardWith finds the card that has the address in the record, or "".
func (m *Machine) cardWith(addresses map[string]string) string {
	for _, mac := range m.IDs.MACs {
		if m.Address != "" && addresses[mac] == m.IP() {
			return mac
		}
	}
	return ""
}

// setAddress follows an edit of the address in m's record, or of its card.
func (s *State) setAddress(m, old *Machine, e MachineEdit, at time.Time) *Error {
	ip := m.IP()
	if ip != "" && ip != old.IP() {
		if err := s.checkAddressIsFree(m, ip); err != nil {
			return err
		}
	}
	if e.MachineID == "" && m.Address == old.IP() {
		m.Address = old.Address // most lists have no place for the prefix length
	}
	if s.choosesNIC(m, old, e) {
		m.Card = e.MACs[0]
	}
	if e.Address != nil {
		m.adopt(ip)
	}
	if ip != old.IP() {
		s.stopServing(m, old.Address, at)
	}
	s.serveAddress(m, at)
	return nil
}

// checkAddressIsFree says why a valid IPv4 address cannot go into m's record.
func (s *State) checkAddressIsFree(m *Machine, ip string) *Error {
	if other := s.MachineByAddress(ip); other != nil && other.ID != m.ID {
		return conflictIn("address", "%s is in use by machine %s; choose another address, or forget that machine if it no longer exists", ip, other.Name)
	}
	if l := s.LeaseOfAnother(ip, m, time.Time{}); l != nil && l.BMC {
		return conflictIn("address", "%s", l.waitText())
	}
	addr := netip.MustParseAddr(ip)
	if n := s.nodeAt(addr); n != nil {
		return conflictIn("address", "%s belongs to node %s; choose another address", ip, n.Name)
	}
	if pool, _ := s.poolOf(ip); pool != nil && plain.IsNetworkEnd(pool.Network, addr) {
		return invalid("address", "%s is the network or broadcast address of %s", ip, pool.Network)
	}
	return nil
}

// serveAddress assigns the declared address to its card, unless it has to wait for a node.
func (s *State) serveAddress(m *Machine, at time.Time) {
	if s.LeaseOfAnother(m.IP(), m, at) != nil { // an edit has given the record another MAC
		m.ServedOn = ""
	}
	if m.servedCard() != "" || s.mayServe(m, "", at) {
		s.assign(m, m.AddressCard(), m.IP(), at)
	}
}

// moveAddresses gives a new card the address of the card that it replaces.
func (m *Machine) moveAddresses(to string) {
	move := func(addresses map[string]string) map[string]string {
		for _, from := range append([]string{cmp.Or(m.AgentMAC, m.Card)}, slices.Sorted(maps.Keys(addresses))...) {
			if addresses[from] != "" && !m.IDs.has(from) && addresses[to] == "" {
				addresses = maps.Clone(addresses)
				addresses[to] = addresses[from]
				delete(addresses, from)
			}
		}
		return addresses
	}
	m.Addresses = move(m.Addresses)
	if m.Assigned != nil { // below LevelConsent
		m.Assigned = move(m.Assigned)
		return
	}
	m.recordAddresses(move(m.AssignedAddresses()))
}

// ServedAddress is m.AddressOf, unless the NIC has only reported from that address on a network without a range.
// Then it is the other DHCP server's to lease.
func (s *State) ServedAddress(m *Machine, mac string) string {
	ip := m.AddressOf(mac)
	if ip == "" || m.assignedTo(m.servedPort(mac)) != "" {
		return ip
	}
	if pool, block := s.poolOf(ip); pool != nil && pool.First == "" && block == nil {
		return ""
	}
	return ip
}
