package fleet

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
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
	OwnAccount bool      `json:",omitempty"` // the account is not that of its network
	Route      *BMCRoute `json:",omitempty"`

	// User and Password (sealed) are this BMC's alone. They need LevelObserved.
	User     string        `json:",omitempty"`
	Password people.Secret `json:",omitempty"`

	MachineID string
	Was       string   `json:",omitempty"` // the address that a known machine had
	NewName   string   `json:",omitempty"` // declares the machine, with the identity's serial and NewMACs
	NewMACs   []string `json:",omitempty"`

	Match *BMCMatch `json:",omitempty"` // set by Prepare
}

func (b AllowBMCLogins) apply(s *State, c Command) (any, error) {
	s.record(c, audit.Record{}, audit.Fact{Kind: "bmc_network.logins_allowed", Args: audit.Args{"hosts": b.Hosts}})
	return nil, nil
}

func (b AdoptBMCs) apply(s *State, c Command) (any, error) {
	if len(b.BMCs) > MaxEdits {
		return nil, invalid("", "cannot change more than %d machines in one request", MaxEdits)
	}
	// Each row has to see those before it, and a refusal must change nothing.
	err := b.store(s.Clone(), c)
	if ErrorCode(err) == Stale {
		return nil, err // the node prepares the command again
	}
	if err != nil {
		return nil, refuse(Precondition, "nothing was changed because the discovery results are out of date: %v; run BMC discovery again", err)
	}
	return nil, b.store(s, c)
}

func (b AdoptBMCs) store(s *State, c Command) error {
	if b.Network.IsValid() {
		if n := s.bmcNetworks[b.Network.String()]; n != nil && n.Password != "" {
			return refuse(Conflict, "a password was set for the BMC network")
		}
		if _, err := (PutBMCNetwork{Network: b.Network, User: &b.User, Password: &b.Password}).apply(s, c); err != nil {
			return err
		}
	}
	var added, known []string
	for _, found := range b.BMCs {
		m, err := s.adoptBMC(b, found, c)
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

// adoptBMC stores one row.
func (s *State) adoptBMC(b AdoptBMCs, found FoundBMC, c Command) (*Machine, error) {
	before, identity, err := s.machineOfRow(b, found, c.At)
	if err != nil {
		return nil, err
	}
	m, user, password := *before, "", people.Secret("")
	if found.OwnAccount {
		user, password = b.User, b.Password
	}
	if s.level >= LevelObserved && found.Password != "" {
		user, password = found.User, found.Password
	}
	if err := m.setRecord(MachineEdit{BMC: &found.Address, BMCUser: &user}); err != nil {
		return nil, err
	}
	p := &m.Power
	hasMoved := before.Power.Identity != nil
	if !hasMoved {
		m.dropKeptBMC(m.BMC) // what was trusted there earlier says nothing about the BMC that was just found
		s.followBMC(&m, before, false)
	}
	p.Password, p.Identity = password, identity
	p.Pin, p.Protocol = found.Reading.Pin, found.Reading.Protocol
	s.setRoute(&m, found.Route)
	if found.NewName == "" {
		s.goOnAfterMove(&m, c.At)
	} else {
		p.PowerReading, p.CheckedAt = found.Reading, c.At
		p.Trusted, p.Verified = true, true // the machine is whatever this BMC switches
	}
	s.putMachine(&m, EventMachine)
	return s.bindTask(&m), nil
}

// machineOfRow returns the known machine, or a new one that is not stored yet, and the BMC identity to store.
func (s *State) machineOfRow(b AdoptBMCs, found FoundBMC, at time.Time) (*Machine, *BMCIdentity, error) {
	if found.NewName != "" {
		return s.newMachineOfRow(b, found, at)
	}
	m := s.machines[found.MachineID]
	if m == nil {
		return nil, nil, refuse(NotFound, "machine %s was removed", found.MachineID)
	}
	if m.BMC != found.Was {
		return nil, nil, refuse(Conflict, "the BMC address of machine %s changed", m.Name)
	}
	match, err := s.carriedMatch(found.Match, m, found.Identity)
	if err != nil {
		return nil, nil, err
	}
	if match.Mismatch != "" {
		return nil, nil, refuse(Conflict, "machine %s: %s", m.Name, match.Mismatch)
	}
	return m, &match.Identity, nil
}

func (s *State) newMachineOfRow(b AdoptBMCs, found FoundBMC, at time.Time) (*Machine, *BMCIdentity, error) {
	match, err := s.carriedMatch(found.Match, nil, found.Identity)
	if err != nil {
		return nil, nil, err
	}
	r := s.planEdit(MachineEdit{NewID: found.MachineID, RegionID: b.RegionID, Name: found.NewName,
		Serial: match.Identity.Serial(), PlaceholderSerial: new(false), MACs: found.NewMACs, Labels: b.Labels}, at)
	owner := match.Owner
	if r.Before != nil {
		owner = r.Before.Name
	}
	if owner != "" {
		return nil, nil, refuse(Conflict, "some of the BMC's IDs match machine %s", owner)
	}
	if r.Refusal != nil {
		return nil, nil, r.Refusal
	}
	if s.level >= LevelObserved {
		r.After.Card = "" // the order in which a BMC lists NICs is nobody's choice
	}
	return r.After, &match.Identity, nil
}

// NameFor returns the name that a new machine gets. The last resort is its id.
func (s *State) NameFor(id string, ids IDs) string { return s.firstName(id, ids) }

// CheckLabels says why discovered machines cannot get the labels.
func CheckLabels(labels map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if _, rest, _ := strings.Cut(labels[key], " "); strings.Contains(rest, "=") {
			return invalid("labels", "the value %.70q of label %.70s looks like several labels; pass each label separately", labels[key], key)
		}
	}
	if err := new(Record).setLabels(labels); err != nil {
		return err
	}
	return nil
}
