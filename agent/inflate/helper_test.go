package inflate

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
)

const plainHeader = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff"

// wrap makes a member of a DEFLATE stream that holds raw.
func wrap(stream, raw []byte) []byte {
	member := append([]byte(plainHeader), stream...)
	member = binary.LittleEndian.AppendUint32(member, crc32.ChecksumIEEE(raw))
	return binary.LittleEndian.AppendUint32(member, uint32(len(raw)))
}

func deflate(t testing.TB, raw []byte, level int) []byte {
	t.Helper()
	var out bytes.Buffer
	w, err := flate.NewWriter(&out, level)
	if err != nil {
		t.Fatal(err)
	}
	w.Write(raw) // Close reports its error
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// mixed returns noise, skewed bytes, and repeats at every scale of distance.
func mixed(size int) []byte {
	r := rand.New(rand.NewPCG(1, 2))
	b := []byte{0}
	for len(b) < size {
		kind, distance := r.IntN(4), 1+r.IntN(min(len(b), 1<<r.IntN(16)))
		for range r.IntN(1 << r.IntN(10)) {
			switch kind {
			case 0:
				b = append(b, byte(r.Uint32()))
			case 1:
				b = append(b, byte(r.ExpFloat64()*3))
			default:
				b = append(b, b[len(b)-distance])
			}
		}
	}
	return b[:size]
}

// gunzip unpacks size bytes and checks that those after them stay as they were.
func gunzip(t testing.TB, d *Decoder, size int, member []byte) ([]byte, error) {
	t.Helper()
	buf := bytes.Repeat([]byte{0xa5}, size+64)
	err := d.Gunzip(buf[:size], member)
	if bytes.Count(buf[size:], []byte{0xa5}) != 64 {
		t.Fatal("wrote past the end of dst")
	}
	return buf[:size], err
}

// compare checks that d and compress/flate agree on a stream, and reports whether it is valid.
func compare(t testing.TB, d *Decoder, stream []byte) bool {
	t.Helper()
	src := bytes.NewReader(stream)
	want, wantErr := io.ReadAll(flate.NewReader(src))
	if wantErr != nil {
		// Without a trailer, whose checksum would hide that the stream was accepted.
		d.in.reset(stream)
		d.out.reset(make([]byte, len(want)+1<<16))
		if d.blocks() == nil {
			t.Fatalf("accepted a stream that compress/flate refuses: %v", wantErr)
		}
		return false
	}
	got, err := gunzip(t, d, len(want), wrap(stream[:len(stream)-src.Len()], want))
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("differs from compress/flate on %d bytes of data: %v", len(want), err)
	}
	return true
}

// A writer makes streams that no compressor would.
type writer struct {
	stream []byte
	bits   int
}

func (w *writer) number(v, bits int) *writer {
	for i := range bits {
		if w.bits%8 == 0 {
			w.stream = append(w.stream, 0)
		}
		w.stream[w.bits/8] |= byte(v >> i & 1 << (w.bits % 8))
		w.bits++
	}
	return w
}

func (w *writer) code(v, bits int) *writer {
	for i := bits - 1; i >= 0; i-- {
		w.number(v>>i, 1)
	}
	return w
}

// symbol writes the code that the lengths give to s.
func (w *writer) symbol(lengths []int, s int) *writer {
	v, bits := 0, lengths[s]
	for other, n := range lengths {
		if n > 0 && (n < bits || n == bits && other < s) {
			v += 1 << (bits - n)
		}
	}
	return w.code(v, bits)
}

// dynamic starts a block, not the last one, with these code lengths.
func (w *writer) dynamic(litLen, distance []int) *writer {
	w.number(0b100, 3).number(len(litLen)-257, 5).number(len(distance)-1, 5).number(15, 4).number(0, 9)
	for range 16 {
		w.number(4, 3)
	}
	for _, n := range slices.Concat(litLen, distance) {
		w.code(n, 4)
	}
	return w
}

// fixed starts a block, not the last one, with the fixed codes.
func (w *writer) fixed() *writer { return w.number(0b010, 3) }

// stored writes a whole block, not the last one.
func (w *writer) stored(raw []byte) *writer {
	w.number(0, 3)
	w.number(0, -w.bits&7).number(len(raw), 16).number(^len(raw), 16)
	w.stream, w.bits = append(w.stream, raw...), w.bits+8*len(raw)
	return w
}

// finish adds an empty last block.
func (w *writer) finish() []byte { return w.number(0b011, 3).code(0, 7).stream }

// randomCode returns the lengths of a complete code, often with many of 15 bits.
func randomCode(r *rand.Rand, symbols int) []int {
	lengths, depth := []int{1, 1}, r.Float64()*0.9
	for len(lengths) < symbols {
		i := r.IntN(len(lengths))
		if r.Float64() < depth {
			i = len(lengths) - 1
		}
		if lengths[i] < 15 {
			lengths[i]++
			lengths = append(lengths, lengths[i])
		}
	}
	r.Shuffle(symbols, func(i, j int) { lengths[i], lengths[j] = lengths[j], lengths[i] })
	return lengths
}
