package rootfs

import (
	"encoding/binary"
	"io"
	"slices"

	"github.com/lpmos/lpmos/agent/disk"
)

var be = binary.BigEndian

// xfs reads versions 4 and 5 ("XFS Algorithms & Data Structures").
type xfs struct {
	r           io.ReaderAt
	block       uint64
	dirBlock    uint64
	inodeSize   uint64
	groupBlocks uint64
	groupBits   uint8 // of the number of a block within its allocation group
	inodeBits   uint8 // of the number of an inode within its block
	v5          bool  // its blocks have longer headers
	typeBytes   int   // that follow the name in a directory entry
}

// How an inode holds its data.
const (
	xfsLocal   = 1
	xfsExtents = 2
	xfsTree    = 3
)

// XFS opens an xfs file system.
func XFS(r io.ReaderAt) (*FS, error) {
	sb, err := readAt(r, 0, 512)
	if err != nil {
		return nil, err
	}
	x := &xfs{r: r, block: uint64(be.Uint32(sb[4:])), groupBlocks: uint64(be.Uint32(sb[84:])),
		inodeSize: uint64(be.Uint16(sb[104:])), inodeBits: sb[123], groupBits: sb[124], v5: sb[101]&0xf == 5}
	x.dirBlock = x.block << min(sb[192], 16)
	if string(sb[:4]) != "XFSB" || x.block < 512 || x.dirBlock > 64<<10 || x.inodeSize < 256 {
		return nil, ErrDamaged
	}
	const hasFileTypes = 0x200
	if x.v5 || be.Uint32(sb[200:])&hasFileTypes != 0 {
		x.typeBytes = 1
	}
	return &FS{format: x, root: ref{inode: be.Uint64(sb[56:])}}, nil
}

// offset is the byte at which a block lies. Its number has that of its allocation group in the high bits.
func (x *xfs) offset(block uint64) uint64 {
	group, within := block>>x.groupBits, block&(1<<x.groupBits-1)
	return (group*x.groupBlocks + within) * x.block
}

type xfsInode struct {
	kind    uint16
	layout  byte
	size    uint64
	extents uint64
	fork    []byte // the data, or where it is
}

func (x *xfs) inode(file ref) (xfsInode, error) {
	index := file.inode & (1<<x.inodeBits - 1)
	b, err := readAt(x.r, x.offset(file.inode>>x.inodeBits)+index*x.inodeSize, x.inodeSize)
	if err != nil {
		return xfsInode{}, err
	}
	if string(b[:2]) != "IN" {
		return xfsInode{}, ErrDamaged
	}
	ino := xfsInode{kind: be.Uint16(b[2:]) & kindMask, layout: b[5], size: be.Uint64(b[56:]), extents: uint64(be.Uint32(b[76:])), fork: b[100:]}
	if b[4] >= 3 {
		ino.fork = b[176:]
		const wideCounts = 0x10
		if be.Uint64(b[120:])&wideCounts != 0 {
			ino.extents = be.Uint64(b[24:])
		}
	}
	if attributes := int(b[82]) * 8; attributes > 0 {
		ino.fork = ino.fork[:min(attributes, len(ino.fork))]
	}
	return ino, nil
}

func (x *xfs) kind(file ref) (uint16, error) {
	ino, err := x.inode(file)
	return ino.kind, err
}

func (x *xfs) contents(file ref, limit uint64) ([]byte, error) {
	ino, err := x.inode(file)
	if err != nil {
		return nil, err
	}
	header := uint64(0)
	if x.v5 && ino.kind == kindLink && ino.layout != xfsLocal {
		header = 56
	}
	b, err := x.data(ino, header+min(ino.size, limit))
	if err != nil {
		return nil, err
	}
	return b[header:], nil
}

// data returns the first n bytes of an inode's data. Holes are zeros.
func (x *xfs) data(ino xfsInode, n uint64) ([]byte, error) {
	out := make([]byte, n)
	if ino.layout == xfsLocal {
		if copy(out, ino.fork) < len(out) {
			return nil, ErrDamaged
		}
		return out, nil
	}
	return out, x.walk(ino, xfsWalk{n, func(from, start, n uint64) error {
		b, err := readAt(x.r, start, n)
		copy(out[from:], b)
		return err
	}})
}

func (x *xfs) locate(file ref) ([]disk.Extent, error) {
	ino, err := x.inode(file)
	if err != nil {
		return nil, err
	}
	if ino.size > maxFile {
		return nil, ErrDamaged
	}
	var found disk.Extents
	err = x.walk(ino, xfsWalk{ino.size, func(from, start, n uint64) error { return found.Add(int64(from), int64(start), int64(n)) }})
	return found.UpTo(int64(ino.size)), err
}

// xfsWalk visits the runs of a file's first size bytes: n bytes, from byte from on, lie at start.
type xfsWalk struct {
	size  uint64
	visit func(from, start, n uint64) error
}

func (x *xfs) walk(ino xfsInode, w xfsWalk) error {
	switch ino.layout {
	case xfsExtents:
		return x.runs(w, ino.fork, ino.extents)
	case xfsTree:
		return x.descend(w, ino.fork[4:], uint64(be.Uint16(ino.fork[2:])), maxDepth)
	}
	return ErrDamaged
}

// runs visits a list of extents.
func (x *xfs) runs(w xfsWalk, list []byte, count uint64) error {
	if count > uint64(len(list)/16) {
		return ErrDamaged
	}
	for record := range slices.Chunk(list[:count*16], 16) {
		// One bit for "never written", 54 for the place in the file, 52 for the block, 21 for the length.
		high, low := be.Uint64(record), be.Uint64(record[8:])
		place, block, length := high<<1>>10, high&0x1ff<<43|low>>21, low&(1<<21-1)
		from := place * x.block
		if high>>63 != 0 || from >= w.size {
			continue
		}
		if err := w.visit(from, x.offset(block), min(length*x.block, w.size-from)); err != nil {
			return err
		}
	}
	return nil
}

// descend visits what lies below an inner node of a tree of extents. The first half of the node has keys, the
// second the blocks of its children.
func (x *xfs) descend(w xfsWalk, node []byte, count uint64, depth int) error {
	room := uint64(len(node) / 16)
	if count > room || depth == 0 {
		return ErrDamaged
	}
	header := 24
	if x.v5 {
		header = 72
	}
	for i := range count {
		child, err := readAt(x.r, x.offset(be.Uint64(node[8*(room+i):])), x.block)
		if err != nil {
			return err
		}
		level, records := be.Uint16(child[4:]), uint64(be.Uint16(child[6:]))
		switch {
		case string(child[:3]) != "BMA":
			err = ErrDamaged
		case level == 0:
			err = x.runs(w, child[header:], records)
		default:
			err = x.descend(w, child[header:], records, depth-1)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (x *xfs) entries(folder ref) ([]entry, error) {
	ino, err := x.inode(folder)
	if err != nil {
		return nil, err
	}
	if ino.kind != kindFolder || ino.size > maxFolder {
		return nil, ErrDamaged
	}
	b, err := x.data(ino, ino.size) // the index of a large directory lies beyond its size
	if err != nil {
		return nil, err
	}
	if ino.layout == xfsLocal {
		return x.shortEntries(b)
	}
	var list []entry
	for block := range slices.Chunk(b, int(x.dirBlock)) {
		found, err := x.blockEntries(block)
		if err != nil {
			return nil, err
		}
		list = append(list, found...)
	}
	return list, nil
}

// shortEntries reads a directory that fits into its inode.
func (x *xfs) shortEntries(b []byte) (list []entry, err error) {
	if len(b) < 6 {
		return nil, ErrDamaged
	}
	count, width := int(b[0]), 4
	if b[1] > 0 {
		width = 8
	}
	b = b[min(2+width, len(b)):] // after the parent
	for range count {
		if len(b) == 0 {
			return nil, ErrDamaged
		}
		nameEnd := 3 + int(b[0])
		end := nameEnd + x.typeBytes + width
		if end > len(b) {
			return nil, ErrDamaged
		}
		var number [8]byte
		copy(number[8-width:], b[end-width:end])
		list = append(list, entry{string(b[3:nameEnd]), ref{inode: be.Uint64(number[:])}})
		b = b[end:]
	}
	return list, nil
}

// blockEntries reads one block of a directory.
func (x *xfs) blockEntries(b []byte) (list []entry, err error) {
	header := uint64(16)
	if x.v5 {
		header = 64
	}
	end := uint64(len(b))
	if end != x.dirBlock {
		return nil, ErrDamaged
	}
	switch string(b[:4]) {
	case "\x00\x00\x00\x00": // it was freed
		return nil, nil
	case "XD2D", "XDD3":
	case "XD2B", "XDB3": // the only block, which ends in the index
		index := 8 + 8*uint64(be.Uint32(b[end-8:]))
		if index > end-header {
			return nil, ErrDamaged
		}
		end -= index
	default:
		return nil, ErrDamaged
	}
	for b = b[header:end]; len(b) >= 16; {
		free := be.Uint16(b) == 0xffff
		length := (9 + int(b[8]) + x.typeBytes + 2 + 7) &^ 7
		if free {
			length = int(be.Uint16(b[2:]))
		}
		if length < 8 || length > len(b) {
			return nil, ErrDamaged
		}
		if !free {
			name := string(b[9:][:b[8]])
			if name != "." && name != ".." {
				list = append(list, entry{name, ref{inode: be.Uint64(b)}})
			}
		}
		b = b[length:]
	}
	return list, nil
}
