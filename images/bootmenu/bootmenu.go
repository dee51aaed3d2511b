// Package bootmenu determines what an image's bootloader boots by default. It supports GRUB 2 and systemd-boot. A wrong
// kernel command line is far worse than none, so any ambiguity is an error. Errors are clauses about the image, such as
// "its menu waits for a key".
package bootmenu

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
)

// Files is a file system.
type Files interface {
	ReadFile(path string, limit int64) ([]byte, error)
	List(path string) ([]disk.Entry, error)
	Locate(path string) ([]disk.Extent, error)
}

// Volume is a partition or a logical volume.
type Volume struct {
	Device      string // as GRUB names it on the first disk: "hd0,gpt2", "lvm/group-volume"
	UUID, Label string // of the file system
	ESP         bool
	XBOOTLDR    bool // it is the extended boot loader partition

	Bytes *io.SectionReader
	Files Files // nil if it has no file system that can be read
	// Subvolume is the default subvolume of btrfs, whose Files begin at the top.
	Subvolume Files
	// Unread says that it holds something in which GRUB may find files, and we cannot.
	Unread bool
}

// Image is a disk image as a bootloader sees it.
type Image struct {
	Arch    string // GOARCH
	Bytes   io.ReaderAt
	Volumes []*Volume
}

// File is a path in a file system.
type File struct {
	Volume *Volume
	Files  Files
	Path   string
}

// Entry is a kernel and what it is given.
type Entry struct {
	Kernel  File
	Initrds []File
	Args    string
}

// Same reports whether two entries start the same. Loaders may name the kernel's file in different ways.
func (e Entry) Same(other Entry) bool {
	return e.Kernel.same(other.Kernel) && slices.EqualFunc(e.Initrds, other.Initrds, File.same) &&
		withoutBootImage(e.Args) == withoutBootImage(other.Args)
}

func withoutBootImage(args string) string {
	if !strings.HasPrefix(args, "BOOT_IMAGE=") {
		return args
	}
	_, rest, _ := strings.Cut(args, " ")
	return rest
}

func (f File) same(other File) bool {
	if f == other || f.Volume != other.Volume {
		return f == other
	}
	a, errA := f.Files.Locate(f.Path)
	b, errB := other.Files.Locate(other.Path)
	return errA == nil && errB == nil && slices.Equal(a, b)
}

// in returns a file in the folder f.
func (f File) in(name string) File {
	f.Path = path.Join("/", f.Path, name)
	return f
}

// maxText is the size of a menu, an entry or an environment block at most.
const maxText = 256 << 10

// text reads a whole file. The error is fs.ErrNotExist, or a clause.
func (f File) text() (string, error) {
	if f.Files == nil {
		return "", fs.ErrNotExist
	}
	b, err := f.Files.ReadFile(f.Path, maxText+1)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", fs.ErrNotExist
	case err != nil:
		return "", fmt.Errorf("cannot read %s: %v", f.Path, err)
	case len(b) > maxText:
		return "", fmt.Errorf("%s is larger than %d KiB", f.Path, maxText>>10)
	}
	return string(b), nil
}

// exists reports whether there is a file or a folder. What cannot be read counts, so that reading it says why.
func (f File) exists() bool {
	if f.Files == nil {
		return false
	}
	_, err := f.Files.ReadFile(f.Path, 1)
	return !errors.Is(err, fs.ErrNotExist)
}

// agreed returns the entry to which each of several ways leads. There is at least one way.
func agreed[Way any](ways []Way, follow func(Way) (Entry, error)) (Entry, error) {
	var first Entry
	for i, way := range ways {
		entry, err := follow(way)
		switch {
		case err != nil:
			return Entry{}, err
		case i == 0:
			first = entry
		case !entry.Same(first):
			return Entry{}, errors.New("the image has several boot menus with different default entries")
		}
	}
	return first, nil
}

// maxInitrds is far more than microcode, the initramfs and an overlay.
const maxInitrds = 16

var (
	errWaits      = errors.New("the boot menu waits for a keypress")
	errDeviceTree = errors.New("the boot entry loads a device tree")
	errInitrds    = fmt.Errorf("the boot entry has more than %d initrds", maxInitrds)
	errUKI        = errors.New("the image boots a unified kernel image")
)
