package disk

import (
	"encoding/binary"
	"fmt"
	"math"
)

// Mirror is a Linux RAID 1 over two partitions of the same size. It uses metadata version 1.0, which is stored at the end
// of each partition, so that firmware and bootloaders can read either half as a plain file system.
type Mirror struct {
	Name      string // under /dev/md
	ID        GUID
	Created   int64 // Unix seconds
	Partition int64 // bytes of each half
	// Equal is how many bytes at the start are the same in both halves. The kernel copies the rest.
	Equal int64
}

// Byte offsets in a superblock of version 1 (linux/raid/md_p.h). Sizes and places are in units of 512
// bytes on any disk.
const (
	mdFeatures     = 8
	mdArrayID      = 16
	mdName         = 32
	mdCreated      = 64
	mdLevel        = 72
	mdSize         = 80
	mdDisks        = 92
	mdBitmapOffset = 96
	mdDataOffset   = 128
	mdDataSize     = 136
	mdOwnOffset    = 144
	mdNumber       = 160
	mdMemberID     = 168
	mdUpdated      = 192
	mdEvents       = 200
	mdResyncOffset = 208
	mdChecksum     = 216
	mdRoleCount    = 220
	mdRoles        = 256
)

// Byte offsets in the header of a write-intent bitmap (Linux, drivers/md/md-bitmap.h).
const (
	bitmapArrayID = 8
	bitmapEvents  = 24
	bitmapCleared = 32
	bitmapSize    = 40
	bitmapChunk   = 52
	bitmapDelay   = 56
	bitmapBits    = 256
)

const (
	superblockBytes = 4096
	bitmapBytes     = 128 << 10 // right before the superblock
	// anyHost in a name has every system take the array for its own, whatever its host name.
	anyHost = "any:"
)

// Size is how many bytes the array holds: whole MiB, without the last, which has the metadata.
func (m Mirror) Size() int64 { return max(m.Partition>>20-1, 0) << 20 }

// Metadata returns the bitmap and the superblock of half 0 or 1, and their place in its partition.
func (m Mirror) Metadata(half int) (off int64, data []byte, err error) {
	switch {
	case m.Name == "" || len(anyHost+m.Name) > mdCreated-mdName:
		return 0, nil, fmt.Errorf("invalid array name %q", m.Name)
	case m.Size() == 0:
		return 0, nil, fmt.Errorf("a partition of %d bytes is too small for an array", m.Partition)
	case m.bytesPerBit() > math.MaxUint32:
		return 0, nil, fmt.Errorf("a partition of %d bytes is too large for an array", m.Partition)
	}
	data = make([]byte, bitmapBytes+superblockBytes)
	m.putBitmap(data[:bitmapBytes])
	m.putSuperblock(data[bitmapBytes:], half)
	return md10(m.Partition) - bitmapBytes, data, nil
}

// bytesPerBit is 64 MiB, or more for an array whose bits would not fit.
func (m Mirror) bytesPerBit() int64 {
	const bits = (bitmapBytes - bitmapBits) * 8
	n := int64(64 << 20)
	for (m.Size()+n-1)/n > bits {
		n *= 2
	}
	return n
}

func (m Mirror) putBitmap(b []byte) {
	le, perBit := binary.LittleEndian, m.bytesPerBit()
	copy(b, "bitm\x04\x00\x00\x00")
	copy(b[bitmapArrayID:], m.ID[:])
	le.PutUint64(b[bitmapEvents:], 1)
	le.PutUint64(b[bitmapCleared:], 1)
	le.PutUint64(b[bitmapSize:], uint64(m.Size()/512))
	le.PutUint32(b[bitmapChunk:], uint32(perBit))
	le.PutUint32(b[bitmapDelay:], 5) // seconds
	if m.Equal >= m.Size() {
		return
	}
	for bit := m.Equal / perBit; bit*perBit < m.Size(); bit++ {
		b[bitmapBits+bit/8] |= 1 << (bit % 8)
	}
}

func (m Mirror) putSuperblock(b []byte, half int) {
	const roles, hasBitmap, unused = 128, 1, 0xffff
	le := binary.LittleEndian
	member := MakeGUID(fmt.Sprintf("%s half %d", m.ID, half))
	bitmapAt := int32(-bitmapBytes / 512)
	resyncAt := uint64(math.MaxUint64) // nothing is left to copy
	if m.Equal < m.Size() {
		resyncAt = uint64(m.Equal / 4096 * 8)
	}
	copy(b, mdMagic+"\x01\x00\x00\x00")
	le.PutUint32(b[mdFeatures:], hasBitmap)
	copy(b[mdArrayID:], m.ID[:])
	copy(b[mdName:], anyHost+m.Name)
	le.PutUint64(b[mdCreated:], uint64(m.Created))
	le.PutUint32(b[mdLevel:], 1)
	le.PutUint64(b[mdSize:], uint64(m.Size()/512))
	le.PutUint32(b[mdDisks:], 2)
	le.PutUint32(b[mdBitmapOffset:], uint32(bitmapAt))
	le.PutUint64(b[mdDataSize:], uint64(m.Size()/512))
	le.PutUint64(b[mdOwnOffset:], uint64(md10(m.Partition)/512))
	le.PutUint32(b[mdNumber:], uint32(half))
	copy(b[mdMemberID:], member[:])
	le.PutUint64(b[mdUpdated:], uint64(m.Created))
	le.PutUint64(b[mdEvents:], 1)
	le.PutUint64(b[mdResyncOffset:], resyncAt)
	le.PutUint32(b[mdRoleCount:], roles)
	le.PutUint16(b[mdRoles+2:], 1) // half 0 has role 0
	for i := 2; i < roles; i++ {
		le.PutUint16(b[mdRoles+2*i:], unused)
	}
	var sum uint64
	for at := 0; at < mdRoles+2*roles; at += 4 {
		sum += uint64(le.Uint32(b[at:]))
	}
	le.PutUint32(b[mdChecksum:], uint32(sum)+uint32(sum>>32))
}

// UnusedHalf reports whether the volume is a half of the Mirror with this ID to which no kernel has written.
// A kernel updates the superblock before its first write.
func (v *Volume) UnusedHalf(id GUID) bool {
	le := binary.LittleEndian
	sb, ok := v.mdSuperblock()
	return ok && GUID(sb[mdArrayID:]) == id && le.Uint64(sb[mdEvents:]) == 1 && le.Uint64(sb[mdUpdated:]) == le.Uint64(sb[mdCreated:])
}

// Mirrored returns the contents of a RAID 1 of which the volume is a half, if they begin where the volume
// does. Otherwise it returns nil.
func (v *Volume) Mirrored() *Volume {
	le := binary.LittleEndian
	sb, ok := v.mdSuperblock()
	if !ok || le.Uint32(sb[mdLevel:]) != 1 || le.Uint64(sb[mdDataOffset:]) != 0 || le.Uint64(sb[mdSize:]) > uint64(md10(v.size)/512) {
		return nil
	}
	return Open(v.r, v.base, int64(le.Uint64(sb[mdSize:]))*512)
}
