package diskfile

import (
	"encoding/binary"
	"fmt"
	"io"
)

const (
	writeBits = 20
	// ClusterBytes is the cluster size of the files that WriteQcow2 writes.
	ClusterBytes = 1 << writeBits
	// MaxWriteBytes is the largest disk that WriteQcow2 accepts: the 128 GiB that one L2 table covers.
	MaxWriteBytes = ClusterBytes / 8 * ClusterBytes
)

// The file offsets of the tables, which follow the header and take one cluster each, and of the data.
const (
	l1At = (iota + 1) * ClusterBytes
	l2At
	refcountTableAt
	refcountBlockAt
	dataAt
)

// Qcow2Bytes returns how much WriteQcow2 writes for a number of clusters.
func Qcow2Bytes(clusters int) int64 { return dataAt + int64(clusters)*ClusterBytes }

// WriteQcow2 streams a raw disk as a qcow2 (version 2). It reads only the clusters that start at the given offsets,
// which must be distinct multiples of ClusterBytes within the disk. The rest of the disk becomes zeros.
func WriteQcow2(w io.Writer, disk io.ReaderAt, size int64, clusters []int64) error {
	if size > MaxWriteBytes {
		return fmt.Errorf("cannot write a qcow2 for a disk of %d bytes: the limit is %d", size, int64(MaxWriteBytes))
	}
	const copied = 1 << 63 // the flag of an entry whose cluster has exactly one reference
	be := binary.BigEndian
	tables := make([]byte, dataAt)
	copy(tables, "QFI\xfb")
	be.PutUint32(tables[4:], 2) // version
	be.PutUint32(tables[20:], writeBits)
	be.PutUint64(tables[24:], uint64(size))
	be.PutUint32(tables[36:], 1) // entries in the L1 table
	be.PutUint64(tables[40:], l1At)
	be.PutUint64(tables[48:], refcountTableAt)
	be.PutUint32(tables[56:], 1) // clusters in the refcount table
	be.PutUint64(tables[l1At:], l2At|copied)
	be.PutUint64(tables[refcountTableAt:], refcountBlockAt)
	for i := range dataAt/ClusterBytes + len(clusters) {
		be.PutUint16(tables[refcountBlockAt+2*i:], 1)
	}
	for i, off := range clusters {
		be.PutUint64(tables[l2At+8*(off/ClusterBytes):], (dataAt+uint64(i)*ClusterBytes)|copied)
	}
	_, err := w.Write(tables)
	if err != nil {
		return err
	}

	cluster := make([]byte, ClusterBytes)
	for _, off := range clusters {
		length := min(ClusterBytes, size-off)
		_, err = io.ReadFull(io.NewSectionReader(disk, off, length), cluster[:length])
		if err != nil {
			return fmt.Errorf("read at byte %d: %w", off, err)
		}
		clear(cluster[length:])
		_, err = w.Write(cluster)
		if err != nil {
			return err
		}
	}
	return nil
}
