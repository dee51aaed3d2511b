package images

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/diskfile"
	"github.com/lpmos/lpmos/images/internal/codec"
	"github.com/lpmos/lpmos/images/xz"
)

// maxLayers is how many times over a disk may be packed: a qcow2 in a tar in an xz is
// three.
const maxLayers = 5

// layers unwraps a disk image: compression, an archive, the format of a virtual machine's disk.
type layers struct {
	store    *Store
	src      *readerContext
	progress *progress
	// fileBytes is the size of the file as given, 0 when unknown.
	fileBytes uint64

	open []io.Closer // what the innermost reader reads from
}

// close gives up what reading the disk took.
func (l *layers) close() {
	for _, c := range slices.Backward(l.open) {
		c.Close()
	}
	l.open = nil
}

// disk unwraps r until a disk is left. If r allows random access, it is not copied.
func (l *layers) disk(r io.Reader, file io.ReaderAt, size int64) (chunks, error) {
	what := "raw"
	for depth := range maxLayers + 1 {
		in := bufio.NewReaderSize(r, lookBytes)
		head, err := in.Peek(lookBytes)
		if err != nil && err != io.EOF {
			return nil, l.explain(what, err)
		}
		kind := codec.Detect(head)
		if depth == 0 && (kind != codec.None || isZip(head) || diskfile.Detect(head) != "") {
			// A compressed file needs about its own size in the store. Zeros of a raw disk need nothing.
			if err := l.store.checkSpace(l.fileBytes); err != nil {
				return nil, err
			}
		}
		switch {
		case codec.IsSkippable(head):
			r, err = in, codec.SkipFrame(in)
		case kind != codec.None:
			what = string(kind)
			r, err = l.unpack(in, kind)
		case isTar(head):
			what = "tar"
			r, err = l.fromTar(in)
		case isZip(head):
			what = "zip"
			if file, size, err = l.anywhere(in, file, size); err == nil {
				r, err = l.fromZip(file, size)
			}
		case diskfile.Detect(head) == diskfile.Qcow2 && depth == 0 && file == nil && l.fileBytes > 0:
			return l.fromArrivingQcow2(in)
		case diskfile.Detect(head) != "":
			if file, size, err = l.anywhere(in, file, size); err != nil {
				return nil, l.explain(what, err)
			}
			return l.fromDiskFile(file, size)
		default:
			return &stream{r: in, disk: true}, nil
		}
		if err != nil {
			return nil, l.explain(what, err)
		}
		file = nil
	}
	return nil, refuse("the file has more than %d nested layers of compression or archives; extract it first", maxLayers)
}

// unpack removes one layer of compression.
func (l *layers) unpack(in *bufio.Reader, kind codec.Kind) (io.Reader, error) {
	if kind == codec.Zstd {
		if err := checkZstd(in, l.src.limit); err != nil {
			return nil, err
		}
	}
	r, err := codec.NewReader(in, kind)
	if err != nil {
		return nil, err
	}
	l.open = append(l.open, r)
	return &layer{r: r, l: l, what: string(kind)}, nil
}

// layer reads decompressed data. It enforces the size limit, and tells a broken transfer from a
// damaged file.
type layer struct {
	r    io.Reader
	l    *layers
	what string
	n    uint64
}

func (y *layer) Read(p []byte) (int, error) {
	n, err := y.r.Read(p)
	y.n += uint64(n)
	if limit := y.l.src.limit; y.n > most(limit) {
		return 0, refuse("the uncompressed size exceeds the limit of %s", binarySize(limit))
	}
	if err != nil && err != io.EOF {
		err = y.l.explain(y.what, err)
	}
	return n, err
}

// explain rewrites a read error to say whether the source or the file is at fault.
func (l *layers) explain(what string, err error) error {
	var refused *RefusedError
	var space *SpaceError
	var format *diskfile.FormatError
	switch {
	case l.src.failure() != nil:
		return l.src.failure()
	case errors.As(err, &refused), errors.As(err, &space):
		return err
	case errors.As(err, &format):
		return refuse("the file is %v", format)
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return refuse("the file's zstd --long window exceeds the limit of %d MiB; recompress it: zstd -dc --long=31 FILE | zstd > NEW.zst", codec.MaxWindow>>20)
	case errors.Is(err, xz.ErrDamaged), errors.Is(err, xz.ErrCutShort), errors.Is(err, xz.ErrUnsupported):
		return refuse("%v", err)
	case what == "raw":
		return fmt.Errorf("cannot read image: %w", err)
	}
	return refuse("the %s data is corrupt, truncated or too large: %v", what, err)
}

// anywhere provides random access to a stream by copying it into the store, unless it is already a
// file.
func (l *layers) anywhere(in io.Reader, file io.ReaderAt, size int64) (io.ReaderAt, int64, error) {
	if file != nil {
		return file, size, nil
	}
	copied, err := l.newSpool(in)
	if err != nil {
		return nil, 0, err
	}
	err = copied.fill(math.MaxInt64)
	l.close() // the copy is all that is needed from here on
	l.open = append(l.open, copied.file)
	return copied.file, copied.size.Load(), err
}

// fromArrivingQcow2 converts a stream of known size while it arrives. That works because publishers' files are in the
// order of the disk. With any other order, the conversion waits for the bytes that it needs.
func (l *layers) fromArrivingQcow2(in io.Reader) (chunks, error) {
	arriving, err := l.newSpool(in)
	if err != nil {
		return nil, err
	}
	l.open = append(l.open, arriving.file)
	return l.fromDiskFile(arriving, int64(l.fileBytes))
}

// fromDiskFile opens the disk of a virtual machine.
func (l *layers) fromDiskFile(file io.ReaderAt, size int64) (chunks, error) {
	d, err := diskfile.Open(file, size)
	if err != nil {
		return nil, l.explain("raw", err)
	}
	if limit := l.src.limit; uint64(d.Size) > limit {
		return nil, refuse("the %s image has a virtual size of %s, which exceeds the limit of %s", d.Format, binarySize(uint64(d.Size)), binarySize(limit))
	}
	return &blocks{disk: d, l: l}, nil
}

// chunks are the chunks of an unpacked disk, from its first to its last.
type chunks interface {
	// next says how long the next chunk is, 0 at the end. Work that can run in parallel is left to
	// load: it fills buf, or returns false for a chunk of zeros.
	next(buf []byte) (n int, load func() (bool, error), err error)
}

// stream is a disk, or any other file, that is read in order.
type stream struct {
	r    *bufio.Reader
	disk bool
	at   uint64
}

func (s *stream) next(buf []byte) (int, func() (bool, error), error) {
	n, err := io.ReadFull(s.r, buf)
	if err == nil {
		_, err = s.r.Peek(1)
	}
	ended := err == io.EOF || err == io.ErrUnexpectedEOF
	if err != nil && !ended {
		return 0, nil, err
	}
	if s.disk && ended && n >= vhdFooter && diskfile.FixedVHD(buf[n-vhdFooter:n], s.at+uint64(n)-vhdFooter) {
		n -= vhdFooter
	}
	s.at += uint64(n)
	return n, func() (bool, error) { return true, nil }, nil
}

// vhdFooter is the size of a fixed VHD's footer.
const vhdFooter = 512

// blocks is the disk of a virtual machine, all parts of which can be read at once.
type blocks struct {
	disk *diskfile.Disk
	l    *layers
	at   int64
}

func (b *blocks) next(buf []byte) (int, func() (bool, error), error) {
	at := b.at
	n := int(min(b.disk.Size-at, wire.ChunkBytes))
	b.at += int64(n)
	return n, func() (bool, error) {
		held, err := b.disk.Read(buf[:n], at)
		if err != nil {
			err = b.l.explain("raw", err)
		}
		return held, err
	}, nil
}
