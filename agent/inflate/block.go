package inflate

import "encoding/binary"

// blocks unpacks a DEFLATE stream (RFC 1951, 3.2.3).
func (d *Decoder) blocks() error {
	for last := false; !last; {
		last = d.in.take(1) == 1
		err := d.block()
		if d.in.overrun() { // the cause of any other error
			return errShort
		}
		if err != nil {
			return err
		}
	}
	return d.out.flush()
}

func (d *Decoder) block() error {
	const stored, fixed, dynamic = 0, 1, 2
	switch d.in.take(2) {
	case stored:
		return d.copyStored()
	case fixed:
		d.useFixedCodes()
	case dynamic:
		if !d.readCodes() {
			return errCode
		}
	default:
		return errBlock
	}
	for !d.in.overrun() {
		if err := d.out.makeRoom(); err != nil {
			return err
		}
		if done, err := d.decode(); done || err != nil {
			return err
		}
	}
	return errShort
}

// copyStored copies a block that is not compressed (RFC 1951, 3.2.4).
func (d *Decoder) copyStored() error {
	rest := d.in.rest()
	if len(rest) < 4 {
		return errShort
	}
	size := binary.LittleEndian.Uint16(rest)
	if size != ^binary.LittleEndian.Uint16(rest[2:]) {
		return errBlock
	}
	end := 4 + int(size)
	if len(rest) < end {
		return errShort
	}
	d.in.at += 8 * uint(end)
	return d.out.write(rest[4:end])
}

// useFixedCodes builds the tables of RFC 1951, 3.2.6.
func (d *Decoder) useFixedCodes() {
	if d.fixed {
		return
	}
	d.fixed = true
	var lengths [len(litLenAlphabet)]uint8
	fill(lengths[:], 8)
	fill(lengths[144:256], 9)
	fill(lengths[256:280], 7)
	d.litLen.build(lengths[:], litLenAlphabet[:], litLenRoot)
	fill(lengths[:], 5)
	d.distance.build(lengths[:len(distanceAlphabet)], distanceAlphabet[:], distanceRoot)
}

// readCodes builds the tables from a block's header (RFC 1951, 3.2.7), and reports whether
// that is valid.
func (d *Decoder) readCodes() bool {
	d.fixed = false
	litLens := 257 + d.in.take(5)
	distances := 1 + d.in.take(5)
	if litLens > litLenSymbols || distances > distanceSymbols {
		return false
	}
	var lengths [litLenSymbols + distanceSymbols]uint8
	return d.readLengths(lengths[:litLens+distances]) &&
		d.litLen.build(lengths[:litLens], litLenAlphabet[:], litLenRoot) &&
		d.distance.build(lengths[litLens:][:distances], distanceAlphabet[:], distanceRoot)
}

// codeLengthOrder is the order in which a block's header describes the code for code lengths.
var codeLengthOrder = [...]uint8{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}

// readLengths reads code lengths, which have a code of their own, and reports whether they are valid.
func (d *Decoder) readLengths(lengths []uint8) bool {
	var own [len(codeLengthOrder)]uint8
	for _, symbol := range codeLengthOrder[:4+d.in.take(4)] {
		own[symbol] = uint8(d.in.take(3))
	}
	t := &d.distance // free until the lengths are known
	if !t.build(own[:], codeLengthAlphabet[:], codeLengthRoot) {
		return false
	}
	for i := 0; i < len(lengths); {
		e := t[d.in.peek()%(1<<codeLengthRoot)]
		d.in.at += e.width()
		length, times := uint8(e.base()), 1
		switch {
		case e&isInvalid != 0, length == 16 && i == 0:
			return false
		case length == 16:
			length, times = lengths[i-1], 3+d.in.take(2)
		case length == 17:
			length, times = 0, 3+d.in.take(3)
		case length == 18:
			length, times = 0, 11+d.in.take(7)
		}
		if i+times > len(lengths) {
			return false
		}
		fill(lengths[i:i+times], length)
		i += times
	}
	return true
}

func fill(lengths []uint8, n uint8) {
	for i := range lengths {
		lengths[i] = n
	}
}
