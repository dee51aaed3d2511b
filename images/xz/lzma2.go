package xz

const (
	// The window begins with zeros: before the first byte there is one of 0, as far
	// as LZMA is concerned. It is a multiple of 16, the largest unit that positions
	// are looked at by.
	windowStart = 16
	// copySlack is how far a match may be written beyond its end.
	copySlack = 8
)

// decoder unpacks the LZMA2 chunks of one block after another (§5.3.1).
type decoder struct {
	lzma       lzma
	needsReset bool // of the dictionary
	needsProps bool

	window     []byte // what a match may reach back to, and what comes next
	pos        int
	windowSize int // that it may grow to
	dictionary int
}

// begin prepares for a block.
func (d *decoder) begin(h *header) {
	d.needsReset, d.needsProps = true, true
	d.windowSize, d.dictionary = h.windowSize(), h.dictionary
}

// decode returns what a chunk unpacks to, valid until the next call; false means that the chunk is
// damaged.
func (d *decoder) decode(p *part) ([]byte, bool) {
	if p.control >= 0xe0 || p.control == 1 {
		d.needsReset, d.needsProps = false, true
		d.pos = windowStart
		d.makeRoom(p.unpacked)
		clear(d.window[:windowStart])
	} else if d.needsReset {
		return nil, false
	}
	d.makeRoom(p.unpacked)
	from := d.pos
	d.pos += p.unpacked
	if p.control < 0x80 {
		copy(d.window[from:], p.data[:p.packed])
		return d.window[from:d.pos], true
	}
	if p.control >= 0xc0 {
		d.needsProps = false
		if !d.lzma.setProperties(p.props) {
			return nil, false
		}
	}
	if d.needsProps {
		return nil, false
	}
	if p.control >= 0xa0 {
		d.lzma.reset()
	}
	ok := d.lzma.decode(d.window[:d.pos+copySlack], from, d.dictionary, p.data, p.packed)
	return d.window[from:d.pos], ok
}

// makeRoom makes room for n more bytes. The window grows with the data up to its maximum, then
// drops the oldest bytes.
func (d *decoder) makeRoom(n int) {
	need := d.pos + n + copySlack
	if need <= len(d.window) {
		return
	}
	if need <= d.windowSize {
		window := make([]byte, min(max(2*len(d.window), need), d.windowSize))
		copy(window, d.window)
		d.window = window
		return
	}
	gone := (d.pos - windowStart - d.dictionary) &^ 15
	copy(d.window, d.window[gone:d.pos])
	d.pos -= gone
}
