package rootfs

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/lpmos/lpmos/agent/disk"
)

var le = binary.LittleEndian

// btrfs reads a file system on one device (btrfs.readthedocs.io, "On-disk Format"). It has its
// trees in btrfs_tree.go.
type btrfs struct {
	r        io.ReaderAt
	nodeSize uint64
	chunks   []btrfsChunk
	roots    uint64            // address of the tree of trees
	trees    map[uint64]uint64 // addresses of the subvolumes that were looked up
}

// The types of items, and the objects that have fixed numbers.
const (
	itemInode    = 1
	itemDirName  = 84
	itemDirIndex = 96
	itemExtent   = 108
	itemRoot     = 132
	itemChunk    = 228

	topSubvolume = 5
	rootsFolder  = 6
	firstObject  = 256 // the root of each subvolume, and the owner of all chunks
)

// maxSubvolumes is how many subvolumes are offered as roots.
const maxSubvolumes = 16

// Btrfs opens the subvolumes of a btrfs file system that may be a system's root: the default one, as
// in openSUSE, and then those at the top, as Fedora's "root".
func Btrfs(r io.ReaderAt) ([]*FS, error) {
	sb, err := readAt(r, 64<<10, 4096)
	if err != nil {
		return nil, err
	}
	b := &btrfs{r: r, nodeSize: uint64(le.Uint32(sb[148:])), roots: le.Uint64(sb[80:]), trees: map[uint64]uint64{}}
	if string(sb[64:72]) != "_BHRfS_M" || b.nodeSize < 4096 || b.nodeSize > 64<<10 {
		return nil, ErrDamaged
	}
	if err := b.readChunks(sb); err != nil {
		return nil, err
	}
	preferred, err := b.names(b.roots, ref{inode: rootsFolder}, itemDirName)
	if err != nil {
		return nil, err
	}
	top := ref{topSubvolume, firstObject}
	atTop, err := b.entries(top)
	if err != nil {
		return nil, err
	}
	var list []*FS
	for _, e := range append(preferred, atTop...) {
		if e.ref.inode == firstObject && len(list) < maxSubvolumes {
			list = append(list, &FS{format: b, root: e.ref})
		}
	}
	return append(list, &FS{format: b, root: top}), nil
}

// tree returns the address of a subvolume's tree.
func (b *btrfs) tree(id uint64) (uint64, error) {
	if address, known := b.trees[id]; known {
		return address, nil
	}
	item, err := b.item(b.roots, group{id, itemRoot}, 184)
	if err != nil {
		return 0, err
	}
	b.trees[id] = le.Uint64(item[176:])
	return b.trees[id], nil
}

func (b *btrfs) inode(file ref) (kind uint16, size uint64, err error) {
	tree, err := b.tree(file.tree)
	if err != nil {
		return 0, 0, err
	}
	item, err := b.item(tree, group{file.inode, itemInode}, 56)
	if err != nil {
		return 0, 0, err
	}
	return le.Uint16(item[52:]) & kindMask, le.Uint64(item[16:]), nil
}

func (b *btrfs) kind(file ref) (uint16, error) {
	if file.inode == firstObject { // also where a snapshot names a subvolume that is gone
		return kindFolder, nil
	}
	kind, _, err := b.inode(file)
	return kind, err
}

func (b *btrfs) entries(folder ref) ([]entry, error) {
	tree, err := b.tree(folder.tree)
	if err != nil {
		return nil, err
	}
	return b.names(tree, folder, itemDirIndex)
}

// names reads the items of a directory.
func (b *btrfs) names(tree uint64, folder ref, itemType byte) (list []entry, err error) {
	total := 0
	err = b.walk(tree, group{folder.inode, itemType}, maxDepth, func(_ uint64, item []byte) error {
		total += len(item)
		if len(item) < 30 || total > maxFolder {
			return ErrDamaged
		}
		end := 30 + int(le.Uint16(item[27:]))
		if end > len(item) {
			return ErrDamaged
		}
		target := ref{folder.tree, le.Uint64(item)}
		if item[8] == itemRoot {
			target = ref{le.Uint64(item), firstObject}
		}
		list = append(list, entry{string(item[30:end]), target})
		return nil
	})
	return list, err
}

func (b *btrfs) contents(file ref, limit uint64) ([]byte, error) {
	_, size, err := b.inode(file)
	if err != nil {
		return nil, err
	}
	out := make([]byte, min(size, limit))
	filled := uint64(0)
	err = b.walk(b.trees[file.tree], group{file.inode, itemExtent}, maxDepth, func(from uint64, item []byte) error {
		if from >= uint64(len(out)) {
			return nil
		}
		if from < filled { // extents that overlap could be unpacked without end
			return ErrDamaged
		}
		data, err := b.extent(item, uint64(len(out))-from)
		filled = from + uint64(max(copy(out[from:], data), 1))
		return err
	})
	return out, err
}

func (b *btrfs) locate(file ref) ([]disk.Extent, error) {
	_, size, err := b.inode(file)
	if err != nil {
		return nil, err
	}
	if size > maxFile {
		return nil, ErrDamaged
	}
	var found disk.Extents
	err = b.walk(b.trees[file.tree], group{file.inode, itemExtent}, maxDepth, func(from uint64, item []byte) error {
		switch {
		case from >= size:
			return nil
		case len(item) < 21:
			return ErrDamaged
		case item[16] != 0:
			return errors.New("the file is compressed by btrfs")
		case item[20] == extentInline:
			return errors.New("the file is stored inline in btrfs metadata")
		case len(item) < 53:
			return ErrDamaged
		}
		address, skip, length := le.Uint64(item[21:]), le.Uint64(item[37:]), min(le.Uint64(item[45:]), size-from)
		if item[20] != extentRegular || address == 0 {
			return nil
		}
		start, room := b.place(address + skip)
		if length > room {
			return ErrDamaged
		}
		return found.Add(int64(from), int64(start), int64(length))
	})
	return found.UpTo(int64(size)), err
}

// How a piece of a file is kept. A third kind is set aside and never written.
const extentInline, extentRegular = 0, 1

// maxPacked is the size of a compressed extent at most, packed or not.
const maxPacked = 128 << 10

// extent returns up to limit bytes of one piece of a file; none for a hole.
func (b *btrfs) extent(item []byte, limit uint64) ([]byte, error) {
	if len(item) < 21 {
		return nil, ErrDamaged
	}
	compression, layout := item[16], item[20]
	switch {
	case layout == extentInline && compression == 0:
		return item[21:], nil
	case layout == extentInline:
		return unpack(compression, item[21:], min(le.Uint64(item[8:]), limit))
	case len(item) < 53:
		return nil, ErrDamaged
	}
	address, stored, skip, length := le.Uint64(item[21:]), le.Uint64(item[29:]), le.Uint64(item[37:]), min(le.Uint64(item[45:]), limit)
	switch {
	case layout != extentRegular || address == 0:
		return nil, nil
	case compression == 0:
		return b.read(address+skip, length)
	case stored > maxPacked || skip > maxPacked:
		return nil, ErrDamaged
	}
	packed, err := b.read(address, stored)
	if err != nil {
		return nil, err
	}
	data, err := unpack(compression, packed, skip+length)
	if err != nil {
		return nil, err
	}
	return data[skip:], nil
}

// unpack returns the first n bytes of a compressed extent.
func unpack(compression byte, packed []byte, n uint64) ([]byte, error) {
	const withZlib, withZstd = 1, 3
	if n > maxPacked {
		return nil, ErrDamaged
	}
	var r io.Reader
	switch compression {
	case withZlib:
		z, err := zlib.NewReader(bytes.NewReader(packed))
		if err != nil {
			return nil, ErrDamaged
		}
		r = z
	case withZstd:
		z, err := zstd.NewReader(bytes.NewReader(packed), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(8<<20))
		if err != nil {
			return nil, err
		}
		defer z.Close()
		r = z
	default:
		return nil, errors.New("unsupported btrfs compression (not zlib or zstd)")
	}
	out := make([]byte, n)
	if _, err := io.ReadFull(r, out); err != nil {
		return nil, ErrDamaged
	}
	return out, nil
}
