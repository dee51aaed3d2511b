// Package xz unpacks files in the xz format (The .xz File Format 1.1.0). It is made for images of
// many gigabytes: blocks are decoded in parallel where a file has several, ahead of the reader,
// and memory grows only with the data actually read.
package xz

import (
	"bufio"
	"errors"
	"io"
	"runtime"
)

// What is wrong with a file; errors.Is tells them apart.
var (
	ErrDamaged     = errors.New("the xz data is damaged")
	ErrCutShort    = errors.New("the xz data is truncated")
	ErrUnsupported = errors.New("not supported")
)

// memoryAhead is what the decoders of one reader may hold together, in bytes. A
// single one may always run.
const memoryAhead = 256 << 20

// Reader unpacks one file of one stream or several. Its source is read only during Read, never in
// the background.
type Reader struct {
	frame  frame
	next   *part // the next part of the file, if no decoder had room for it yet
	srcErr error // why no further part comes

	blocks []*block // under way, in the order of the file
	idle   []*decoder
	stop   chan struct{} // closed when err is set

	buf  *piece // what Read gives out
	rest []byte // of it
	err  error
}

// NewReader returns a reader of what is packed in r. A block that wants a larger
// dictionary than maxDictionary bytes is refused. The caller closes the
// reader if it does not read to the end.
func NewReader(r io.Reader, maxDictionary int64) (*Reader, error) {
	z := &Reader{
		frame: frame{r: bufio.NewReaderSize(r, 64<<10), maxDictionary: maxDictionary},
		stop:  make(chan struct{}),
	}
	// The first header is where most refusals come from: those are returned immediately.
	z.next, z.srcErr = z.frame.next()
	if z.srcErr != nil && z.srcErr != io.EOF {
		return nil, z.srcErr
	}
	return z, nil
}

// Read returns unpacked bytes; on a damaged file, everything before the damage and then the error.
func (z *Reader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	for len(z.rest) == 0 {
		if z.err != nil {
			return 0, z.err
		}
		z.advance()
	}
	n := copy(p, z.rest)
	z.rest = z.rest[n:]
	return n, nil
}

// Close ends the decoders of a reader that was not read to its end.
func (z *Reader) Close() error {
	if z.err == nil {
		z.fail(errors.New("read from a closed xz reader"))
	}
	z.rest = nil
	return nil
}

// fail ends the reader and its decoders.
func (z *Reader) fail(err error) {
	z.err = err
	close(z.stop)
	for _, b := range z.blocks {
		b.noMore()
	}
}

// advance waits for the next piece, and keeps the decoders busy meanwhile.
func (z *Reader) advance() {
	if z.buf != nil {
		pieces.Put(z.buf)
		z.buf = nil
	}
	for {
		z.feed()
		if len(z.blocks) == 0 {
			z.fail(z.srcErr)
			return
		}
		var in chan *part // nil, and so never ready, unless a chunk waits for room
		if z.next != nil && z.next.header == nil {
			in = z.blocks[len(z.blocks)-1].in
		}
		first := z.blocks[0]
		select {
		case in <- z.next:
			z.next = nil
		case p, ok := <-first.out:
			switch {
			case ok:
				z.buf, z.rest = p, p.data[:p.n]
				return
			case first.err != nil:
				z.fail(first.err)
				return
			}
			z.idle = append(z.idle, first.decoder)
			z.blocks = z.blocks[1:]
		}
	}
}

// feed hands out parts of the file until there is no room for one, or no more.
func (z *Reader) feed() {
	for {
		if z.next == nil && z.srcErr == nil {
			z.next, z.srcErr = z.frame.next()
		}
		last := len(z.blocks) - 1
		switch {
		case z.next == nil:
			if last >= 0 {
				z.blocks[last].noMore()
			}
			return
		case z.next.header != nil:
			if !z.mayOpen(z.next.header) {
				return
			}
			z.open(z.next.header)
		default:
			select {
			case z.blocks[last].in <- z.next:
			default:
				return
			}
		}
		z.next = nil
	}
}

// mayOpen reports whether there are a core and memory for one more block.
func (z *Reader) mayOpen(h *header) bool {
	if len(z.blocks) == 0 {
		return true
	}
	if len(z.blocks) >= runtime.GOMAXPROCS(0) {
		return false
	}
	sum := h.memory()
	for _, b := range z.blocks {
		sum += b.header.memory()
	}
	return sum <= memoryAhead
}

// open starts decoding a block.
func (z *Reader) open(h *header) {
	d := new(decoder)
	if n := len(z.idle); n > 0 {
		d, z.idle = z.idle[n-1], z.idle[:n-1]
	}
	b := &block{
		header:  h,
		decoder: d,
		in:      make(chan *part, partsAhead),
		out:     make(chan *piece, piecesAhead),
		stop:    z.stop,
	}
	z.blocks = append(z.blocks, b)
	go b.run()
}
