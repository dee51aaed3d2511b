package bootimage

import (
	"archive/zip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"
)

// Outside a binary, a boot image is one uncompressed zip file. It can be replaced atomically, and it is
// served in place, so no name in it ever reaches a file system.

const (
	stampName  = "VERSION.json"
	maxArchive = 256 << 20
	maxJSON    = 1 << 20
)

// Stamp says which build of lpmos a boot image was made for.
type Stamp struct {
	Version string `json:"version"`
	Agent   string `json:"agent_source_sha256"` // tells builds apart that have no version
}

// Image is a whole boot image.
type Image struct {
	fs.FS
	Stamp
	Path    string // empty for the one in the binary
	Sources []Source
	file    *os.File
}

// New returns the image that consists of these files.
func New(files fs.FS, stamp Stamp) (*Image, error) {
	if err := check(files); err != nil {
		return nil, err
	}
	sources, err := readSources(files)
	if err != nil {
		return nil, err
	}
	return &Image{FS: files, Stamp: stamp, Sources: sources}, nil
}

// Open opens a file that Export wrote, and checks its digests.
func Open(path string) (*Image, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe would block
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil, errors.Join(fmt.Errorf("%s is not a regular file", path), err, f.Close())
	}
	image, err := readArchive(f, info.Size())
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", path, err), f.Close())
	}
	image.Path, image.file = path, f
	return image, nil
}

func readArchive(r io.ReaderAt, size int64) (*Image, error) {
	if size > maxArchive {
		return nil, fmt.Errorf("not a boot image: the file is larger than %d MiB", maxArchive>>20)
	}
	z, err := zip.NewReader(r, size)
	if err != nil {
		return nil, fmt.Errorf("not a boot image, or the file is incomplete (%w)", err)
	}
	files := archive{}
	for _, f := range z.File {
		limit := size
		if f.Name == stampName || f.Name == Sources {
			limit = maxJSON
		}
		offset, err := f.DataOffset()
		if err != nil || f.Method != zip.Store || f.UncompressedSize64 > uint64(limit) {
			return nil, fmt.Errorf("not a boot image created by lpmos: %.64q is compressed or corrupt", f.Name)
		}
		files[f.Name] = member{*io.NewSectionReader(r, offset, int64(f.UncompressedSize64)), f.FileInfo()}
	}
	var stamp Stamp
	if data, err := fs.ReadFile(files, stampName); err != nil || json.Unmarshal(data, &stamp) != nil || stamp.Version == "" {
		return nil, errors.New("not a boot image: missing or invalid " + stampName)
	}
	if err := Damage(files); err != nil {
		return nil, err
	}
	return New(files, stamp)
}

// Export writes the image as one file. The same image gives the same bytes.
func (i *Image) Export(w io.Writer) error {
	z := zip.NewWriter(w)
	create := func(name string) (io.Writer, error) {
		return z.CreateHeader(&zip.FileHeader{Name: name, Modified: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)})
	}
	to, err := create(stampName)
	if err != nil {
		return err
	}
	if err := json.NewEncoder(to).Encode(i.Stamp); err != nil {
		return err
	}
	names := append(Names(), Sources)
	if HasARM64(i) {
		names = append(names, NamesARM64()...)
	}
	for _, s := range optionalAmong(i.Sources) {
		names = append(names, s.File)
	}
	for _, name := range names {
		name = storedAs(i, name)
		data, err := fs.ReadFile(i, name)
		if err != nil {
			return err
		}
		if to, err = create(name); err != nil {
			return err
		}
		if _, err := to.Write(data); err != nil {
			return err
		}
	}
	return z.Close()
}

// Close closes the image's file, if it has one.
func (i *Image) Close() error {
	if i.file == nil {
		return nil
	}
	return i.file.Close()
}

// archive differs from zip.Reader in that its files have the random access that TFTP needs.
type archive map[string]member

func (a archive) Open(name string) (fs.File, error) {
	m, ok := a[name]
	if !ok {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return &m, nil
}

type member struct {
	io.SectionReader
	info fs.FileInfo
}

func (m *member) Stat() (fs.FileInfo, error) { return m.info, nil }
func (m *member) Close() error               { return nil }
