package images

import (
	"context"
	"errors"
	"hash/fnv"
)

// giveUpAfter is how many chunks in a row may be unavailable before the image is left for later.
const giveUpAfter = 8

// pull copies what is missing of an image. It returns how many chunks arrived,
// and why the image is incomplete; nil may also mean that it was woken.
func (r *Replicator) pull(ctx context.Context, w Want, priority Priority) (arrived int, err error) {
	if _, err := r.store.Manifest(w.Digest); err != nil {
		if _, err := r.manifestFlight(w.Digest).wait(ctx); err != nil {
			return 0, err
		}
	}
	names, total := r.store.missingChunks(w.Digest)
	if len(names) == 0 {
		return 0, nil
	}
	// Better no image than half of one that fills the disk.
	need := w.StoredBytes / uint64(total) * uint64(len(names))
	if err := r.store.checkSpace(need); err != nil {
		return 0, err
	}
	job := &copying{names: r.shift(w.Digest, names)}
	ended := make(chan error)
	for running := 0; ; running-- {
		for running < r.chunksAtOnce() && ctx.Err() == nil && len(r.wakePull) == 0 {
			name, ok := job.next()
			if !ok {
				break
			}
			running++
			go func() { ended <- r.copyChunk(ctx, name, priority) }()
		}
		if running == 0 {
			return job.arrived, job.last
		}
		job.ended(<-ended)
	}
}

// shift rotates the list: by node, so that nodes that start together soon have chunks for each
// other, and by attempt, so that unavailable chunks do not block the rest.
func (r *Replicator) shift(digest string, names []string) []string {
	h := fnv.New32a()
	h.Write([]byte(r.opts.Self + digest))
	r.mu.Lock()
	r.turn++
	start := (int(h.Sum32()) + 61*r.turn) % len(names)
	r.mu.Unlock()
	return append(names[start:len(names):len(names)], names[:start]...)
}

// copyChunk fetches one chunk in the background: after everything that somebody
// waits for, and no faster than is allowed. Neither applies if an install waits for the image.
func (r *Replicator) copyChunk(ctx context.Context, name string, priority Priority) error {
	if priority == Awaited {
		_, err := r.chunkFlight(name, true).wait(ctx)
		return err
	}
	r.mu.Lock()
	noUrgent := r.noUrgent
	r.mu.Unlock()
	select {
	case <-noUrgent:
	case <-ctx.Done():
		return ctx.Err()
	}
	_, err := r.chunkFlight(name, false).wait(ctx)
	return err
}

// copying is the list of chunks that a pull has yet to fetch.
type copying struct {
	names    []string
	arrived  int
	failures int // in a row
	last     error
}

// next is the next chunk to fetch; false when none is left, or too many failed.
func (c *copying) next() (string, bool) {
	if len(c.names) == 0 || c.failures >= giveUpAfter {
		return "", false
	}
	name := c.names[0]
	c.names = c.names[1:]
	return name, true
}

// ended records the result of one chunk.
func (c *copying) ended(err error) {
	var full *SpaceError
	switch {
	case err == nil:
		c.arrived++
		c.failures = 0
		return
	case errors.As(err, &full):
		c.failures = giveUpAfter // the others will not fit either
	default:
		c.failures++
	}
	c.last = err
}
