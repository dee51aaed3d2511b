package rootfs

import (
	"cmp"
	"slices"
)

// btrfsChunk says where a range of the file system's addresses lies on the device.
type btrfsChunk struct{ address, length, offset uint64 }

const (
	keyBytes    = 17
	headerBytes = 101 // of a node
	maxChunks   = 4096
)

// readChunks learns where addresses lie. The superblock has the chunks that hold the tree of all the others.
func (b *btrfs) readChunks(sb []byte) error {
	list := sb[811:][:min(le.Uint32(sb[160:]), 2048)]
	for len(list) > keyBytes {
		item := list[keyBytes:]
		if err := b.addChunk(le.Uint64(list[9:]), item); err != nil {
			return err
		}
		list = item[min(48+32*int(le.Uint16(item[44:])), len(item)):]
	}
	return b.walk(le.Uint64(sb[88:]), group{firstObject, itemChunk}, maxDepth, b.addChunk)
}

func (b *btrfs) addChunk(address uint64, item []byte) error {
	const striped = 0x8 | 0x40 | 0x80 | 0x100 // RAID 0, 10, 5 and 6
	if len(item) < 80 || le.Uint64(item[24:])&striped != 0 || len(b.chunks) == maxChunks {
		return ErrDamaged
	}
	b.chunks = append(b.chunks, btrfsChunk{address: address, length: le.Uint64(item), offset: le.Uint64(item[56:])})
	return nil
}

// place returns the byte of the device that has an address, and how many more its chunk has; 0 if there is none.
func (b *btrfs) place(address uint64) (offset, room uint64) {
	for _, c := range b.chunks {
		if address >= c.address && address-c.address < c.length {
			return c.offset + address - c.address, c.length - (address - c.address)
		}
	}
	return 0, 0
}

func (b *btrfs) read(address, n uint64) ([]byte, error) {
	offset, room := b.place(address)
	if room == 0 {
		return nil, ErrDamaged
	}
	return readAt(b.r, offset, n)
}

// group is the first two parts of a key. The items that share them differ in the third, an offset.
type group struct {
	object   uint64
	itemType byte
}

// compareKey says whether a key sorts before (-1), within or after (1) the group.
func compareKey(key []byte, g group) int {
	return cmp.Or(cmp.Compare(le.Uint64(key), g.object), cmp.Compare(key[8], g.itemType))
}

// walk visits the items of a group below a node, in order.
func (b *btrfs) walk(address uint64, g group, depth int, visit func(offset uint64, item []byte) error) error {
	node, err := b.read(address, b.nodeSize)
	if err != nil {
		return err
	}
	count, leaf, body := uint64(le.Uint32(node[96:])), node[100] == 0, node[headerBytes:]
	width := uint64(keyBytes + 16)
	if leaf {
		width = keyBytes + 8
	}
	if le.Uint64(node[48:]) != address || depth == 0 || count*width > uint64(len(body)) {
		return ErrDamaged
	}
	slots := slices.Collect(slices.Chunk(body[:count*width], int(width)))
	for i, slot := range slots {
		place := compareKey(slot, g)
		switch {
		case place > 0:
			return nil
		case leaf && place == 0:
			from, size := uint64(le.Uint32(slot[keyBytes:])), uint64(le.Uint32(slot[keyBytes+4:]))
			if from+size > uint64(len(body)) {
				return ErrDamaged
			}
			err = visit(le.Uint64(slot[9:]), body[from:from+size])
		case leaf:
		case i+1 == len(slots) || compareKey(slots[i+1], g) >= 0: // a child has the keys up to the next one's
			err = b.walk(le.Uint64(slot[keyBytes:]), g, depth-1, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// item returns the last item of a group, which must have at least this many bytes.
func (b *btrfs) item(tree uint64, g group, atLeast int) (found []byte, err error) {
	err = b.walk(tree, g, maxDepth, func(_ uint64, item []byte) error {
		found = item
		return nil
	})
	if err == nil && len(found) < atLeast {
		return nil, ErrDamaged
	}
	return found, err
}
