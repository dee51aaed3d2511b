package images

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/swarm"
)

// run vouches for the further chunks of an answer. It ends before the first whose pieces are unknown, which
// the machine then asks for again.
func (s *Scheduler) run(m wire.Manifest, a swarm.Answer) (run wire.Run) {
	fromNode := a.Source.URL == ""
	for i, pieces := range s.replica.store.piecesOf(m, a.Then) {
		if pieces == nil {
			break
		}
		run.Chunks = a.Then[:i+1]
		if fromNode {
			run.Pieces = append(run.Pieces, pieces)
		} else {
			run.PiecesSums = append(run.PiecesSums, pieces.Sum()...)
		}
	}
	run.Tickets = a.Tickets
	return run
}

// piecesOf is knownPieces for several chunks. It takes the store's lock once, because all cores come here for every
// chunk of every machine.
func (s *Store) piecesOf(m wire.Manifest, chunks []int) []wire.Pieces {
	all := make([]wire.Pieces, len(chunks))
	s.mu.Lock()
	for i, index := range chunks {
		if c := s.chunks[m.Chunks[index]]; c != nil {
			all[i] = c.pieces
		}
	}
	s.mu.Unlock()
	// After a restart none are known, and a run that waited for them would be overdue before it is sent.
	unknown := slices.IndexFunc(all, func(p wire.Pieces) bool { return p == nil })
	if unknown >= 0 {
		s.preparePieces(m, chunks[unknown:])
	}
	return all
}
