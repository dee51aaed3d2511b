package fleet

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// A report lists only the disks that are there. Which one is lost follows from which was in the empty slot.

// after returns the storage with the arrays and faults of a report. inv may be nil.
func (st *Storage) after(r wire.StorageReport, inv *wire.Inventory) *Storage {
	next := *st
	next.Arrays, next.Faults, next.Accepted = nil, nil, nil
	known := st.knownDisks(inv)
	for _, old := range st.Arrays {
		said, found := old.reportIn(r)
		planned := st.Plans(old.Name)
		if found {
			next.Arrays = append(next.Arrays, old.after(said, known, planned))
		} else if planned {
			next.Arrays = append(next.Arrays, old.absent())
		}
	}
	for _, said := range r.Arrays {
		// One that has never run is what an earlier system has left on some other disk.
		if said.Running && said.Name != "" && next.Array(said.Name).Name == "" {
			next.Arrays = append(next.Arrays, Array{Name: said.Name}.after(said, known, false))
		}
	}
	for _, fault := range next.faultsIn(r) {
		if slices.Contains(st.Accepted, fault) {
			next.Accepted = append(next.Accepted, fault)
		} else {
			next.Faults = append(next.Faults, fault)
		}
	}
	return &next
}

// knownDisks are the members of all arrays, and then the disks that the agent has seen.
func (st *Storage) knownDisks(inv *wire.Inventory) (known []ArrayMember) {
	for _, a := range st.Arrays {
		known = append(known, a.Members...)
	}
	if inv != nil {
		for _, d := range inv.Disks {
			known = append(known, ArrayMember{Disk: d.ID()})
		}
	}
	return known
}

// reportIn finds the array in a report. Of several with its name, as when a stale disk has come back, it takes
// the one that runs, and then the one with most of its disks.
func (a Array) reportIn(r wire.StorageReport) (best wire.ArrayReport, found bool) {
	most := -1
	for _, said := range r.Arrays {
		if said.Name != a.Name {
			continue
		}
		score := 0
		if said.Running {
			score = len(a.Members) + 1
		}
		for _, m := range a.Members {
			if slices.ContainsFunc(said.Members, m.is) {
				score++
			}
		}
		if score > most {
			best, most = said, score
		}
	}
	return best, most >= 0
}

func (a Array) absent() Array {
	a.Stopped, a.Absent, a.Members = true, true, slices.Clone(a.Members)
	for i := range a.Members {
		a.Members[i].State = ""
	}
	return a
}

func (a Array) after(said wire.ArrayReport, known []ArrayMember, planned bool) Array {
	slots := min(said.Disks, MaxArraySlots)
	if slots <= 0 { // an inactive array does not say
		slots = len(a.Members)
	}
	next := Array{Name: a.Name, Level: cmp.Or(said.Level, a.Level), Stopped: !said.Running, Members: make([]ArrayMember, slots)}
	var empty []int
	for slot := range slots {
		m, found := holderOf(slot, said.Members)
		if found {
			next.Members[slot] = a.identify(m, said.Members, known)
		} else {
			empty = append(empty, slot)
		}
	}
	// The disks that are in no slot any more stay in their own, and then fill those that are left.
	var unclaimed []int
	for _, slot := range empty {
		if slot < len(a.Members) && !hasMember(next.Members, a.Members[slot].Disk) {
			next.Members[slot] = a.Members[slot]
		} else {
			unclaimed = append(unclaimed, slot)
		}
	}
	for _, m := range a.Members {
		if len(unclaimed) > 0 && m.Disk.Known() && !hasMember(next.Members, m.Disk) {
			next.Members[unclaimed[0]], unclaimed = m, unclaimed[1:]
		}
	}
	for _, slot := range empty {
		m := &next.Members[slot]
		// The owner may have left a slot of their own array empty on purpose.
		if planned || m.State != "" {
			m.State = a.stateWithoutSlot(*m, said)
		}
	}
	return next
}

// holderOf finds the member in a slot. While one replaces another, the slot has two, and the full one counts.
func holderOf(slot int, members []wire.MemberReport) (wire.MemberReport, bool) {
	for _, state := range []wire.MemberState{wire.MemberInSync, wire.MemberRebuilding, wire.MemberSpare, wire.MemberFaulty} {
		for _, m := range members {
			if m.Slot == slot && m.State == state {
				return m, true
			}
		}
	}
	return wire.MemberReport{}, false
}

// identify gives a member that has a slot the name by which its disk is known.
func (a Array) identify(said wire.MemberReport, all []wire.MemberReport, known []ArrayMember) ArrayMember {
	var before ArrayMember
	if said.Slot < len(a.Members) {
		before = a.Members[said.Slot]
	}
	m := ArrayMember{State: said.State, Alias: aliasOf(said)}
	if m.State == wire.MemberSpare { // the kernel's word for one that has a slot and is not full yet
		m.State = wire.MemberRebuilding
	}
	i := slices.IndexFunc(known, func(k ArrayMember) bool { return k.hasIDsOf(said) })
	if i < 0 {
		i = slices.IndexFunc(known, func(k ArrayMember) bool { return k.is(said) })
	}
	switch {
	case before.hasIDsOf(said): // of two with one serial, it is the one that was here
		m.Disk = before.Disk
	case i >= 0:
		m.Disk = known[i].Disk
	case before.mayBe(said) && !slices.ContainsFunc(all, before.is):
		m.Disk, m.Alias = before.Disk, cmp.Or(m.Alias, before.Alias)
	default:
		m.Disk = wire.DiskID{Serial: said.Serial, WWN: said.WWN, SizeBytes: said.SizeBytes}
	}
	return m
}

// stateWithoutSlot is the state of a disk whose slot is empty.
func (a Array) stateWithoutSlot(m ArrayMember, said wire.ArrayReport) wire.MemberState {
	isStranger := func(other wire.MemberReport) bool {
		return other.Slot < 0 && !slices.ContainsFunc(a.Members, func(own ArrayMember) bool { return own.is(other) })
	}
	i := slices.IndexFunc(said.Members, m.is)
	switch {
	case i < 0 && !said.Running && slices.ContainsFunc(said.Members, isStranger):
		return "" // an inactive array has no slots, so a disk that was not recognised may be this one
	case i < 0 || said.Members[i].Slot >= 0: // the latter is another disk with the same serial
		return wire.MemberMissing
	case said.Members[i].State == wire.MemberFaulty:
		return wire.MemberFaulty
	case said.Running:
		return wire.MemberRebuilding // it waits for its turn
	}
	return wire.MemberSpare
}

func hasMember(members []ArrayMember, disk wire.DiskID) bool {
	return disk.Known() && slices.ContainsFunc(members, func(m ArrayMember) bool { return m.Disk == disk })
}

func aliasOf(said wire.MemberReport) string { return cmp.Or(said.Serial, said.WWN) }

// is reports whether the system means this disk.
func (m ArrayMember) is(said wire.MemberReport) bool {
	return m.hasIDsOf(said) || sameSpelling(m.Alias, aliasOf(said))
}

func (m ArrayMember) hasIDsOf(said wire.MemberReport) bool {
	return sameSpelling(bareWWN(m.Disk.WWN), bareWWN(said.WWN)) || sameSpelling(m.Disk.Serial, said.Serial)
}

// mayBe reports whether a disk that was not recognised can be the one that had its slot: the system may not
// know its serial, or spell it in a way of its own.
func (m ArrayMember) mayBe(said wire.MemberReport) bool {
	switch {
	case !m.Disk.Known(), said.SizeBytes != 0 && said.SizeBytes != m.Disk.SizeBytes:
		return false
	case aliasOf(said) == "":
		return !m.Lost() || said.State != wire.MemberRebuilding
	}
	return m.Alias == "" && !m.Lost()
}

// sameSpelling ignores case, and the spaces that udev turns into underscores.
func sameSpelling(a, b string) bool {
	return a != "" && len(a) == len(b) && plain.EqualFold(strings.ReplaceAll(a, "_", " "), strings.ReplaceAll(b, "_", " "))
}

// bareWWN drops the prefix, in which the kernel and udev differ.
func bareWWN(wwn string) string {
	for _, prefix := range []string{"naa.", "eui.", "0x"} {
		wwn = strings.TrimPrefix(wwn, prefix)
	}
	return wwn
}
