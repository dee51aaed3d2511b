package install

import (
	"context"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/agent/wire"
)

// samples is how many chunks of another system are compared before the rest is taken to differ too.
const samples = 16

// findKept returns the chunks that the disk already holds at their places, left by an earlier attempt or
// by a similar image.
func (in *installer) findKept(ctx context.Context) (kept wire.ChunkSet, err error) {
	if !in.unfinished && in.plan.Erase.Contents.Table == "" {
		return nil, nil
	}
	in.meter.message("looking for parts of the image that are already on the disk")
	in.disk.DropCache()
	var mu sync.Mutex
	compare := func(i int) error {
		return in.readChunk(i, func(raw []byte) error {
			if allZero(raw) || digest(raw) != in.man.Chunks[i] {
				return nil
			}
			in.noteESP(raw)
			in.meter.kept(len(raw))
			mu.Lock()
			defer mu.Unlock()
			kept.Add(i)
			return nil
		})
	}
	// A sector that cannot be read is no reason to fail: disks replace it when it is written.
	search := func(chunks []int) error {
		return each(ctx, chunks, func(i int) error {
			if err := compare(i); err != nil {
				in.logf("chunk %d cannot be read from the disk, so it is fetched", i)
			}
			return nil
		})
	}
	rest := dataChunks(in.man)
	sample := spread(rest, samples)
	if err := search(sample); err != nil || kept.Len() == 0 && !in.unfinished {
		return nil, err
	}
	if err := search(slices.DeleteFunc(rest, func(i int) bool { return slices.Contains(sample, i) })); err != nil {
		return nil, err
	}
	in.logf("%d chunks are already on the disk", kept.Len())
	return kept, nil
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
