package images

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/lpmos/lpmos/images/xz"
)

// compression is how a file is packed.
type compression string

const (
	packedNot   compression = "raw"
	packedGzip  compression = "gzip"
	packedXz    compression = "xz"
	packedZstd  compression = "zstd"
	packedBzip2 compression = "bzip2"
	packedLz4   compression = "lz4"
)

// detectCompression tells by magic how a file that begins with head is packed.
func detectCompression(head []byte) compression {
	is := func(magic string) bool { return bytes.HasPrefix(head, []byte(magic)) }
	switch {
	case is("\x1f\x8b\x08"):
		return packedGzip
	case is("\xfd7zXZ\x00"):
		return packedXz
	case is("\x28\xb5\x2f\xfd"):
		return packedZstd
	case is("BZh") && len(head) >= 10 && (string(head[4:10]) == "1AY&SY" || string(head[4:10]) == "\x17\x72\x45\x38\x50\x90"):
		return packedBzip2
	case is("\x04\x22\x4d\x18"), is("\x02\x21\x4c\x18"):
		return packedLz4
	}
	return packedNot
}

// maxWindow is the largest dictionary a packed image may ask for, in bytes: zstd
// --ultra -22, zstd --long=27 and xz -9 stay within it.
const maxWindow = 128 << 20

// unpack returns a reader of the unpacked bytes of r, which is packed as kind says. layers.explain
// interprets its errors.
func unpack(r *bufio.Reader, kind compression) (io.ReadCloser, error) {
	switch kind {
	case packedGzip:
		zr, err := gzip.NewReader(r)
		if err != nil {
			return nil, err
		}
		zr.Multistream(false)
		return &gzipMembers{zr: zr, src: r}, nil
	case packedZstd:
		zr, err := zstd.NewReader(r, zstd.WithDecoderMaxWindow(maxWindow), zstd.WithDecoderConcurrency(1))
		if err != nil {
			return nil, err
		}
		return zr.IOReadCloser(), nil
	case packedXz:
		return xz.NewReader(r, maxWindow)
	case packedBzip2:
		return io.NopCloser(&bzip2Reader{r: bzip2.NewReader(r)}), nil
	case packedLz4:
		return io.NopCloser(&lz4Frames{src: r}), nil
	}
	return nil, fmt.Errorf("images: unknown compression %q", kind)
}

// gzipMembers reads consecutive gzip members and ignores trailing data, such as tape padding or
// OpenWrt's signature (RFC 1952 §2.2 defines only members).
type gzipMembers struct {
	zr  *gzip.Reader
	src *bufio.Reader
}

func (g *gzipMembers) Read(p []byte) (int, error) {
	for {
		n, err := g.zr.Read(p)
		if n > 0 || err != io.EOF {
			if err == io.EOF {
				err = nil // it says so again
			}
			return n, err
		}
		next, err := g.src.Peek(3)
		if err != nil && err != io.EOF {
			return 0, err
		}
		if detectCompression(next) != packedGzip {
			return 0, io.EOF
		}
		if err := g.zr.Reset(g.src); err != nil {
			return 0, err
		}
		g.zr.Multistream(false)
	}
}

func (g *gzipMembers) Close() error { return g.zr.Close() }

// bzip2Reader ignores trailing data.
type bzip2Reader struct {
	r     io.Reader
	ended bool
}

func (b *bzip2Reader) Read(p []byte) (int, error) {
	if b.ended {
		return 0, io.EOF
	}
	n, err := b.r.Read(p)
	if err == bzip2.StructuralError("bad magic value in continuation file") {
		b.ended, err = true, io.EOF
	}
	return n, err
}

// lz4Frames reads consecutive lz4 frames and ignores trailing data.
type lz4Frames struct {
	zr  *lz4.Reader // nil between frames
	src *bufio.Reader
}

func (f *lz4Frames) Read(p []byte) (int, error) {
	for {
		if f.zr == nil {
			if err := f.open(); err != nil {
				return 0, err
			}
		}
		n, err := f.zr.Read(p)
		ended := err == io.EOF
		if ended {
			f.zr, err = nil, nil // it would take what follows for a block
		}
		if n > 0 || err != nil || !ended {
			return n, err
		}
	}
}

// open begins the next frame; io.EOF means that there is none.
func (f *lz4Frames) open() error {
	if err := skipFrame(f.src); err != nil {
		return err
	}
	head, err := f.src.Peek(4)
	if err != nil {
		return err
	}
	if detectCompression(head) != packedLz4 {
		return io.EOF
	}
	src := io.Reader(f.src)
	if head[0] == 0x04 { // frames of the old format have no end mark
		src = unended{src}
	}
	f.zr = lz4.NewReader(src)
	return f.zr.Apply(lz4.ConcurrencyOption(1))
}

// unended makes EOF an error, for formats with an end marker. The lz4 decoder would take a file
// that was cut between two blocks for a whole one.
type unended struct{ io.Reader }

func (u unended) Read(p []byte) (int, error) {
	n, err := u.Reader.Read(p)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// checkZstd refuses at once what its first frame says is over the limits (RFC 8878
// §3.1.1.1). A frame in a single segment needs a window of its whole length.
func checkZstd(r *bufio.Reader, limit uint64) error {
	head, err := r.Peek(zstd.HeaderMaxSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	var h zstd.Header
	if err := h.Decode(head); err != nil {
		return err
	}
	switch {
	case h.HasFCS && h.FrameContentSize > most(limit):
		return refuse("the uncompressed size is %s, which exceeds the limit of %s", binarySize(h.FrameContentSize), binarySize(limit))
	case h.WindowSize > maxWindow, h.SingleSegment && h.FrameContentSize > maxWindow:
		return zstd.ErrWindowSizeExceeded
	}
	return nil
}

// readerContext stops when its context ends or the input exceeds the size limit. It remembers
// errors of the source, so that they are not mistaken for a damaged file.
type readerContext struct {
	ctx   context.Context
	r     io.Reader
	limit uint64 // of the raw disk
	n     uint64
	err   error
}

// most is the largest file accepted, allowing for the overhead of compression and block formats.
func most(limit uint64) uint64 { return limit + limit/64 + 1<<20 }

// Read reads unless the context is done.
func (r *readerContext) Read(p []byte) (int, error) {
	if r.err == nil {
		r.err = r.ctx.Err()
	}
	if r.err == nil && r.n > most(r.limit) {
		r.err = refuse("the file exceeds the limit of %s", binarySize(r.limit))
	}
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.r.Read(p)
	r.n += uint64(n)
	if err != nil && err != io.EOF {
		r.err = fmt.Errorf("cannot read image: %w", err)
		err = r.err
	}
	return n, err
}
