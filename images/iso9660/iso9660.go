// Package iso9660 reads files out of CD images (ECMA-119), by the long names of Rock
// Ridge (IEEE P1282) or Joliet where an image has them. It reads what it is asked for
// and no more, so that an image may lie anywhere.
package iso9660

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
)

const (
	sectorBytes = 2048
	firstVolume = 16 // sector of the first volume descriptor (ECMA-119 6.2.1)

	// Limits. Installers stay far below them: Ubuntu's largest directory has some hundred
	// names, Fedora's and Red Hat's package directories some thousand.
	maxDescriptors = 64
	maxFolder      = 16 << 20 // bytes of one directory
	maxContinued   = 100_000  // continuation areas per directory
	maxExtents     = 1024     // parts of one file
	maxLinks       = 16       // symbolic links on the way to one file
	maxDepth       = 64       // folders in a path, with those that links add
)

// Reasons why an image cannot be read.
var (
	// ErrNotISO means that the file is not an ISO 9660 image.
	ErrNotISO = errors.New("not an ISO image")
	// ErrUDF means that the files are only in UDF, as on Windows media.
	ErrUDF = errors.New("UDF filesystems, as used on Windows installation media, are not supported")
)

// Image is an ISO 9660 image.
type Image struct {
	r      io.ReaderAt
	size   int64
	root   entry
	names  naming
	skip   int // bytes before what Rock Ridge says in each record (SUSP 5.3)
	volume string
}

// naming says where names are taken from.
type naming int

const (
	plain     naming = iota // of the standard: FILE.TXT;1
	joliet                  // UCS-2, in a tree of its own
	rockRidge               // POSIX names beside the standard ones
)

// Open reads the volume descriptors. The error is ErrNotISO, ErrUDF, or one of r.
func Open(r io.ReaderAt, size int64) (*Image, error) {
	i := &Image{r: r, size: size}
	var second *entry
	udf, primary := false, false
	sector := make([]byte, sectorBytes)
descriptors:
	for n := range int64(maxDescriptors) {
		if err := i.readAt(sector, (firstVolume+n)*sectorBytes); err != nil {
			if errors.Is(err, io.ErrUnexpectedEOF) {
				break
			}
			return nil, err
		}
		switch string(sector[1:6]) {
		case "NSR02", "NSR03": // UDF, behind the descriptors of ISO 9660 (ECMA-167 2/9.1)
			udf = true
			continue
		case "BEA01", "TEA01", "BOOT2":
			continue
		case "CD001":
		default:
			break descriptors
		}
		root, ok := parseRecord(sector[156:190])
		switch kind := sector[0]; {
		case kind == 1 && ok && !primary:
			primary = true
			i.root, i.volume = root, strings.TrimSpace(string(bytes.TrimRight(sector[40:72], "\x00")))
		case kind == 2 && ok && isJoliet(sector[88:120]):
			second = &root
		}
	}
	if !primary {
		if udf {
			return nil, ErrUDF
		}
		return nil, ErrNotISO
	}
	if err := i.chooseNames(second); err != nil {
		return nil, err
	}
	if udf && i.onlyReadme() {
		return nil, ErrUDF
	}
	return i, nil
}

// isJoliet knows the escape sequences of UCS-2 levels 1, 2 and 3.
func isJoliet(escapes []byte) bool {
	return bytes.HasPrefix(escapes, []byte("%/@")) || bytes.HasPrefix(escapes, []byte("%/C")) || bytes.HasPrefix(escapes, []byte("%/E"))
}

// chooseNames prefers Rock Ridge, which has the hidden files and the links, as Linux does.
func (i *Image) chooseNames(second *entry) error {
	list, err := i.folder(i.root)
	if err != nil {
		return err
	}
	if len(list) > 0 { // the first is the directory itself; SP begins what it says (SUSP 5.3)
		if at := bytes.Index(list[0].system, []byte{'S', 'P', 7, 1, 0xbe, 0xef}); at >= 0 && at+7 <= len(list[0].system) {
			i.names, i.skip = rockRidge, int(list[0].system[at+6])
			return nil
		}
	}
	if second != nil {
		i.root, i.names = *second, joliet
	}
	return nil
}

// onlyReadme detects UDF images whose ISO 9660 tree holds only a note.
func (i *Image) onlyReadme() bool {
	list, err := i.folder(i.root)
	if err != nil {
		return true
	}
	files := 0
	for _, e := range list {
		if e.special() {
			continue
		}
		if e.isFolder() {
			return false
		}
		files++
	}
	return files <= 1
}

// Volume is the image's label.
func (i *Image) Volume() string { return i.volume }

// File is a file in an image.
type File struct {
	io.ReaderAt
	size int64
}

// part is where some of a file's bytes lie.
type part struct{ from, size int64 }

// Size in bytes.
func (f *File) Size() int64 { return f.size }

// Open finds a file by its path from the image's root, following symbolic links. An error
// that is fs.ErrNotExist says that there is no such file.
func (i *Image) Open(name string) (*File, error) {
	found, err := i.find(name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if found.isFolder() {
		return nil, fmt.Errorf("%s: is a directory: %w", name, fs.ErrNotExist)
	}
	var pieces []Piece
	for _, p := range found.parts {
		if p.from < 0 || p.size < 0 || p.size > i.size || p.from > i.size-p.size {
			return nil, fmt.Errorf("the ISO is damaged or truncated: %s is out of bounds", name)
		}
		pieces = append(pieces, Piece{io.NewSectionReader(i.r, p.from, p.size), p.size})
	}
	all, size, err := Join(pieces...)
	return &File{all, size}, err
}

// ReadFile is the whole of a file that has no more than limit bytes.
func (i *Image) ReadFile(name string, limit int64) ([]byte, error) {
	f, err := i.Open(name)
	if err != nil {
		return nil, err
	}
	if f.size > limit {
		return nil, fmt.Errorf("%s has %d bytes; the limit is %d", name, f.size, limit)
	}
	b := make([]byte, f.size)
	if _, err := f.ReadAt(b, 0); err != nil && err != io.EOF {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return b, nil
}

// Has reports whether there is a file or directory of that path.
func (i *Image) Has(name string) bool {
	_, err := i.find(name)
	return err == nil
}

// find walks from the root. Links are put into the path that is still to be walked.
func (i *Image) find(name string) (entry, error) {
	stack := []entry{i.root}
	todo := strings.Split(path.Clean("/"+name), "/")[1:]
	links := 0
	for len(todo) > 0 {
		word := todo[0]
		todo = todo[1:]
		switch word {
		case "", ".":
			continue
		case "..":
			stack = stack[:max(1, len(stack)-1)]
			continue
		}
		here := stack[len(stack)-1]
		if !here.isFolder() || len(stack) > maxDepth {
			return entry{}, fs.ErrNotExist
		}
		e, err := i.lookUp(here, word)
		if err != nil {
			return entry{}, err
		}
		if e.link == "" {
			stack = append(stack, e)
			continue
		}
		if links++; links > maxLinks {
			return entry{}, fmt.Errorf("more than %d symbolic links: %w", maxLinks, fs.ErrNotExist)
		}
		if strings.HasPrefix(e.link, "/") {
			stack = stack[:1]
		}
		todo = append(strings.Split(e.link, "/"), todo...)
	}
	return stack[len(stack)-1], nil
}

// lookUp finds a name in a directory. Plain ISO 9660 names have no lower case.
func (i *Image) lookUp(folder entry, name string) (entry, error) {
	list, err := i.folder(folder)
	if err != nil {
		return entry{}, err
	}
	continued := 0
	for _, e := range list {
		if e.special() {
			continue
		}
		found, err := i.named(&e, &continued)
		if err != nil {
			return entry{}, err
		}
		if found == name || i.names == plain && strings.EqualFold(found, name) {
			return e, nil
		}
	}
	return entry{}, fs.ErrNotExist
}

// readAt fills b, or reports that the image is truncated.
func (i *Image) readAt(b []byte, at int64) error {
	if at < 0 || at > i.size-int64(len(b)) {
		return io.ErrUnexpectedEOF
	}
	n, err := i.r.ReadAt(b, at)
	if n == len(b) {
		return nil
	}
	if err == nil || err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return err
}

func le32(b []byte) int64 { return int64(binary.LittleEndian.Uint32(b)) }
