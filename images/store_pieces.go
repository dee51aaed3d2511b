package images

import (
	"bytes"
	"os"

	"github.com/lpmos/lpmos/agent/wire"
)

// memberSize is the packed size of a chunk, or 0 if it is not here.
func (s *Store) memberSize(name string) int {
	st, err := os.Stat(s.chunkPath(name))
	if err != nil {
		return 0
	}
	return int(st.Size())
}

// pieces returns the hashes by which machines pass a chunk on while it arrives, or nil if it is missing or
// damaged. The node vouches for them, so they are made from bytes that have just matched the chunk's name.
func (s *Store) pieces(name string) wire.Pieces {
	pieces, _, _ := s.checking.Do("pieces "+name, func() (any, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		c := s.chunks[name]
		if c == nil {
			return wire.Pieces(nil), nil
		}
		if c.pieces == nil {
			s.mu.Unlock()
			made := s.hashPieces(name)
			s.mu.Lock()
			if made != nil {
				c.set(good)
			}
			c.pieces = made
		}
		return c.pieces, nil
	})
	return pieces.(wire.Pieces)
}

func (s *Store) hashPieces(name string) wire.Pieces {
	member, err := os.ReadFile(s.chunkPath(name))
	if err != nil || verifyMember(bytes.NewReader(member), name) != nil {
		return nil // serving it brings the fault to light
	}
	return wire.PiecesOf(member)
}

// preparePieces makes later calls of pieces quick.
func (s *Store) preparePieces(m wire.Manifest, chunks []int) {
	for _, c := range chunks {
		s.pieces(m.Chunks[c])
	}
}
