package images

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/lpmos/lpmos/images/diskfile"
	"github.com/lpmos/lpmos/images/internal/codec"
	"github.com/lpmos/lpmos/images/internal/inspect"
)

// An archive is accepted if one of its files is a disk image. Other files, such as descriptions,
// checksums and kernels, are skipped.

// Limits on those other files. A larger archive is a file system tree, and slow to search.
const (
	maxBeside      = 100
	maxBesideBytes = 8 << 30
)

func isTar(head []byte) bool { return len(head) >= 512 && string(head[257:262]) == "ustar" }

func isZip(head []byte) bool { return bytes.HasPrefix(head, []byte("PK\x03\x04")) }

// archive is the state of the search for the disk in an archive.
type archive struct {
	kind    string
	limit   uint64
	disk    string // the file that is taken
	beside  int
	bytes   int64 // of these
	largest int64 // of the other files
	why     string
}

// look decides on a file of the archive by its first bytes: true means that it is the disk.
func (a *archive) look(name string, size int64, head []byte) (bool, error) {
	if err := mayHoldDisk(head); err != nil {
		a.beside++
		if a.bytes += min(size, 1<<40); a.beside > maxBeside || a.bytes > maxBesideBytes {
			return false, refuse("the %s archive contains too many other files, or too much other data, to be a disk image; use the vendor's disk (cloud) image instead", a.kind)
		}
		if size >= a.largest {
			a.largest, a.why = size, fmt.Sprintf("%s: %s", quote(name), strings.TrimPrefix(err.Error(), "image refused: "))
		}
		return false, nil
	}
	if a.disk != "" {
		return false, refuse("the %s archive contains multiple disks, %s and %s; extract it and import the OS disk", a.kind, quote(a.disk), quote(name))
	}
	if size > int64(most(a.limit)) {
		return false, refuse("%s in the archive is %s, which exceeds the limit of %s", quote(name), binarySize(uint64(size)), binarySize(a.limit))
	}
	a.disk = name
	return true, nil
}

// none is the error for an archive without a disk.
func (a *archive) none() error {
	if a.why == "" {
		return refuse("the %s archive contains no files", a.kind)
	}
	return refuse("no disk image found in the %s archive: %s", a.kind, a.why)
}

// mayHoldDisk says why a file that begins with head cannot be the image of a disk. It looks inside
// compressed files, because notes and kernels are compressed too.
func mayHoldDisk(head []byte) error {
	whole := len(head) < lookBytes
	for range maxLayers {
		kind := codec.Detect(head)
		switch {
		case kind != codec.None:
			r, err := codec.NewReader(bufio.NewReader(bytes.NewReader(head)), kind)
			if err != nil {
				return nil // errors are reported when it is unpacked
			}
			inside := make([]byte, lookBytes)
			n, err := io.ReadFull(r, inside)
			r.Close()
			if n < 512 && err != io.EOF && !whole {
				return nil // bzip2 gives nothing before a whole block is there
			}
			head = inside[:n]
		case codec.IsSkippable(head), isTar(head), isZip(head), diskfile.Detect(head) != "":
			return nil
		default:
			if err := refuseForeign(head, whole); err != nil {
				return err
			}
			_, err := inspect.Head(head)
			return err
		}
	}
	return nil
}

// fromTar finds the disk in a tar archive.
func (l *layers) fromTar(in io.Reader) (io.Reader, error) {
	t := &tarDisk{src: in, tar: tar.NewReader(in), archive: archive{kind: "tar", limit: l.src.limit}}
	found, err := t.next()
	if err == nil && !found {
		err = t.none()
	}
	return &layer{r: t, l: l, what: "tar"}, err
}

// tarDisk reads the disk in a tar archive. Before returning EOF it checks that no second disk
// follows.
type tarDisk struct {
	archive
	src  io.Reader
	tar  *tar.Reader
	file io.Reader
}

// next goes to the next disk, if there is one.
func (t *tarDisk) next() (bool, error) {
	for {
		h, err := t.tar.Next()
		if err == io.EOF {
			// Read past the end of the archive, so that the outer checksums are verified.
			_, err = io.Copy(io.Discard, t.src)
			return false, err
		}
		if err != nil {
			return false, err
		}
		if h.Typeflag != tar.TypeReg && h.Typeflag != tar.TypeGNUSparse {
			continue
		}
		file := bufio.NewReaderSize(t.tar, lookBytes)
		head, err := file.Peek(lookBytes)
		if err != nil && err != io.EOF {
			return false, err
		}
		if is, err := t.look(h.Name, h.Size, head); is || err != nil {
			t.file = file
			return is, err
		}
	}
}

func (t *tarDisk) Read(p []byte) (int, error) {
	n, err := t.file.Read(p)
	if err != io.EOF {
		return n, err
	}
	if n > 0 {
		return n, nil // a caller that sees EOF stops reading, which would skip the check
	}
	if _, err := t.next(); err != nil {
		return 0, err
	}
	t.file = bytes.NewReader(nil)
	return 0, io.EOF
}

// maxDirectory is how long the list of the files in a zip archive may be, in bytes: it is
// kept in memory.
const maxDirectory = 1 << 20

// fromZip finds the disk in a zip archive by its central directory, since local headers may be
// incomplete (APPNOTE 6.3.10 §4.4.4, bit 3).
func (l *layers) fromZip(file io.ReaderAt, size int64) (io.Reader, error) {
	counted := &budget{r: file, left: maxDirectory}
	z, err := zip.NewReader(counted, size)
	if counted.left < 0 {
		return nil, refuse("the zip archive contains many files instead of a single disk image; use the vendor's disk (cloud) image")
	}
	if err != nil {
		return nil, err
	}
	counted.left = 1<<63 - 1
	a := archive{kind: "zip", limit: l.src.limit}
	var disk *zip.File
	for _, f := range z.File {
		// A file that was zipped from a pipe has the mode of a pipe.
		if f.Mode()&(fs.ModeDir|fs.ModeSymlink) != 0 {
			continue
		}
		head, err := zipHead(f)
		if err != nil {
			return nil, err
		}
		is, err := a.look(f.Name, int64(min(f.UncompressedSize64, 1<<62)), head)
		if err != nil {
			return nil, err
		}
		if is {
			disk = f
		}
	}
	if disk == nil {
		return nil, a.none()
	}
	r, err := disk.Open()
	if err != nil {
		return nil, err
	}
	l.open = append(l.open, r)
	return &layer{r: r, l: l, what: "zip"}, nil
}

// zipHead reads the beginning of a file in a zip archive.
func zipHead(f *zip.File) ([]byte, error) {
	const encrypted, deflate64 = 1, 9
	switch {
	case f.Flags&encrypted != 0:
		return nil, refuse("encrypted zip archives are not supported; extract the disk image and import it")
	case f.Method == deflate64:
		return nil, refuse("the zip archive uses unsupported Deflate64 compression, which Windows applies to large files; extract the disk image and import it")
	}
	r, err := f.Open()
	if errors.Is(err, zip.ErrAlgorithm) {
		return nil, refuse("the zip archive uses unsupported compression (method %d); extract the disk image and import it", f.Method)
	}
	if err != nil {
		return nil, err
	}
	defer r.Close()
	head := make([]byte, lookBytes)
	n, err := io.ReadFull(r, head)
	if err == io.ErrUnexpectedEOF && uint64(n) == f.UncompressedSize64 || err == io.EOF {
		err = nil
	}
	return head[:n], err
}

// budget is a file of which only so many bytes may be read.
type budget struct {
	r    io.ReaderAt
	left int64
}

func (b *budget) ReadAt(p []byte, off int64) (int, error) {
	if b.left -= int64(len(p)); b.left < 0 {
		return 0, errors.New("size limit exceeded")
	}
	return b.r.ReadAt(p, off)
}
