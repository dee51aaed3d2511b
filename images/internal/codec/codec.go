// Package codec recognizes and unpacks the compression formats of images, kernel modules and initramfs archives.
package codec

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/lpmos/lpmos/images/xz"
)

// Kind is how a file is packed.
type Kind string

const (
	None  Kind = "raw"
	Gzip  Kind = "gzip"
	Xz    Kind = "xz"
	Zstd  Kind = "zstd"
	Bzip2 Kind = "bzip2"
	Lz4   Kind = "lz4"
)

// Detect tells by magic how a file that begins with head is packed.
func Detect(head []byte) Kind {
	is := func(magic string) bool { return bytes.HasPrefix(head, []byte(magic)) }
	switch {
	case is("\x1f\x8b\x08"):
		return Gzip
	case is("\xfd7zXZ\x00"):
		return Xz
	case is("\x28\xb5\x2f\xfd"):
		return Zstd
	case is("BZh") && len(head) >= 10 && (string(head[4:10]) == "1AY&SY" || string(head[4:10]) == "\x17\x72\x45\x38\x50\x90"):
		return Bzip2
	case is("\x04\x22\x4d\x18"), is("\x02\x21\x4c\x18"):
		return Lz4
	}
	return None
}

// MaxWindow is the largest dictionary a packed image may ask for, in bytes: zstd
// --ultra -22, zstd --long=27 and xz -9 stay within it.
const MaxWindow = 128 << 20

// NewReader returns a reader of the unpacked bytes of r, which is packed as kind says. layers.explain in
// package images interprets its errors.
func NewReader(r *bufio.Reader, kind Kind) (io.ReadCloser, error) {
	switch kind {
	case Gzip:
		zr, err := gzip.NewReader(r)
		if err != nil {
			return nil, err
		}
		zr.Multistream(false)
		return &gzipMembers{zr: zr, src: r}, nil
	case Zstd:
		zr, err := zstd.NewReader(r, zstd.WithDecoderMaxWindow(MaxWindow), zstd.WithDecoderConcurrency(1))
		if err != nil {
			return nil, err
		}
		return zr.IOReadCloser(), nil
	case Xz:
		return xz.NewReader(r, MaxWindow)
	case Bzip2:
		return io.NopCloser(&bzip2Reader{r: bzip2.NewReader(r)}), nil
	case Lz4:
		return io.NopCloser(lz4Reader{lz4.NewReader(r)}), nil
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
		if Detect(next) != Gzip {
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

// lz4Reader ignores trailing data, unless it is so short that it may be the start of a truncated frame.
type lz4Reader struct{ r *lz4.Reader }

func (l lz4Reader) Read(p []byte) (int, error) {
	n, err := l.r.Read(p)
	if errors.Is(err, lz4.ErrInvalidFrame) { // Detect has seen the first frame's magic number
		err = io.EOF
	}
	return n, err
}

// IsSkippable reports whether a zstd or lz4 file begins with a frame that says nothing
// about its data (RFC 8878 §3.1.2), as those of pzstd do.
func IsSkippable(head []byte) bool {
	return len(head) >= 8 && head[0]&0xf0 == 0x50 && string(head[1:4]) == "\x2a\x4d\x18"
}

func SkipFrame(in *bufio.Reader) error {
	for {
		head, err := in.Peek(8)
		if err != nil && err != io.EOF || !IsSkippable(head) {
			return err
		}
		size := int64(head[4]) | int64(head[5])<<8 | int64(head[6])<<16 | int64(head[7])<<24
		if _, err := io.CopyN(io.Discard, in, 8+size); err != nil {
			return err
		}
	}
}
