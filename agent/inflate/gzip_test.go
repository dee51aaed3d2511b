package inflate

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
)

// withFields gives a member the optional header fields that flags names.
func withFields(member []byte, flags byte) []byte {
	header := []byte(plainHeader)
	header[3] = flags
	for i, field := range []string{"\x04\x00ab\x00\x00", "name\x00", "comment\x00"} {
		if flags&(4<<i) != 0 {
			header = append(header, field...)
		}
	}
	if flags&2 != 0 {
		header = binary.LittleEndian.AppendUint16(header, uint16(crc32.ChecksumIEEE(header)))
	}
	return append(header, member[len(plainHeader):]...)
}

func TestHeaderFields(t *testing.T) {
	t.Parallel()
	d, raw := new(Decoder), mixed(100)
	member := wrap(deflate(t, raw, 6), raw)
	for flags := range byte(32) {
		if got, err := gunzip(t, d, len(raw), withFields(member, flags)); err != nil || !bytes.Equal(got, raw) {
			t.Errorf("flags %05b: wrong data: %v", flags, err)
		}
	}
}

func TestEveryTruncation(t *testing.T) {
	t.Parallel()
	d := new(Decoder)
	for _, raw := range [][]byte{nil, []byte("abcabcabcabc"), mixed(1500)} {
		for _, level := range []int{flate.HuffmanOnly, flate.NoCompression, 6} {
			member := withFields(wrap(deflate(t, raw, level), raw), 31)
			for n := range member {
				if _, err := gunzip(t, d, len(raw), member[:n]); err != errShort {
					t.Fatalf("level %d, %d of %d bytes: %v", level, n, len(member), err)
				}
			}
		}
	}
}

func TestBadMembers(t *testing.T) {
	t.Parallel()
	const size = outSize + 1000
	d, raw := new(Decoder), mixed(size)
	good := wrap(deflate(t, raw, 1), raw)
	flip := func(b []byte, i int) []byte {
		b = slices.Clone(b)
		b[i] ^= 0x20
		return b
	}
	for _, c := range []struct {
		name   string
		size   int
		member []byte
		want   string
	}{
		{"text", size, []byte("no"), "invalid gzip header"},
		{"method", size, flip(good, 2), "invalid gzip header"},
		{"reserved flag", size, flip(good, 3), "invalid gzip header"},
		{"header CRC", size, flip(withFields(good, 2), 10), "invalid gzip header"},
		{"half", size, good[:len(good)/2], "truncated"},
		{"a byte too few", size + 1, good, "truncated"},
		{"a byte too many", size - 1, good, "larger than expected"},
		{"far too many", 0, good, "larger than expected"},
		{"far too many, stored", 0, wrap(deflate(t, raw, 0), raw), "larger than expected"},
		{"CRC", size, flip(good, len(good)-5), "checksum"},
		{"size", size, flip(good, len(good)-1), "checksum"},
		{"padding", size, slices.Concat(good, []byte{0}), "trailing bytes"},
		{"two members", size, slices.Concat(good, good), "trailing bytes"},
	} {
		if _, err := gunzip(t, d, c.size, c.member); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
		if got, err := gunzip(t, d, size, good); err != nil || !bytes.Equal(got, raw) {
			t.Errorf("%s: the next member is wrong: %v", c.name, err)
		}
	}
}

func TestNoAllocation(t *testing.T) {
	d, raw := new(Decoder), mixed(10000)
	member := wrap(deflate(t, raw, 6), raw)
	var err error
	if n := testing.AllocsPerRun(10, func() { err = d.Gunzip(raw, member) }); n != 0 || err != nil {
		t.Errorf("%v allocations, error %v", n, err)
	}
}

// FuzzGunzip takes its input both as a DEFLATE stream and as a member.
func FuzzGunzip(f *testing.F) {
	for _, level := range []int{flate.HuffmanOnly, flate.NoCompression, 6} {
		f.Add(deflate(f, mixed(600), level))
	}
	for _, c := range oddStreams() {
		f.Add(c.stream[:min(len(c.stream), 1000)])
	}
	f.Add(withFields(wrap(deflate(f, nil, 6), nil), 31))
	d := new(Decoder)
	f.Fuzz(func(t *testing.T, data []byte) {
		compare(t, d, data[:min(len(data), 3*inSize)])
		if d.Gunzip(nil, data) == nil && !bytes.HasSuffix(data, make([]byte, 8)) {
			t.Error("accepted an empty member with a wrong trailer")
		}
	})
}
