package fleet

// indexRollout keeps the places of an unfinished rollout's machines, because every view of a machine asks for them.
func (s *State) indexRollout(b *Batch) {
	if b.Roll == nil || !b.FinishedAt.IsZero() {
		delete(s.rolloutPlaces, b.ID)
		return
	}
	if s.rolloutPlaces[b.ID] != nil {
		return // its machines never change
	}
	places := make(map[string]int, len(b.Items))
	for i, item := range b.Items {
		places[item.MachineID] = i
	}
	s.rolloutPlaces[b.ID] = places
}

// RolloutCountingOn returns the ID of the oldest unfinished rollout whose limit includes the machine, or "". A rollout
// takes a machine that is gone for one that is up, so such a machine must not be forgotten.
func (s *State) RolloutCountingOn(m *Machine) (oldest string) {
	for id, places := range s.rolloutPlaces {
		place, isMember := places[m.ID]
		b := s.batches[id]
		if !isMember || b.Roll.Cancelled || !s.counts(b, place) {
			continue
		}
		if oldest == "" || id < oldest {
			oldest = id
		}
	}
	return oldest
}
