package install

import (
	"bytes"
	"context"
	"hash/crc32"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// flushEvery is the least time between two flushes of the disk's cache while chunks are written.
	flushEvery = 100 * time.Millisecond
	// The start of some chunks is read once more at the end. A disk with a faked size passes a read right
	// after each write, and overwrites those chunks with later ones.
	spotChecks = 32
	spotBytes  = 64 << 10
)

// verifier reads chunks back from the medium while later ones are written. What was written had matched
// its SHA-256, and a failing disk forges nothing, so gzip's CRC-32 is enough to recognise it.
type verifier struct {
	in      *installer
	queue   chan written // has room for all
	queued  atomic.Int64
	all     chan struct{} // closed when the last is in the queue
	writing atomic.Int64
}

// written is a chunk to read back. Zeros have no sums.
type written struct {
	place     int
	sum, spot uint32
}

// newVerifier takes the number of chunks that will be written or zeroed.
func newVerifier(in *installer, chunks int) *verifier {
	return &verifier{in: in, queue: make(chan written, chunks), all: make(chan struct{})}
}

// write puts a chunk on the disk.
func (v *verifier) write(place int, raw []byte, crc uint32) error {
	w := written{place, crc, crc32.ChecksumIEEE(raw[:min(spotBytes, len(raw))])}
	v.writing.Add(1)
	defer v.writing.Add(-1)
	if _, err := v.in.disk.WriteAt(raw, int64(place)*chunkBytes); err != nil {
		return v.in.diskFailed(err, cannotWrite, int64(place)*chunkBytes)
	}
	v.add(w)
	return nil
}

// zeroed notes that the chunks in [from, to) were zeroed.
func (v *verifier) zeroed(from, to int) {
	for place := from; place < to; place++ {
		v.add(written{place: place})
	}
}

func (v *verifier) add(w written) {
	v.queue <- w
	if v.queued.Add(1) == int64(cap(v.queue)) {
		close(v.all)
	}
}

// run returns when every chunk has been read back.
func (v *verifier) run(ctx context.Context) error {
	var data []written
	var done atomic.Int64
	flush := time.NewTicker(flushEvery)
	defer flush.Stop()
	for done.Load() < int64(cap(v.queue)) {
		most := cap(v.queue)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-v.all:
		case <-flush.C:
			// A spinning disk loses more to seeks than it gains by overlap, so it reads only in its idle time.
			if v.in.cand.Rotational {
				most = 16 * int(max(0, 1-v.writing.Load()))
			}
		}
		batch := make([]written, min(most, len(v.queue)))
		if len(batch) == 0 {
			continue
		}
		for i := range batch {
			if batch[i] = <-v.queue; v.in.man.Chunks[batch[i].place] != "" {
				data = append(data, batch[i])
			}
		}
		err := v.fromMedium(ctx, batch, func(w written) error {
			v.in.meter.progressOf(wire.StageInstalling, 0.9*float64(done.Add(1))/float64(cap(v.queue)))
			return v.check(w)
		})
		if err != nil {
			return err
		}
	}
	return v.fromMedium(ctx, spread(data, spotChecks), v.checkSpot)
}

// fromMedium empties the caches and then runs the checks.
func (v *verifier) fromMedium(ctx context.Context, batch []written, check func(written) error) error {
	if err := v.in.disk.Sync(); err != nil {
		return v.in.diskFailed(err, cannotWrite, noPlace)
	}
	v.in.disk.DropCache()
	return each(ctx, batch, check)
}

func (v *verifier) check(w written) error {
	return v.in.readChunk(w.place, func(raw []byte) error {
		if zeros := v.in.man.Chunks[w.place] == ""; zeros && !allZero(raw) || !zeros && crc32.ChecksumIEEE(raw) != w.sum {
			return v.in.differs(int64(w.place) * chunkBytes)
		}
		return nil
	})
}

func (v *verifier) checkSpot(w written) error {
	return v.in.readStart(w.place, spotBytes, func(raw []byte) error {
		if crc32.ChecksumIEEE(raw) != w.spot {
			return v.in.differs(int64(w.place) * chunkBytes)
		}
		return nil
	})
}

// readChunk passes what the disk holds at a chunk's place to use, which must not keep it.
func (in *installer) readChunk(place int, use func(raw []byte) error) error {
	return in.readStart(place, chunkBytes, use)
}

// readStart is readChunk for the first n bytes.
func (in *installer) readStart(place, n int, use func(raw []byte) error) error {
	raw := in.buffers.get(min(n, in.man.ChunkLen(place)))
	defer in.buffers.put(raw)
	if _, err := in.disk.ReadAt(raw, int64(place)*chunkBytes); err != nil {
		return in.diskFailed(err, cannotRead, int64(place)*chunkBytes)
	}
	return use(raw)
}

// put writes bytes durably and reads them back.
func (in *installer) put(off int64, data []byte) error {
	buf := alignedBuffer(len(data))
	copy(buf, data)
	if _, err := in.disk.WriteAt(buf, off); err != nil {
		return in.diskFailed(err, cannotWrite, off)
	}
	if err := in.disk.Sync(); err != nil {
		return in.diskFailed(err, cannotWrite, off)
	}
	in.disk.DropCache()
	back := alignedBuffer(len(data))
	if _, err := in.disk.ReadAt(back, off); err != nil {
		return in.diskFailed(err, cannotRead, off)
	}
	if !bytes.Equal(back, data) {
		return in.differs(off)
	}
	return nil
}
