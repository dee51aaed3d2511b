package share

import (
	"bytes"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestOnlyTheNodeVouchesForPieces(t *testing.T) {
	t.Parallel()
	s, other := newSample(1), newSample(2)
	for name, c := range map[string]struct {
		from wire.ChunkSource
		good int
	}{
		"its pieces":   {wire.ChunkSource{Pieces: s.pieces}, len(s.member)},
		"their sum":    {wire.ChunkSource{PiecesSum: s.pieces.Sum()}, len(s.member)},
		"other pieces": {wire.ChunkSource{Pieces: other.pieces}, 0},
		"another sum":  {wire.ChunkSource{PiecesSum: other.pieces.Sum()}, 0},
		"nothing":      {},
	} {
		k, body := NewCache(0).Add(1, s.name), bodyOf(s.member, len(s.member))
		body.Pieces = s.pieces
		if member, err := k.Receive(c.from, body); err != nil || !bytes.Equal(member, s.member) || k.good != c.good || k.Vouched() != (c.good > 0) {
			t.Errorf("%s: %d bytes are passed on, want %d; %v", name, k.good, c.good, err)
		}
	}
}

func TestAnOversizedChunkIsRefused(t *testing.T) {
	t.Parallel()
	c := NewCache(0)
	member, err := c.Add(1, "a").Receive(wire.ChunkSource{}, bodyOf(make([]byte, maxMember+100), 1<<30))
	if err == nil || len(member) > maxMember+1 || c.State().Has.Contains(1) {
		t.Errorf("read %d bytes, %v", len(member), err)
	}
}

func TestAnOfferEndsWithItsAttempt(t *testing.T) {
	t.Parallel()
	c := NewCache(0)
	for name, end := range map[string]func(*Chunk){"discarded": (*Chunk).Discard, "replaced": func(*Chunk) { c.Add(1, "a") }} {
		k := c.Add(1, "a")
		if _, err := k.Receive(wire.ChunkSource{}, bodyOf([]byte("x"), 1)); err != nil {
			t.Fatal(err)
		}
		before := c.State()
		end(k)
		if after := c.State(); !before.Has.Contains(1) || after.Has.Contains(1) || after.Seq <= before.Seq {
			t.Errorf("%s: %+v, then %+v", name, before, after)
		}
	}
}

// FuzzReceive has a source announce any size and change any byte.
func FuzzReceive(f *testing.F) {
	s := newSample(1)
	for _, size := range []int{-1, 0, 1, wire.PieceBytes, 2 * wire.PieceBytes, len(s.member), len(s.member) + 1, maxMember} {
		for _, wrong := range []int{0, wire.PieceBytes, len(s.member) - 1, len(s.member)} {
			f.Add(size, uint(wrong))
		}
	}
	f.Fuzz(func(t *testing.T, size int, wrong uint) {
		sent := append(slices.Clone(s.member), 0)
		sent[wrong%uint(len(sent))]++
		k := NewCache(0).Add(1, s.name)
		member, _ := k.Receive(wire.ChunkSource{Pieces: s.pieces}, bodyOf(sent, size))
		if k.Vouched() && !bytes.Equal(member, s.member) {
			t.Errorf("%d other bytes count as the member that the node vouches for", len(member))
		}
		if !bytes.HasPrefix(s.member, k.member[:k.good]) {
			t.Error("wrong bytes are passed on")
		}
		if k.good > 0 && k.good == len(k.member) && k.good != len(s.member) {
			t.Errorf("%d bytes are passed on as the whole chunk", k.good)
		}
	})
}
