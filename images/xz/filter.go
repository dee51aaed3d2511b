package xz

import (
	"encoding/binary"
	"fmt"
	"math/bits"
)

// sink takes the bytes of a block as they are decoded; false means that nobody
// wants more.
type sink interface {
	write([]byte) bool
	end() bool
}

// filter undoes a filter in place. It returns how many bytes are done: it may need
// to see what follows the rest.
type filter interface {
	undo(p []byte) int
}

// stage passes on what its filter has undone.
type stage struct {
	filter filter
	next   sink
	buf    []byte
}

func (s *stage) write(p []byte) bool {
	s.buf = append(s.buf, p...)
	n := s.filter.undo(s.buf)
	ok := s.next.write(s.buf[:n])
	s.buf = s.buf[:copy(s.buf, s.buf[n:])]
	return ok
}

// end passes on the last bytes: too few to hold an instruction, they were never changed.
func (s *stage) end() bool { return s.next.write(s.buf) && s.next.end() }

// newFilter returns what undoes a filter.
func newFilter(f filterFlags) (filter, error) {
	names := map[uint64]string{5: "PowerPC", 6: "IA-64", 7: "ARM", 8: "ARM Thumb", 9: "SPARC", 11: "RISC-V"}
	switch start, ok := uint32Property(f.props); {
	case f.id == 3 && len(f.props) == 1:
		return &delta{distance: int(f.props[0]) + 1}, nil
	case f.id == 4 && ok:
		return &x86{pos: start}, nil
	case f.id == 10 && ok && start%4 == 0:
		return &arm64{pos: start}, nil
	case names[f.id] != "":
		return nil, fmt.Errorf("%w: the xz filter for %s; recompress the file: xz -dc FILE | xz -9 > NEW.xz", ErrUnsupported, names[f.id])
	}
	return nil, fmt.Errorf("%w: xz filter %#x with %d bytes of properties", ErrUnsupported, f.id, len(f.props))
}

// delta adds to each byte the one a fixed distance before it (§5.3.3).
type delta struct {
	distance int
	last     [256]byte
	i        int
}

func (d *delta) undo(p []byte) int {
	for i := range p {
		p[i] += d.last[d.i]
		d.last[d.i] = p[i]
		d.i++
		if d.i == d.distance {
			d.i = 0
		}
	}
	return len(p)
}

// x86 makes the absolute targets of CALL (E8) and JMP (E9) relative again. Data has
// such bytes, too, so only targets count whose highest byte is 00 or FF.
type x86 struct {
	pos  uint32 // of the next byte
	seen uint32 // which of the last three bytes were opcodes left alone, the nearest in bit 0
}

func signByte(b byte) bool { return b == 0 || b == 0xff }

func (x *x86) undo(p []byte) int {
	i := 0
	for i+5 <= len(p) {
		if p[i]&0xfe != 0xe8 {
			x.seen = x.seen << 1 & 7
			i++
			continue
		}
		// An opcode within what may be the target of another one: the encoder left it alone unless that
		// target was invalid.
		inside := x.seen != 0 && (bits.OnesCount32(x.seen) > 1 || signByte(p[i+4-bits.Len32(x.seen)]))
		if inside || !signByte(p[i+4]) {
			x.seen = (x.seen<<1 | 1) & 7
			i++
			continue
		}
		x.target(p[i+1:i+5], x.pos+uint32(i)+5)
		x.seen = 0
		i += 5
	}
	x.pos += uint32(i)
	return i
}

// target changes the four bytes after an opcode; after is the address behind them.
func (x *x86) target(p []byte, after uint32) {
	to := binary.LittleEndian.Uint32(p)
	for {
		from := to - after
		shift := 8 * bits.Len32(x.seen)
		if x.seen == 0 || !signByte(byte(from>>(24-shift))) {
			// 25 bits with their sign
			binary.LittleEndian.PutUint32(p, uint32(int32(from<<7)>>7))
			return
		}
		to = from ^ (1<<(32-shift) - 1)
	}
}

// arm64 makes the targets of BL and ADRP relative again.
type arm64 struct {
	pos uint32 // of the next byte
}

func (a *arm64) undo(p []byte) int {
	n := len(p) &^ 3
	for i := 0; i < n; i += 4 {
		op := binary.LittleEndian.Uint32(p[i:])
		switch pc := a.pos + uint32(i); {
		case op>>26 == 0x25: // BL: 26 bits, in instructions
			op = 0x25<<26 | (op-pc>>2)&(1<<26-1)
		case op&0x9f000000 == 0x90000000: // ADRP: 21 bits in two fields, in pages
			page := op>>29&3 | op>>3&0x1ffffc
			// Only what lies within 512 MiB was changed.
			if (page+1<<17)&0x1c0000 != 0 {
				continue
			}
			page = uint32(int32((page-pc>>12)<<14) >> 14) // 18 bits with their sign
			op = op&0x9000001f | page&3<<29 | page&0x1ffffc<<3
		default:
			continue
		}
		binary.LittleEndian.PutUint32(p[i:], op)
	}
	a.pos += uint32(n)
	return n
}
