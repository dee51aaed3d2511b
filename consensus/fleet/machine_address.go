package fleet

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// A known machine keeps its address. A person may assign a different one to one of its cards. That goes
// into the machine's record, and takes precedence on every node.
//
// It must not be one that nodes lease to unknown clients: an earlier lease may still be in use, and
// only the node that issued it knows. So it has to be outside the ranges, or the card's current
// address. An address in the record may be anywhere, because it can wait (machine_address_declared.go).

// AssignAddress assigns a permanent address to a card. An empty MAC means the card with the
// address in the record, or else the one that the agent last used. An
// empty address removes that card's assignment or, without a MAC, all of them. The
// result is a *Machine.
type AssignAddress struct {
	MachineID string
	MAC       string `json:",omitempty"`
	Address   string `json:",omitempty"`
	By        string
}

func (b AssignAddress) apply(s *State, c Command) (any, error) {
	b.By, b.MAC = c.by(b.By), strings.ToLower(b.MAC)
	old := s.machines[b.MachineID]
	namesNIC := b.MAC != ""
	switch {
	case old == nil:
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	case b.MAC != "" && !slices.Contains(old.IDs.MACs, b.MAC):
		return nil, invalid("mac", "machine %s has no NIC %s; it has %s", old.Name, b.MAC, strings.Join(old.IDs.MACs, ", "))
	case b.Address == "":
		return s.unassign(old, b, c)
	case len(old.IDs.MACs) == 0:
		return nil, refuse(Conflict, "machine %s has no MAC address yet; set the IP address in the machine record instead", old.Name)
	case b.MAC == "" && (old.Expected() || old.Address != ""):
		b.MAC = old.AddressCard()
	case b.MAC == "" && slices.Contains(old.IDs.MACs, old.AgentMAC):
		b.MAC = old.AgentMAC
	case b.MAC == "" && len(old.IDs.MACs) == 1:
		b.MAC = old.IDs.MACs[0]
	case b.MAC == "":
		return nil, invalid("mac", "machine %s has multiple NICs; specify one by MAC address (%s)", old.Name, strings.Join(old.IDs.MACs, ", "))
	}
	b.MAC = old.declaredPort(b.MAC)
	moves := namesNIC && s.mayMoveAddress(old, b.MAC, b.Address)
	if old.assignedTo(b.MAC) == b.Address && !old.isReserved(b.Address) && !moves {
		return old, nil
	}
	if err := s.mayAssign(old, b.MAC, b.Address, c.At); err != nil && !moves {
		return nil, err
	}
	m := *old
	switch {
	case moves:
		s.moveAddress(&m, b.MAC, c.At)
	case s.level >= LevelConsent:
		m.setCardAddress(b.MAC, b.Address, c.At)
		m.adopt(b.Address)
		if !namesNIC && s.hasGuessedNIC(old) {
			m.Card = ""
		}
	default:
		s.level3SetCardAddress(&m, b.MAC, b.Address, c.At)
	}
	s.putMachine(&m, EventMachine)
	s.record(c, audit.Record{By: b.By, Machine: m.ID}, audit.Fact{Kind: "machine.address_assigned", Args: audit.Args{"machine": m.Name, "address": b.Address, "mac": b.MAC}})
	s.followRecord(&m, c)
	return &m, nil
}

// unassign removes assignments. The card returns to its earlier address, or to the pool.
func (s *State) unassign(old *Machine, b AssignAddress, c Command) (any, error) {
	m := *old
	b.MAC = old.declaredPort(b.MAC)
	isMeant := func(mac, _ string) bool { return b.MAC == "" || mac == b.MAC }
	m.OtherAddresses = withoutAddresses(old.OtherAddresses, isMeant)
	m.WaitingAddresses = withoutAddresses(old.WaitingAddresses, isMeant)
	m.Assigned = withoutAddresses(old.Assigned, isMeant)
	if b.MAC == "" || b.MAC == old.AddressCard() {
		m.Address, m.Card, m.ServedOn = "", "", ""
	}
	if b.MAC == old.ServedOn {
		m.ServedOn = ""
	}
	sameDeclared := m.Address == old.Address && maps.Equal(m.WaitingAddresses, old.WaitingAddresses)
	if sameDeclared && maps.Equal(m.AssignedAddresses(), old.AssignedAddresses()) {
		return old, nil
	}
	m.leave(old, c.At)
	s.putMachine(&m, EventMachine)
	s.record(c, audit.Record{By: b.By, Machine: m.ID}, audit.Fact{Kind: "machine.address_removed", Args: audit.Args{"machine": m.Name}})
	s.followRecord(&m, c)
	return &m, nil
}

// leave records the addresses that are no longer assigned to the machine.
func (m *Machine) leave(old *Machine, at time.Time) {
	m.Left = maps.Clone(old.Left)
	maps.DeleteFunc(m.Left, func(_ string, since time.Time) bool { return !at.Before(since.Add(leaseGrace)) })
	if m.Left == nil {
		m.Left = map[string]time.Time{}
	}
	for mac, ip := range old.AssignedAddresses() {
		if m.assignedTo(mac) != ip {
			m.Left[ip] = at
		}
	}
	if len(m.Left) == 0 {
		m.Left = nil
	}
}

// mayAssign says why a card cannot be given an address.
func (s *State) mayAssign(m *Machine, mac, text string, now time.Time) error {
	addr, err := netip.ParseAddr(text)
	if err != nil || !addr.Is4() || addr.String() != text {
		return invalid("address", "%.60q is not an IPv4 address", text)
	}
	if other := s.machines[s.byAddress[text]]; other != nil && other.ID != m.ID {
		return refuse(Conflict, "%s belongs to machine %s", text, other.Name)
	}
	for _, card := range slices.Sorted(maps.Keys(m.AssignedAddresses())) { // sorted, so that every node gives the same refusal
		if m.assignedTo(card) == text && card != mac {
			advice := "unassign it from that NIC first"
			if s.level >= LevelHosts {
				advice += ", or bond the two NICs with lpmos machine set " + m.Name + " --bond-macs " + card + "," + mac
			}
			return refuse(Conflict, "%s is assigned to another NIC on this machine (%s); %s", text, card, advice)
		}
	}
	if l := s.LeaseOfAnother(text, m, now); l != nil {
		return refuse(Conflict, "%s", l.waitText())
	}
	if other := s.leftBy(text, m, now); other != nil {
		until := other.Left[text].Add(leaseGrace)
		return refuse(Conflict, "%s was unassigned from machine %s, which may still use it until %s; wait, or forget that machine if it no longer exists", text, other.Name, until.UTC().Format("15:04 MST"))
	}
	if n := s.nodeAt(addr); n != nil {
		return refuse(Conflict, "%s belongs to node %s", text, n.Name)
	}
	var pool *Pool
	for _, p := range s.PoolsAt(addr) {
		if !p.Retired {
			pool = p
		}
	}
	switch {
	case pool == nil:
		return s.errNoPool(text)
	case plain.IsNetworkEnd(pool.Network, addr):
		return invalid("address", "%s is the network or broadcast address of %s", text, pool.Network)
	case m.Addresses[mac] != text && s.mayBeLeased(addr, now):
		return refuse(Conflict, "%s is in the DHCP range %s-%s and may be leased to another machine; choose an address outside the range, or the NIC's current address", text, pool.First, pool.Last)
	}
	return nil
}

// leftBy returns a machine other than m that may still be using an unassigned address, or nil.
func (s *State) leftBy(ip string, m *Machine, now time.Time) *Machine {
	for _, other := range s.lookUp(keyLeft, ip) {
		if other.ID != m.ID && now.Before(other.Left[ip].Add(leaseGrace)) {
			return other
		}
	}
	return nil
}

// nodeAt returns the node that boots machines from an address, or nil.
func (s *State) nodeAt(addr netip.Addr) *Node {
	for _, n := range s.Nodes() {
		for _, u := range n.BootURLs {
			if at, err := netip.ParseAddrPort(strings.TrimPrefix(u, "http://")); err == nil && at.Addr() == addr {
				return n
			}
		}
	}
	return nil
}

// errNoPool refuses an address outside the networks that nodes serve.
func (s *State) errNoPool(ip string) error {
	const maxListed = 10
	var networks []string
	for _, p := range s.Pools() {
		if !p.Retired {
			networks = append(networks, p.Network)
		}
	}
	if networks == nil {
		return refuse(Conflict, "assigning an IP address requires a node in dhcp mode")
	}
	if s.level >= LevelHosts && len(networks) > maxListed {
		networks = append(networks[:maxListed], "…")
	}
	return invalid("address", "%s is not in a subnet where LPMOS serves DHCP (%s)", ip, strings.Join(networks, ", "))
}

// mayBeLeased reports whether an IPv4 address is in a block from which a client may have a lease.
func (s *State) mayBeLeased(addr netip.Addr, now time.Time) bool {
	for _, p := range s.PoolsAt(addr) {
		for _, b := range p.Blocks {
			sp := b.span()
			if number(addr) < sp.first || number(addr) > sp.last {
				continue
			}
			if s.level < LevelHosts || !b.Free(now) {
				return true
			}
		}
	}
	return false
}

// AddressOf returns a card's permanent IPv4 address: the assigned one, else the one it keeps, else
// "". The ports of a bond have the same.
func (m *Machine) AddressOf(mac string) string {
	mac = m.servedPort(mac)
	return cmp.Or(m.assignedTo(mac), m.Addresses[mac])
}
