package fleet

import (
	"maps"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// A node copies the reservations in its configuration into the records of known machines, so that every node serves
// them. The record notes which node each value came from, and that node keeps the value in sync with its file. Values
// that a user has set are never changed. If two nodes have a reservation for the same NIC, the first node wins.

// Reserved holds the values that a node's configuration has added to a machine's record for one NIC.
type Reserved struct {
	NodeID  string            `json:"node_id"`
	Address string            `json:"address,omitempty"` // empty if the record did not take it, or a user has also set it
	DHCP    map[string]string `json:"dhcp,omitempty"`    // options for this NIC; Record.DHCP overrides them
}

func (r Reserved) equal(other Reserved) bool {
	return r.NodeID == other.NodeID && r.Address == other.Address && maps.Equal(r.DHCP, other.DHCP)
}

// Reservation is an entry of a node's configuration. One without an address stands for a removed entry.
type Reservation struct {
	MachineID, MAC string
	Address        string            `json:",omitempty"`
	DHCP           map[string]string `json:",omitempty"`
}

// PutReservations applies the ReservationChanges of a node.
type PutReservations struct {
	NodeID  string
	Changes []Reservation
}

func (b PutReservations) apply(s *State, c Command) (any, error) {
	if len(b.Changes) > MaxEdits {
		return nil, invalid("", "cannot change more than %d machines in one request", MaxEdits)
	}
	var names []string
	for _, entry := range b.Changes {
		m := s.planReservation(b.NodeID, entry, c.At)
		if m == nil {
			continue
		}
		s.putMachine(m, EventMachine)
		names = append(names, m.Name)
		if len(b.Changes) <= maxAuditedEdits {
			s.recordMachine(c, m, audit.Fact{Kind: "machine.reserved", Args: audit.Args{"node": s.nodeName(b.NodeID), "mac": entry.MAC, "address": entry.Address}})
		}
	}
	if len(b.Changes) > maxAuditedEdits && len(names) > 0 {
		s.record(c, audit.Record{}, audit.Fact{Kind: "machine.many_reserved", Args: audit.Args{"node": s.nodeName(b.NodeID), "count": len(names), "machines": names}})
	}
	return nil, nil
}

// ReservationChanges compares the records with a node's reservations, which are by MAC. It returns
// those that would change a record: first the removed ones, and otherwise in any order.
func (s *State) ReservationChanges(node string, configured map[string]Reservation, at time.Time) []Reservation {
	if s.level < LevelConsent {
		return nil
	}
	var changes []Reservation
	for _, m := range s.machines {
		for mac := range m.Reserved {
			if configured[mac].Address == "" || !m.IDs.has(mac) {
				changes = append(changes, Reservation{MachineID: m.ID, MAC: mac})
			}
		}
	}
	for mac, entry := range configured {
		if m := s.MachineByMAC(mac); m != nil {
			entry.MachineID, entry.MAC = m.ID, mac
			changes = append(changes, entry)
		}
	}
	return slices.DeleteFunc(changes, func(entry Reservation) bool { return s.planReservation(node, entry, at) == nil })
}

// planReservation returns the machine as an entry leaves it, or nil if that changes nothing.
func (s *State) planReservation(node string, entry Reservation, at time.Time) *Machine {
	old := s.machines[entry.MachineID]
	if old == nil || !s.mayReserve(node, old, entry.MAC) || checkDHCP(entry.DHCP) != nil {
		return nil
	}
	was := old.Reserved[entry.MAC]
	var is Reserved
	m := *old
	if entry.Address == was.Address && old.recordHas(was.Address) {
		is.Address = was.Address
	} else {
		m.dropAddress(was.Address, at)
	}
	if entry.Address != "" && m.IDs.has(entry.MAC) {
		is.NodeID, is.DHCP = node, nilIfEmpty(entry.DHCP)
		if s.takeReserved(&m, entry, at) {
			is.Address = entry.Address
		}
	}
	sameAddresses := m.Address == old.Address && maps.Equal(m.OtherAddresses, old.OtherAddresses)
	if sameAddresses && is.equal(was) {
		return nil
	}
	m.setReserved(entry.MAC, is)
	return &m
}

// mayReserve reports whether a node may change a NIC's reservation now.
func (s *State) mayReserve(node string, m *Machine, mac string) bool {
	if t := s.OpenTask(m); t != nil && t.Spec.Network != nil {
		return false // its plan is made from the record, and a file must not cancel an approval
	}
	owner := m.Reserved[mac].NodeID
	return s.nodes[node] != nil && (owner == node || s.nodes[owner] == nil)
}

// takeReserved copies a reservation's address into the record, unless the NIC already has an address there or cannot
// use this address.
func (s *State) takeReserved(m *Machine, entry Reservation, at time.Time) bool {
	mac, ip := entry.MAC, entry.Address
	isMain := mac == m.AddressCard()
	switch {
	case m.assignedTo(mac) != "", m.recordHas(ip), isMain && m.Address != "":
		return false
	case m.declaredPort(mac) != mac, m.WaitingAddresses[mac] != "":
		return false
	case s.MachineByAddress(ip) != nil && m.Addresses[mac] != ip:
		return false
	case !isMain: // only the main address can wait until it is free
		if s.mayAssign(m, mac, ip, at) != nil {
			return false
		}
		s.assign(m, mac, ip, at)
		return true
	}
	next := *m
	next.Address, next.Card = ip, mac
	if next.checkNetwork() != nil || s.setAddress(&next, m, MachineEdit{MachineID: m.ID}, at) != nil {
		return false
	}
	*m = next
	return true
}

// recordHas reports whether the record lists ip for any NIC.
func (m *Machine) recordHas(ip string) bool {
	return ip != "" && (ip == m.IP() || nicWith(m.OtherAddresses, ip) != "" || nicWith(m.WaitingAddresses, ip) != "")
}

// dropAddress takes an address out of the record, if it is there.
func (m *Machine) dropAddress(ip string, at time.Time) {
	if !m.recordHas(ip) {
		return
	}
	old := *m
	if ip == m.IP() {
		m.Address, m.Card, m.ServedOn = "", "", ""
	}
	m.OtherAddresses = withAddress(m.OtherAddresses, "", ip)
	m.leave(&old, at)
}

// setReserved replaces a NIC's reservation, or removes it if r has no NodeID.
func (m *Machine) setReserved(mac string, r Reserved) {
	all := map[string]Reserved{}
	maps.Copy(all, m.Reserved)
	all[mac] = r
	if r.NodeID == "" {
		delete(all, mac)
	}
	m.Reserved = nil
	if len(all) > 0 {
		m.Reserved = all
	}
}

// isReserved reports whether the record has an address only because of a reservation.
func (m *Machine) isReserved(ip string) bool {
	for _, r := range m.Reserved {
		if ip != "" && r.Address == ip {
			return true
		}
	}
	return false
}

// adopt marks an address as set by a user, so that it is kept when its reservation is removed.
func (m *Machine) adopt(ip string) {
	for mac, r := range m.Reserved {
		if ip != "" && r.Address == ip {
			r.Address = ""
			m.setReserved(mac, r)
		}
	}
}
