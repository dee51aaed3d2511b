package xz

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// header is what is known of a block before its data (§3.1).
type header struct {
	number      uint64 // in its stream, from 1
	size        uint64 // of the header itself
	check       byte
	hasPacked   bool
	packed      uint64
	hasUnpacked bool
	unpacked    uint64
	dictionary  int
	filters     []filterFlags // in the order of the file: undone last to first
}

// filterFlags is one filter with its properties (§3.1.5).
type filterFlags struct {
	id    uint64
	props []byte
}

const lzma2ID = 0x21

// parseHeader reads a header whose checksum is good, without its first byte and its checksum.
func parseHeader(b []byte, maxDictionary int64) (*header, error) {
	flags, r := b[0], bytes.NewReader(b[1:])
	if flags&0x3c != 0 {
		return nil, fmt.Errorf("%w: a newer version of the xz format", ErrUnsupported)
	}
	h := &header{hasPacked: flags&0x40 != 0, hasUnpacked: flags&0x80 != 0}
	var err error
	if h.hasPacked {
		if h.packed, err = uvarint(r); err != nil {
			return nil, errHeader
		}
	}
	if h.hasUnpacked {
		if h.unpacked, err = uvarint(r); err != nil {
			return nil, errHeader
		}
	}
	for range flags&3 + 1 {
		f, err := readFilter(r)
		if err != nil {
			return nil, errHeader
		}
		h.filters = append(h.filters, f)
	}
	if rest := b[len(b)-r.Len():]; len(bytes.Trim(rest, "\x00")) > 0 {
		return nil, fmt.Errorf("%w: a newer version of the xz format", ErrUnsupported)
	}
	last := h.filters[len(h.filters)-1]
	h.filters = h.filters[:len(h.filters)-1]
	for _, f := range h.filters {
		if _, err := newFilter(f); err != nil {
			return nil, err
		}
	}
	if last.id != lzma2ID {
		return nil, fmt.Errorf("%w: data that is not compressed with LZMA2", ErrUnsupported)
	}
	return h, h.setDictionary(last.props, maxDictionary)
}

// errHeader is for a header whose checksum is good, and that ends too early.
var errHeader = damaged("invalid block header")

func readFilter(r *bytes.Reader) (filterFlags, error) {
	id, err := uvarint(r)
	if err != nil {
		return filterFlags{}, err
	}
	size, err := uvarint(r)
	if err != nil {
		return filterFlags{}, err
	}
	if size > uint64(r.Len()) {
		return filterFlags{}, errHeader
	}
	f := filterFlags{id: id, props: make([]byte, size)}
	_, _ = r.Read(f.props) // it has them
	return f, nil
}

// setDictionary reads the properties of LZMA2 (§5.3.1).
func (h *header) setDictionary(props []byte, limit int64) error {
	if len(props) != 1 || props[0] > 40 {
		return fmt.Errorf("%w: unknown LZMA2 properties", ErrUnsupported)
	}
	size := int64(1)<<32 - 1
	if props[0] < 40 {
		size = int64(2|props[0]&1) << (props[0]/2 + 11)
	}
	if size > limit {
		return fmt.Errorf("%w: the xz dictionary size of %d MiB exceeds the limit of %d MiB; recompress the file: xz -dc FILE | xz -9 > NEW.xz",
			ErrUnsupported, (size+1<<20-1)>>20, limit>>20)
	}
	h.dictionary = int(size)
	return nil
}

// windowSize is how many bytes a decoder keeps at most: a dictionary, and enough
// beside it that it is seldom moved.
func (h *header) windowSize() int {
	return windowStart + h.dictionary + h.dictionary/4 + 2*maxUnpacked + copySlack
}

// memory is what decoding the block ahead of the reader may take.
func (h *header) memory() int {
	return h.windowSize() + piecesAhead*pieceSize + partsAhead*len(packed{})
}

// uint32Property reads the start offset of a branch filter (§5.3.2).
func uint32Property(props []byte) (uint32, bool) {
	switch len(props) {
	case 0:
		return 0, true
	case 4:
		return binary.LittleEndian.Uint32(props), true
	}
	return 0, false
}
