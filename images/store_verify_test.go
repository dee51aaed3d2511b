package images

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestVerifyingAnImageAlsoYieldsItsPieceHashes(t *testing.T) {
	t.Parallel()
	s := openStore(t, t.TempDir())
	m, digest := mustImport(t, s, diskImage(2*wire.ChunkBytes+1<<20, 1))
	full, last := m.Chunks[0], m.Chunks[2]
	s = openStore(t, s.dir)
	for _, when := range []string{"after a restart", "hours later"} {
		s.verifyChunks(s.images[digest], []string{full, last})
		for _, name := range []string{full, last} {
			member, err := os.ReadFile(s.chunkPath(name))
			if err != nil {
				t.Fatal(err)
			}
			if got, want := s.knownPieces(name), wire.PiecesOf(member); !bytes.Equal(got, want) {
				t.Errorf("%s: got the piece hashes %.16x, want %.16x", when, got, want)
			}
		}
	}

	flip(t, s.chunkPath(full), 0)
	if err := os.Truncate(s.chunkPath(last), 0); err != nil {
		t.Fatal(err)
	}
	s.verifyChunks(s.images[digest], []string{full, last})
	if s.Holds(full) || s.Holds(last) {
		t.Errorf("holds the changed chunk: %t, the empty chunk: %t; want neither", s.Holds(full), s.Holds(last))
	}
}

// A bit that flips in memory just before a chunk is stored spoils both the file and its piece hashes.
func TestASuspectChunkIsInflatedDespiteItsPieceHashes(t *testing.T) {
	t.Parallel()
	s := openStore(t, t.TempDir())
	m, _ := mustImport(t, s, diskImage(wire.ChunkBytes, 1))
	name := m.Chunks[0]
	member, err := os.ReadFile(s.chunkPath(name))
	if err != nil {
		t.Fatal(err)
	}
	if err := s.putMember(name, flipped(member, len(member)-8)); err != nil { // its CRC
		t.Fatal(err)
	}
	if err := s.verifyChunk(name, s.knownPieces(name)); err != nil {
		t.Errorf("the periodic check got %v, want it to compare only the piece hashes", err)
	}
	if err := s.VerifyChunk(name); !errors.Is(err, ErrCorrupt) {
		t.Errorf("got %v, want %v", err, ErrCorrupt)
	}
}
