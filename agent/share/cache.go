// Package share serves an image's chunks to the other machines that install it.
//
// Nothing leaves the machine unverified. A chunk that is still arriving is passed on piece by piece, as
// far as it matches hashes that the node has vouched for. Any other chunk is served from memory once it
// has matched its name. When memory runs short the oldest chunks are dropped; they are then read from the
// disk, checked against their name again and packed anew.
package share

import (
	"crypto/rand"
	"io"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/agent/wire"
)

// Cache holds the chunks of one install. It is safe for concurrent use.
type Cache struct {
	key    string
	budget int

	mu       sync.Mutex
	port     uint16
	seq      uint64
	has      wire.ChunkSet
	repacked wire.ChunkSet
	chunks   map[string]*Chunk // by name
	added    signal
	written  []*Chunk // in memory and on the disk, oldest first
	used     int      // by those

	diskMu sync.RWMutex // held while the disk is read
	disk   Disk
}

// Disk reads the raw bytes at a chunk's place and passes them to use, which must not keep them.
type Disk func(place int, use func(raw []byte) error) error

// Body is a chunk as a source sends it: one gzip member.
type Body struct {
	io.ReadCloser
	Size   int         // as announced; 0 if unknown
	Pieces wire.Pieces // as announced, if at all
}

// NewCache returns a cache that keeps up to budget bytes of written chunks in memory.
func NewCache(budget int) *Cache {
	return &Cache{key: rand.Text(), budget: budget, chunks: map[string]*Chunk{}}
}

// State returns what the next request tells the node about the cache.
func (c *Cache) State() *wire.SwarmState {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seq++
	return &wire.SwarmState{Seq: c.seq, Has: slices.Clone(c.has), Repacked: slices.Clone(c.repacked), Port: c.port, Key: c.key}
}

// Add starts a chunk, in place of any earlier attempt at it.
func (c *Cache) Add(index int, name string) *Chunk {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := &Chunk{cache: c, index: index, name: name}
	c.chunks[name] = k
	c.has.Remove(index)
	c.repacked.Remove(index)
	c.added.raise()
	return k
}

// Attach lets the cache read the disk. After detach has returned it no longer does, and offers only what
// it has in memory.
func (c *Cache) Attach(d Disk) (detach func()) {
	c.setDisk(d)
	return func() {
		c.setDisk(nil)
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, k := range c.chunks {
			if k.member == nil {
				c.has.Remove(k.index)
			}
		}
	}
}

func (c *Cache) setDisk(d Disk) {
	c.diskMu.Lock()
	defer c.diskMu.Unlock()
	c.disk = d
}

// evict keeps to the budget. The lock is held.
func (c *Cache) evict() {
	for c.used > c.budget {
		oldest := c.written[0]
		c.written = c.written[1:]
		c.used -= cap(oldest.member)
		oldest.member, oldest.pieces = nil, nil
		c.repacked.Add(oldest.index)
	}
}

// signal wakes those who wait for a change. The cache's lock guards it.
type signal struct{ c chan struct{} }

func (s *signal) next() <-chan struct{} {
	if s.c == nil {
		s.c = make(chan struct{})
	}
	return s.c
}

func (s *signal) raise() {
	if s.c != nil {
		close(s.c)
		s.c = nil
	}
}
