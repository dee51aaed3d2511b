package fleet

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// An edit can take its name and its address from other machines, whose own edits give them
// new ones. That is how a list swaps or shifts them, however many commands it needs. The address leaves
// one machine before it reaches the next, and is not served while the first may still have a lease.
//
// Within one command, nobody sees a machine between the two steps. One whose edit comes in a later
// command has no address until then, or is called by its id.

// handover applies edits in order, and remembers the machines that are between the two steps.
type handover struct {
	state     *State
	former    map[string]*Machine // as they were before something was taken
	lostNames map[string]string   // the names that were taken, by machine
}

func newHandover(s *State) *handover {
	return &handover{state: s, former: map[string]*Machine{}, lostNames: map[string]string{}}
}

// put applies an edit, unless the rules refuse it or object does. object may be nil.
func (h *handover) put(e MachineEdit, c Command, object func(EditResult) *Error) EditResult {
	s := h.state
	if s.level < LevelConsent {
		e.NameFrom, e.AddressFrom = "", ""
	}
	holders := h.takeAddresses(e, c.At)
	r := s.planEdit(e, c.At)
	if r.Before != nil && h.former[r.Before.ID] != nil {
		r.Before = h.former[r.Before.ID]
		s.listChanges(&r)
	}
	if r.Refusal == nil && object != nil {
		r.Refusal = object(r)
	}
	if r.Refusal != nil {
		for _, holder := range slices.Backward(holders) {
			s.replaceMachine(holder)
		}
		return EditResult{Before: r.Before, Refusal: r.Refusal}
	}
	for _, holder := range holders {
		h.remember(holder)
	}
	if other := s.machines[e.NameFrom]; other != nil && other.ID != r.After.ID && strings.EqualFold(other.Name, e.Name) {
		h.remember(other)
		h.lostNames[other.ID] = other.Name
	}
	if r.IsStored() {
		if !strings.EqualFold(r.After.Name, h.lostNames[r.After.ID]) {
			delete(h.former, r.After.ID)
		}
		s.putMachine(r.After, EventMachine)
		s.followEdit(r, c)
	}
	return r
}

// takeAddresses takes an edit's addresses from the machines that give them up. It returns each machine as it was before.
func (h *handover) takeAddresses(e MachineEdit, at time.Time) (holders []*Machine) {
	take := func(ip string, givers ...string) {
		holder := h.state.MachineByAddress(ip)
		if holder != nil && slices.Contains(givers, holder.ID) {
			h.state.replaceMachine(holder.without(ip, at))
			holders = append(holders, holder)
		}
	}
	take(e.ip(), e.AddressFrom)
	if h.state.level >= LevelEvidence && len(e.OthersFrom) > 0 {
		for _, ip := range slices.Sorted(maps.Values(e.OtherAddresses)) {
			take(ip, e.OthersFrom...)
		}
	}
	return holders
}

func (h *handover) remember(m *Machine) {
	if h.former[m.ID] == nil {
		h.former[m.ID] = m
	}
}

// finish announces the machines that are still between the two steps, and returns how their records have changed.
func (h *handover) finish(c Command) (changed []EditResult) {
	s := h.state
	for _, old := range sorted(h.former) {
		m := *s.machines[old.ID]
		if strings.EqualFold(m.Name, h.lostNames[m.ID]) {
			m.Name = m.ID
		}
		s.putMachine(&m, EventMachine)
		s.followRecord(&m, c)
		r := EditResult{Before: old, After: &m}
		s.listChanges(&r)
		if len(r.Changes) > 0 {
			changed = append(changed, r)
		}
	}
	return changed
}

// replaceMachine is putMachine without an event, which the caller owes.
func (s *State) replaceMachine(m *Machine) {
	s.unindexMachine(s.machines[m.ID])
	s.machines[m.ID] = m
	s.indexMachine(m)
}

// without returns a copy that neither has the address in its record nor keeps it from a lease.
func (m *Machine) without(ip string, at time.Time) *Machine {
	next := *m
	if ip == m.IP() {
		next.Address, next.ServedOn = "", ""
	}
	next.OtherAddresses = withAddress(m.OtherAddresses, "", ip)
	next.WaitingAddresses = withAddress(m.WaitingAddresses, "", ip)
	next.Addresses = withAddress(m.Addresses, "", ip)
	next.leave(m, at)
	if len(next.Addresses) < len(m.Addresses) {
		left := map[string]time.Time{}
		maps.Copy(left, next.Left)
		left[ip] = at
		next.Left = left
	}
	return &next
}
