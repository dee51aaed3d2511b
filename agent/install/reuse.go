package install

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/lpmos/lpmos/agent/wire"
)

// samples is how many chunks of another system are compared before the rest is taken to differ too.
const samples = 16

// keptChunks is the chunks that each disk of the system already holds at their places, left by an earlier
// attempt or by a similar image.
type keptChunks struct {
	mu sync.Mutex // during a search
	wire.ChunkSet
	spots    []written
	compared wire.ChunkSet
}

// findKept searches the whole image, if a sample gives reason to.
func (in *installer) findKept(ctx context.Context, kept *keptChunks) error {
	all := dataChunks(in.man)
	if err := in.search(ctx, kept, spread(all, samples)); err != nil || kept.Len() == 0 && !in.resume {
		return err
	}
	if err := in.search(ctx, kept, all); err != nil {
		return err
	}
	in.logf("%d chunks are already on the disk", kept.Len())
	return nil
}

// search compares chunks with what is at their places, each only once.
func (in *installer) search(ctx context.Context, kept *keptChunks, chunks []int) error {
	chunks = slices.DeleteFunc(slices.Clone(chunks), func(i int) bool {
		return kept.compared.Contains(i) || in.isEncrypted(i) // under this run's keys, no disk has those yet
	})
	if len(chunks) == 0 || slices.ContainsFunc(in.copies, (*target).holdsNoImage) {
		return nil
	}
	for _, i := range chunks {
		kept.compared.Add(i)
	}
	for _, t := range in.copies {
		t.disk.DropCache()
	}
	var done atomic.Int64
	return each(ctx, chunks, func(i int) error {
		// Reports keep the machine from looking lost, and their answers bring a cancellation.
		in.meter.message(fmt.Sprintf("scanning the disk for reusable image chunks (%d of %d)", done.Add(1), len(chunks)))
		err := in.readChunk(i, func(raw []byte) error {
			if !allZero(raw) && digest(raw) == in.man.Chunks[i] && in.onSecondDisk(i, raw) {
				in.noteESP(raw)
				in.meter.kept(len(raw))
				kept.add(i, raw)
			}
			return nil
		})
		if err != nil { // no reason to fail: disks replace a bad sector when it is written
			in.logf("cannot read chunk %d from the disk; downloading it instead", i)
		}
		return nil
	})
}

// holdsNoImage reports whether the disk had neither a table nor a part of some install.
func (t *target) holdsNoImage() bool {
	unfinished := t.left != nil && t.headless
	return !unfinished && !t.reopen && t.approved.Contents.Table == ""
}

// onSecondDisk reports whether the second disk of a mirror, if there is one, holds a chunk too.
func (in *installer) onSecondDisk(place int, raw []byte) bool {
	if !in.mirrored() {
		return true
	}
	same := false
	err := in.copies[1].read(in.chunkAt(place), func(other []byte) error {
		same = bytes.Equal(raw, other)
		return nil
	})
	return err == nil && same
}

func (k *keptChunks) add(place int, raw []byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.Add(place)
	k.spots = append(k.spots, written{span: span{int64(place) * chunkBytes, int64(len(raw))}, spot: spotSum(raw)})
}

// chunksIn lists the data chunks that overlap the spans.
func chunksIn(m wire.Manifest, spans []span) []int {
	return slices.DeleteFunc(dataChunks(m), func(i int) bool {
		start := int64(i) * chunkBytes
		return !slices.ContainsFunc(spans, func(s span) bool { return s.off < start+chunkBytes && start < s.off+s.n })
	})
}

// dataChunks lists the chunks that are not zeros, the first aside.
func dataChunks(m wire.Manifest) (list []int) {
	for i, name := range m.Chunks {
		if i > 0 && name != "" {
			list = append(list, i)
		}
	}
	return list
}

// spread picks up to n items, evenly spaced.
func spread[T any](list []T, n int) []T {
	picked := make([]T, min(n, len(list)))
	for i := range picked {
		picked[i] = list[i*len(list)/len(picked)]
	}
	return picked
}

// sparing cuts the kept chunks out of spans that are to be wiped: a signature in them is the image's own.
func sparing(spans []span, kept wire.ChunkSet, imageBytes int64) (out []span) {
	for _, s := range spans {
		for at, end := s.off, s.off+s.n; at < end; {
			next := end
			if at < imageBytes {
				next = min(end, imageBytes, (at/chunkBytes+1)*chunkBytes)
			}
			if at >= imageBytes || !kept.Contains(int(at/chunkBytes)) {
				out = append(out, span{at, next - at})
			}
			at = next
		}
	}
	return out
}
