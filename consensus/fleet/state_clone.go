package fleet

import (
	"maps"
	"slices"
)

// Clone returns an independent state. It shares the immutable values, so it is cheap.
func (s *State) Clone() *State {
	c := *s
	c.shared, c.events = shared{}, nil // cannot be shared
	c.detach()
	return &c
}

// detach gives a new or copied state maps and lists of its own.
func (s *State) detach() {
	for _, c := range collections {
		c.detach(s)
	}
	s.Directory = s.Directory.Clone()
	for _, index := range []*map[string]string{&s.byMAC, &s.byUUID, &s.byAddress, &s.byTarget, &s.byToken, &s.bySession, &s.byFormer, &s.byBoot} {
		*index = ownMap(*index)
	}
	s.ordered = slices.Clone(s.ordered)
	s.byKey = ownLists(s.byKey)
	s.leasedTo = ownMap(s.leasedTo)
	s.rolloutPlaces = ownMap(s.rolloutPlaces)
	s.byCertified = ownMap(s.byCertified)
}

func (s *State) detachTasks() {
	s.tasks = ownMap(s.tasks)
	s.past.list, s.past.of = slices.Clone(s.past.list), ownLists(s.past.of)
	s.past.counts = ownMap(s.past.counts)
	s.past.redacted = ownMap(s.past.redacted)
}

func (s *State) detachAudit() {
	s.audit, s.olderAudit = slices.Clone(s.audit), slices.Clone(s.olderAudit)
}

func (s *State) detachApprovals() { s.approvals = slices.Clone(s.approvals) }

func (s *State) detachDone() {
	s.done.byID, s.done.order = ownMap(s.done.byID), slices.Clone(s.done.order)
}

// ownMap returns a copy that can be written to, also of nil.
func ownMap[K comparable, V any](m map[K]V) map[K]V {
	if m == nil {
		return map[K]V{}
	}
	return maps.Clone(m)
}

func ownLists[K comparable, V any](m map[K][]V) map[K][]V {
	own := make(map[K][]V, len(m))
	for key, list := range m {
		own[key] = slices.Clone(list)
	}
	return own
}
