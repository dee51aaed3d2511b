package diskfile

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
)

// sectorBytes is the unit that every format but qcow2 counts in.
const sectorBytes = 512

// maxBlock is the largest block that is unpacked as one, in bytes.
const maxBlock = 4 << 20

// FormatError says what is wrong with a file, or why its disk cannot be read here. It
// completes "the file is …".
type FormatError struct{ Reason string }

func (e *FormatError) Error() string { return e.Reason }

func refuse(format string, args ...any) error {
	return &FormatError{Reason: fmt.Sprintf(format, args...)}
}

// Disk is the disk that a file holds. It is safe for concurrent use.
type Disk struct {
	Format Format
	Size   int64 // bytes of the disk as a machine sees it

	file   file
	layout layout
	used   atomic.Int64 // bytes of the file that reading the disk took so far
}

// layout is how a format finds its data. It keeps no table in memory: a huge table size in a
// header costs nothing.
type layout interface {
	// find tells where the bytes of the disk starting at off are.
	find(off int64) (extent, error)
}

// extent is a run of bytes of the disk that the file has in one place.
type extent struct {
	length int64 // length from the requested offset
	at     int64 // file offset; 0 for zeros

	// unpack fills a whole block of the disk, if the file has it compressed. The bytes
	// that were asked for begin skip bytes into it.
	unpack func(block []byte) error
	block  int64
	skip   int64
}

// hole is an extent of zeros that take no space in the file.
func hole(length int64) extent { return extent{length: length} }

// Open opens the disk in a file of size bytes. A damaged or unsupported file gives a *FormatError;
// any other error is a read error.
func Open(r io.ReaderAt, size int64) (*Disk, error) {
	f := file{r: r, size: size}
	head := make([]byte, min(size, headBytes))
	if err := f.read(head, 0); err != nil {
		return nil, err
	}
	format := Detect(head)
	open := map[Format]func(file) (layout, int64, error){
		Qcow2: openQcow2, VMDK: openVMDK, VHD: openVHD, VHDX: openVHDX, VDI: openVDI,
	}[format]
	if open == nil {
		return nil, refuse("not a supported virtual disk format")
	}
	l, diskSize, err := open(f)
	if err != nil {
		return nil, err
	}
	if diskSize <= 0 {
		return nil, refuse("a %s image with a virtual size of zero", format)
	}
	return &Disk{Format: format, Size: diskSize, file: f, layout: l}, nil
}

// Read fills p with the bytes of the disk starting at off. If the file holds nothing there, it returns
// false and leaves p unchanged: those bytes are zeros. The bytes must be within the disk.
func (d *Disk) Read(p []byte, off int64) (held bool, err error) {
	for n := 0; n < len(p); {
		e, err := d.layout.find(off + int64(n))
		if err != nil {
			return false, err
		}
		part := p[n : n+int(min(e.length, int64(len(p)-n)))]
		if err := d.account(e, len(part)); err != nil {
			return false, err
		}
		switch {
		case e.at == 0 && held:
			clear(part)
		case e.at != 0:
			if !held {
				clear(p[:n])
				held = true
			}
			if err := d.fill(part, e); err != nil {
				return false, err
			}
		}
		n += len(part)
	}
	return held, nil
}

func (d *Disk) fill(part []byte, e extent) error {
	if e.unpack == nil {
		return d.file.read(part, e.at)
	}
	if int64(len(part)) == e.block {
		return e.unpack(part)
	}
	block := make([]byte, e.block)
	err := e.unpack(block)
	copy(part, block[e.skip:])
	return err
}

// account stops reading a disk that uses more bytes than the file has. Tables that lead to the
// same few bytes again and again would keep a node busy for hours. An entry of a table has four
// bytes at least, and a packed block ten; a disk may be read a few times.
func (d *Disk) account(e extent, n int) error {
	cost := int64(4)
	switch {
	case e.unpack != nil:
		cost += 10
	case e.at != 0:
		cost += int64(n)
	}
	if d.used.Add(cost) > 4*d.file.size+1<<20 {
		return refuse("a damaged %s image: its tables point to the same data too many times", d.Format)
	}
	return nil
}

// file is the file that a disk is read from.
type file struct {
	r    io.ReaderAt
	size int64
}

// read fills p with the file's bytes starting at off, all of which have to be there.
func (f file) read(p []byte, off int64) error {
	if off < 0 || off > f.size || int64(len(p)) > f.size-off {
		return refuse("damaged or truncated: its tables point to byte %d, but it has only %d bytes; download it again", uint64(off)+uint64(len(p)), f.size)
	}
	n, err := f.r.ReadAt(p, off)
	if n == len(p) {
		return nil
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF // the file has become shorter
	}
	return fmt.Errorf("read at byte %d: %w", off, err)
}

// part gives n bytes of the file starting at off, or as many as there are. It is for what is
// small, or was compared with the size of a block.
func (f file) part(off, n int64) ([]byte, error) {
	p := make([]byte, max(1, min(n, f.size-off))) // at least one byte, so that an offset past the end is an error
	return p, f.read(p, off)
}
