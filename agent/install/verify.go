package install

import (
	"bytes"
	"cmp"
	"context"
	"hash/crc32"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

const (
	// readers is how many chunks are read from the disk at once.
	readers = 4
	// writers is the same for writing. Two keep any disk busy, and a flush would have to wait for more.
	writers = 2
	// flushEvery is the least time between two flushes of the disk's cache while chunks are written.
	flushEvery = 50 * time.Millisecond
	// The start of some written, zeroed and kept chunks is read once more at the end. A disk with a faked
	// size passes a read right after each write, and overwrites those chunks with later ones.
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
	spots   []written     // to read once more at the end
	writing chan struct{} // one for each write under way
}

// written is a chunk to read back. Zeros have no sums.
type written struct {
	place     int
	sum, spot uint32
}

// newVerifier takes the number of chunks that will be written or zeroed.
func newVerifier(in *installer, chunks int) *verifier {
	return &verifier{in: in, queue: make(chan written, chunks), all: make(chan struct{}), writing: make(chan struct{}, writers)}
}

// keep notes some of the chunks that stay as they are, before anything is written.
func (v *verifier) keep(kept wire.ChunkSet) error {
	for _, place := range spread(slices.Collect(kept.All()), spotChecks) {
		err := v.in.readStart(place, spotBytes, func(raw []byte) error {
			v.spots = append(v.spots, written{place: place, spot: crc32.ChecksumIEEE(raw)})
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// write puts a chunk on the disk.
func (v *verifier) write(place int, raw []byte, crc uint32) error {
	w := written{place, crc, crc32.ChecksumIEEE(raw[:min(spotBytes, len(raw))])}
	v.writing <- struct{}{}
	defer func() { <-v.writing }()
	if _, err := v.in.disk.WriteAt(raw, int64(place)*chunkBytes); err != nil {
		return v.in.diskFailed(err, cannotWrite, int64(place)*chunkBytes)
	}
	v.add(w)
	return nil
}

func (v *verifier) add(w written) {
	v.queue <- w
	if v.queued.Add(1) == int64(cap(v.queue)) {
		close(v.all)
	}
}

// run returns when every chunk has been read back.
func (v *verifier) run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	flushed := make(chan written, cap(v.queue))
	var done atomic.Int64
	var reading sync.WaitGroup
	for range readers {
		reading.Go(func() {
			for w := range flushed {
				if err := cmp.Or(v.check(w.place, chunkBytes, w.sum), ctx.Err()); err != nil {
					cancel(err)
					return
				}
				v.in.meter.progressOf(wire.StageInstalling, 0.9*float64(done.Add(1))/float64(cap(v.queue)))
			}
		})
	}
	if err := v.flush(ctx, flushed); err != nil {
		cancel(err)
	}
	close(flushed)
	reading.Wait()
	v.in.disk.DropCache()
	return each(ctx, v.spots, func(w written) error { return v.check(w.place, spotBytes, w.spot) })
}

// flush passes chunks on once they are on the medium and in no cache.
func (v *verifier) flush(ctx context.Context, flushed chan<- written) error {
	var data, zeros []written
	tick := time.NewTicker(flushEvery)
	defer tick.Stop()
	for left := cap(v.queue); left > 0; {
		n := left
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-v.all:
		case <-tick.C:
			n = len(v.queue)
			// A spinning disk loses more to seeks than it gains by overlap, so it reads only in its idle time.
			if v.in.cand.Rotational {
				if len(v.writing) > 0 || len(flushed) > 0 {
					continue
				}
				n = min(n, 16)
			}
		}
		if n == 0 {
			continue
		}
		if err := v.in.disk.Sync(); err != nil {
			return v.in.diskFailed(err, cannotWrite, noPlace)
		}
		v.in.disk.DropCache()
		for left -= n; n > 0; n-- {
			w := <-v.queue
			if flushed <- w; v.in.man.Chunks[w.place] != "" {
				data = append(data, w)
			} else {
				zeros = append(zeros, w)
			}
		}
	}
	v.spots = slices.Concat(v.spots, spread(data, spotChecks), spread(zeros, spotChecks))
	return nil
}

// check reads the first n bytes of a chunk back.
func (v *verifier) check(place, n int, crc uint32) error {
	return v.in.readStart(place, n, func(raw []byte) error {
		if zeros := v.in.man.Chunks[place] == ""; zeros && !allZero(raw) || !zeros && crc32.ChecksumIEEE(raw) != crc {
			return v.in.differs(int64(place) * chunkBytes)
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
