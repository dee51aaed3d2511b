package inflate

import (
	"compress/flate"
	"math/rand/v2"
	"testing"
)

func TestEveryLevel(t *testing.T) {
	t.Parallel()
	d := new(Decoder)
	for _, raw := range [][]byte{nil, {7}, mixed(300), mixed(2 * outSize), make([]byte, outSize)} {
		for level := flate.HuffmanOnly; level <= flate.BestCompression; level++ {
			if !compare(t, d, deflate(t, raw, level)) {
				t.Errorf("level %d, %d bytes: refused", level, len(raw))
			}
		}
	}
}

// Long codes are as frequent as short ones here, so rounds take as many bits as they can,
// also at the ends of the buffers.
func TestRandomCodes(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(3, 4))
	w := new(writer).stored(mixed(maxDistance))
	for range 300 {
		litLen, distance := randomCode(r, 286), randomCode(r, 30)
		w.dynamic(litLen, distance)
		for range r.IntN(150) {
			for range r.IntN(6) {
				w.symbol(litLen, r.IntN(256))
			}
			l, d := r.IntN(29), r.IntN(30)
			w.symbol(litLen, 257+l).number(r.Int(), max(l%28/4-1, 0))
			w.symbol(distance, d).number(r.Int(), max(d/2-1, 0))
		}
		w.symbol(litLen, 256)
		if r.IntN(2) == 0 {
			w.fixed().code(0x190+r.IntN(112), 9).code(0, 7).stored(mixed(r.IntN(9)))
		}
	}
	if !compare(t, new(Decoder), w.finish()) {
		t.Error("refused")
	}
}

func TestEveryFlippedBit(t *testing.T) {
	t.Parallel()
	d, stream := new(Decoder), deflate(t, mixed(1500), 6)
	for i := range 8 * min(len(stream), 200) {
		stream[i/8] ^= 1 << (i % 8)
		compare(t, d, stream)
		stream[i/8] ^= 1 << (i % 8)
	}
}

type oddStream struct {
	name   string
	valid  bool
	stream []byte
}

func oddStreams() []oddStream {
	dynamic := func(litLen []int, distance ...int) *writer { return new(writer).dynamic(litLen, distance) }
	after := func(n int) *writer { return new(writer).stored(mixed(n)).fixed() }
	farthest := func(w *writer, times int) []byte {
		for range times {
			w.code(0xc5, 8).code(29, 5).number(8191, 13)
		}
		return w.code(0, 7).finish()
	}
	// In this header, 0 stands for length 1, and 1 for the given kind of run.
	runs := func(kind int) *writer {
		return new(writer).number(0b100, 3).number(0, 5).number(1, 5).number(14, 4).
			number(1<<(3*(kind-16)), 9).number(0, 3*14).number(1, 3)
	}
	zeros := func() *writer { return runs(18).code(1, 1).number(127, 7).code(1, 1).number(107, 7) }
	small := []int{'a': 1, 256: 2, 257: 2}
	return []oddStream{
		{"only an end code", true, dynamic([]int{256: 1}, 0).code(0, 1).finish()},
		{"the missing half of that code", false, dynamic([]int{256: 1}, 0).code(1, 1).finish()},
		{"no end code", false, dynamic([]int{1, 1, 256: 0}, 0).finish()},
		{"no code", false, dynamic([]int{256: 0}, 0).finish()},
		{"one distance", true, dynamic(small, 1).code(0b0_11_0_10, 6).finish()},
		{"the missing other distance", false, dynamic(small, 1).code(0b0_11_1_10, 6).finish()},
		{"a match without distances", false, dynamic(small, 0).code(0b0_11_10, 5).finish()},
		{"incomplete code", false, dynamic(small, 1, 2).code(2, 2).finish()},
		{"one code of two bits", false, dynamic(small, 2).code(2, 2).finish()},
		{"too many codes", false, dynamic(small, 1, 1, 1).code(2, 2).finish()},
		{"287 symbols", false, dynamic([]int{256: 1, 286: 1}, 0).code(0, 1).finish()},
		{"31 distances", false, dynamic(small, make([]int, 31)...).code(2, 2).finish()},
		{"runs of zeros", true, zeros().code(0, 4).finish()},
		{"a run past the lengths", false, zeros().code(1, 2).number(0, 8).finish()},
		{"a repeat of nothing", false, runs(16).code(1, 1).number(0, 2).finish()},
		{"symbol 286", false, after(1).code(0xc6, 8).finish()},
		{"distance 30", false, after(1).code(1, 7).code(30, 5).code(0, 7).finish()},
		{"length 258 by extra bits", true, after(1).code(0xc4, 8).number(31, 5).code(0, 12).finish()},
		{"farthest matches across a flush", true, farthest(after(maxDistance), outSize/258)},
		{"a match before the start", false, farthest(after(maxDistance-1), 1)},
		{"block type 3", false, new(writer).number(0b110, 3).finish()},
		{"stored lengths that differ", false, []byte{1, 0, 0, 0, 0}},
	}
}

func TestOddStreams(t *testing.T) {
	t.Parallel()
	d := new(Decoder) // shared: nothing may carry over
	for _, c := range oddStreams() {
		t.Run(c.name, func(t *testing.T) {
			if got := compare(t, d, c.stream); got != c.valid {
				t.Errorf("valid: %v, want %v", got, c.valid)
			}
		})
	}
}
