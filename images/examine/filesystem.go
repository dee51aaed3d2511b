package examine

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/images/rootfs"
)

// Filesystem is what the superblock of a partition says. Only ext, xfs, btrfs and FAT have more than kind and label.
type Filesystem struct {
	Kind, Label string
	UUID        string // as blkid prints it
	Bytes, Free int64
}

func (f Filesystem) IsExt() bool { return strings.HasPrefix(f.Kind, "ext") }

// Mountable reports whether it can hold /, /boot or /var of a prepared image.
func (f Filesystem) Mountable() bool { return f.IsExt() || f.Kind == "xfs" || f.Kind == "btrfs" }

func ReadFilesystem(r *io.SectionReader) (Filesystem, error) {
	var f Filesystem
	var err error
	f.Kind, f.Label, err = disk.Identify(r, 0, r.Size())
	if err != nil || !f.Mountable() && f.Kind != "vfat" {
		return f, err
	}
	superblock := int64(0)
	if f.Kind == "btrfs" {
		superblock = 64 << 10
	}
	b, err := ReadAt(r, superblock, 2048)
	if err != nil {
		return f, err
	}
	le, be := binary.LittleEndian, binary.BigEndian
	var block, blocks, free uint64
	switch f.Kind {
	case "xfs": // struct xfs_dsb in Linux, fs/xfs/libxfs/xfs_format.h
		block, blocks, free = uint64(be.Uint32(b[4:])), be.Uint64(b[8:]), be.Uint64(b[144:])
		f.UUID = formatUUID(b[32:48])
	case "btrfs": // struct btrfs_super_block in Linux, include/uapi/linux/btrfs_tree.h
		// What is free within the chunks for metadata is of no use to files, so only what no chunk has counts.
		block, blocks = 1, le.Uint64(b[209:])
		free = blocks - min(le.Uint64(b[217:]), blocks)
		f.UUID = formatUUID(b[32:48])
	case "vfat": // Microsoft's FAT specification, section 3
		block, blocks = uint64(le.Uint16(b[11:])), uint64(le.Uint16(b[19:]))
		if blocks == 0 {
			blocks = uint64(le.Uint32(b[32:]))
		}
		serial := b[39:]
		if le.Uint16(b[22:]) == 0 { // FAT32
			serial = b[67:]
		}
		f.UUID = fmt.Sprintf("%04X-%04X", le.Uint16(serial[2:]), le.Uint16(serial))
	default: // Linux, Documentation/filesystems/ext4/super.rst
		s := b[1024:]
		block, blocks, free = 1024<<min(le.Uint32(s[0x18:]), 16), uint64(le.Uint32(s[0x4:])), uint64(le.Uint32(s[0xc:]))
		const has64Bits = 0x80
		if le.Uint32(s[0x60:])&has64Bits != 0 {
			blocks |= uint64(le.Uint32(s[0x150:])) << 32
			free |= uint64(le.Uint32(s[0x158:])) << 32
		}
		f.UUID = formatUUID(s[0x68:0x78])
	}
	if block == 0 || blocks == 0 || blocks > uint64(r.Size())/block {
		return f, fmt.Errorf("the %s filesystem does not fit in its partition", f.Kind)
	}
	f.Bytes, f.Free = int64(blocks*block), int64(min(free, blocks)*block)
	return f, nil
}

func formatUUID(b []byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// Tree is the files of a file system that is not mounted.
type Tree interface {
	ReadFile(path string, limit int64) ([]byte, error)
	List(path string) ([]disk.Entry, error)
}

// openTree opens an ext, xfs or FAT file system.
func openTree(kind string, r *io.SectionReader) (Tree, error) {
	switch kind {
	case "xfs":
		return rootfs.XFS(r)
	case "vfat":
		return disk.Open(r, 0, r.Size()).FAT()
	}
	return disk.Open(r, 0, r.Size()).Ext()
}

// Text returns a small file, or nothing if it cannot be read.
func Text(t Tree, path string) string {
	b, _ := t.ReadFile(path, 4<<20)
	return string(b)
}

func HasFile(t Tree, path string) bool {
	_, err := t.ReadFile(path, 1)
	return err == nil
}

// Names lists a folder. One that cannot be read is empty.
func Names(t Tree, dir string) (all []string) {
	list, _ := t.List(dir)
	for _, e := range list {
		all = append(all, e.Name)
	}
	return all
}

// setting returns the last value of key in a file of KEY=value lines.
func setting(file, key string) (value string) {
	for line := range strings.Lines(file) {
		v, ok := strings.CutPrefix(line, key+"=")
		if ok {
			value = strings.Trim(strings.TrimSpace(v), `"'`)
		}
	}
	return value
}

// openBtrfs returns the subvolume that holds a system, or else the default one, and the top of all.
func openBtrfs(r io.ReaderAt) (files, top Tree, err error) {
	all, err := rootfs.Btrfs(r)
	if err != nil {
		return nil, nil, err
	}
	at := slices.IndexFunc(all, func(subvolume *rootfs.FS) bool { return osRelease(subvolume) != "" })
	return all[max(at, 0)], all[len(all)-1], nil
}

// ReadAt returns n bytes, all of them or an error.
func ReadAt(r io.ReaderAt, off int64, n int) ([]byte, error) {
	b := make([]byte, n)
	_, err := io.ReadFull(io.NewSectionReader(r, off, int64(n)), b)
	if err != nil {
		return nil, fmt.Errorf("read the image at byte %d: %w", off, err)
	}
	return b, nil
}
