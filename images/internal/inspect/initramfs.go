package inspect

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"path"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/bootmenu"
	"github.com/lpmos/lpmos/images/internal/codec"
)

// An initramfs past these limits counts as unreadable.
const (
	maxInitramfs         = 256 << 20
	maxInitramfsUnpacked = 2 << 30
	maxInitramfsFiles    = 100_000
)

var errInitramfs = errors.New("not a readable initramfs")

// findInitramfs replaces readInitramfs for an image whose default boot entry could not be determined.
func (l *inspector) findInitramfs(volumes []*bootmenu.Volume) map[string]bool {
	if l.modules == nil {
		return nil
	}
	release := l.facts.Kernel
	ofOSTree := "lib/modules/" + release + "/initramfs.img"
	if hasFile(l.modules, ofOSTree) {
		return l.noteInitramfs(listInitramfs(l.modules, ofOSTree))
	}
	trees := []fileTree{l.modules}
	for _, v := range volumes {
		if v.Files != nil {
			trees = append(trees, v.Files)
		}
	}
	for _, tree := range trees {
		for _, name := range []string{"initrd.img-" + release, "initramfs-" + release + ".img", "initrd-" + release} {
			for _, file := range []string{"boot/" + name, name} {
				if hasFile(tree, file) {
					return l.noteInitramfs(listInitramfs(tree, file))
				}
			}
		}
	}
	return nil
}

// readInitramfs notes what the initrds of a boot entry do, and returns their modules.
func (l *inspector) readInitramfs(initrds []bootmenu.File) map[string]bool {
	if l.modules == nil {
		return nil
	}
	var all []string
	for _, f := range initrds {
		names, err := listInitramfs(f.Files, f.Path)
		all = append(all, names...)
		if err != nil || len(all) > maxInitramfsFiles {
			return nil
		}
	}
	return l.noteInitramfs(all, nil)
}

func (l *inspector) noteInitramfs(names []string, unread error) map[string]bool {
	if unread != nil {
		return nil
	}
	modules, growsRoot := map[string]bool{}, false
	for _, name := range names {
		if name == "squash-root.img" || name == "erofs-root.img" { // dracut has put the modules in there
			return nil
		}
		modules[moduleAt(name)] = true
		growsRoot = growsRoot || strings.Contains(name, "growroot")
	}
	l.facts.Initramfs = &wire.Initramfs{GrowsRoot: growsRoot && !hasFile(l.modules, "etc/growroot-disabled")}
	return modules
}

// listInitramfs returns the names of its files, without their folders.
func listInitramfs(tree fileTree, file string) ([]string, error) {
	content, err := tree.ReadFile(file, maxInitramfs)
	if err != nil || len(content) == maxInitramfs {
		return nil, errInitramfs
	}
	return listArchives(bufio.NewReader(bytes.NewReader(content)), true)
}

// listArchives reads cpio archives with zeros between them, of which the last may be compressed (Linux,
// Documentation/driver-api/early-userspace/buffer-format.rst).
func listArchives(r *bufio.Reader, mayBePacked bool) (names []string, err error) {
	for len(names) < maxInitramfsFiles {
		head, err := r.Peek(512)
		zeros := len(head) - len(bytes.TrimLeft(head, "\x00"))
		switch {
		case len(head) == 0 && errors.Is(err, io.EOF):
			return names, nil
		case zeros > 0:
			_, _ = r.Discard(zeros) // they are buffered
		case mayBePacked && codec.Detect(head) != codec.None:
			unpacked, err := codec.NewReader(r, codec.Detect(head))
			if err != nil {
				return nil, err
			}
			rest, err := listArchives(bufio.NewReaderSize(io.LimitReader(unpacked, maxInitramfsUnpacked), 64<<10), false)
			return append(names, rest...), errors.Join(err, unpacked.Close())
		default:
			name, err := skipCPIOFile(r)
			if err != nil {
				return nil, err
			}
			names = append(names, name)
		}
	}
	return nil, errInitramfs
}

// skipCPIOFile reads one file of the format newc, and returns its name.
func skipCPIOFile(r *bufio.Reader) (string, error) {
	const headerBytes, sizeAt, nameSizeAt, maxPath, maxName = 110, 54, 94, 2048, 255
	header, err := r.Peek(headerBytes)
	if err != nil || string(header[:6]) != "070701" && string(header[:6]) != "070702" {
		return "", errInitramfs
	}
	size, sizeErr := strconv.ParseUint(string(header[sizeAt:][:8]), 16, 30)
	nameSize, err := strconv.ParseUint(string(header[nameSizeAt:][:8]), 16, 30)
	if sizeErr != nil || err != nil || nameSize > maxPath {
		return "", errInitramfs
	}
	header, err = r.Peek(headerBytes + int(nameSize))
	if err != nil {
		return "", errInitramfs
	}
	name := path.Base(strings.TrimRight(string(header[headerBytes:]), "\x00"))
	_, err = r.Discard((len(header)+3)&^3 + int(size))
	if err != nil || len(name) > maxName {
		return "", errInitramfs
	}
	return strings.Clone(name), nil
}
