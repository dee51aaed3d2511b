package inflate

import "encoding/binary"

// A cursor is a position in the input with the bits that follow it. It is passed by value so
// that it stays in registers.
type cursor struct {
	next  uint64 // the first bit is the lowest
	count uint   // modulo 64: how many of these bits come from before buf[at]
	at    uint
}

// refill makes all 64 bits of next valid. Up to 56 of them may then be skipped.
func (c cursor) refill(in *input) cursor {
	return cursor{c.next | in.word(c.at)<<(c.count&63), c.count | 56, c.at + ^c.count>>3&7}
}

// skip moves past e's code and extra bits. Modulo 64, an entry equals its width.
func (c cursor) skip(e entry) cursor {
	return cursor{c.next >> e.width(), c.count - uint(e), c.at}
}

// position is the number of the next bit in the input's buffer.
func (c cursor) position() uint { return 8*c.at - c.count&63 }

// decode unpacks symbols until the block is done or one of the buffers is used up.
//
// Nearly all time is spent here. Every call in the loop is inlined; a real one would push the
// variables out of their registers. Each entry is looked up as early as possible, so that the
// load overlaps with the refill and the copy. A match takes at most 48 bits, which leaves
// enough for that.
func (d *Decoder) decode() (done bool, err error) {
	c := cursor{next: d.in.peek()}
	c.count, c.at = 56-d.in.at%8, d.in.at/8+7
	at := d.out.at
	e := d.litLen[c.next%(1<<litLenRoot)]
	for c.at < inLimit && at < outLimit {
		c = c.refill(&d.in)
		if e&isLiteral != 0 {
			c, at, e = d.literal(c, at, e)
			if e&isLiteral != 0 {
				c, at, e = d.literal(c, at, e)
				if e&isLiteral != 0 {
					c, at, e = d.literal(c, at, e)
					if e&isLiteral != 0 {
						c, at, e = d.literal(c, at, e)
						continue
					}
				}
			}
			c = c.refill(&d.in)
		}
		if e&(isLink|isEnd|isInvalid) != 0 {
			if e&isLink != 0 {
				e = d.litLen.follow(e, c.next, litLenRoot)
				continue
			}
			d.in.at, d.out.at = c.skip(e).position(), at
			if e&isInvalid != 0 {
				return false, errCode
			}
			return true, nil
		}
		end := at + e.number(c.next)
		c = c.skip(e)

		e = d.distance[c.next%(1<<distanceRoot)]
		if e&(isLink|isInvalid) != 0 {
			if e&isInvalid != 0 { // never a long code
				d.in.at = c.skip(e).position()
				return false, errCode
			}
			e = d.distance.follow(e, c.next, distanceRoot)
		}
		distance := e.number(c.next)
		c = c.skip(e)
		e = d.litLen[c.next%(1<<litLenRoot)]
		if distance > at {
			d.in.at = c.position()
			return false, errDistance
		}

		// These copies may write past the end of the match, where later symbols overwrite them.
		switch {
		case distance >= 16:
			copy32(d.out.span(at), d.out.span(at-distance))
			for at += 32; at < end; at += 32 {
				copy32(d.out.span(at), d.out.span(at-distance))
			}
		case distance == 1:
			word := uint64(d.out.span(at - 1)[0]) * 0x0101010101010101
			for ; at < end; at += 32 {
				fill32(d.out.span(at), word)
			}
		default:
			period := [16]byte(d.out.span(at - distance)[:])
			for ; at < end; at += distance {
				*(*[16]byte)(d.out.span(at)[:]) = period
			}
		}
		at = end
	}
	d.in.at, d.out.at = c.position(), at
	return false, nil
}

// literal writes the byte of e and looks up the next entry.
func (d *Decoder) literal(c cursor, at uint, e entry) (cursor, uint, entry) {
	d.out.buf[at%outSize] = byte(e.base())
	c = c.skip(e)
	return c, at + 1, d.litLen[c.next%(1<<litLenRoot)]
}

// copy32 copies in two halves, so that the second may repeat bytes of the first.
func copy32(to, from *[32]byte) {
	*(*[16]byte)(to[:]) = [16]byte(from[:])
	*(*[16]byte)(to[16:]) = [16]byte(from[16:])
}

// fill32 repeats a word.
func fill32(to *[32]byte, word uint64) {
	binary.LittleEndian.PutUint64(to[:], word)
	binary.LittleEndian.PutUint64(to[8:], word)
	binary.LittleEndian.PutUint64(to[16:], word)
	binary.LittleEndian.PutUint64(to[24:], word)
}
