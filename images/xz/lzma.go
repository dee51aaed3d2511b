package xz

import "encoding/binary"

// The numbers of LZMA's model, by the names of the LZMA SDK's lzma-specification.
const (
	numStates    = 12
	posStatesMax = 16
	minMatch     = 2
	literalSize  = 0x300
	probHalf     = 1 << 10 // a bit is a 0 as often as a 1
)

// model holds the probabilities of 0 that the coder learns, each out of 2048.
type model struct {
	isMatch    [numStates * posStatesMax]uint16
	isRep      [numStates]uint16
	isRep0     [numStates]uint16
	isRep1     [numStates]uint16
	isRep2     [numStates]uint16
	isRep0Long [numStates * posStatesMax]uint16
	slots      [4][64]uint16
	special    [128]uint16
	align      [16]uint16
	matchLen   lengthModel
	repLen     lengthModel
	literal    [16 * literalSize]uint16 // LZMA2 has lc+lp <= 4
}

type lengthModel struct {
	choice, choice2 uint16
	low, mid        [posStatesMax * 8]uint16
	high            [256]uint16
}

// lzma decodes the LZMA chunks of one block.
type lzma struct {
	model
	state                  uint32
	rep0, rep1, rep2, rep3 uint32 // the last distances, less one
	lc, lpMask, pbMask     uint32
}

// setProperties takes the byte with lc, lp and pb.
func (d *lzma) setProperties(b byte) bool {
	if b >= 9*5*5 {
		return false
	}
	lc, lp, pb := uint32(b%9), uint32(b/9%5), uint32(b/45)
	if lc+lp > 4 {
		return false
	}
	d.lc, d.lpMask, d.pbMask = lc, 1<<lp-1, 1<<pb-1
	return true
}

func half(p []uint16) {
	for i := range p {
		p[i] = probHalf
	}
}

// reset forgets what was learnt.
func (d *lzma) reset() {
	d.state, d.rep0, d.rep1, d.rep2, d.rep3 = 0, 0, 0, 0, 0
	for _, p := range [][]uint16{d.isMatch[:], d.isRep[:], d.isRep0[:], d.isRep1[:], d.isRep2[:], d.isRep0Long[:],
		d.slots[0][:], d.slots[1][:], d.slots[2][:], d.slots[3][:], d.special[:], d.align[:], d.literal[:]} {
		half(p)
	}
	for _, l := range []*lengthModel{&d.matchLen, &d.repLen} {
		l.choice, l.choice2 = probHalf, probHalf
		half(l.low[:])
		half(l.mid[:])
		half(l.high[:])
	}
}

// States below this one follow a literal.
const afterMatch = 7

// afterLiteral is the state that follows a literal in each state.
var afterLiteral = [16]uint8{0, 0, 0, 0, 1, 2, 3, 4, 5, 6, 4, 5}

// next is the state after a match of some kind: one of two, by what came before.
func next(state, behindLiteral, behindMatch uint32) uint32 {
	if state < afterMatch {
		return behindLiteral
	}
	return behindMatch
}

// decode unpacks one chunk of size bytes to win[pos:], but for copySlack at its end.
// The state is in local variables all along, which the compiler keeps in registers.
func (d *lzma) decode(win []byte, pos, dictionary int, in *packed, size int) bool {
	if size < 5 || in[0] != 0 {
		return false
	}
	end := len(win) - copySlack
	c := coder{0xffffffff, uint64(binary.BigEndian.Uint32(in[1:5])), 5}
	state := d.state
	rep0, rep1, rep2, rep3 := d.rep0, d.rep1, d.rep2, d.rep3
	var zero bool

	for pos < end {
		posState := uint32(pos) & d.pbMask & 15
		if c, zero = c.fill(in).zero(&d.isMatch[state<<4|posState]); zero {
			context := uint32(pos)&d.lpMask<<d.lc | uint32(win[pos-1])>>(8-d.lc)
			model := (*[literalSize]uint16)(d.literal[context*literalSize:])
			if state < afterMatch {
				c, win[pos] = c.literal(in, model)
			} else {
				c, win[pos] = c.literalAfterMatch(in, model, win[pos-int(rep0)-1])
			}
			pos++
			state = uint32(afterLiteral[state&15])
			continue
		}

		var length int
		if c, zero = c.fill(in).zero(&d.isRep[state]); zero {
			rep3, rep2, rep1 = rep2, rep1, rep0
			c, length = d.matchLen.decode(c, in, posState)
			c, rep0 = d.distance(c, in, length)
			state = next(state, 7, 10)
		} else {
			if c, zero = c.fill(in).zero(&d.isRep0[state]); zero {
				if c, zero = c.fill(in).zero(&d.isRep0Long[state<<4|posState]); zero {
					if int(rep0) >= pos-windowStart {
						return false
					}
					win[pos] = win[pos-int(rep0)-1]
					pos++
					state = next(state, 9, 11)
					continue
				}
			} else if c, zero = c.fill(in).zero(&d.isRep1[state]); zero {
				rep1, rep0 = rep0, rep1
			} else if c, zero = c.fill(in).zero(&d.isRep2[state]); zero {
				rep2, rep1, rep0 = rep1, rep0, rep2
			} else {
				rep3, rep2, rep1, rep0 = rep2, rep1, rep0, rep3
			}
			c, length = d.repLen.decode(c, in, posState)
			state = next(state, 8, 11)
		}
		from, to := pos-int(rep0)-1, pos+length
		if from < windowStart || int(rep0) >= dictionary || to > end {
			return false
		}
		copyMatch(win, from, pos, to)
		pos = to
	}
	c = c.fill(in)
	d.state, d.rep0, d.rep1, d.rep2, d.rep3 = state, rep0, rep1, rep2, rep3
	return c.code == 0 && c.n == size
}

// copyMatch copies from the offset from until pos reaches to. Copying eight bytes at a time
// overshoots into unused space, and needs a distance of at least eight.
func copyMatch(win []byte, from, pos, to int) {
	if pos-from < 8 {
		for ; pos < to; pos++ {
			win[pos] = win[from]
			from++
		}
		return
	}
	for pos < to {
		binary.LittleEndian.PutUint64(win[pos:], binary.LittleEndian.Uint64(win[from:]))
		pos += 8
		from += 8
	}
}

// decode decodes the length of a match.
func (l *lengthModel) decode(c coder, in *packed, posState uint32) (coder, int) {
	var zero bool
	if c, zero = c.fill(in).zero(&l.choice); zero {
		c, n := c.tree(in, l.low[posState<<3:][:8])
		return c, minMatch + int(n)
	}
	if c, zero = c.fill(in).zero(&l.choice2); zero {
		c, n := c.tree(in, l.mid[posState<<3:][:8])
		return c, minMatch + 8 + int(n)
	}
	c, n := c.tree(in, l.high[:])
	return c, minMatch + 16 + int(n)
}

// distance decodes how far back a match lies, less one: its highest bits as a slot, and
// the others by as many models as are worth it.
func (d *lzma) distance(c coder, in *packed, length int) (coder, uint32) {
	c, slot := c.tree(in, d.slots[min(length-minMatch, 3)][:])
	if slot < 4 {
		return c, uint32(slot)
	}
	bits := int(slot>>1 - 1)
	dist := (2 | slot&1) << bits
	if slot < 14 {
		c, low := c.reverse(in, d.special[dist-slot:], bits)
		return c, uint32(dist + low)
	}
	c, high := c.direct(in, bits-4)
	c, low := c.reverse(in, d.align[:], 4)
	return c, uint32(dist + high<<4 + low)
}
