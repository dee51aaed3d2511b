package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
)

// Below LevelHosts, every node matches BMCs with machines while it applies the log. This is a frozen copy of
// power_identity_match.go, which has the comments. Make changes there.

// matchAtLevel5 is matchBMC for a command that carries no match.
func (s *State) matchAtLevel5(m *Machine, seen BMCIdentity) BMCMatch {
	seen = seen.cleanOfAtLevel5(s.isPlaceholder)
	if m == nil {
		match := BMCMatch{Identity: seen}
		others := s.machinesOfBMCAtLevel5(BMCIdentity{UUID: seen.UUID, MACs: seen.MACs})
		if len(others) > 0 {
			match.Owner = others[0].Name
		}
		return match
	}
	seen = m.Power.completeIdentityAtLevel5(seen)
	return BMCMatch{Identity: seen, Mismatch: s.weighBMCAtLevel5(m, seen).Why}
}

func (id BMCIdentity) cleanOfAtLevel5(isPlaceholder func(string) bool) BMCIdentity {
	out := BMCIdentity{UUID: cleanIDsAtLevel5(id.UUID, "").UUID, Model: clipID(id.Model), SharedSerial: id.SharedSerial}
	for _, serial := range id.Serials {
		serial = clipID(serial)
		if !isPlaceholder(serial) && !hasSerial(out.Serials, serial) && len(out.Serials) < maxBMCSerials {
			out.Serials = append(out.Serials, serial)
		}
	}
	for _, mac := range id.MACs {
		mac = strings.ReplaceAll(strings.ToLower(strings.TrimSpace(mac)), "-", ":")
		if isCardMAC(mac) && !slices.Contains(out.MACs, mac) && len(out.MACs) < maxBMCMACs {
			out.MACs = append(out.MACs, mac)
		}
	}
	return out
}

func (p Power) completeIdentityAtLevel5(seen BMCIdentity) BMCIdentity {
	first := p.Identity
	namesItself := seen.UUID != "" || len(seen.Serials) > 0
	if first == nil || !namesItself || first.changeToAtLevel5(seen) != "" {
		return seen
	}
	seen.UUID, seen.Model = cmp.Or(seen.UUID, first.UUID), cmp.Or(seen.Model, first.Model)
	if len(seen.Serials) == 0 {
		seen.Serials = first.Serials
	}
	if len(seen.MACs) == 0 {
		seen.MACs = first.MACs
	}
	return seen
}

func (s *State) weighBMCAtLevel5(m *Machine, seen BMCIdentity) Verdict {
	p := m.Power
	proof, owner := s.proofForAtLevel5(m, seen), s.otherOwnerAtLevel5(m, seen)
	onlySerial := owner != nil && owner.sharesOnlySerialAtLevel5(seen)
	if owner != nil && !onlySerial && !proof.uuid && !proof.mac {
		return Verdict{MatchOtherMachine, "the BMC belongs to machine " + owner.Name}
	}
	if change := p.Identity.changeToAtLevel5(seen); change != "" && !proof.settles(m, p.Identity) {
		return Verdict{MatchContradicted, fmt.Sprintf("another BMC answers at this address: %s (%s)", change, seen)}
	}
	trustedWithoutIDs := p.Trusted && !p.CanBeFollowed()
	if trustedWithoutIDs && seen.HasIDs() && !proof.exists() {
		return Verdict{MatchContradicted, fmt.Sprintf("another BMC may answer at this address: the one that was trusted gave no ids (%s)", seen)}
	}
	if p.Accepted == seen.Key() {
		return Verdict{Match: MatchVerified}
	}
	if doubt := m.differenceFromAtLevel5(seen, proof); doubt != "" {
		return Verdict{MatchContradicted, fmt.Sprintf("the BMC describes a different machine (%s): %s", seen, doubt)}
	}
	switch {
	case onlySerial && !p.Trusted:
		return Verdict{MatchContradicted, fmt.Sprintf("the BMC gives the serial of machine %s, but another UUID (%s)", owner.Name, seen)}
	case owner != nil && !p.Trusted:
		return Verdict{MatchContradicted, fmt.Sprintf("the BMC gives ids of both this machine and %s (%s)", owner.Name, seen)}
	case proof.exists() || p.Trusted:
		return Verdict{Match: MatchVerified}
	case len(seen.MACs) > 0 && len(m.IDs.MACs) > 0 && !slices.ContainsFunc(seen.MACs, m.IDs.has):
		return Verdict{MatchOtherCards, fmt.Sprintf("the BMC (%s) lists network cards, and none of them is this machine's", seen)}
	}
	return Verdict{Match: MatchUnverified}
}

type proofAtLevel5 struct{ uuid, serial, mac bool }

func (p proofAtLevel5) exists() bool { return p.uuid || p.serial || p.mac }

func (s *State) proofForAtLevel5(m *Machine, seen BMCIdentity) (p proofAtLevel5) {
	p.uuid = sameUUIDAtLevel5(seen.UUID, m.IDs.UUID) && !s.isShared(m.IDs.UUID)
	for _, serial := range seen.Serials {
		alone := !seen.SharedSerial && !s.isShared(serial) && !slices.ContainsFunc(s.MachinesBySerial(serial), m.isNot)
		p.serial = p.serial || (alone && hasSerial(m.serialsAtLevel5(), serial))
	}
	for _, mac := range seen.MACs {
		p.mac = p.mac || (m.IDs.has(mac) && !s.isShared(mac))
	}
	return p
}

func (p proofAtLevel5) settles(m *Machine, first *BMCIdentity) bool {
	return p.uuid && !sameUUIDAtLevel5(first.UUID, m.IDs.UUID)
}

func (s *State) otherOwnerAtLevel5(m *Machine, seen BMCIdentity) *Machine {
	for _, other := range s.machinesOfBMCAtLevel5(seen) {
		if m.isNot(other) {
			return other
		}
	}
	return nil
}

func (m *Machine) sharesOnlySerialAtLevel5(seen BMCIdentity) bool {
	otherUUID := seen.UUID != "" && m.IDs.UUID != "" && !sameUUIDAtLevel5(seen.UUID, m.IDs.UUID)
	isKept := m.Power.Identity != nil && sameUUIDAtLevel5(seen.UUID, m.Power.Identity.UUID)
	return otherUUID && !isKept && !slices.ContainsFunc(seen.MACs, m.IDs.has)
}

func (s *State) machinesOfBMCAtLevel5(seen BMCIdentity) (found []*Machine) {
	add := func(id string, m *Machine) {
		if m != nil && !s.isShared(id) && !slices.Contains(found, m) {
			found = append(found, m)
		}
	}
	for _, uuid := range uuidOrdersAtLevel5(seen.UUID) {
		add(uuid, s.MachineByUUID(uuid))
	}
	for _, mac := range seen.MACs {
		add(mac, s.MachineByMAC(mac))
	}
	if !seen.SharedSerial {
		add(seen.Serial(), s.only(keySerial, seen.Serial())) // the others may be those of a whole chassis
	}
	return found
}

func (m *Machine) differenceFromAtLevel5(seen BMCIdentity, p proofAtLevel5) string {
	if seen.UUID != "" && m.IDs.UUID != "" && !sameUUIDAtLevel5(seen.UUID, m.IDs.UUID) {
		return "its UUID is " + seen.UUID + ", not " + m.IDs.UUID
	}
	comparable := len(seen.Serials) > 0 && m.IDs.Serial != "" && !p.uuid && !p.mac
	if comparable && !shareSerial(seen.Serials, m.serialsAtLevel5()) {
		return "the machine's serial is " + m.IDs.Serial
	}
	return ""
}

func (first *BMCIdentity) changeToAtLevel5(seen BMCIdentity) string {
	if first == nil || !first.HasIDs() {
		return ""
	}
	uuids := first.UUID != "" && seen.UUID != ""
	serials := len(first.Serials) > 0 && len(seen.Serials) > 0
	cards := len(first.MACs) > 0 && len(seen.MACs) > 0
	switch {
	case uuids && !sameUUIDAtLevel5(first.UUID, seen.UUID):
		return "the UUID was " + first.UUID + " and is now " + seen.UUID
	case serials && !hasSerial(seen.Serials, first.Serial()) && !hasSerial(first.Serials, seen.Serial()):
		return "the serial was " + first.Serial()
	case !uuids && serials && first.isSiblingOfAtLevel5(seen):
		return "the serials were " + strings.Join(first.Serials, ", ") + " and are now " + strings.Join(seen.Serials, ", ")
	case !uuids && cards && !slices.ContainsFunc(seen.MACs, IDs{MACs: first.MACs}.has):
		return "it lists other network cards than at first"
	case !uuids && !serials && !cards && (first.UUID != "" || len(first.Serials) > 0):
		return "it no longer gives the ids that it gave at first"
	}
	return ""
}

func (id BMCIdentity) isSiblingOfAtLevel5(other BMCIdentity) bool {
	hasMore := func(a, b []string) bool {
		return slices.ContainsFunc(a, func(serial string) bool { return !hasSerial(b, serial) })
	}
	return plain.EqualFold(id.Serial(), other.Serial()) && hasMore(id.Serials, other.Serials) && hasMore(other.Serials, id.Serials)
}

func (m *Machine) serialsAtLevel5() []string {
	if m.Inventory == nil {
		return []string{m.IDs.Serial}
	}
	return []string{m.IDs.Serial, m.Inventory.System.BoardSerial}
}

func sameUUIDAtLevel5(a, b string) bool {
	orders := uuidOrdersAtLevel5(a)
	return slices.ContainsFunc(uuidOrdersAtLevel5(b), func(uuid string) bool { return slices.Contains(orders, uuid) })
}

func uuidOrdersAtLevel5(text string) []string {
	if level5Lists.PlaceholderUUID(text) {
		return nil
	}
	return byteOrders(text)
}
