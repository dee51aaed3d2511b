package apitest

import (
	"slices"

	"github.com/lpmos/lpmos/ui/api/types"
)

// SetDropped replaces the dropped requests.
func (s *Sightings) SetDropped(all ...types.DroppedRequests) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drops = all
}

// Dropped returns what SetDropped was given.
func (s *Sightings) Dropped() []types.DroppedRequests {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.drops)
}
