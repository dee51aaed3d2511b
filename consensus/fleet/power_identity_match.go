package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/quirks"
)

// This file decides whose BMC has answered. It runs before the log, and can change without a level: commands carry
// its result as a BMCMatch.

// Clean drops placeholders and repeats, and bounds what a BMC can put into the log.
func (id BMCIdentity) Clean() BMCIdentity {
	out := BMCIdentity{UUID: CleanIDs(id.UUID, "").UUID, Model: clipID(id.Model), SharedSerial: id.SharedSerial}
	for _, serial := range id.Serials {
		serial = clipID(serial)
		if !quirks.Placeholder(serial) && !hasSerial(out.Serials, serial) && len(out.Serials) < maxBMCSerials {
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

// CompleteIdentity fills gaps in a BMC's current identity with values that it reported earlier, if it is still the same
// BMC. Many BMCs list NICs only while the machine is powered on.
func (p Power) CompleteIdentity(seen BMCIdentity) BMCIdentity {
	first := p.withoutPlaceholders().Identity
	namesItself := seen.UUID != "" || len(seen.Serials) > 0
	if first == nil || !namesItself || first.changeTo(seen) != "" {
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

// WeighBMC says whether a BMC that gives this identity is the machine's. seen has to be Clean.
func (s *State) WeighBMC(m *Machine, seen BMCIdentity) Verdict {
	m = m.withoutPlaceholders()
	p := m.Power
	proof, owner := s.proofFor(m, seen), s.otherOwner(m, seen)
	// A serial is the weakest proof: old boards and the nodes of one chassis share theirs.
	onlySerial := owner != nil && owner.sharesOnlySerial(seen)
	if owner != nil && !onlySerial && !proof.uuid && !proof.mac {
		return Verdict{MatchOtherMachine, "the BMC belongs to machine " + owner.Name}
	}
	if change := p.Identity.changeTo(seen); change != "" && !proof.settles(m, p.Identity) {
		return Verdict{MatchContradicted, fmt.Sprintf("a different BMC responded at this address: %s (%s)", change, seen)}
	}
	trustedWithoutIDs := p.Trusted && !p.CanBeFollowed()
	if trustedWithoutIDs && seen.HasIDs() && !proof.exists() {
		return Verdict{MatchContradicted, fmt.Sprintf("a different BMC may be using this address: the trusted BMC reported no IDs (%s)", seen)}
	}
	if p.Accepted == seen.Key() {
		return Verdict{Match: MatchVerified}
	}
	if doubt := m.differenceFrom(seen, proof); doubt != "" {
		return Verdict{MatchContradicted, fmt.Sprintf("the BMC reports a different machine (%s): %s", seen, doubt)}
	}
	switch {
	case onlySerial && !p.Trusted:
		return Verdict{MatchContradicted, fmt.Sprintf("the BMC reports the serial number of machine %s, but a different UUID (%s)", owner.Name, seen)}
	case owner != nil && !p.Trusted:
		return Verdict{MatchContradicted, fmt.Sprintf("the BMC reports IDs of both this machine and %s (%s)", owner.Name, seen)}
	case proof.exists() || p.Trusted:
		return Verdict{Match: MatchVerified}
	case len(seen.MACs) > 0 && len(m.IDs.MACs) > 0 && !slices.ContainsFunc(seen.MACs, m.IDs.has):
		return Verdict{MatchOtherCards, fmt.Sprintf("none of the NICs that the BMC (%s) reports belong to this machine", seen)}
	}
	return Verdict{Match: MatchUnverified}
}

// proof says which of a BMC's ids are a machine's, and no other's.
type proof struct{ uuid, serial, mac bool }

func (p proof) exists() bool { return p.uuid || p.serial || p.mac }

func (s *State) proofFor(m *Machine, seen BMCIdentity) (p proof) {
	p.uuid = SameUUID(seen.UUID, m.IDs.UUID) && !s.isShared(m.IDs.UUID)
	for _, serial := range seen.Serials {
		alone := !seen.SharedSerial && !s.isShared(serial) && !slices.ContainsFunc(s.MachinesBySerial(serial), m.isNot)
		p.serial = p.serial || (alone && hasSerial(m.serials(), serial))
	}
	for _, mac := range seen.MACs {
		p.mac = p.mac || (m.IDs.has(mac) && !s.isShared(mac))
	}
	return p
}

// settles reports whether the machine's own UUID shows that the first identity is outdated, as after
// a new board.
func (p proof) settles(m *Machine, first *BMCIdentity) bool {
	return p.uuid && !SameUUID(first.UUID, m.IDs.UUID)
}

// otherOwner returns another machine that alone has one of the ids, or nil.
func (s *State) otherOwner(m *Machine, seen BMCIdentity) *Machine {
	for _, other := range s.MachinesOfBMC(seen) {
		if m.isNot(other) {
			return other
		}
	}
	return nil
}

// sharesOnlySerial reports whether the UUID shows that a BMC is not the machine's, and no better id than
// a serial says that it is. It may be that of another node in the same chassis.
func (m *Machine) sharesOnlySerial(seen BMCIdentity) bool {
	otherUUID := seen.UUID != "" && m.IDs.UUID != "" && !SameUUID(seen.UUID, m.IDs.UUID)
	isKept := m.Power.Identity != nil && SameUUID(seen.UUID, m.Power.Identity.UUID)
	return otherUUID && !isKept && !slices.ContainsFunc(seen.MACs, m.IDs.has)
}

// MachinesOfBMC returns the machines that alone have one of the ids: by UUID, then by MAC, then by serial.
// Whether the BMC is theirs is for WeighBMC to say.
func (s *State) MachinesOfBMC(seen BMCIdentity) (found []*Machine) {
	add := func(id string, m *Machine) {
		if m != nil && !s.isShared(id) && !slices.Contains(found, m) {
			found = append(found, m)
		}
	}
	for _, uuid := range uuidOrders(seen.UUID) {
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

// differenceFrom names an id that both the machine and the BMC have, and that differs, or returns "".
// Ids that several machines share prove nothing if they are equal, but still count if they are not.
func (m *Machine) differenceFrom(seen BMCIdentity, p proof) string {
	if seen.UUID != "" && m.IDs.UUID != "" && !SameUUID(seen.UUID, m.IDs.UUID) {
		return "its UUID is " + seen.UUID + ", not " + m.IDs.UUID
	}
	// Vendors disagree about which of a machine's serial numbers its BMC gives.
	comparable := len(seen.Serials) > 0 && m.IDs.Serial != "" && !p.uuid && !p.mac
	if comparable && !shareSerial(seen.Serials, m.serials()) {
		return "the machine's serial is " + m.IDs.Serial
	}
	return ""
}

// changeTo says how a BMC's identity differs from its first, which may be nil, or returns "". Cards get
// changed, and many BMCs list them only while the machine is on, so they count only if nothing else can.
func (first *BMCIdentity) changeTo(seen BMCIdentity) string {
	if first == nil || !first.HasIDs() {
		return ""
	}
	uuids := first.UUID != "" && seen.UUID != ""
	serials := len(first.Serials) > 0 && len(seen.Serials) > 0
	cards := len(first.MACs) > 0 && len(seen.MACs) > 0
	switch {
	case uuids && !SameUUID(first.UUID, seen.UUID):
		return "the UUID was " + first.UUID + " and is now " + seen.UUID
	case serials && !hasSerial(seen.Serials, first.Serial()) && !hasSerial(first.Serials, seen.Serial()):
		return "the serial was " + first.Serial()
	case !uuids && serials && first.isSiblingOf(seen):
		return "the serials were " + strings.Join(first.Serials, ", ") + " and are now " + strings.Join(seen.Serials, ", ")
	case !uuids && cards && !slices.ContainsFunc(seen.MACs, IDs{MACs: first.MACs}.has):
		return "the reported NICs changed"
	case !uuids && !serials && !cards && (first.UUID != "" || len(first.Serials) > 0):
		return "the original IDs are no longer reported"
	}
	return ""
}

// isSiblingOf reports whether both begin with one serial and each has another that the other lacks, as the
// nodes of a chassis do with those of their boards.
func (id BMCIdentity) isSiblingOf(other BMCIdentity) bool {
	hasMore := func(a, b []string) bool {
		return slices.ContainsFunc(a, func(serial string) bool { return !hasSerial(b, serial) })
	}
	return strings.EqualFold(id.Serial(), other.Serial()) && hasMore(id.Serials, other.Serials) && hasMore(other.Serials, id.Serials)
}

// serials lists the serial numbers that a BMC may give for the machine.
func (m *Machine) serials() []string {
	if m.Inventory == nil {
		return []string{m.IDs.Serial}
	}
	return []string{m.IDs.Serial, m.Inventory.System.BoardSerial}
}

// withoutPlaceholders returns a copy of the machine without the IDs that this build knows as placeholders. A node
// with other lists may have stored them, and a BMC's identity no longer has them after Clean.
func (m *Machine) withoutPlaceholders() *Machine {
	clean := *m
	clean.IDs = CleanIDs(m.IDs.UUID, m.IDs.Serial)
	clean.IDs.MACs = m.IDs.MACs
	clean.Power = m.Power.withoutPlaceholders()
	return &clean
}

func (p Power) withoutPlaceholders() Power {
	first := p.Identity
	if first == nil {
		return p
	}
	p.Identity = new(first.Clean())
	if p.Accepted == first.Key() {
		p.Accepted = p.Identity.Key()
	}
	return p
}

// CleanIDs drops the placeholders that vendors leave in place of a number, which identify nothing.
func CleanIDs(uuid, serial string) (ids IDs) {
	if !quirks.PlaceholderUUID(uuid) {
		ids.UUID = strings.ToLower(uuid)
	}
	if !quirks.Placeholder(serial) {
		ids.Serial = serial
	}
	return ids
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

// SameUUID reports whether two UUIDs name one machine. BMCs and firmware disagree about the order
// of the bytes, so each of the orders in use counts: RFC 4122's, SMBIOS's and IPMI's.
func SameUUID(a, b string) bool {
	orders := uuidOrders(a)
	return slices.ContainsFunc(uuidOrders(b), func(uuid string) bool { return slices.Contains(orders, uuid) })
}

// uuidOrders writes a UUID in each order of bytes. It returns nil for a placeholder.
func uuidOrders(text string) []string {
	if quirks.PlaceholderUUID(text) {
		return nil
	}
	return byteOrders(text)
}
