package lease

import (
	"hash/crc32"

	bolt "go.etcd.io/bbolt"
)

// stamp describes the lease file as a whole, and is stored with every write. Checksums of single records cannot show
// that a record is missing or outdated. The stamp is the bucket's sequence number, because releases up to 0.5.0 refuse
// any other bucket or key. They leave the stamp as it is when they write.
type stamp struct {
	write       uint16 // the low bits of the transaction's ID
	generation  uint8  // changes whenever the file is replaced
	holdMinutes uint8  // what is left of the hold, see hold.go
	sum         uint32 // of the recordSum of all records
}

func (s stamp) encode() uint64 {
	head := uint32(s.write)<<16 | uint32(s.generation)<<8 | uint32(s.holdMinutes)
	return uint64(head)<<32 | uint64(s.sum^head) // so the sum covers the other fields too
}

func stampOf(b *bolt.Bucket) stamp {
	head := uint32(b.Sequence() >> 32)
	return stamp{write: uint16(head >> 16), generation: uint8(head >> 8), holdMinutes: uint8(head), sum: uint32(b.Sequence()) ^ head}
}

// describes reports whether the stamp was made by the given transaction. The zero stamp is that of an older release.
func (s stamp) describes(txID int) bool { return s != stamp{} && s.write == uint16(txID) }

// recordSum is 0 for a record that does not exist.
func recordSum(key, value []byte) uint32 {
	if value == nil {
		return 0
	}
	table := crc32.MakeTable(crc32.Castagnoli)
	return crc32.Update(crc32.Checksum(key, table), table, value)
}

func sumOf(b *bolt.Bucket) (sum uint32) {
	c := b.Cursor()
	for key, value := c.First(); key != nil; key, value = c.Next() {
		sum += recordSum(key, value)
	}
	return sum
}

// stampedBucket changes the leases in a write transaction, and keeps their stamp up to date.
type stampedBucket struct {
	*bolt.Bucket
	stamp stamp
}

func beginStamp(b *bolt.Bucket) *stampedBucket {
	s := stampOf(b)
	if !s.describes(b.Tx().ID() - 1) {
		s.sum = sumOf(b)
	}
	s.write = uint16(b.Tx().ID())
	return &stampedBucket{Bucket: b, stamp: s}
}

func (b *stampedBucket) put(mac string, value []byte) error {
	key := []byte(mac)
	b.stamp.sum += recordSum(key, value) - recordSum(key, b.Get(key))
	return b.Put(key, value)
}

func (b *stampedBucket) delete(mac string) error {
	key := []byte(mac)
	b.stamp.sum -= recordSum(key, b.Get(key))
	return b.Delete(key)
}

func (b *stampedBucket) finish() error { return b.SetSequence(b.stamp.encode()) }
