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
	// cachedChunks is the 512 MiB that the largest spinning disks cache. A flush does not make them forget, so
	// they read a chunk back only after so many others were written, or at the end.
	cachedChunks = 128
	// spotBytes of each chunk that was read before the last write are read once more at the end. A disk with a
	// faked size passes a read right after each write, and overwrites those chunks with later ones.
	spotBytes = 16 << 10
	// maxSeeks limits those reads on a spinning disk, to about five seconds.
	maxSeeks = 512
)

// verifier reads chunks back from the medium while later ones are written. What was written had been
// verified by SHA-256, and a failing disk forges nothing, so gzip's CRC-32 is enough to recognise it.
type verifier struct {
	*target
	meter   *meter
	alone   bool         // in its process
	queue   chan written // has room for all
	queued  atomic.Int64
	added   chan struct{} // holds one signal that the queue has grown
	all     chan struct{} // closed when the last is in the queue
	spots   []written     // to read once more at the end
	writing chan struct{} // one for each write under way
}

// written is a chunk or the seed, to read back.
type written struct {
	span
	zeros     bool
	sum, spot uint32 // unless zeros
}

func spotSum(raw []byte) uint32 { return crc32.ChecksumIEEE(raw[:min(spotBytes, len(raw))]) }

// newVerifier expects the seed, and every chunk but the first and the kept ones, to be written or zeroed.
func newVerifier(in *installer, t *target, kept *keptChunks) *verifier {
	expected := len(in.man.Chunks) - 1 - kept.Len()
	if t.seed != nil {
		expected++
	}
	return &verifier{
		target: t, meter: in.meter, alone: in.OwnProcess, spots: slices.Clone(kept.spots), queue: make(chan written, expected),
		added: make(chan struct{}, 1), all: make(chan struct{}), writing: make(chan struct{}, writers),
	}
}

// write puts up to a chunk of bytes on the disk.
func (v *verifier) write(off int64, raw []byte, sum uint32) error {
	w := written{span: span{off, int64(len(raw))}, sum: sum, spot: spotSum(raw)}
	v.writing <- struct{}{}
	defer func() { <-v.writing }()
	if _, err := v.disk.WriteAt(raw, off); err != nil {
		return v.diskFailed(err, cannotWrite, off)
	}
	v.add(w)
	return nil
}

func (v *verifier) add(w written) {
	v.queue <- w
	select {
	case v.added <- struct{}{}:
	default:
	}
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
			if v.alone {
				inBackground()
			}
			for w := range flushed {
				if err := cmp.Or(v.check(w, w.n, w.sum), ctx.Err()); err != nil {
					cancel(err)
					return
				}
				v.meter.progressOf(wire.StageInstalling, 0.9*float64(done.Add(1))/float64(cap(v.queue)))
			}
		})
	}
	if err := v.flush(ctx, flushed); err != nil {
		cancel(err)
	}
	close(flushed)
	reading.Wait()
	v.disk.DropCache()
	slices.SortFunc(v.spots, func(a, b written) int { return cmp.Compare(a.off, b.off) })
	if v.cand.Rotational {
		v.spots = spread(v.spots, maxSeeks)
	}
	done.Store(0)
	return each(ctx, v.spots, func(w written) error {
		v.meter.progressOf(wire.StageInstalling, 0.9+0.1*float64(done.Add(1))/float64(len(v.spots)))
		return v.check(w, min(w.n, spotBytes), w.spot)
	})
}

// flush passes chunks on once they are on the medium.
func (v *verifier) flush(ctx context.Context, flushed chan<- written) error {
	tick := time.NewTicker(flushEvery)
	defer tick.Stop()
	for left := cap(v.queue); left > 0; {
		for len(v.queue) == 0 { // on a slow link, most ticks would wake the machine for nothing
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-v.added:
			}
		}
		n := left
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-v.all:
		case <-tick.C:
			n = len(v.queue)
			// A spinning disk loses more to seeks than it gains by overlap, so it reads only in its idle time.
			if v.cand.Rotational {
				if len(v.writing) > 0 || len(flushed) > 0 {
					continue
				}
				n = min(n-cachedChunks, 16)
			}
		}
		if n <= 0 {
			continue
		}
		if err := v.disk.Sync(); err != nil {
			return v.diskFailed(err, cannotWrite, noPlace)
		}
		v.disk.DropCache()
		for left -= n; n > 0; n-- {
			w := <-v.queue
			if flushed <- w; left > 0 {
				v.spots = append(v.spots, w)
			}
		}
	}
	return nil
}

// check reads the first n bytes back.
func (v *verifier) check(w written, n int64, sum uint32) error {
	return v.read(span{w.off, n}, func(raw []byte) error {
		if w.zeros && !allZero(raw) || !w.zeros && crc32.ChecksumIEEE(raw) != sum {
			return v.differs(w.off)
		}
		return nil
	})
}

// chunkAt is where a chunk lies on the disk.
func (in *installer) chunkAt(place int) span {
	return span{int64(place) * chunkBytes, int64(in.man.ChunkLen(place))}
}

// isEncrypted reports whether the chunk at a place is encrypted, wholly or in part.
func (in *installer) isEncrypted(place int) bool { return in.encrypted.overlap(in.chunkAt(place)) }

// readChunk passes what the first disk holds at a chunk's place to use, decrypted. use must not keep it.
func (in *installer) readChunk(place int, use func(raw []byte) error) error {
	chunk := in.chunkAt(place)
	return in.read(chunk, func(raw []byte) error {
		in.encrypted.decrypt(raw, chunk.off)
		return use(raw)
	})
}

// read passes the bytes of a span that is no longer than a chunk to use, which must not keep them.
func (t *target) read(s span, use func(raw []byte) error) error {
	raw := t.buffers.get(int(s.n))
	defer t.buffers.put(raw)
	if _, err := t.disk.ReadAt(raw, s.off); err != nil {
		return t.diskFailed(err, cannotRead, s.off)
	}
	return use(raw)
}

// put writes up to a chunk of bytes durably and reads them back.
func (t *target) put(off int64, data []byte) error {
	buf := t.buffers.get(len(data))
	defer t.buffers.put(buf)
	copy(buf, data)
	if _, err := t.disk.WriteAt(buf, off); err != nil {
		return t.diskFailed(err, cannotWrite, off)
	}
	if err := t.disk.Sync(); err != nil {
		return t.diskFailed(err, cannotWrite, off)
	}
	t.disk.DropCache()
	clear(buf)
	if _, err := t.disk.ReadAt(buf, off); err != nil {
		return t.diskFailed(err, cannotRead, off)
	}
	if !bytes.Equal(buf, data) {
		return t.differs(off)
	}
	return nil
}
