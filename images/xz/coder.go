package xz

// packed holds the packed bytes of one chunk. An index of 16 bits is always within it,
// so that damaged data may run on, which is found at the end of the chunk.
type packed = [1 << 16]byte

// coder is the range decoder of LZMA. It goes from call to call by value, so that it
// stays in registers; its methods are short enough to be inlined.
type coder struct {
	rng, code uint64 // 32 bits of each count; with 64 the sign tells which is larger
	n         int    // bytes taken
}

// fill ensures that there is enough input for the next bit.
func (c coder) fill(in *packed) coder {
	if c.rng < 1<<24 {
		return coder{c.rng << 8, c.code<<8 | uint64(in[uint16(c.n)]), c.n + 1}
	}
	return c
}

// zero decodes a mostly predictable bit, and reports whether it is 0. p is the probability of
// that, out of 2048, and is updated.
func (c coder) zero(p *uint16) (coder, bool) {
	v := uint64(*p)
	bound := c.rng >> 11 * v
	if c.code < bound {
		*p = uint16(v + (2048-v)>>5)
		return coder{bound, c.code, c.n}, true
	}
	*p = uint16(v - v>>5)
	return coder{c.rng - bound, c.code - bound, c.n}, false
}

// bit decodes an unpredictable bit without a branch: it returns all ones for 0, and 0 for 1.
func (c coder) bit(p *uint16) (coder, uint64) {
	v := uint64(*p)
	bound := c.rng >> 11 * v
	code, rest := c.code-bound, c.rng-bound
	mask := uint64(int64(code) >> 63)
	// v + (2048-v)>>5 for 0, v - v>>5 for 1
	*p = uint16(v - uint64(int64(v-2017&mask)>>5))
	return coder{rest + (bound-rest)&mask, code + bound&mask, c.n}, mask
}

// tree decodes a number of as many bits as the length of p has, the highest first.
func (c coder) tree(in *packed, p []uint16) (coder, uint64) {
	var mask uint64
	n := uint64(1)
	for n < uint64(len(p)) {
		c, mask = c.fill(in).bit(&p[n])
		n = n<<1 + 1 + mask
	}
	return c, n - uint64(len(p))
}

// reverse decodes a number of some bits, the lowest first.
func (c coder) reverse(in *packed, p []uint16, bits int) (coder, uint64) {
	var mask, value uint64
	n := uint64(1)
	for i := range bits {
		c, mask = c.fill(in).bit(&p[n])
		n = n<<1 + 1 + mask
		value += (1 + mask) << i
	}
	return c, value
}

// direct decodes a number of bits that are 0 as often as 1, the highest first.
func (c coder) direct(in *packed, bits int) (coder, uint64) {
	var value uint64
	for range bits {
		c = c.fill(in)
		c.rng >>= 1
		c.code -= c.rng
		mask := uint64(int64(c.code) >> 63)
		c.code += c.rng & mask
		value = value<<1 + 1 + mask
	}
	return c, value
}

// literal decodes a byte.
func (c coder) literal(in *packed, p *[literalSize]uint16) (coder, byte) {
	var mask uint64
	n := uint64(1)
	for n < 0x100 {
		c, mask = c.fill(in).bit(&p[n])
		n = n<<1 + 1 + mask
	}
	return c, byte(n)
}

// literalAfterMatch decodes a byte that differs from the one that the match before it
// would have gone on with. As long as their bits agree there are models for that.
func (c coder) literalAfterMatch(in *packed, p *[literalSize]uint16, match byte) (coder, byte) {
	var mask uint64
	n, other, agree := uint64(1), uint64(match), uint64(0x100)
	for n < 0x100 {
		other <<= 1
		bit := other & agree
		c, mask = c.fill(in).bit(&p[agree+bit+n])
		n = n<<1 + 1 + mask
		agree &= bit ^ mask
	}
	return c, byte(n)
}
