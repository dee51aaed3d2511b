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
	Hash               string // of the Replacement that was confirmed
	RAIDLevel          string `json:",omitempty"` // of the old machine's OS disk, if it is a volume
}

// Replaced identifies the machine whose role a spare has taken over.
type Replaced struct {
	MachineID string `json:"machine_id"`
	// Each node has its own table of short leases, and ignores those of these MACs on Address. If that machine was
	// itself a spare that had not been installed, they include the MACs of the machine before it.
	MACs    []string `json:"macs,omitempty"`
	Address string   `json:"address,omitempty"`
}

// Replacement is what a ReplaceMachine would do.
type Replacement struct {
	Old, Spare, After *Machine
	Changes           []string // of the spare's record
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
	case spare.hasOSFromLPMOS(), spare.KeptSpec != nil: // only KeptSpec remains of an installer whose OS never reported
		return nil, refuse(Conflict, "machine %s is installed, so it is not a spare; to reuse it, first run lpmos erase %[1]s", spare.Name)
	case spare.IsAdopted():
		return nil, refuse(Conflict, "machine %s is an adopted server, so it may be in use; if it is a spare, "+
			"first run lpmos machine set %[1]s --boots-by network", spare.Name)
	}
	if err := cmp.Or(s.checkFreeToSwap(old, spare), s.checkNoReservation(old), s.checkNoReservation(spare)); err != nil {
		return nil, err
	}
	r := &Replacement{Old: old, Spare: spare, After: new(*spare)}
	address := s.leasedAddress(old)
	r.Served = address != ""
	if old.Address != "" {
		address = old.Address
		r.Served = r.Served && old.AddressOf(old.AddressCard()) == old.IP()
	}
	if err := r.After.takeRecord(old, address); err != nil {
		return nil, err
	}
	s.followRegion(r.After)
	if address != "" && r.After.RegionID != old.RegionID {
		return nil, refuse(Conflict, "machine %s is in region %s, so it cannot use IP address %s from region %s; choose another spare, "+
			"or if it has been moved, run lpmos machine set %[1]s --region %[4]s", spare.Name, r.After.RegionID, address, old.RegionID)
	}
	r.After.Replaced = &Replaced{MachineID: old.ID, MACs: old.IDs.MACs, Address: Record{Address: address}.IP()}
	if old.IsUninstalledSpare() {
		r.After.Replaced.MACs = slices.Concat(old.IDs.MACs, old.Replaced.MACs)
	}
	r.After.Inherited = s.inheritFrom(old)
	if s.level >= LevelEvidence {
		r.After.Inherited.RAIDLevel = b.RAIDLevel
	}
	r.changes = recordChanges(spare, r.After)
	for _, change := range r.changes {
		r.Changes = append(r.Changes, s.wordPhrase(change))
	}
	r.Hash = VersionOf(&[]any{spare.ID, r.changes, r.After.Replaced, r.After.Inherited})
	return r, nil
}

func (s *State) checkFreeToSwap(old, spare *Machine) error {
	if s.level < LevelEvidence {
		return s.checkFreeToSwapAtLevel11(old, spare)
	}
	return cmp.Or(s.CheckForget(old), s.Activities(spare, s.now).Check(ActionBeSpare))
}

func (s *State) checkNoReservation(m *Machine) error {
	for _, mac := range slices.Sorted(maps.Keys(m.Reserved)) {
		node := m.Reserved[mac].NodeID
		if s.nodes[node] != nil { // its configuration overrides the records, so it would undo the move
			return refuse(Conflict, "the configuration of node %s has a reservation for NIC %s of machine %s; remove it first, "+
				"and set the address with lpmos machine set instead", s.nodeName(node), mac, m.Name)
		}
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
