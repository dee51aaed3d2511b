package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"strings"
)

// Ext reads files of ext2, ext3 and ext4 (Documentation/filesystems/ext4 of Linux).
type Ext struct {
	v         *Volume
	block     int64
	inodeSize int64
	perGroup  uint32
	descSize  int64
	descs     int64 // offset of the group descriptors
}

const (
	extRoot      = 2
	maxExtFolder = 1 << 20
	maxLinks     = 8 // symbolic links that one path may lead through
	maxDepth     = 5 // of a tree of extents
)

var errExt = errors.New("the ext filesystem is corrupt or uses unsupported features")

// Ext reads the superblock.
func (v *Volume) Ext() (*Ext, error) {
	sb := v.at(1024, 1024)
	if sb == nil || binary.LittleEndian.Uint16(sb[56:]) != 0xef53 {
		return nil, errors.New("not an ext filesystem")
	}
	log := binary.LittleEndian.Uint32(sb[24:])
	e := &Ext{v: v, perGroup: binary.LittleEndian.Uint32(sb[40:]), inodeSize: 128, descSize: 32}
	const (
		metaBG = 0x10 // the group descriptors lie in many places
		wide   = 0x80
	)
	features := binary.LittleEndian.Uint32(sb[96:])
	if log > 6 || e.perGroup == 0 || features&metaBG != 0 {
		return nil, errExt
	}
	e.block = 1024 << log
	if binary.LittleEndian.Uint32(sb[76:]) > 0 { // revision with sizes of its own
		e.inodeSize = int64(binary.LittleEndian.Uint16(sb[88:]))
	}
	if features&wide != 0 {
		e.descSize = int64(binary.LittleEndian.Uint16(sb[254:]))
	}
	if e.inodeSize < 128 || e.inodeSize > e.block || e.descSize < 32 || e.descSize > 1024 {
		return nil, errExt
	}
	// The descriptors follow the block that holds the superblock.
	e.descs = (1024/e.block + 1) * e.block
	return e, nil
}

// inode holds the fields of an inode that are needed here.
type inode []byte

func (i inode) kind() uint16  { return binary.LittleEndian.Uint16(i) & 0xf000 }
func (i inode) folder() bool  { return i.kind() == 0x4000 }
func (i inode) regular() bool { return i.kind() == 0x8000 }
func (i inode) symlink() bool { return i.kind() == 0xa000 }
func (i inode) flags() uint32 { return binary.LittleEndian.Uint32(i[32:]) }
func (i inode) size() int64 {
	return int64(binary.LittleEndian.Uint32(i[4:])) | int64(binary.LittleEndian.Uint32(i[108:])&0x7fffffff)<<32
}

// inode finds one by its number.
func (e *Ext) inode(n uint32) (inode, error) {
	if n == 0 {
		return nil, errExt
	}
	group, index := (n-1)/e.perGroup, (n-1)%e.perGroup
	d := e.v.at(e.descs+int64(group)*e.descSize, int(e.descSize))
	if d == nil {
		return nil, e.unread()
	}
	table := int64(binary.LittleEndian.Uint32(d[8:]))
	if e.descSize >= 64 {
		table |= int64(binary.LittleEndian.Uint32(d[40:])) << 32
	}
	if table < 0 || table > e.v.size/e.block {
		return nil, errExt
	}
	b := e.v.at(table*e.block+int64(index)*e.inodeSize, 128)
	if b == nil {
		return nil, e.unread()
	}
	return b, nil
}

// unread returns the reason why a block could not be read.
func (e *Ext) unread() error {
	if err := e.v.Err(); err != nil {
		return err
	}
	return errExt
}

// The flags of an inode that say where its data is.
const extUsesExtents, extInline = 0x80000, 0x10000000

// read returns up to limit bytes of a file or directory. Holes are zeros.
func (e *Ext) read(ino inode, limit int64) ([]byte, error) {
	out := make([]byte, min(ino.size(), limit, e.v.size))
	if ino.symlink() && ino.flags()&(extUsesExtents|extInline) == 0 && ino.size() < 60 {
		copy(out, ino[40:100])
		return out, nil
	}
	return out, e.walk(ino, int64(len(out)), func(from, start, n int64) error {
		b := e.v.at(start, int(n))
		if b == nil {
			return e.unread()
		}
		copy(out[from:], b)
		return nil
	})
}

// extWalk visits the runs of a file's first size bytes: n bytes, from byte from on, lie at start.
type extWalk struct {
	*Ext
	size   int64
	visit  func(from, start, n int64) error
	budget int64 // it bounds a tree that points to the same blocks repeatedly
	next   int64 // the byte that the next block of a block map holds
}

func (e *Ext) walk(ino inode, size int64, visit func(from, start, n int64) error) error {
	w := &extWalk{Ext: e, size: size, visit: visit, budget: 2*size + 8*e.block}
	switch {
	case ino.flags()&extInline != 0: // it lies among the attributes
		return errExt
	case ino.flags()&extUsesExtents != 0:
		return w.extents(ino[40:100], maxDepth)
	}
	for i := range 15 {
		if err := w.mapped(binary.LittleEndian.Uint32(ino[40+4*i:]), max(i-11, 0)); err != nil {
			return err
		}
	}
	return nil
}

// extents visits what lies below a node of an extent tree.
func (w *extWalk) extents(node []byte, depth int) error {
	le := binary.LittleEndian
	level := int(le.Uint16(node[6:]))
	count := int(le.Uint16(node[2:]))
	if le.Uint16(node) != 0xf30a || level > depth || 12+12*count > len(node) {
		return errExt
	}
	for i := range count {
		x := node[12+12*i:][:12]
		from := int64(le.Uint32(x)) * w.block
		if from >= w.size {
			continue
		}
		if level > 0 {
			w.budget -= w.block
			if w.budget < 0 {
				return errExt
			}
			child := w.v.at((int64(le.Uint16(x[8:]))<<32|int64(le.Uint32(x[4:])))*w.block, int(w.block))
			if child == nil {
				return w.unread()
			}
			if err := w.extents(child, level-1); err != nil {
				return err
			}
			continue
		}
		length := int64(le.Uint16(x[4:]))
		if length > 32768 {
			continue // set aside and never written
		}
		n := min(length*w.block, w.size-from)
		w.budget -= n
		if w.budget < 0 {
			return errExt
		}
		if err := w.visit(from, (int64(le.Uint16(x[6:]))<<32|int64(le.Uint32(x[8:])))*w.block, n); err != nil {
			return err
		}
	}
	return nil
}

// mapped visits a block, or the blocks that it lists.
func (w *extWalk) mapped(block uint32, indirect int) error {
	if w.next >= w.size {
		return nil
	}
	if block == 0 { // a hole
		span := w.block
		for range indirect {
			span *= w.block / 4
		}
		w.next += span
		return nil
	}
	if indirect == 0 {
		from := w.next
		w.next += w.block
		return w.visit(from, int64(block)*w.block, min(w.block, w.size-from))
	}
	list := w.v.at(int64(block)*w.block, int(w.block))
	if list == nil {
		return w.unread()
	}
	for ; len(list) >= 4 && w.next < w.size; list = list[4:] {
		if err := w.mapped(binary.LittleEndian.Uint32(list), indirect-1); err != nil {
			return err
		}
	}
	return nil
}

// names lists a directory with the numbers of its inodes.
func (e *Ext) names(dir inode) (list []extName, err error) {
	b, err := e.read(dir, maxExtFolder)
	if err != nil {
		return nil, err
	}
	for len(b) >= 8 {
		n, length := int(binary.LittleEndian.Uint16(b[4:])), int(b[6])
		if n < 8 || n > len(b) || 8+length > n {
			return list, errExt
		}
		if number := binary.LittleEndian.Uint32(b); number != 0 && length > 0 {
			list = append(list, extName{string(b[8 : 8+length]), number})
		}
		b = b[n:]
	}
	return list, nil
}

type extName struct {
	name  string
	inode uint32
}

// find walks a path from the root, through symbolic links.
func (e *Ext) find(path string) (inode, error) {
	todo := strings.Split(path, "/")
	var dirs []inode // from the root to where the walk is
	root, err := e.inode(extRoot)
	if err != nil {
		return nil, err
	}
	at, links := root, 0
	for len(todo) > 0 {
		part := todo[0]
		todo = todo[1:]
		switch part {
		case "", ".":
			continue
		case "..":
			if len(dirs) > 0 {
				at, dirs = dirs[len(dirs)-1], dirs[:len(dirs)-1]
			}
			continue
		}
		if !at.folder() {
			return nil, fmt.Errorf("%s: %w", path, fs.ErrNotExist)
		}
		list, err := e.names(at)
		number := uint32(0)
		for _, n := range list {
			if n.name == part {
				number = n.inode
				break
			}
		}
		if number == 0 {
			if err == nil {
				err = fs.ErrNotExist
			}
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		next, err := e.inode(number)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if !next.symlink() {
			at, dirs = next, append(dirs, at)
			continue
		}
		target, err := e.read(next, 4096)
		if links++; err != nil || links > maxLinks {
			return nil, fmt.Errorf("%s: %w", path, errors.Join(errExt, err))
		}
		if strings.HasPrefix(string(target), "/") {
			at, dirs = root, nil
		}
		todo = append(strings.Split(string(target), "/"), todo...)
	}
	return at, nil
}

// ReadFile reads a regular file by its path from the root, up to limit bytes.
func (e *Ext) ReadFile(path string, limit int64) ([]byte, error) {
	ino, err := e.find(path)
	if err != nil {
		return nil, err
	}
	if !ino.regular() {
		return nil, fmt.Errorf("%s is not a file", path)
	}
	return e.read(ino, limit)
}

// Locate says where the bytes of a regular file lie.
func (e *Ext) Locate(path string) ([]Extent, error) {
	ino, err := e.find(path)
	if err != nil {
		return nil, err
	}
	if !ino.regular() {
		return nil, fmt.Errorf("%s is not a file", path)
	}
	if ino.size() > maxBytes {
		return nil, errExt
	}
	var found Extents
	if err := e.walk(ino, ino.size(), found.Add); err != nil {
		return nil, err
	}
	return found.UpTo(ino.size()), nil
}

// List lists a directory without following the symbolic links in it.
func (e *Ext) List(path string) ([]Entry, error) {
	dir, err := e.find(path)
	if err != nil {
		return nil, err
	}
	if !dir.folder() {
		return nil, fmt.Errorf("%s is not a directory", path)
	}
	names, err := e.names(dir)
	var list []Entry
	for _, n := range names {
		if n.name == "." || n.name == ".." {
			continue
		}
		ino, err := e.inode(n.inode)
		if err != nil {
			return list, err
		}
		list = append(list, Entry{n.name, ino.folder()})
	}
	return list, err
}
