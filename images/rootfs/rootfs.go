// Package rootfs reads a few small files from the xfs, btrfs and LVM roots of images, so that an
// import can say what system it holds. It never writes and replays no journal. Images come from
// outside: every length is checked, and all reads draw on one budget.
package rootfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
)

// ErrDamaged means that a structure makes no sense to this package.
var ErrDamaged = errors.New("the filesystem is damaged or uses unsupported features")

var errBudget = errors.New("the filesystem requires too many reads to inspect")

const (
	maxReads     = 30_000
	maxReadBytes = 1 << 30
	maxFolder    = 8 << 20 // bytes of a directory
	maxLinks     = 8       // that one path may lead through
	maxFile      = 1 << 40 // bytes of a file that is located
	maxTarget    = 1024    // bytes of a symbolic link
	maxDepth     = 8       // of a tree
)

// Budget reads an image, and fails once that has taken far more reads than any sound system needs.
// It ends the walk of a tree whose nodes point to the same nodes again and again.
type Budget struct {
	R            io.ReaderAt
	reads, bytes int
	err          error
}

// ReadAt implements io.ReaderAt.
func (b *Budget) ReadAt(p []byte, off int64) (int, error) {
	b.reads++
	b.bytes += len(p)
	if b.reads > maxReads || b.bytes > maxReadBytes {
		return 0, errBudget
	}
	n, err := b.R.ReadAt(p, off)
	if err != nil && !errors.Is(err, io.EOF) {
		b.err = err
	}
	return n, err
}

// Err returns an error of R, which says nothing about the image.
func (b *Budget) Err() error { return b.err }

// readAt reads n bytes. Anything beyond the end of the volume counts as damage.
func readAt(r io.ReaderAt, off, n uint64) ([]byte, error) {
	if off > 1<<60 || n > maxReadBytes {
		return nil, ErrDamaged
	}
	b := make([]byte, n)
	got, err := r.ReadAt(b, int64(off))
	switch {
	case got == len(b):
		return b, nil
	case errors.Is(err, io.EOF):
		return nil, ErrDamaged
	}
	return nil, err
}

// ref names a file. Only btrfs has several trees.
type ref struct{ tree, inode uint64 }

type entry struct {
	name string
	ref  ref
}

// The kinds of file, as in the mode of an inode.
const (
	kindMask    = 0xf000
	kindFolder  = 0x4000
	kindRegular = 0x8000
	kindLink    = 0xa000
)

// format is what differs between file systems.
type format interface {
	kind(ref) (uint16, error)
	entries(folder ref) ([]entry, error)
	// contents returns up to limit bytes of a file, or of the target of a symbolic link.
	contents(file ref, limit uint64) ([]byte, error)
	locate(file ref) ([]disk.Extent, error)
}

// FS is a tree of files. It has the methods of disk.Ext.
type FS struct {
	format format
	root   ref
}

// ReadFile reads a regular file by its path from the root, up to limit bytes.
func (f *FS) ReadFile(path string, limit int64) ([]byte, error) {
	file, kind, err := f.find(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if kind != kindRegular {
		return nil, fmt.Errorf("%s is not a file", path)
	}
	return f.format.contents(file, uint64(max(limit, 0)))
}

// Locate says where the bytes of a regular file lie.
func (f *FS) Locate(path string) ([]disk.Extent, error) {
	file, kind, err := f.find(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if kind != kindRegular {
		return nil, fmt.Errorf("%s is not a file", path)
	}
	return f.format.locate(file)
}

// List lists a directory without following the symbolic links in it.
func (f *FS) List(path string) ([]disk.Entry, error) {
	folder, kind, err := f.find(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if kind != kindFolder {
		return nil, fmt.Errorf("%s is not a directory", path)
	}
	entries, err := f.format.entries(folder)
	if err != nil {
		return nil, err
	}
	var list []disk.Entry
	for _, e := range entries {
		kind, err := f.format.kind(e.ref)
		if err != nil {
			return nil, err
		}
		list = append(list, disk.Entry{Name: e.name, Folder: kind == kindFolder})
	}
	return list, nil
}

// find walks a path from the root, through symbolic links.
func (f *FS) find(path string) (ref, uint16, error) {
	todo := strings.Split(path, "/")
	trail := []ref{f.root} // from the root to where the walk is
	kind, links := uint16(kindFolder), 0
	for len(todo) > 0 {
		name := todo[0]
		todo = todo[1:]
		switch {
		case kind != kindFolder:
			return ref{}, 0, fs.ErrNotExist
		case name == "" || name == ".":
			continue
		case name == "..":
			trail = trail[:max(len(trail)-1, 1)]
			continue
		}
		next, nextKind, err := f.child(trail[len(trail)-1], name)
		if err != nil {
			return ref{}, 0, err
		}
		if nextKind != kindLink {
			trail, kind = append(trail, next), nextKind
			continue
		}
		links++
		if links > maxLinks {
			return ref{}, 0, ErrDamaged
		}
		target, err := f.format.contents(next, maxTarget)
		if err != nil {
			return ref{}, 0, err
		}
		if strings.HasPrefix(string(target), "/") {
			trail = trail[:1]
		}
		todo = append(strings.Split(string(target), "/"), todo...)
	}
	return trail[len(trail)-1], kind, nil
}

func (f *FS) child(folder ref, name string) (ref, uint16, error) {
	entries, err := f.format.entries(folder)
	if err != nil {
		return ref{}, 0, err
	}
	i := slices.IndexFunc(entries, func(e entry) bool { return e.name == name })
	if i < 0 {
		return ref{}, 0, fs.ErrNotExist
	}
	kind, err := f.format.kind(entries[i].ref)
	return entries[i].ref, kind, err
}
