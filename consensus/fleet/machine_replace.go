package fleet

import (
	"cmp"
	"maps"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// ReplaceMachine gives a spare the role of a dead machine, which is then forgotten. It changes only records.
// The result is the spare's *Machine.
type ReplaceMachine struct {
	MachineID, SpareID string
	// NICPositions has the position of each of the dead machine's NICs by MAC, as the planner counts them.
	NICPositions map[string]int `json:",omitempty"`
	Hash         string         // of the Replacement that was confirmed
}

// Replaced identifies the machine whose role a spare has taken over.
type Replaced struct {
	MachineID string `json:"machine_id"`
	// Each node has its own table of short leases, and ignores those of these MACs on Address.
	MACs    []string `json:"macs,omitempty"`
	Address string   `json:"address,omitempty"`
}

// Replacement is what a ReplaceMachine would do.
type Replacement struct {
	Old, Spare, After *Machine
	Changes           []string // of the spare's record
	Omissions         []Omission
	// Served says that LPMOS leases the old machine its address.
	Served bool
	Hash   string

	changes []audit.Phrase
}

// PlanReplacement changes nothing. The node that takes the request must also check that the old machine is silent.
func (s *State) PlanReplacement(b ReplaceMachine) (*Replacement, error) {
	old, spare := s.machines[b.MachineID], s.machines[b.SpareID]
	switch {
	case old == nil:
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	case spare == nil:
		return nil, refuse(NotFound, "machine %s not found", b.SpareID)
	case old == spare:
		return nil, invalid("spare", "machine %s cannot replace itself; specify a spare", old.Name)
	case spare.hasOSFromLPMOS():
		return nil, refuse(Conflict, "machine %s is installed, so it is not a spare; to reuse it, first run lpmos erase %[1]s", spare.Name)
	case spare.NextBoot != nil:
		return nil, refuse(Conflict, "machine %s has a pending boot of profile %s; cancel it first", spare.Name, spare.NextBoot.Profile)
	}
	if err := cmp.Or(s.checkSwappable(old), s.checkSwappable(spare), spare.CheckIdentity(), s.CheckForget(old)); err != nil {
		return nil, err
	}
	r := &Replacement{Old: old, Spare: spare, After: new(*spare)}
	address := s.leasedAddress(old)
	r.Served = address != ""
	if old.Address != "" {
		address = old.Address
		r.Served = r.Served && old.AddressOf(old.AddressCard()) == old.IP()
	}
	if err := cmp.Or(s.checkReservations(old, spare, address), r.takeRecord(address)); err != nil {
		return nil, err
	}
	s.followRegion(r.After)
	r.After.Replaced = &Replaced{MachineID: old.ID, MACs: old.IDs.MACs, Address: Record{Address: address}.IP()}
	r.After.Inherited = s.inheritFrom(old, b.NICPositions)
	r.Omissions = append(r.Omissions, r.After.Inherited.Omissions...)
	r.changes = recordChanges(spare, r.After)
	for _, change := range r.changes {
		r.Changes = append(r.Changes, s.wordPhrase(change))
	}
	r.Hash = VersionOf(&[]any{spare.ID, r.changes, r.Omissions, r.After.Replaced, r.After.Inherited})
	return r, nil
}

// checkSwappable refuses a machine that cannot be on either side of a replacement.
func (s *State) checkSwappable(m *Machine) error {
	t := s.OpenTask(m)
	switch {
	case m.Protected:
		return refuse(Conflict, "machine %s is protected; an admin can unprotect it: lpmos machine unprotect %[1]s", m.Name)
	case m.Membership != nil:
		return refuse(Conflict, "%s", m.inPoolText())
	case t != nil:
		return refuse(Conflict, "machine %s has an open task; cancel it first: lpmos task cancel %s", m.Name, t.ID)
	case m.BMCJob.IsOpen():
		return refuse(Conflict, "machine %s has an open BMC job; wait for it, or run lpmos machine cancel-job %[1]s", m.Name)
	}
	return nil
}

// leasedAddress is the address that LPMOS leases to the machine, or "". That of another DHCP server cannot be moved.
func (s *State) leasedAddress(m *Machine) string {
	ip := s.ServedAddress(m, m.AddressCard())
	pool, _ := s.poolOf(ip)
	if pool == nil || DHCPStopped(s, ip) {
		return ""
	}
	return ip
}

// checkReservations refuses what a node's configuration would undo, because its reservations override the records.
func (s *State) checkReservations(old, spare *Machine, address string) error {
	for _, m := range []*Machine{old, spare} {
		for _, mac := range slices.Sorted(maps.Keys(m.Reserved)) {
			reserved := m.Reserved[mac]
			isOtherAddress := address != "" && reserved.Address == m.IP() && m.IP() != "" && m.IP() != Record{Address: address}.IP()
			if s.nodes[reserved.NodeID] != nil && (m == old || isOtherAddress) {
				return refuse(Conflict, "the configuration of node %s has a reservation for NIC %s of machine %s; remove it first, "+
					"and set the address with lpmos machine set instead", s.nodeName(reserved.NodeID), mac, m.Name)
			}
		}
	}
	return nil
}

func (b ReplaceMachine) apply(s *State, c Command) (any, error) {
	r, err := s.PlanReplacement(b)
	if err != nil {
		return nil, err
	}
	if r.Hash != b.Hash {
		return nil, refuse(Precondition, "machine %s or %s has changed since the preview; review the replacement again", r.Old.Name, r.Spare.Name)
	}
	s.forget(r.Old, c)
	for _, l := range s.LongLeasesOfOS(r.Old) {
		s.dropLease(l)
	}
	m := r.After
	if m.IP() != r.Spare.IP() {
		s.stopServing(m, r.Spare.Address, c.At)
	}
	if r.Served && len(m.IDs.MACs) > 0 { // nobody else can have a lease, so there is no need to ask the node that owns it
		s.assign(m, m.AddressCard(), m.IP(), c.At)
	}
	s.serveAddress(m, c.At)
	s.putMachine(m, EventMachine)
	s.recordMachine(c, m, audit.Fact{Kind: "machine.replaced", Args: audit.Args{"old": r.Old.ID, "old_serial": r.Old.IDs.Serial,
		"spare": m.ID, "spare_name": r.Spare.Name, "changes": r.changes}})
	return m, nil
}
