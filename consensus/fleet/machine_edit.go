package fleet

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// PutMachines declares machines or changes their records. An edit that is refused stops no other,
// unless the edits are an Assignment.
// The result is an []EditResult in the same order; it is too large to keep for a repeat, which gets nil.
type PutMachines struct{ Edits []MachineEdit }

// MachineEdit is about the machine with MachineID or, without one, the machine with these MACs, serial
// or name. If there is none, it declares one under NewID. Fields that are absent stay as they are.
type MachineEdit struct {
	MachineID, NewID, RegionID string `json:",omitempty"`

	Name, Serial string            `json:",omitempty"`
	MACs         []string          `json:",omitempty"` // Address belongs to the first
	Labels       map[string]string `json:",omitempty"` // an empty value removes one
	DHCP         map[string]string `json:",omitempty"` // likewise
	DNS          *[]string         `json:",omitempty"`

	Note, OutOfService, Address, Gateway, Disk, BMC, BMCUser, Preset, BootsBy, Address6, Gateway6, Region, BondMACs, Bootloader *string `json:",omitempty"`

	OtherAddresses map[string]string `json:",omitempty"` // by MAC; an empty value removes one

	BMCPassword *people.Secret `json:",omitempty"` // sealed

	// PlaceholderSerial says whether Serial identifies no machine. Prepare sets it from LevelHosts on.
	PlaceholderSerial *bool `json:",omitempty"`

	// OnlyTheseIDs takes the serial or the MACs from a machine that has never reported, if only the other is given.
	OnlyTheseIDs bool `json:",omitempty"`

	// OnlyNew refuses the edit if its machine already exists.
	OnlyNew bool `json:",omitempty"`

	// Adopt is for a server that runs already: it is protected, and boots its own disk.
	Adopt bool `json:",omitempty"`

	// The ids of the machines that give up Name and Address for this one. PlanList fills them in.
	NameFrom, AddressFrom string `json:",omitempty"`

	// These need LevelEvidence. OthersFrom is like AddressFrom, for OtherAddresses. ProtectIfNew protects a machine that
	// the edit declares. NetBoxLabels replaces that field of the machine.
	OthersFrom   []string `json:",omitempty"`
	ProtectIfNew bool     `json:",omitempty"`
	NetBoxLabels []string `json:",omitempty"`

	// Assignment is set in all edits of a command or in none. It needs LevelHistory.
	Assignment *Assignment `json:",omitempty"`
}

// ip is the edit's address without its prefix length, or "".
func (e MachineEdit) ip() string {
	if e.Address == nil {
		return ""
	}
	return Record{Address: strings.TrimSpace(*e.Address)}.IP()
}

// EditResult says what an edit does.
type EditResult struct {
	Before  *Machine // nil if it is new
	After   *Machine // nil if the edit is refused
	Changes []string

	changes  []audit.Phrase // the same, for the audit
	Warnings []string
	Refusal  *Error

	// Renames says that a machine which was found by its MAC or serial loses a name that somebody gave it.
	Renames bool
	// In a list, Holder keeps what the edit was refused for, because the row of Cause is refused.
	Holder, Cause *Machine

	twinWarning string // the one of Warnings that a later edit can outdate
}

// IsStored reports whether the edit changes the machine. Where its labels come from is not worth an entry in Changes.
func (r EditResult) IsStored() bool {
	return len(r.Changes) > 0 || (r.After != nil && !slices.Equal(cmp.Or(r.Before, NoMachine).NetBoxLabels, r.After.NetBoxLabels))
}

func (r *EditResult) warn(format string, args ...any) {
	r.Warnings = append(r.Warnings, fmt.Sprintf(format, args...))
}

func (b PutMachines) apply(s *State, c Command) (any, error) {
	if len(b.Edits) > MaxEdits {
		return nil, invalid("", "cannot change more than %d machines in one request", MaxEdits)
	}
	if err := s.checkAssignment(b.Edits, c.At); err != nil {
		return nil, err
	}
	results := slices.Grow([]EditResult(nil), len(b.Edits))
	changed := make([]EditResult, 0, len(b.Edits))
	s.events = slices.Grow(s.events, len(b.Edits))
	h := newHandover(s)
	for _, e := range b.Edits {
		r := h.put(e, c, nil)
		if len(r.Changes) > 0 {
			changed = append(changed, r)
		}
		r.changes = nil // only the audit needs them, and they are most of a long list's memory
		results = append(results, r)
	}
	changed = append(changed, h.finish(c)...)
	s.noteEdits(changed, c)
	return results, nil
}

// planEdit works out what an edit would do, and changes nothing.
func (s *State) planEdit(e MachineEdit, at time.Time) (r EditResult) {
	if s.level < LevelConsent {
		e.DHCP, e.BMCPassword, e.OnlyTheseIDs = nil, nil, false
	}
	if s.level < LevelHosts {
		e.OtherAddresses = nil
	}
	for _, f := range RecordFields {
		if s.level < f.Level {
			f.Give(&e, nil)
		}
	}
	if e.Serial != "" && s.hasPlaceholderSerial(e) {
		r.warn("serial number %.60q is a placeholder and was ignored", e.Serial)
		e.Serial = ""
	}
	if r.Before, r.Refusal = s.editTarget(e); r.Refusal != nil {
		return r
	}
	if err := s.CheckNew(e); err != nil && s.level >= LevelHistory {
		r.Refusal = err
		return r
	}
	old := cmp.Or(r.Before, &Machine{ID: e.NewID, RegionID: e.RegionID})
	m := *old
	m.dropChangedAddresses(e.OtherAddresses, at)
	if r.Refusal = s.setIDs(&m, e, &r); r.Refusal != nil {
		return r
	}
	// With other ids, the hardware would report as a new machine, which is not protected.
	if s.changesIdentity(old.IDs, m.IDs) {
		r.Refusal = s.Activities(old, at).refusal(ActionChangeIDs)
	}
	if r.Refusal != nil {
		return r
	}
	if r.Refusal = cmp.Or(s.setName(&m, e, &r), m.setRecord(e), m.checkIPv6()); r.Refusal != nil {
		return r
	}
	if r.Refusal = s.setAddress(&m, old, e, at); r.Refusal != nil {
		return r
	}
	if err := m.checkNetworkChanges(old.Record); err != nil && s.level >= LevelDefaults {
		r.Refusal = err
		return r
	}
	r.Refusal = s.setFurtherNICs(&m, old, e, at, &r)
	if r.Refusal != nil {
		return r
	}
	if why := s.whyNotServed(&m, m.IP(), at); why != "" && (m.IP() != old.IP() || s.LeaseOfAnother(m.IP(), &m, at) != nil) {
		r.warn("%s", why)
	}
	if t := s.OpenTask(&m); t != nil && m.Disk != old.Disk && m.Disk != t.Spec.Disk {
		r.warn("task %s still uses the previous disk setting; to use the new disk, cancel the task and install again", t.ID)
	}
	if e.Disk != nil && m.Disk != "" && m.Inventory != nil {
		r.warnOfDisk(&m)
	}
	if m.Preset != old.Preset && m.Preset != "" && s.presets[m.Preset] == nil {
		r.warn("preset %s does not exist yet; add it before you reinstall the machine", m.Preset)
	}
	if m.Name != old.Name && m.Allocation() != nil { // unlike the name of an install, this one lasts
		m.Membership = m.memberCopy().Membership
		m.Allocation().FormerName = m.Name
	}
	if e.Adopt && s.level >= LevelPlans {
		r.Refusal = s.adoptRunning(&m, &r)
		if r.Refusal != nil {
			return r
		}
	}
	if s.level >= LevelEvidence {
		m.Protected = m.Protected || (e.ProtectIfNew && r.Before == nil)
		if e.NetBoxLabels != nil {
			m.NetBoxLabels = e.NetBoxLabels
		}
	}
	if m.Bootloader != old.Bootloader {
		m.forgetBootloader()
	}
	s.followBMC(&m, old, e.BMCUser == nil)
	s.followRegionEdit(&m, old, e, &r)
	s.setBMCPassword(&m, old, e.BMCPassword, at, &r)
	r.After = &m
	s.listChanges(&r)
	return r
}

// changesIdentity reports whether hardware with the old ids might no longer be recognized. From LevelEvidence on, further
// ids do not count: if they are wrong, the machine's report raises an ID conflict.
func (s *State) changesIdentity(old, ids IDs) bool {
	if s.level >= LevelEvidence {
		return slices.ContainsFunc(old.all(), func(id string) bool { return !slices.Contains(ids.all(), id) })
	}
	return !slices.Equal(slices.Sorted(slices.Values(ids.all())), slices.Sorted(slices.Values(old.all())))
}

// adoptRunning protects a machine. Unlike ProtectMachine it calls nothing off, since a list may name one by mistake.
func (s *State) adoptRunning(m *Machine, r *EditResult) *Error {
	activities := s.Activities(m, time.Time{})
	switch {
	case len(m.IDs.MACs) == 0:
		return invalid("macs", "a MAC address is required to recognize a running server when it network boots")
	case !activities.Allow(ActionAdopt):
		return activities.refusal(ActionAdopt)
	case slices.ContainsFunc(m.IDs.MACs, func(mac string) bool { return s.TaskForMAC(mac) != nil }):
		return refuse(Conflict, "machine %s has an open task for one of its MACs; cancel it before adopting the machine", m.Name)
	}
	if !m.BootsByVirtualMedia() {
		m.BootsBy = bootsByDisk
	}
	if m.BootsByVirtualMedia() && m.Expected() || m.EveryBoot != nil || m.Unfinished || m.Erased != nil {
		r.warn("the machine is protected, but a network boot would not fall through to its local disk; see lpmos machine show %s", m.Name)
	}
	if m.Address == "" && len(m.Addresses) == 0 && len(s.pools) > 0 {
		r.warn("the machine has no reserved IP address, so DHCP would assign it a new address")
	}
	m.Protected = true
	m.Power.barCut()
	m.forgetWarning()
	return nil
}

func (m *Machine) checkIPv6() *Error {
	_, isHost := settings.ParseHost6(m.Address6, 128)
	gateway, _ := netip.ParseAddr(m.Gateway6)
	switch {
	case m.Address6 != "" && !isHost:
		return invalid("address6", "invalid IPv6 host address %.60q; use the form 2001:db8::5 or 2001:db8::5/64", m.Address6)
	case m.Gateway6 != "" && !settings.IsRouter6(gateway):
		return invalid("gateway6", "invalid IPv6 gateway %.60q; use the form 2001:db8::1 or fe80::1", m.Gateway6)
	}
	return nil
}

// NoMachine is what a new machine is compared with. Like every machine, it is never changed.
var NoMachine = &Machine{}

// listChanges compares Before with After, unless the edit is refused.
func (s *State) listChanges(r *EditResult) {
	if r.After == nil {
		return
	}
	old := cmp.Or(r.Before, NoMachine)
	r.changes, r.Changes = append(recordChanges(old, r.After), bmcPasswordChanges(old, r.After)...), nil
	if s.level >= LevelHosts {
		r.changes = append(r.changes, furtherAddressChanges(old, r.After)...)
	}
	for _, change := range r.changes {
		r.Changes = append(r.Changes, s.wordPhrase(change))
	}
}

// editTarget finds the machine that an edit is about, or nil for a new one. A name alone never makes
// other hardware the same machine: the lists of two racks may both begin with node-01.
func (s *State) editTarget(e MachineEdit) (*Machine, *Error) {
	m := s.machines[e.MachineID]
	if m == nil && e.MachineID != "" {
		return nil, refuse(NotFound, "machine %s not found", e.MachineID)
	}
	for _, mac := range e.MACs {
		owner := s.MachineByMAC(mac)
		if m != nil && owner != nil && owner != m {
			return nil, conflictIn("macs", "MAC %s belongs to machine %s, not %s; correct the MAC, or forget one of the machines", mac, owner.Name, m.Name)
		}
		m = cmp.Or(m, owner)
	}
	byName, bySerial := s.only(keyName, e.Name), s.only(keySerial, e.Serial)
	switch {
	case m != nil:
		return m, nil
	case byName != nil && e.Serial == "" && len(e.MACs) == 0,
		byName != nil && e.Serial != "" && plain.EqualFold(byName.IDs.Serial, e.Serial):
		return byName, nil
	case bySerial != nil && (len(e.MACs) == 0 || len(bySerial.IDs.MACs) == 0):
		return bySerial, nil
	case len(e.MACs) == 0 && e.Serial == "":
		return nil, invalid("macs", "a MAC address or serial number is required to identify the machine")
	case len(e.MACs) == 0 && len(s.byKey[keyOf(keySerial, e.Serial)]) > 1:
		return nil, conflictIn("serial", "multiple machines have serial number %.60q; also specify a MAC address", e.Serial)
	}
	return nil, s.checkNewMachine(e.NewID)
}

// TargetOf returns the existing machine that an edit is about, or nil.
func (s *State) TargetOf(e MachineEdit) *Machine {
	m, _ := s.editTarget(e) // planEdit reports its refusals
	return m
}

// CheckNew refuses an edit with OnlyNew that would change an existing machine.
func (s *State) CheckNew(e MachineEdit) *Error {
	if !e.OnlyNew {
		return nil
	}
	m, _ := s.editTarget(e) // planEdit reports its refusals
	if m == nil {
		return nil
	}
	field, id := "serial", e.Serial
	if i := slices.IndexFunc(e.MACs, m.IDs.has); i >= 0 {
		field, id = "macs", e.MACs[i]
	}
	refused := refuse(Precondition, "%.60s already belongs to machine %s; edit that machine instead", cmp.Or(id, e.Name), m.Name)
	refused.Field = field
	return refused
}

func conflictIn(field, format string, args ...any) *Error {
	return &Error{Code: Conflict, Field: field, Message: fmt.Sprintf(format, args...)}
}

// setIDs sets the ids of a machine that is expected. Once it has reported, they have to agree.
func (s *State) setIDs(m *Machine, e MachineEdit, r *EditResult) *Error {
	if len(e.MACs) > maxDeclaredMACs {
		return invalid("macs", "too many MAC addresses (%d); the limit is %d", len(e.MACs), maxDeclaredMACs)
	}
	for _, mac := range e.MACs {
		switch {
		case !plain.ValidMAC(mac):
			return invalid("macs", "invalid MAC address %.60q; use the form 52:54:00:12:34:56", mac)
		case m.Expected() || m.IDs.has(mac):
		case slices.ContainsFunc(e.MACs, m.IDs.has):
			r.warn("MAC %s was ignored because the machine did not report that NIC", mac)
		default:
			return conflictIn("macs", "machine %s did not report NIC %s; if a NIC was replaced, network boot the machine first", m.Name, mac)
		}
	}
	if e.OnlyTheseIDs && m.Expected() && e.Serial == "" && len(e.MACs) > 0 {
		m.IDs.Serial = ""
	}
	if e.OnlyTheseIDs && m.Expected() && e.Serial != "" && len(e.MACs) == 0 {
		m.IDs.MACs, m.Card, m.ServedOn, m.OtherAddresses = nil, "", "", nil
	}
	// A list that names only some of the cards, as most formats do, removes none.
	news := slices.ContainsFunc(e.MACs, func(mac string) bool { return !m.IDs.has(mac) })
	if m.Expected() && (news || e.MachineID != "" && len(e.MACs) > 0) {
		m.IDs.MACs = nil
		for _, mac := range e.MACs {
			if !m.IDs.has(mac) {
				m.IDs.MACs = append(m.IDs.MACs, mac)
			}
		}
		m.moveAddresses(e.MACs[0])
	}
	switch other := s.only(keySerial, e.Serial); {
	case e.Serial == "" || plain.EqualFold(e.Serial, m.IDs.Serial):
	case !m.Expected() && m.IDs.Serial == "":
		r.warn("serial number %.60q was ignored because the machine did not report a serial number", e.Serial)
	case !m.Expected():
		return conflictIn("serial", "machine %s reported serial number %q, not %.60q; correct or omit the serial number", m.Name, m.IDs.Serial, e.Serial)
	case other != nil && (len(m.IDs.MACs) == 0 || len(other.IDs.MACs) == 0):
		return conflictIn("serial", "serial number %.60q belongs to machine %s; correct it, or forget one of the machines", e.Serial, other.Name)
	default:
		if m.IDs.Serial = e.Serial; other != nil {
			r.twinWarning = "machine " + other.Name + " has the same serial number but different MAC addresses"
			r.warn("%s", r.twinWarning)
		}
	}
	return settings.CheckText("serial", e.Serial, maxRecordText)
}

// HasGivenName reports whether somebody named the machine.
func (m *Machine) HasGivenName() bool { return m.hasGivenName() }

func (s *State) setName(m *Machine, e MachineEdit, r *EditResult) *Error {
	switch other := s.rivalForName(e); {
	case e.Name == "" && m.Name == "":
		m.Name = s.firstName(m.ID, m.IDs)
	case e.Name == "" || e.Name == m.Name:
	case !plain.ValidFQDN(e.Name):
		return invalid("name", "invalid hostname %.70q: use letters, digits, dashes and dots, for example %s", e.Name, cmp.Or(hostnameFrom(e.Name), "web-01"))
	case other != nil && other.ID != m.ID && other.mayHaveReplaced(e):
		return conflictIn("name", "machine %s is now a spare that has replaced another server; if this is still the old server, "+
			"change its serial number, MAC addresses and BMC address to those in lpmos machine show %[1]s", other.Name)
	case other != nil && other.ID != m.ID:
		return conflictIn("name", "another machine (%s) is already named %s; choose another name, or edit or forget that machine", cmp.Or(other.AddressCard(), other.IDs.Serial), other.Name)
	default:
		if old := r.Before; old != nil && e.MachineID == "" && old.hasGivenName() {
			id := "serial"
			if slices.ContainsFunc(e.MACs, old.IDs.has) {
				id = "MAC"
			}
			r.Renames = true
			r.warn("renames %s to %s (matched by %s)", old.Name, e.Name, id)
		}
		m.Name = e.Name
	}
	return nil
}

// mayHaveReplaced reports whether the edit may be about the server that m has replaced, whose serial is not kept.
func (m *Machine) mayHaveReplaced(e MachineEdit) bool {
	return m.Replaced != nil && (len(e.MACs) == 0 || slices.Contains(m.Replaced.MACs, e.MACs[0]))
}

// rivalForName is the oldest machine that has the edit's name and does not give it up, or nil.
func (s *State) rivalForName(e MachineEdit) *Machine {
	for _, m := range s.MachinesByName(e.Name) {
		if m.ID != e.NameFrom {
			return m
		}
	}
	return nil
}

// hasGivenName reports whether the name is none of those that firstName makes up.
func (m *Machine) hasGivenName() bool {
	return m.Name != machineName(m.IDs) && m.Name != machineName(IDs{MACs: m.IDs.MACs}) && m.Name != m.ID
}

// noteEdits sums up a long list, which would otherwise push the record of erased disks out of the audit.
func (s *State) noteEdits(changed []EditResult, c Command) {
	if len(changed) > maxAuditedEdits {
		added := 0
		var names []string
		for _, r := range changed {
			if names = append(names, r.After.Name); r.Before == nil {
				added++
			}
		}
		s.record(c, audit.Record{}, audit.Fact{Kind: "machine.many_edited", Args: audit.Args{"added": added, "changed": len(changed) - added, "machines": names}})
		return
	}
	for _, r := range changed {
		if r.Before == nil {
			s.recordMachine(c, r.After, audit.Fact{Kind: "machine.added", Args: audit.Args{"changes": r.changes[1:]}}) // without the name
		} else {
			s.recordMachine(c, r.After, audit.Fact{Kind: "machine.changed", Args: audit.Args{"changes": r.changes}})
		}
	}
}
