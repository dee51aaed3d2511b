package wire

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"iter"
	"math/bits"
)

// ChunkSet is a set of chunk numbers. In JSON it is a bitmap in base64, with chunk 0 in the lowest bit
// of the first byte. The zero value is empty.
type ChunkSet []uint64

func (s ChunkSet) word(w int) uint64 {
	if w < len(s) {
		return s[w]
	}
	return 0
}

func (s *ChunkSet) grow(words int) {
	if more := words - len(*s); more > 0 {
		*s = append(*s, make(ChunkSet, more)...)
	}
}

// Contains reports whether i is in the set.
func (s ChunkSet) Contains(i int) bool { return i >= 0 && s.word(i/64)&(1<<(i%64)) != 0 }

// Add adds i.
func (s *ChunkSet) Add(i int) {
	s.grow(i/64 + 1)
	(*s)[i/64] |= 1 << (i % 64)
}

// AddAll adds every chunk of t.
func (s *ChunkSet) AddAll(t ChunkSet) {
	s.grow(len(t))
	for w, word := range t {
		(*s)[w] |= word
	}
}

// Remove removes i.
func (s ChunkSet) Remove(i int) {
	if s.Contains(i) {
		s[i/64] &^= 1 << (i % 64)
	}
}

// RemoveAll removes every chunk of t.
func (s ChunkSet) RemoveAll(t ChunkSet) {
	for w := range s {
		s[w] &^= t.word(w)
	}
}

// Len is the number of chunks in the set.
func (s ChunkSet) Len() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// All yields the chunks in order.
func (s ChunkSet) All() iter.Seq[int] { return s.Select(s, nil) }

// Select yields, in order, the chunks that are also in with, but not in without.
func (s ChunkSet) Select(with, without ChunkSet) iter.Seq[int] {
	return func(yield func(int) bool) {
		for w, word := range s {
			for word &= with.word(w) &^ without.word(w); word != 0; word &= word - 1 {
				if !yield(w*64 + bits.TrailingZeros64(word)) {
					return
				}
			}
		}
	}
}

// MarshalText implements encoding.TextMarshaler.
func (s ChunkSet) MarshalText() ([]byte, error) {
	var b []byte
	for _, word := range s {
		b = binary.LittleEndian.AppendUint64(b, word)
	}
	return base64.StdEncoding.AppendEncode(nil, bytes.TrimRight(b, "\x00")), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *ChunkSet) UnmarshalText(text []byte) error {
	b, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return err
	}
	b = bytes.TrimRight(b, "\x00")
	*s = make(ChunkSet, (len(b)+7)/8)
	for i, part := range b {
		(*s)[i/8] |= uint64(part) << (i % 8 * 8)
	}
	return nil
}
