// Package boltcheck reads the pages of a bbolt file before bbolt does, which trusts them:
// a flipped bit in one would crash the program instead of being reported.
package boltcheck

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"slices"
)

// CheckLog reads a bbolt file (format 2) page by page and refuses it unless the pages form valid
// trees. bbolt follows page numbers in goroutines of its own, where a damaged page or a misplaced key
// crashes the process. Values are not checked, because log entries carry checksums.
func CheckLog(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil {
		return err
	}
	return CheckLogPages(f, fi.Size())
}

// CheckFile does the same for a file that may hold only the given buckets. A missing or empty file is
// fine.
func CheckFile(path string, buckets ...string) error {
	f, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil || fi.Size() == 0 {
		return err
	}
	c := &checker{f: f, reached: map[uint64]struct{}{}, exactKeys: true}
	root, err := c.meta(fi.Size())
	if err == nil {
		_, err = c.tree(root, nil, nil)
	}
	for _, b := range c.buckets {
		if err == nil && !slices.Contains(buckets, b) {
			err = fmt.Errorf("unexpected bucket %.20q", b)
		}
	}
	return err
}

func CheckLogPages(f io.ReaderAt, size int64) error {
	c := &checker{f: f, reached: map[uint64]struct{}{}}
	root, err := c.meta(size)
	if err != nil {
		return err
	}
	if _, err = c.tree(root, nil, nil); err != nil {
		return err
	}
	// A bucket with a damaged name would be created again, empty.
	slices.Sort(c.buckets)
	if !slices.Equal(c.buckets, []string{bucketConf, bucketLogs}) {
		return fmt.Errorf("unexpected set of buckets %q", c.buckets)
	}
	return nil
}

// The buckets of raft-boltdb.
const (
	bucketConf = "conf"
	bucketLogs = "logs"
)

// Raft's names in its StableStore.
const (
	KeyTerm     = "CurrentTerm"
	KeyVoteTerm = "LastVoteTerm"
	KeyVoteCand = "LastVoteCand"
)

// The sizes and flags of bbolt's file format.
const (
	boltMagic      = 0xED0CDAED
	boltPageHeader = 16 // id u64, flags u16, count u16, overflow u32
	boltElement    = 16
	boltMetaBytes  = 64
	boltBranch     = 1
	boltLeaf       = 2
	boltIsBucket   = 1 // of a leaf's element
)

type checker struct {
	f        io.ReaderAt
	pageSize int64
	end      uint64 // the first page never used
	reached  map[uint64]struct{}
	buckets  []string // their names; the last is the one that is being looked at
	// exactKeys requires each page to begin with the key that its parent has for it. bbolt finds the parent's entry by
	// that key when it rewrites the page, and otherwise leaves an entry that points to a free page.
	exactKeys bool
}

// meta finds the newer of the two roots. Both must be readable: bbolt would silently fall back to the
// older one and lose the last write. A torn write cannot cause this, because a root fits in one
// sector.
func (c *checker) meta(fileSize int64) (root uint64, err error) {
	newest, found := uint64(0), 0
	places := []int64{0, 4096, 16384, 65536}
	if own := int64(os.Getpagesize()); !slices.Contains(places, own) {
		places = append(places, own)
	}
	for _, at := range places {
		b := make([]byte, boltMetaBytes)
		if _, err := c.f.ReadAt(b, at+boltPageHeader); err != nil {
			continue
		}
		sum := fnv.New64a()
		sum.Write(b[:56]) //nolint:errcheck // never fails
		pageSize := int64(binary.NativeEndian.Uint32(b[8:]))
		if binary.NativeEndian.Uint32(b) != boltMagic || binary.NativeEndian.Uint32(b[4:]) != 2 ||
			binary.NativeEndian.Uint64(b[56:]) != sum.Sum64() || pageSize < 1024 || at != 0 && at != pageSize {
			continue
		}
		found++
		if txid := binary.NativeEndian.Uint64(b[48:]); found == 1 || txid > newest {
			newest = txid
			root, c.end, c.pageSize = binary.NativeEndian.Uint64(b[16:]), binary.NativeEndian.Uint64(b[40:]), pageSize
		}
	}
	switch {
	case found == 0:
		return 0, errors.New("both meta pages are unreadable")
	case found == 1:
		return 0, errors.New("one of the two meta pages is unreadable")
	case c.end > uint64(fileSize/c.pageSize):
		return 0, fmt.Errorf("the file is truncated: %d bytes for %d pages", fileSize, c.end)
	}
	return root, nil
}

// page reads a page with its overflow, which nothing else may have reached.
func (c *checker) page(id uint64) ([]byte, error) {
	if id < 2 || id >= c.end {
		return nil, fmt.Errorf("page %d is out of range (the file has %d pages)", id, c.end)
	}
	head := make([]byte, boltPageHeader)
	if _, err := c.f.ReadAt(head, int64(id)*c.pageSize); err != nil {
		return nil, err
	}
	pages := 1 + uint64(binary.NativeEndian.Uint32(head[12:]))
	if own := binary.NativeEndian.Uint64(head); own != id || pages > c.end-id {
		return nil, fmt.Errorf("page %d has an invalid header (ID %d, length %d pages)", id, own, pages)
	}
	for i := id; i < id+pages; i++ {
		if _, twice := c.reached[i]; twice {
			return nil, fmt.Errorf("page %d is used twice", i)
		}
		c.reached[i] = struct{}{}
	}
	b := make([]byte, int64(pages)*c.pageSize)
	_, err := c.f.ReadAt(b, int64(id)*c.pageSize)
	return b, err
}

// tree checks a page and all below it. Its keys have to lie from min on and
// before end, where those are given: that is what the page above says of them.
// It returns the greatest key.
func (c *checker) tree(id uint64, min, end []byte) (greatest []byte, err error) {
	b, err := c.page(id)
	if err != nil {
		return nil, err
	}
	return c.elements(b, id, min, end)
}

// elements checks the entries of a page, which may lie inside another's value
// as a small bucket does.
func (c *checker) elements(b []byte, id uint64, min, end []byte) (greatest []byte, err error) {
	flags, count := binary.NativeEndian.Uint16(b[8:]), int(binary.NativeEndian.Uint16(b[10:]))
	if flags != boltBranch && flags != boltLeaf || flags == boltBranch && count == 0 {
		return nil, fmt.Errorf("page %d is invalid (type %#x, %d entries)", id, flags, count)
	}
	if boltPageHeader+count*boltElement > len(b) {
		return nil, fmt.Errorf("page %d is too small for %d entries", id, count)
	}
	keys, values := make([][]byte, count), make([][]byte, count)
	next := uint64(boltPageHeader + count*boltElement)
	for i := range count {
		at := boltPageHeader + i*boltElement
		e := b[at : at+boltElement]
		u32 := func(o int) uint64 { return uint64(binary.NativeEndian.Uint32(e[o:])) }
		pos, keyLen, valueLen := u32(0), u32(4), uint64(0)
		if flags == boltLeaf {
			pos, keyLen, valueLen = u32(4), u32(8), u32(12)
		}
		from := uint64(at) + pos
		if pos < boltElement || from+keyLen+valueLen > uint64(len(b)) {
			return nil, fmt.Errorf("entry %d of page %d is out of bounds", i, id)
		}
		if from != next { // bbolt leaves no gaps, so this shows a wrong count or length
			return nil, fmt.Errorf("entry %d of page %d is misplaced", i, id)
		}
		next = from + keyLen + valueLen
		keys[i], values[i] = b[from:from+keyLen], b[from+keyLen:from+keyLen+valueLen]
	}
	if c.exactKeys && min != nil && (count == 0 || !bytes.Equal(keys[0], min)) {
		return nil, fmt.Errorf("page %d does not begin with the key that its parent has for it", id)
	}
	last := min
	for i, key := range keys {
		order := -1
		if last != nil {
			order = bytes.Compare(last, key)
		}
		if order > 0 || order == 0 && i > 0 || end != nil && bytes.Compare(key, end) >= 0 {
			return nil, fmt.Errorf("entry %d of page %d is out of order", i, id)
		}
		last = key
		e := b[boltPageHeader+i*boltElement:]
		kind := binary.NativeEndian.Uint32(e)
		switch {
		case flags == boltBranch:
			next := end
			if i+1 < count {
				next = keys[i+1]
			}
			last, err = c.tree(binary.NativeEndian.Uint64(e[8:]), key, next)
		case kind == boltIsBucket:
			c.buckets = append(c.buckets, string(key))
			err = c.bucket(values[i], id)
		case kind == 0 && c.within(bucketConf) && !slices.Contains([]string{KeyTerm, KeyVoteTerm, KeyVoteCand}, string(key)):
			err = fmt.Errorf("entry %d of page %d has the unexpected key %q", i, id, key)
		case kind != 0:
			err = fmt.Errorf("entry %d of page %d has invalid type %#x", i, id, kind)
		}
		if err != nil {
			return nil, err
		}
	}
	if count == 0 {
		return nil, nil
	}
	return last, nil
}

func (c *checker) within(bucket string) bool {
	return len(c.buckets) > 0 && c.buckets[len(c.buckets)-1] == bucket
}

// bucket checks a bucket's root, or the page that follows in its own value.
func (c *checker) bucket(value []byte, id uint64) error {
	if len(value) < 16 {
		return fmt.Errorf("a bucket on page %d has no root", id)
	}
	if root := binary.NativeEndian.Uint64(value); root != 0 {
		_, err := c.tree(root, nil, nil)
		return err
	}
	if len(value) < 16+boltPageHeader {
		return fmt.Errorf("a bucket on page %d is truncated", id)
	}
	_, err := c.elements(value[16:], id, nil, nil)
	return err
}
