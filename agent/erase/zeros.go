package erase

import (
	"bytes"
	"fmt"
	"syscall"
	"unsafe"
)

const (
	mib = 1 << 20
	gib = 1 << 30

	// blockBytes is the size of a marker, and what direct transfers are aligned to.
	blockBytes = 4096
	// writeBytes is the size of one write. The kernel splits it, so the disk has several requests at a time.
	writeBytes = 8 * mib
	hugePage   = 2 * mib
)

// span is a part of a disk, in bytes.
type span struct{ start, end int64 }

// aligned returns n bytes that begin at a multiple of align.
func aligned(align, n int) []byte {
	b := make([]byte, n+align)
	skip := -int(uintptr(unsafe.Pointer(&b[0]))) & (align - 1)
	return b[skip : skip+n : skip+n]
}

// newZeros returns what is written. Huge pages make for fewer and larger requests; it works without, too.
func newZeros() []byte {
	b := aligned(hugePage, writeBytes)
	_ = syscall.Madvise(b, syscall.MADV_HUGEPAGE)
	return b
}

// allZero reports whether b is all zeros: the first byte is, and each equals the next.
func allZero(b []byte) bool {
	return len(b) == 0 || (b[0] == 0 && bytes.Equal(b[1:], b[:len(b)-1]))
}

// zero writes zeros. It never asks the disk to zero or unmap a range, which may leave the data in place.
func (j *job) zero(s span) error {
	for at := s.start; at < s.end; at += writeBytes {
		if _, err := j.Device.WriteAt(j.zeros[:min(writeBytes, s.end-at)], at); err != nil {
			return failure("cannot be written", at, err)
		}
	}
	return nil
}

// flush commits all writes to the disk and drops the cache, so that the next read comes from the disk.
func (j *job) flush() error {
	if err := j.Device.Sync(); err != nil {
		return mediumError{fmt.Errorf("cannot flush its cache (%w); check its cable and retry, or destroy it", err)}
	}
	j.Device.DropCache()
	return nil
}
