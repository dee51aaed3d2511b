package install

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// emptyDisk holds zeros, and notes which chunks are read.
type emptyDisk struct {
	Device
	mu          sync.Mutex
	whole, spot wire.ChunkSet
}

func (d *emptyDisk) Sync() error { return nil }
func (d *emptyDisk) DropCache()  {}

func (d *emptyDisk) ReadAt(p []byte, off int64) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(p) == chunkBytes {
		d.whole.Add(int(off / chunkBytes))
	} else {
		d.spot.Add(int(off / chunkBytes))
	}
	clear(p)
	return len(p), nil
}

func TestEveryChunkIsReadAfterTheLastWrite(t *testing.T) {
	t.Parallel()
	const last = cachedChunks + 11
	for spinning, early := range map[bool]int{false: last - 1, true: 10} {
		synctest.Test(t, func(t *testing.T) {
			in, d := newInstaller(Options{}), new(emptyDisk)
			in.disk, in.cand.Rotational = d, spinning
			in.man = wire.Manifest{SizeBytes: (last + 1) * chunkBytes, ChunkBytes: chunkBytes, Chunks: make([]string, last+1)}
			v := newVerifier(in, &in.target, new(keptChunks))
			for place := 1; place < last; place++ {
				v.add(written{span: in.chunkAt(place), zeros: true})
			}
			time.AfterFunc(time.Minute+flushEvery/2, func() {
				d.mu.Lock()
				defer d.mu.Unlock()
				if d.whole.Len() != early || d.spot.Len() != 0 {
					t.Errorf("spinning %v: %d chunks and %d spots were read before the last write, want %d and 0", spinning, d.whole.Len(), d.spot.Len(), early)
				}
				v.add(written{span: in.chunkAt(last), zeros: true})
			})
			if err := v.run(t.Context()); err != nil || d.whole.Len() != last || d.spot.Len() != early {
				t.Errorf("spinning %v: %v; %d chunks and %d spots were read, want %d and %d", spinning, err, d.whole.Len(), d.spot.Len(), last, early)
			}
		})
	}
}

// shortDisk has a faked size: what lies beyond its real one lands at its start again.
type shortDisk struct {
	*memDisk
	real int64
}

func (d shortDisk) ReadAt(p []byte, off int64) (int, error)  { return d.memDisk.ReadAt(p, off%d.real) }
func (d shortDisk) WriteAt(p []byte, off int64) (int, error) { return d.memDisk.WriteAt(p, off%d.real) }
func (d shortDisk) Zero(off, n int64) error                  { return d.memDisk.Zero(off%d.real, n) }

// The image fits the real size, but the first-boot data at the disk's end share their place with a part of it.
func TestFirstBootDataThatLandInTheImageAreNoticed(t *testing.T) {
	t.Parallel()
	const size = 64 * mib
	src := newSource(t, gptImage(t, 17*mib), 512)
	d := shortDisk{newMemDisk(size, 512), 44 * mib}
	err := installTo(t.Context(), grantFor(src.man, size, wire.Contents{}), src, d.memDisk, func(o *Options) {
		o.Open = func(Candidate) (Device, error) { return d, nil }
	})
	if code(err) != wire.CodeVerifyFailed || hasMBR(d.view) {
		t.Errorf("got %v; bootable: %t", err, hasMBR(d.view))
	}
}
