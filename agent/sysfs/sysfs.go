// Package sysfs reads the files in which Linux describes a machine. The inventory and health code read all such files
// through Files, so that their contents can be recorded and replayed.
package sysfs

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Files are the files of one machine. Names start at its root, as in "sys/block/sda/size". What cannot be
// read is empty.
type Files interface {
	// Bytes returns at most limit bytes of a file.
	Bytes(name string, limit int) []byte
	// List returns the names in a directory, sorted.
	List(name string) []string
	// Link returns what a symbolic link points to, as it is written.
	Link(name string) string
	// Resolve returns the name with all its links followed, as in "sys/devices/pci0000:00/0000:00:03.0".
	Resolve(name string) string
	// Exists reports whether the name leads to anything.
	Exists(name string) bool
}

// Dir is the files below a directory, which is "" or "/" for this machine.
type Dir string

// Path is where the operating system has the file.
func (d Dir) Path(name string) string { return filepath.Join(string(d), "/", name) }

// Bytes implements Files.
func (d Dir) Bytes(name string, limit int) []byte {
	f, err := os.Open(d.Path(name))
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	buf := make([]byte, 0, min(limit, 4096))
	for len(buf) < limit {
		buf = slices.Grow(buf, 4096)
		n, err := f.Read(buf[len(buf):min(cap(buf), limit)])
		buf = buf[:len(buf)+n]
		if err != nil || n == 0 {
			break
		}
	}
	return buf
}

// List implements Files.
func (d Dir) List(name string) []string {
	entries, err := os.ReadDir(d.Path(name))
	if err != nil {
		return nil
	}
	names := make([]string, 0, len(entries))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// Link implements Files.
func (d Dir) Link(name string) string {
	target, _ := os.Readlink(d.Path(name))
	return target
}

// Resolve implements Files.
func (d Dir) Resolve(name string) string {
	resolved, err := filepath.EvalSymlinks(d.Path(name))
	if err != nil {
		return ""
	}
	root, _ := filepath.EvalSymlinks(d.Path(""))
	return strings.TrimPrefix(strings.TrimPrefix(resolved, root), "/")
}

// Exists implements Files.
func (d Dir) Exists(name string) bool {
	_, err := os.Stat(d.Path(name))
	return err == nil
}
