package xz

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
)

// part is a piece of a file as the decoders get it: the header of a block, one of
// its LZMA2 chunks, or the check at its end (control 0).
type part struct {
	header   *header
	control  byte
	props    byte
	unpacked int
	packed   int // bytes of data
	data     *packed
}

// frame reads what lies around the packed data: streams, blocks and their index.
type frame struct {
	r             *bufio.Reader
	maxDictionary int64

	inStream bool
	streams  int
	flags    [2]byte // of this stream
	blocks   uint64  // of this stream
	sizes    hash.Hash

	block    *header // the one being read
	unpadded uint64  // bytes of it so far
	unpacked uint64
}

// magic is how each stream begins (§2.1.1.1).
var magic = [6]byte{0xfd, '7', 'z', 'X', 'Z', 0}

// next returns the next part, or io.EOF at the end of a whole file.
func (f *frame) next() (*part, error) {
	if f.block != nil {
		return f.chunk()
	}
	for {
		if !f.inStream {
			if err := f.openStream(); err != nil {
				return nil, err
			}
		}
		size, err := f.byte()
		if err != nil {
			return nil, err
		}
		if size != 0 {
			return f.openBlock(size)
		}
		if err := f.closeStream(); err != nil {
			return nil, err
		}
	}
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}

// cutShort says that the file ends where it must not; other errors stay.
func cutShort(err error) error {
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return ErrCutShort
	}
	return err
}

func (f *frame) read(p []byte) error {
	n, err := io.ReadFull(f.r, p)
	f.unpadded += uint64(n)
	return cutShort(err)
}

func (f *frame) byte() (byte, error) {
	b, err := f.r.ReadByte()
	if err != nil {
		return 0, cutShort(err)
	}
	f.unpadded++
	return b, nil
}

// openStream skips the padding between streams (§2.2) and reads a header (§2.1.1).
func (f *frame) openStream() error {
	var head [12]byte
	for {
		_, err := io.ReadFull(f.r, head[:4])
		if err == io.EOF && f.streams > 0 {
			return io.EOF
		}
		if err != nil {
			return cutShort(err)
		}
		if f.streams == 0 || !bytes.Equal(head[:4], make([]byte, 4)) {
			break
		}
	}
	if !bytes.HasPrefix(magic[:], head[:4]) {
		if f.streams > 0 {
			return damaged("unexpected bytes follow the compressed data")
		}
		return damaged("missing xz header")
	}
	if _, err := io.ReadFull(f.r, head[4:]); err != nil {
		return cutShort(err)
	}
	switch {
	case [6]byte(head[:]) != magic:
		return damaged("missing xz header")
	case crc32.ChecksumIEEE(head[6:8]) != binary.LittleEndian.Uint32(head[8:]):
		return damaged("header checksum mismatch")
	case head[6] != 0 || head[7] > 15:
		return fmt.Errorf("%w: a newer version of the xz format", ErrUnsupported)
	}
	if _, err := newCheck(head[7]); err != nil {
		return err
	}
	f.inStream, f.flags = true, [2]byte(head[6:8])
	f.streams++
	f.blocks, f.sizes = 0, sha256.New()
	return nil
}

// openBlock reads the header of a block (§3.1), whose first byte was size.
func (f *frame) openBlock(size byte) (*part, error) {
	f.unpadded, f.unpacked = 1, 0
	head := make([]byte, (int(size)+1)*4)
	head[0] = size
	if err := f.read(head[1:]); err != nil {
		return nil, err
	}
	sum := len(head) - 4
	if crc32.ChecksumIEEE(head[:sum]) != binary.LittleEndian.Uint32(head[sum:]) {
		return nil, damaged("header checksum mismatch in block %d", f.blocks+1)
	}
	h, err := parseHeader(head[1:sum], f.maxDictionary)
	if err != nil {
		return nil, err
	}
	h.number, h.check = f.blocks+1, f.flags[1]
	h.size = uint64(len(head))
	f.block = h
	return &part{header: h}, nil
}

// chunk reads one chunk of LZMA2, whose headers tell both sizes; so a block's end is
// found without decoding it.
func (f *frame) chunk() (*part, error) {
	control, err := f.byte()
	if err != nil {
		return nil, err
	}
	p := &part{control: control}
	switch {
	case control == 0:
		return f.closeBlock()
	case control < 0x80:
		if control > 2 {
			return nil, damaged("unknown chunk type in block %d", f.block.number)
		}
		var size [2]byte
		if err := f.read(size[:]); err != nil {
			return nil, err
		}
		p.packed = int(binary.BigEndian.Uint16(size[:])) + 1
		p.unpacked = p.packed
	default:
		var sizes [5]byte
		head := sizes[:4]
		if control >= 0xc0 {
			head = sizes[:]
		}
		if err := f.read(head); err != nil {
			return nil, err
		}
		p.unpacked = int(control&0x1f)<<16 + int(binary.BigEndian.Uint16(sizes[:])) + 1
		p.packed = int(binary.BigEndian.Uint16(sizes[2:])) + 1
		p.props = sizes[4]
	}
	f.unpacked += uint64(p.unpacked)
	p.data = packedPool.Get().(*packed)
	if err := f.read(p.data[:p.packed]); err != nil {
		return nil, err
	}
	return p, nil
}

// closeBlock reads the padding and the check after the data of a block (§3.3, §3.4).
func (f *frame) closeBlock() (*part, error) {
	h := f.block
	size := f.unpadded - h.size
	if h.hasPacked && h.packed != size || h.hasUnpacked && h.unpacked != f.unpacked {
		return nil, damaged("the size of block %d does not match its header", h.number)
	}
	if err := f.padding(f.unpadded); err != nil {
		return nil, err
	}
	p := &part{packed: checkSize(h.check), data: packedPool.Get().(*packed)}
	if err := f.read(p.data[:p.packed]); err != nil {
		return nil, err
	}
	f.record(h.size+size+uint64(p.packed), f.unpacked)
	f.blocks++
	f.block = nil
	return p, nil
}

// padding reads zeros up to the next multiple of four.
func (f *frame) padding(n uint64) error {
	for ; n%4 != 0; n++ {
		b, err := f.byte()
		if err != nil {
			return err
		}
		if b != 0 {
			return damaged("nonzero padding")
		}
	}
	return nil
}

// record notes the sizes of a block. Their hash is enough to check the index with,
// however many blocks there are (§4.3).
func (f *frame) record(unpadded, unpacked uint64) {
	var b [16]byte
	binary.LittleEndian.PutUint64(b[:], unpadded)
	binary.LittleEndian.PutUint64(b[8:], unpacked)
	f.sizes.Write(b[:])
}

// closeStream reads the index (§4), whose first byte has been read, and the footer
// (§2.1.2), and compares them with what came before.
func (f *frame) closeStream() error {
	want := f.sizes.Sum(nil)
	f.sizes.Reset()
	index := &summed{f: f, sum: crc32.ChecksumIEEE([]byte{0}), n: 1}
	count, err := index.uvarint()
	if err != nil {
		return err
	}
	if count != f.blocks {
		return damaged("the index lists %d blocks, but the stream has %d", count, f.blocks)
	}
	for range count {
		unpadded, err := index.uvarint()
		if err != nil {
			return err
		}
		unpacked, err := index.uvarint()
		if err != nil {
			return err
		}
		f.record(unpadded, unpacked)
	}
	if !bytes.Equal(f.sizes.Sum(nil), want) {
		return damaged("the index does not match the blocks")
	}
	for index.n%4 != 0 {
		b, err := index.ReadByte()
		if err != nil {
			return err
		}
		if b != 0 {
			return damaged("nonzero padding")
		}
	}
	var foot [16]byte
	if err := f.read(foot[:]); err != nil {
		return err
	}
	switch {
	case binary.LittleEndian.Uint32(foot[:]) != index.sum:
		return damaged("index checksum mismatch")
	case crc32.ChecksumIEEE(foot[8:14]) != binary.LittleEndian.Uint32(foot[4:]),
		(uint64(binary.LittleEndian.Uint32(foot[8:]))+1)*4 != index.n+4,
		[2]byte(foot[12:14]) != f.flags, string(foot[14:]) != "YZ":
		return damaged("invalid stream footer")
	}
	f.inStream = false
	return nil
}

// summed reads the index byte by byte and sums it up.
type summed struct {
	f   *frame
	sum uint32
	n   uint64
}

// ReadByte is there for uvarint.
func (s *summed) ReadByte() (byte, error) {
	b, err := s.f.byte()
	if err != nil {
		return 0, err
	}
	s.sum = crc32.Update(s.sum, crc32.IEEETable, []byte{b})
	s.n++
	return b, nil
}

func (s *summed) uvarint() (uint64, error) { return uvarint(s) }

// uvarint reads a number (§1.2): at most 63 bits, in as few bytes as it needs.
func uvarint(r io.ByteReader) (uint64, error) {
	var n uint64
	for shift := 0; shift < 63; shift += 7 {
		b, err := r.ReadByte()
		if err != nil {
			return 0, err
		}
		n |= uint64(b&0x7f) << shift
		if b < 0x80 {
			if b == 0 && shift > 0 {
				break
			}
			return n, nil
		}
	}
	return 0, damaged("malformed integer")
}
