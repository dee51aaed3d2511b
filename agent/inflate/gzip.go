// Package inflate unpacks a gzip member (RFC 1952, RFC 1951) from one buffer into another.
//
// Unpacking is most of the processor time of an install, and this is several times as fast as
// compress/gzip, which reads a stream byte by byte. The input may be hostile: memory is fixed,
// and time is linear in the length of the input.
package inflate

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

var (
	errShort    = errors.New("truncated gzip data")
	errHeader   = errors.New("invalid gzip header")
	errLong     = errors.New("gzip data is larger than expected")
	errTrailing = errors.New("trailing bytes after gzip data")
	errChecksum = errors.New("gzip checksum mismatch")
	errBlock    = errors.New("corrupt gzip data: invalid block type or length")
	errCode     = errors.New("corrupt gzip data: invalid Huffman code")
	errDistance = errors.New("corrupt gzip data: invalid back-reference distance")
)

// A Decoder unpacks one member at a time. Its zero value is ready to use. It takes about
// 350 KiB, so keep it for the next member, also after an error.
type Decoder struct {
	in       input
	out      output
	litLen   table // literals, match lengths and the end of the block
	distance table
	fixed    bool // the tables hold the fixed codes
}

// Gunzip fills dst from member, which must be exactly one gzip member of exactly len(dst)
// bytes of data. After an error the contents of dst are undefined.
func (d *Decoder) Gunzip(dst, member []byte) error {
	body, err := skipHeader(member)
	if err != nil {
		return err
	}
	d.in.reset(body)
	d.out.reset(dst)
	defer func() { d.in.src, d.out.dst = nil, nil }() // an idle Decoder keeps no buffer alive
	if err := d.blocks(); err != nil {
		return err
	}
	trailer, size := d.in.rest(), len(dst)-len(d.out.dst)
	switch {
	case len(trailer) < 8:
		return errShort
	case binary.LittleEndian.Uint32(trailer) != d.out.crc, binary.LittleEndian.Uint32(trailer[4:]) != uint32(size):
		return errChecksum
	case size < len(dst):
		return fmt.Errorf("%w: got %d of %d bytes", errShort, size, len(dst))
	case len(trailer) > 8:
		return errTrailing
	}
	return nil
}

// CRC returns the CRC-32 (IEEE) of what the last successful Gunzip has produced.
func (d *Decoder) CRC() uint32 { return d.out.crc }

// The flags of a member's header (RFC 1952, 2.3.1).
const (
	flagCRC      = 0x02
	flagExtra    = 0x04
	flagName     = 0x08
	flagComment  = 0x10
	flagReserved = 0xe0
)

// skipHeader returns what follows the header of member.
func skipHeader(member []byte) ([]byte, error) {
	const magic = "\x1f\x8b\x08" // gzip, and DEFLATE as its method
	if n := min(len(member), len(magic)); string(member[:n]) != magic[:n] {
		return nil, errHeader
	}
	if len(member) < 10 {
		return nil, errShort
	}
	flags, rest := member[3], member[10:]
	if flags&flagReserved != 0 {
		return nil, errHeader
	}
	if flags&flagExtra != 0 {
		if len(rest) < 2 {
			return nil, errShort
		}
		n := 2 + int(binary.LittleEndian.Uint16(rest))
		if len(rest) < n {
			return nil, errShort
		}
		rest = rest[n:]
	}
	for _, text := range []byte{flagName, flagComment} {
		if flags&text != 0 {
			end := bytes.IndexByte(rest, 0)
			if end < 0 {
				return nil, errShort
			}
			rest = rest[end+1:]
		}
	}
	if flags&flagCRC != 0 {
		if len(rest) < 2 {
			return nil, errShort
		}
		if binary.LittleEndian.Uint16(rest) != uint16(crc32.ChecksumIEEE(member[:len(member)-len(rest)])) {
			return nil, errHeader
		}
		rest = rest[2:]
	}
	return rest, nil
}
