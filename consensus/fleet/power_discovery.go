package fleet

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// A search for BMCs lives in the memory of the node that runs it. The log holds only what an admin has
// agreed to.

type (
	// AllowBMCLogins records in the audit that an admin lets a password go to hosts that a search has found.
	AllowBMCLogins struct{ Hosts int }

	// AdoptBMCs stores the table that an admin has confirmed: all of it, or nothing if a row no longer holds.
	AdoptBMCs struct {
		// Network, if valid, becomes a BMC network with the account.
		Network  netip.Prefix  `json:",omitzero"`
		User     string        `json:",omitempty"`
		Password people.Secret `json:",omitempty"` // sealed

		RegionID string            `json:",omitempty"` // of new machines
		Labels   map[string]string `json:",omitempty"` // likewise
		BMCs     []FoundBMC
	}
)

// FoundBMC is a row of that table.
type FoundBMC struct {
	Address    string
	Reading    PowerReading
	Identity   BMCIdentity
	OwnAccount bool `json:",omitempty"` // the account is not that of its network

	MachineID string
	Was       string   `json:",omitempty"` // the address that a known machine had
	NewName   string   `json:",omitempty"` // declares the machine, with the identity's serial and NewMACs
	NewMACs   []string `json:",omitempty"`
}

func (b AllowBMCLogins) apply(s *State, c Command) (any, error) {
	s.record(c, audit.Record{}, audit.Fact{Kind: "bmc_network.logins_allowed", Args: audit.Args{"hosts": b.Hosts}})
	return nil, nil
}

func (b AdoptBMCs) apply(s *State, c Command) (any, error) {
	if len(b.BMCs) > MaxEdits {
		return nil, invalid("", "one command can change %d machines at most", MaxEdits)
	}
	// Each row has to see those before it, and a refusal must change nothing.
	if err := b.store(s.Clone(), c); err != nil {
		return nil, refuse(Precondition, "nothing was changed, because the table is out of date: %v; discover the BMCs again", err)
	}
	return nil, b.store(s, c)
}

func (b AdoptBMCs) store(s *State, c Command) error {
	if b.Network.IsValid() {
		if n := s.bmcNetworks[b.Network.String()]; n != nil && n.Password != "" {
			return refuse(Conflict, "the network has been given a password")
		}
		if _, err := (PutBMCNetwork{Network: b.Network, User: &b.User, Password: &b.Password}).apply(s, c); err != nil {
			return err
		}
	}
	var added, known []string
	for _, found := range b.BMCs {
		m, err := s.AdoptBMC(b, found, c)
		if err != nil {
			return err
		}
		if found.NewName != "" {
			added = append(added, m.Name)
		} else {
			known = append(known, m.Name)
		}
	}
	s.record(c, audit.Record{}, audit.Fact{Kind: "bmc_network.discovered", Args: audit.Args{"bmcs": len(b.BMCs), "added": added, "known": known}})
	return nil
}

// AdoptBMC stores one row. Outside the rules, it is for trying rows on a Clone.
func (s *State) AdoptBMC(b AdoptBMCs, found FoundBMC, c Command) (*Machine, error) {
	found.Identity = found.Identity.cleanOf(s.isPlaceholder)
	before, err := s.machineOfRow(b, found, c.At)
	if err != nil {
		return nil, err
	}
	m, user, password := *before, "", people.Secret("")
	if found.OwnAccount {
		user, password = b.User, b.Password
	}
	if err := m.setRecord(MachineEdit{BMC: &found.Address, BMCUser: &user}); err != nil {
		return nil, err
	}
	p := &m.Power
	hasMoved := before.Power.Identity != nil
	if !hasMoved {
		s.followBMC(&m, before)
	}
	p.Password, p.Identity = password, new(p.CompleteIdentity(found.Identity))
	p.Pin, p.Protocol = found.Reading.Pin, found.Reading.Protocol
	if found.NewName == "" {
		s.goOnAfterMove(&m, c.At)
	} else {
		p.PowerReading, p.CheckedAt = found.Reading, c.At
		p.Trusted, p.Verified = true, true // the machine is whatever this BMC switches
	}
	s.putMachine(&m, EventMachine)
	return s.bindTask(&m), nil
}

// machineOfRow returns the known machine, or a new one that is not stored yet.
func (s *State) machineOfRow(b AdoptBMCs, found FoundBMC, at time.Time) (*Machine, error) {
	if found.NewName == "" {
		m := s.machines[found.MachineID]
		if m == nil {
			return nil, refuse(NotFound, "machine %s has been forgotten", found.MachineID)
		}
		if m.BMC != found.Was {
			return nil, refuse(Conflict, "machine %s has been given another BMC", m.Name)
		}
		if verdict := s.WeighBMC(m, m.Power.CompleteIdentity(found.Identity)); !verdict.Allows() {
			return nil, refuse(Conflict, "machine %s: %s", m.Name, verdict.Why)
		}
		return m, nil
	}
	r := s.PlanEdit(MachineEdit{NewID: found.MachineID, RegionID: b.RegionID, Name: found.NewName,
		Serial: found.Identity.Serial(), MACs: found.NewMACs, Labels: b.Labels}, at)
	owner := r.Before
	if others := s.MachinesOfBMC(BMCIdentity{UUID: found.Identity.UUID, MACs: found.Identity.MACs}); len(others) > 0 {
		owner = cmp.Or(owner, others[0]) // only a serial may be another machine's too
	}
	if owner != nil {
		return nil, refuse(Conflict, "machine %s has some of its ids", owner.Name)
	}
	if r.Refusal != nil {
		return nil, r.Refusal
	}
	return r.After, nil
}

// NameFor returns the name that a new machine gets. The last resort is its id.
func (s *State) NameFor(id string, ids IDs) string { return s.firstName(id, ids) }

// CheckLabels says why a machine could not have the labels.
func CheckLabels(labels map[string]string) error {
	if err := new(Record).setLabels(labels); err != nil {
		return err
	}
	return nil
}

// SameAs reports whether two BMCs describe one machine that is not known yet: the second would pass as the
// first, and they have an id in common.
func (id BMCIdentity) SameAs(other BMCIdentity) bool {
	sameCard := slices.ContainsFunc(id.MACs, IDs{MACs: other.MACs}.has)
	if len(id.MACs) > 0 && len(other.MACs) > 0 && !sameCard {
		return false
	}
	common := sameCard || SameUUID(id.UUID, other.UUID) || hasSerial(id.Serials, other.Serial())
	return common && id.changeTo(other) == ""
}
