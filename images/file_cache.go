package images

import (
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"
)

// maxRecent is how many chunks are cached, and recentTime for how long after the last read:
// installers that were started together fetch the same thousands of small packages, of which a
// chunk holds many.
const (
	maxRecent  = 16
	recentTime = time.Minute
)

// recentChunks caches the chunks read last, which are immutable. The zero value is ready.
type recentChunks struct {
	reading singleflight.Group

	mu   sync.Mutex
	kept []recentChunk // the last used at the end
	idle *time.Timer   // drops them
}

type recentChunk struct {
	name string
	raw  []byte
}

// get returns a chunk; concurrent callers share one read.
func (c *recentChunks) get(name string, read func() ([]byte, error)) ([]byte, error) {
	if name == "" { // zeros, which are kept nowhere
		return read()
	}
	if raw := c.find(name); raw != nil {
		return raw, nil
	}
	raw, err, _ := c.reading.Do(name, func() (any, error) {
		// Another caller's read may have finished since the lookup above.
		cached := c.find(name)
		if cached != nil {
			return cached, nil
		}
		raw, err := read()
		if err == nil {
			c.keep(name, raw)
		}
		return raw, err
	})
	return raw.([]byte), err
}

func (c *recentChunks) find(name string) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.kept, func(k recentChunk) bool { return k.name == name })
	if i < 0 {
		return nil
	}
	k := c.kept[i]
	c.kept = append(slices.Delete(c.kept, i, i+1), k)
	return k.raw
}

func (c *recentChunks) keep(name string, raw []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.kept) >= maxRecent {
		c.kept = slices.Delete(c.kept, 0, 1)
	}
	c.kept = append(c.kept, recentChunk{name, raw})
	if c.idle == nil {
		c.idle = time.AfterFunc(recentTime, c.drop)
	}
	c.idle.Reset(recentTime)
}

func (c *recentChunks) drop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.kept = nil; c.idle != nil {
		c.idle.Stop()
	}
}
