package diskfile

import (
	"encoding/binary"
	"math/bits"
	"strconv"
	"strings"
)

// qcow2 is a disk as docs/interop/qcow2.txt of QEMU describes it.
type qcow2 struct {
	file     file
	bits     uint  // of an offset within a cluster
	size     int64 // of the disk
	l1       int64 // where the first table is
	extended bool  // L2 entries have 16 bytes and describe 32 subclusters each
	zeroFlag bool  // bit 0 of an entry means zeros: from version 3 on
	inflate  func(packed, block []byte) error
}

// Bits of incompatible_features.
const (
	qcow2Dirty       = 1 << 0 // reference counts may be wrong, which only matters for writing
	qcow2Corrupt     = 1 << 1
	qcow2DataFile    = 1 << 2
	qcow2Compression = 1 << 3
	qcow2ExtendedL2  = 1 << 4
	qcow2Known       = qcow2Dirty | qcow2Corrupt | qcow2DataFile | qcow2Compression | qcow2ExtendedL2
)

const qcow2Offset = 1<<56 - 1<<9 // the bits of an entry that are a file offset

func openQcow2(f file) (layout, int64, error) {
	h, err := f.part(0, 112)
	if err != nil {
		return nil, 0, err
	}
	if len(h) < 72 {
		return nil, 0, refuse("a qcow2 image with a truncated header")
	}
	be := binary.BigEndian
	version := be.Uint32(h[4:])
	q := &qcow2{file: f, bits: uint(be.Uint32(h[20:])), l1: int64(be.Uint64(h[40:])), inflate: undeflate}
	var features uint64
	compression := byte(0)
	switch version {
	case 2:
	case 3:
		if len(h) < 104 {
			return nil, 0, refuse("a qcow2 image with a truncated header")
		}
		features, q.zeroFlag = be.Uint64(h[72:]), true
		if be.Uint32(h[100:]) > 104 && len(h) > 104 {
			compression = h[104]
		}
	default:
		return nil, 0, refuse("a qcow version %d image, but only versions 2 and 3 are supported; convert it: qemu-img convert -O qcow2 IN OUT", version)
	}
	if err := qcow2Complete(f, h, features); err != nil {
		return nil, 0, err
	}
	if q.extended = features&qcow2ExtendedL2 != 0; q.extended {
		q.zeroFlag = false
	}
	switch compression {
	case 0:
	case 1:
		q.inflate = unzstd
	default:
		return nil, 0, refuse("a qcow2 image with an unsupported compression type (%d); convert it: qemu-img convert -O qcow2 IN OUT", compression)
	}
	size := be.Uint64(h[24:])
	if q.bits < 9 || q.bits > 21 || size > 1<<56 {
		return nil, 0, refuse("a damaged qcow2 image: invalid header (cluster size 2^%d, disk size %d)", q.bits, size)
	}
	q.size = int64(size)
	perTable := q.entries() << q.bits
	if need, have := (q.size+perTable-1)/perTable, int64(be.Uint32(h[36:])); have < need {
		return nil, 0, refuse("a damaged qcow2 image: its L1 table has %d entries, but the disk requires %d", have, need)
	}
	return q, q.size, nil
}

// qcow2Complete refuses what needs another file or a key.
func qcow2Complete(f file, h []byte, features uint64) error {
	be := binary.BigEndian
	switch {
	case features&^qcow2Known != 0:
		return refuse("a qcow2 image with unsupported features (bit %d); convert it: qemu-img convert -O qcow2 IN OUT", bits.TrailingZeros64(features&^qcow2Known))
	case features&qcow2Corrupt != 0:
		return refuse("a qcow2 image that QEMU has marked as corrupt; repair it first: qemu-img check -r all FILE")
	case be.Uint32(h[32:]) != 0:
		return refuse("an encrypted qcow2 image; decrypt it first with qemu-img convert and its key")
	case features&qcow2DataFile != 0:
		return refuse("a qcow2 image with an external data file; merge them: qemu-img convert -O qcow2 IN OUT")
	case be.Uint64(h[8:]) != 0:
		name, err := f.part(int64(be.Uint64(h[8:])), int64(min(be.Uint32(h[16:]), 1023)))
		if err != nil {
			return err
		}
		return refuse("a qcow2 overlay that depends on the backing file %s; merge them: qemu-img convert -O qcow2 IN OUT", strconv.QuoteToGraphic(strings.ToValidUTF8(string(name), "?")))
	}
	return nil
}

// entries is the number of clusters that one L2 table covers.
func (q *qcow2) entries() int64 {
	if q.extended {
		return 1 << q.bits / 16
	}
	return 1 << q.bits / 8
}

// entry reads one of the tables' entries.
func (q *qcow2) entry(at int64) (uint64, error) {
	var b [8]byte
	err := q.file.read(b[:], at)
	return binary.BigEndian.Uint64(b[:]), err
}

func (q *qcow2) find(off int64) (extent, error) {
	cluster, within := off>>q.bits, off&(1<<q.bits-1)
	first, err := q.entry(q.l1 + cluster/q.entries()*8)
	if err != nil {
		return extent{}, err
	}
	table, index := int64(first&qcow2Offset), cluster%q.entries()
	if table == 0 {
		return hole((q.entries()-index)<<q.bits - within), nil
	}
	width := int64(8)
	if q.extended {
		width = 16
	}
	entry, err := q.entry(table + index*width)
	if err != nil {
		return extent{}, err
	}
	rest := 1<<q.bits - within
	const packed = 1 << 62
	switch at := int64(entry & qcow2Offset); {
	case entry&packed != 0:
		return q.packed(entry&(packed-1), within, rest)
	case at == 0, q.zeroFlag && entry&1 != 0:
		return hole(rest), nil
	case q.extended:
		parts, err := q.entry(table + index*width + 8)
		if err != nil {
			return extent{}, err
		}
		return q.part(at, within, uint32(parts)), nil
	default:
		return extent{length: rest, at: at + within}, nil
	}
}

// part finds the rest of a subcluster in a partly allocated cluster.
func (q *qcow2) part(at, within int64, there uint32) extent {
	partBits := q.bits - 5
	rest := 1<<partBits - within&(1<<partBits-1)
	if there&(1<<(within>>partBits)) == 0 {
		return hole(rest)
	}
	return extent{length: rest, at: at + within}
}

// packed finds a compressed cluster ("Compressed Clusters Descriptor").
func (q *qcow2) packed(descriptor uint64, within, rest int64) (extent, error) {
	x := 62 - (q.bits - 8)
	at := int64(descriptor & (1<<x - 1))
	size := int64(descriptor>>x+1)*512 - at&511
	if at == 0 {
		return extent{}, refuse("a damaged qcow2 image: a compressed cluster overlaps its header")
	}
	return extent{length: rest, at: at, block: 1 << q.bits, skip: within, unpack: func(block []byte) error {
		data, err := q.file.part(at, size) // the file may end within the last sector
		if err != nil {
			return err
		}
		if err := q.inflate(data, block); err != nil {
			return refuse("a damaged qcow2 image: invalid compressed cluster at byte %d: %v", at, err)
		}
		return nil
	}}, nil
}
