// Package bootfile loads the bootloaders and the agent's kernel and initramfs, and prepares them for sending.
package bootfile

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/netboot/internal/limits"
	"github.com/lpmos/lpmos/netboot/pxe"
)

// BootFilesDir is the directory of the copies, in the data directory.
const BootFilesDir = "boot-files"

// ErrNoBootFile says that a boot file is missing from the build.
var ErrNoBootFile = errors.New("boot file missing")

// Files are the boot files: a table of fixed names, opened once, so that no name
// from the wire ever reaches a file system.
type Files struct {
	ByName map[string]File
}

// File is read in place, so that 20 MB embedded in the binary are not in memory twice.
type File struct {
	io.ReaderAt
	Size int64
	ETag string // strong: the SHA-256 of what is in it, in quotes
	path string // a copy on disk, if any
	// Unrecorded marks one of thousands of files, whose events would flood the timeline.
	Unrecorded bool
}

func (f File) Reader() *io.SectionReader { return io.NewSectionReader(f, 0, f.Size) }

// Content opens the copy on disk, for sendfile, or else the file in memory.
func (f File) Content() (io.ReadSeeker, func()) {
	if f.path != "" {
		if on, err := os.Open(f.path); err == nil {
			return on, func() { on.Close() }
		}
	}
	return f.Reader(), func() {}
}

// Spool copies large files to dir for sendfile(2), which saves two memory copies per machine. Copies
// are named by their hash and verified. Serving works without them.
func (f *Files) Spool(dir string) (err error) {
	if f == nil {
		return nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	keep := map[string]bool{}
	for name, one := range f.ByName {
		if one.Size < limits.TurnBytes {
			continue
		}
		base := strings.Trim(one.ETag, `"`)
		keep[base] = true
		path := filepath.Join(dir, base)
		if !holds(path, base) {
			if err := one.copyTo(path); err != nil {
				return fmt.Errorf("cache %s on disk: %w", name, err)
			}
		}
		one.path = path
		if _, ok := one.ReaderAt.(*zstdFile); ok {
			if one.ReaderAt, err = os.Open(path); err != nil {
				return fmt.Errorf("cache %s on disk: %w", name, err)
			}
		}
		f.ByName[name] = one
	}
	old, err := os.ReadDir(dir)
	for _, entry := range old {
		name := entry.Name() // remove copies from other versions, and partial ones
		if !keep[name] && (len(name) == 2*sha256.Size || strings.HasPrefix(name, NewCopy)) {
			err = errors.Join(err, os.Remove(filepath.Join(dir, name)))
		}
	}
	return err
}

// NewCopy is the prefix of an incomplete copy.
const NewCopy = "new-"

// holds reports whether the file at path has that hash.
func holds(path, hash string) bool {
	on, err := os.Open(path)
	if err != nil {
		return false
	}
	defer on.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, on)
	return err == nil && hex.EncodeToString(sum.Sum(nil)) == hash
}

// copyTo writes the file atomically.
func (f File) copyTo(path string) error {
	on, err := os.CreateTemp(filepath.Dir(path), NewCopy)
	if err != nil {
		return err
	}
	if p, ok := f.ReaderAt.(*zstdFile); ok {
		_, err = p.WriteTo(on)
	} else {
		_, err = io.Copy(on, f.Reader())
	}
	if err = errors.Join(err, on.Close()); err == nil {
		err = os.Rename(on.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(on.Name()))
	}
	return nil
}

// LoadFiles reads the boot files out of fsys. When some are missing it returns
// the others and an error that wraps ErrNoBootFile and names them: a node
// without a kernel can still boot machines from their own disks. Those for arm64 may
// be missing.
func LoadFiles(fsys fs.FS) (*Files, error) {
	f := &Files{ByName: make(map[string]File)}
	var missing []string
	required := []string{pxe.LoaderBIOS, pxe.LoaderUEFI, pxe.LoaderUEFIAll, pxe.LoaderShim, pxe.LoaderGRUB, pxe.FileKernel, pxe.FileInitrd}
	optional := []string{pxe.LoaderShimARM64, pxe.LoaderGRUBARM64, pxe.FileKernelARM64, pxe.FileInitrdARM64, pxe.FileStub, pxe.FileRescue, pxe.FileRescueARM64, pxe.FileMemtestBIOS, pxe.FileMemtestUEFI}
	optional = append(optional, pxe.LoaderBIOS2019, pxe.LoaderUEFI2019) // not in the boot image of an earlier release
	for _, name := range slices.Concat(required, optional) {
		switch opened, err := openFile(fsys, name); {
		case err == nil:
			f.ByName[name] = opened
		case !errors.Is(err, fs.ErrNotExist):
			return nil, fmt.Errorf("boot file %s: %w", name, err)
		case slices.Contains(required, name):
			missing = append(missing, name)
		}
	}
	if missing != nil {
		return f, fmt.Errorf("%w: %s; build them with: make boot-image", ErrNoBootFile, strings.Join(missing, ", "))
	}
	return f, nil
}

// Has reports whether all of these are there.
func (f *Files) Has(names ...string) bool {
	for _, name := range names {
		if _, ok := f.ByName[name]; !ok {
			return false
		}
	}
	return true
}

// HasAgent reports whether the agent's files for a CPU are present.
func (f *Files) HasAgent(cpu string) bool {
	files, ok := AgentFor(cpu)
	return ok && f.Has(files.Kernel, files.Initrd)
}

// openFile opens a file under its name, or packed under its name with packedSuffix.
func openFile(fsys fs.FS, name string) (File, error) {
	opened, err := fsys.Open(name)
	isPacked := errors.Is(err, fs.ErrNotExist)
	if isPacked {
		opened, err = fsys.Open(name + packedSuffix)
	}
	if err != nil {
		return File{}, err
	}
	at, ok := opened.(io.ReaderAt)
	if !ok {
		return File{}, errors.Join(errors.New("the file does not support random access"), opened.Close())
	}
	sum := sha256.New()
	var size int64
	if isPacked {
		var st fs.FileInfo
		if st, err = opened.Stat(); err == nil {
			p := &zstdFile{from: at, size: st.Size()}
			at = p
			size, err = p.WriteTo(sum)
		}
	} else {
		size, err = io.Copy(sum, opened)
	}
	if err != nil {
		return File{}, errors.Join(err, opened.Close())
	}
	return File{ReaderAt: at, Size: size, ETag: `"` + hex.EncodeToString(sum.Sum(nil)) + `"`}, nil
}

// Find looks a name up. Firmware writes some with a leading slash or two
// (shim), and an absolute path below /boot when it follows a URL.
func (f *Files) Find(name string) (File, bool) {
	name = strings.TrimLeft(name, "/")
	name = strings.TrimPrefix(name, "boot/")
	got, ok := f.ByName[strings.TrimLeft(name, "/")]
	return got, ok
}
