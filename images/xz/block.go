package xz

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"hash"
	"hash/crc32"
	"hash/crc64"
	"sync"
)

const (
	maxUnpacked = 2 << 20   // of one chunk
	pieceSize   = 256 << 10 // what is handed to the reader at once
	piecesAhead = 128       // of one block: more than what xz -T puts into one by default
	partsAhead  = 256
)

// piece is unpacked data on its way to the reader.
type piece struct {
	data [pieceSize]byte
	n    int
}

var (
	pieces     = sync.Pool{New: func() any { return new(piece) }}
	packedPool = sync.Pool{New: func() any { return new(packed) }}
)

// block is one block being decoded by a goroutine of its own.
type block struct {
	header  *header
	decoder *decoder
	in      chan *part
	ended   bool // in is closed
	out     chan *piece
	stop    <-chan struct{}
	err     error // set before out is closed

	sum  hash.Hash
	last *piece // being filled
}

// noMore says that no more parts come.
func (b *block) noMore() {
	if !b.ended {
		b.ended = true
		close(b.in)
	}
}

// run decodes the parts of the block as they come. A block that is truncated ends quietly: the
// frame knows why.
func (b *block) run() {
	defer close(b.out)
	b.sum, _ = newCheck(b.header.check) // known since the stream began
	chain := sink(b)
	for _, f := range b.header.filters {
		code, _ := newFilter(f) // known since the header was read
		chain = &stage{filter: code, next: chain}
	}
	b.decoder.begin(b.header)
	for p := range b.in {
		if p.control == 0 {
			b.err = b.finish(chain, p)
			packedPool.Put(p.data)
			return
		}
		data, ok := b.decoder.decode(p)
		packedPool.Put(p.data)
		if !ok {
			b.err = damaged("block %d cannot be decoded", b.header.number)
			return
		}
		if !chain.write(data) {
			return
		}
	}
	b.flush()
}

// finish gives out what is left and compares the check (§3.4).
func (b *block) finish(chain sink, p *part) error {
	if !chain.end() {
		return nil
	}
	if b.sum == nil {
		return nil
	}
	got := b.sum.Sum(nil)
	if b.header.check != checkSHA256 {
		for i, j := 0, len(got)-1; i < j; i, j = i+1, j-1 { // the file has them little endian
			got[i], got[j] = got[j], got[i]
		}
	}
	if !bytes.Equal(got, p.data[:p.packed]) {
		return damaged("checksum mismatch in block %d", b.header.number)
	}
	return nil
}

// write takes the block's own bytes, after all filters.
func (b *block) write(data []byte) bool {
	if b.sum != nil {
		b.sum.Write(data)
	}
	for len(data) > 0 {
		if b.last == nil {
			b.last = pieces.Get().(*piece)
			b.last.n = 0
		}
		n := copy(b.last.data[b.last.n:], data)
		b.last.n += n
		data = data[n:]
		if b.last.n == pieceSize && !b.flush() {
			return false
		}
	}
	return true
}

func (b *block) end() bool { return b.flush() }

// flush hands over the piece being filled; false means that the reader is closed.
func (b *block) flush() bool {
	if b.last == nil {
		return true
	}
	select {
	case b.out <- b.last:
		b.last = nil
		return true
	case <-b.stop:
		return false
	}
}

// The checks of §2.1.1.2.
const (
	checkNone   = 0
	checkCRC32  = 1
	checkCRC64  = 4
	checkSHA256 = 10
)

var crc64Table = crc64.MakeTable(crc64.ECMA)

// newCheck returns the hash that a stream's blocks end with, nil for none.
func newCheck(id byte) (hash.Hash, error) {
	switch id {
	case checkNone:
		return nil, nil
	case checkCRC32:
		return crc32.NewIEEE(), nil
	case checkCRC64:
		return crc64.New(crc64Table), nil
	case checkSHA256:
		return sha256.New(), nil
	}
	return nil, fmt.Errorf("%w: xz check type %d", ErrUnsupported, id)
}

func checkSize(id byte) int {
	return map[byte]int{checkCRC32: 4, checkCRC64: 8, checkSHA256: 32}[id]
}
