package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"syscall"

	"github.com/lpmos/lpmos/agent/install"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	sectorBytes = 512
	blockBytes  = 4096
)

// diskBytes is the size of a disk for an image, with room for the seed and the journal.
func diskBytes(image int64) int64 { return (image>>20 + 64) << 20 }

// blankDisk makes an empty sparse file for an image of that size.
func blankDisk(path string, image int64) error {
	return errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, diskBytes(image)))
}

// mapFile maps a file for the life of the process. All machines share its pages.
func mapFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return syscall.Mmap(int(f.Fd()), 0, int(info.Size()), syscall.PROT_READ, syscall.MAP_SHARED)
}

// compare fails unless the disk begins with the image, apart from what was changed on purpose.
func compare(disk io.ReaderAt, image []byte, changed []install.Range) error {
	buf := make([]byte, 1<<20)
	var off int64
	for want := range slices.Chunk(image, len(buf)) {
		got, end := buf[:len(want)], off+int64(len(want))
		if _, err := disk.ReadAt(got, off); err != nil {
			return fmt.Errorf("read the copy at byte %d: %w", off, err)
		}
		for _, c := range changed {
			if from, to := max(c.Offset, off), min(c.Offset+c.Length, end); from < to {
				copy(got[from-off:], image[from:to])
			}
		}
		if !bytes.Equal(got, want) {
			return fmt.Errorf("the copy differs from the image between bytes %d and %d", off, end)
		}
		off = end
	}
	return nil
}

func compareFile(path string, image []byte) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := compare(f, image, nil); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// mirrorDisk is a disk in memory that stores only the blocks that differ from the image. One host has
// neither the disks nor the memory for a rack's worth of copies.
type mirrorDisk struct {
	image, zeros, junk []byte

	mu    sync.RWMutex
	kinds []blockKind
	own   map[int64][]byte
}

type blockKind byte

const (
	zeroBlock blockKind = iota
	junkBlock
	imageBlock
	ownBlock
)

// newMirrorDisk returns a disk that looks empty, but has junk where the image goes: even the image's
// zeros have to be written.
func newMirrorDisk(image []byte) *mirrorDisk {
	d := &mirrorDisk{image: image, zeros: make([]byte, blockBytes), junk: bytes.Repeat([]byte{0xa5}, blockBytes),
		kinds: make([]blockKind, diskBytes(int64(len(image)))/blockBytes), own: map[int64][]byte{}}
	for i := wire.ChunkBytes / blockBytes; i < len(image)/blockBytes; i++ {
		d.kinds[i] = junkBlock
	}
	return d
}

func (d *mirrorDisk) block(i int64) []byte {
	switch d.kinds[i] {
	case zeroBlock:
		return d.zeros
	case junkBlock:
		return d.junk
	case imageBlock:
		return d.image[i*blockBytes:][:blockBytes]
	}
	return d.own[i]
}

func (d *mirrorDisk) ReadAt(p []byte, off int64) (n int, err error) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for n < len(p) {
		at := off + int64(n)
		if at >= d.Size() {
			return n, io.EOF
		}
		n += copy(p[n:], d.block(at / blockBytes)[at%blockBytes:])
	}
	return n, nil
}

func (d *mirrorDisk) WriteAt(p []byte, off int64) (n int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for n < len(p) {
		n += d.put(p[n:], off+int64(n))
	}
	return n, nil
}

func (d *mirrorDisk) Zero(off, n int64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for end := off + n; off < end; {
		off += int64(d.put(d.zeros[:min(end-off, blockBytes)], off))
	}
	return nil
}

// put writes up to the end of a block and returns how many bytes that was.
func (d *mirrorDisk) put(p []byte, off int64) int {
	i, skip := off/blockBytes, int(off%blockBytes)
	p = p[:min(len(p), blockBytes-skip)]
	switch {
	case bytes.Equal(p, d.zeros):
		d.kinds[i] = zeroBlock
	case off+blockBytes <= int64(len(d.image)) && bytes.Equal(p, d.image[off:off+blockBytes]):
		d.kinds[i] = imageBlock
	default:
		block := bytes.Clone(d.block(i))
		copy(block[skip:], p)
		d.kinds[i], d.own[i] = ownBlock, block
	}
	return len(p)
}

func (d *mirrorDisk) Size() int64   { return int64(len(d.kinds)) * blockBytes }
func (d *mirrorDisk) Sector() int   { return sectorBytes }
func (d *mirrorDisk) Sync() error   { return nil }
func (d *mirrorDisk) DropCache()    {}
func (d *mirrorDisk) Reread() error { return nil }
func (d *mirrorDisk) Close() error  { return nil }
