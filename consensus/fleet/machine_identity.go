package fleet

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// A report whose ids partly match a machine overwrites nothing. It raises a question, and a person
// says whether parts were replaced or there are two machines. Ids that two machines have in common
// then identify neither, so a third one with them raises no question.

// identify finds the machine that a report is from, or the question that it raises about one. It
// removes from ids the shared MACs that are another machine's.
func (s *State) identify(ids *IDs, b ReportMachine) (*Machine, string) {
	if s.level < LevelRacks {
		known, question := s.recognise(*ids)
		if question == "" && known != nil {
			question = doubt(known, *ids, b)
		}
		return known, question
	}
	booted := s.MachineByMAC(b.bootCard())
	ids.MACs = slices.DeleteFunc(ids.MACs, func(mac string) bool {
		return s.isShared(mac) && b.bootCard() != "" && s.MachineByMAC(mac) != booted && mac != b.MAC
	})
	found := s.machinesWith(*ids)
	if m := s.only(keySerial, ids.Serial); len(found) == 0 && m != nil && (!s.isShared(ids.Serial) || len(m.IDs.MACs) == 0) {
		found = append(found, m)
	}
	for _, m := range found {
		if question := questionAbout(b.withoutIgnoredIDs(m, *ids), *ids, b); question != "" {
			return m, question
		}
	}
	switch len(found) {
	case 0:
		return nil, ""
	case 1:
		return found[0], ""
	}
	m, other := found[0], found[1]
	if m == booted {
		m, other = other, m
	}
	return m, "a machine reported with cards of both this machine and " + other.Name + ". Are they one machine, or two?"
}

// bootCard is the MAC that the reporting machine netbooted with.
func (b ReportMachine) bootCard() string {
	return cmp.Or(b.ClaimMAC, strings.ToLower(b.BootMAC), b.MAC)
}

// questionAbout returns what a person has to decide before a report counts as m's, or "".
func questionAbout(m *Machine, seen IDs, b ReportMachine) string {
	known, cards := m.IDs, strings.Join(seen.MACs[:min(len(seen.MACs), 4)], ", ")
	if known.UUID == swapUUID(seen.UUID) {
		known.UUID = seen.UUID
	}
	sameCard := slices.ContainsFunc(seen.MACs, known.has)
	if m.Expected() && known.UUID == "" {
		// Lists often name another card than the one that boots. Nothing can have been approved for
		// the machine yet, so this trusts a report no more than a task for an unknown MAC does.
		switch {
		case !sameCard && len(known.MACs) > 0:
			return "a machine reported with the serial declared for this one, but with other cards (" + cards + "). Is it this machine, or another?"
		case known.Serial != "" && !plain.EqualFold(known.Serial, seen.Serial):
			return "a machine reported with a MAC declared for this one, but its serial is " + plain.QuoteOrNone(seen.Serial) + ", not " + plain.QuoteOrNone(known.Serial) + ". Is it this machine, or another?"
		}
		return ""
	}
	board := cmp.Or(clash(known, seen), missing(known, seen))
	switch card := doubt(m, seen, b); {
	case !sameCard && (known.UUID == "" || known.UUID != seen.UUID):
		return "a machine reported with this machine's serial, but with other cards (" + cards + "). Were its board and cards replaced, or are they two machines?"
	case !sameCard && (board != "" || card != ""):
		return "a machine reported with this machine's UUID, but with other cards (" + cards + "). Were its cards replaced, or are they two machines?"
	case board != "":
		return board + ". Was its board replaced, or are they two machines?"
	case card != "":
		return card + ". Was a card changed, or are they two machines?"
	}
	return ""
}

// raiseIDConflict refuses a report, and asks about it unless a person has answered already.
func (s *State) raiseIDConflict(id, question string, ids IDs, b ReportMachine, c Command) error {
	why := audit.Phrase{Kind: "conflicting_report", Args: audit.Args{"question": audit.Prose(question), "macs": ids.MACs, "serial": ids.Serial, "uuid": ids.UUID}}
	for _, m := range s.machinesWith(ids) { // either of them may netboot next
		s.dropErasing(m, c, why)
		s.doubtInstaller(m, why, c)
	}
	m := *s.machines[id]
	if s.level < LevelRacks {
		if m.Dismissed == question {
			return refuse(Conflict, "%s; they were marked as separate machines; if that is wrong, forget %s in the dashboard", question, m.Name)
		}
		if m.IDConflict != question {
			m.IDConflict, m.Rival = question, &ids
			s.putMachine(&m, EventMachine)
		}
		return refuse(Conflict, "%s; resolve the conflict in the dashboard", question)
	}
	if slices.Contains(m.Rejected, ids.digest()) {
		return refuse(Conflict, "this machine and %s were marked as separate machines but use the same MAC address; network boot this machine from another NIC, or forget %s", m.Name, m.Name)
	}
	// An open question stays, so that the answer is about the report that the person has read.
	if m.RivalCard == "" {
		m.IDConflict, m.Rival, m.RivalCard = question, &ids, b.bootCard()
		s.putMachine(&m, EventMachine)
	}
	return refuse(Conflict, "machine %s: %s Resolve the conflict in the dashboard", m.Name, DisplayText(question))
}

func (ids IDs) digest() string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(plain.JSON(ids)))) }

func (ids IDs) has(mac string) bool { return slices.Contains(ids.MACs, mac) }

// all lists the ids in lower case.
func (ids IDs) all() []string {
	return without(append([]string{ids.UUID, plain.ToLower(ids.Serial)}, ids.MACs...), "")
}

func (s *State) isShared(id string) bool { return len(s.byKey[keyOf(keyShared, id)]) > 0 }

// sharedOf returns those of the ids that several machines are known to have.
func (s *State) sharedOf(ids IDs) (out []string) {
	for _, id := range ids.all() {
		if s.isShared(id) {
			out = append(out, id)
		}
	}
	return out
}

func (b ResolveIDConflict) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	if old == nil {
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	}
	if old.IDConflict == "" || old.Rival == nil {
		return nil, refuse(Conflict, "machine %s has no ID conflict to resolve", old.Name)
	}
	m, rival := *old, *old.Rival
	m.IDConflict, m.Rival, m.RivalCard, m.Dismissed = "", nil, "", ""
	card, split := cmp.Or(old.RivalCard, rival.MACs[0]), false
	switch {
	case b.Accept:
		if err := s.takeIDs(&m, rival, card, c.At); err != nil {
			return nil, err
		}
	case s.level < LevelRacks:
		if b.Remember {
			m.Dismissed = old.IDConflict
		}
	case m.IDs.has(card) || !m.share(rival):
		// DHCP cannot tell two machines apart that netboot with one MAC.
		m.Rejected = append(slices.Clone(m.Rejected[max(0, len(m.Rejected)+1-maxRejected):]), rival.digest())
	default:
		split = true
	}
	s.putMachine(&m, EventMachine)
	if b.Accept {
		s.recordMachine(c, &m, audit.Fact{Kind: "machine.ids_accepted"})
	} else {
		s.recordMachine(c, &m, audit.Fact{Kind: "machine.ids_rejected"})
	}
	if split {
		s.declareRival(b.NewID, &m, rival, c)
	}
	if s.level >= LevelRacks {
		s.bindTask(&m)
	}
	return s.dropErasing(s.machines[m.ID], c, audit.Phrase{Kind: "conflict_resolved"}), nil
}

// takeIDs gives a machine the ids of its replaced parts. card is the one that it now boots from.
func (s *State) takeIDs(m *Machine, ids IDs, card string, at time.Time) error {
	for _, mac := range ids.MACs {
		if other := s.byMAC[mac]; other != "" && other != m.ID {
			return refuse(Conflict, "MAC %s belongs to machine %s; forget that machine first", mac, s.machines[other].Name)
		}
	}
	if other := s.byUUID[ids.UUID]; other != "" && other != m.ID {
		return refuse(Conflict, "UUID %s belongs to machine %s; forget that machine first", ids.UUID, s.machines[other].Name)
	}
	s.dropLeasesOfReplacedCards(m, ids)
	m.IDs, m.Shared = ids, s.sharedOf(ids)
	if s.level >= LevelRacks {
		had := m.AddressOf(card)
		m.moveAddresses(card)
		if pool, _ := s.poolOf(m.AddressOf(card)); pool != nil && had == "" {
			s.assign(m, card, m.AddressOf(card), at) // or it would keep the lease that it reports from
		}
		if m.AgentMAC != "" && !ids.has(m.AgentMAC) {
			m.AgentMAC, m.AgentDone = card, true // that agent ran on the old parts
		}
	}
	return nil
}

// share marks the ids that the machine has in common with another, and reports whether any is new.
func (m *Machine) share(other IDs) bool {
	before, theirs := len(m.Shared), other.all()
	for _, id := range m.IDs.all() {
		if slices.Contains(theirs, id) && !slices.Contains(m.Shared, id) {
			m.Shared = append(slices.Clip(m.Shared), id)
		}
	}
	return len(m.Shared) > before
}

// declareRival lists the second of two machines at once, even if it is switched off by now.
func (s *State) declareRival(id string, first *Machine, ids IDs, c Command) {
	ids.MACs = slices.DeleteFunc(slices.Clone(ids.MACs), first.IDs.has)
	declared := s.only(keySerial, ids.Serial)
	if declared != nil && len(declared.IDs.MACs) == 0 || len(s.machinesWith(ids)) > 0 || s.checkNewMachine(id) != nil {
		return // its next report finds or creates it
	}
	m := &Machine{ID: id, Name: s.firstName(id, ids), RegionID: first.RegionID, IDs: ids, Shared: s.sharedOf(ids)}
	s.putMachine(m, EventMachine)
	s.recordMachine(c, s.bindTask(m), audit.Fact{Kind: "machine.told_apart", Args: audit.Args{"other": first.Name}})
}
