package share

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// maxMember bounds the bytes read for one chunk: gzip adds a few bytes to what it cannot compress, never
// a quarter.
const maxMember = wire.ChunkBytes + wire.ChunkBytes/4

// Chunk is one attempt to get a chunk. Its owner calls Receive, Verified and Written in this order, or
// ends with Discard. For a chunk that is found on the disk it calls only Written.
type Chunk struct {
	cache *Cache
	index int
	name  string

	// The cache's lock guards the rest.
	member    []byte // at its full length, but only the first good bytes may be read; nil if not in memory
	good      int
	pieces    wire.Pieces
	vouched   bool
	place     int // on the disk; 0 until it is written, since the first chunk is written last
	discarded bool
	changed   signal
}

// Receive reads a chunk's member, and passes on the pieces that the node's answer vouches for. It returns
// what it has read, also with an error.
func (k *Chunk) Receive(from wire.ChunkSource, body Body) ([]byte, error) {
	pieces := from.Pieces
	if pieces == nil && bytes.Equal(body.Pieces.Sum(), from.PiecesSum) {
		pieces = body.Pieces
	}
	member, err := k.read(body, pieces)
	if err == nil {
		// Offering it now saves a request to the node. Whoever comes for it waits until it is verified.
		k.update(func() {
			k.cache.has.Add(k.index)
			if from.PiecesSum != nil && k.good < len(member) {
				k.cache.repacked.Add(k.index)
			}
		})
	}
	return member, err
}

func (k *Chunk) read(body Body, pieces wire.Pieces) ([]byte, error) {
	if body.Size <= 0 || body.Size > maxMember {
		member, err := io.ReadAll(io.LimitReader(body, maxMember+1))
		if len(member) > maxMember {
			err = fmt.Errorf("received more than %d bytes", maxMember)
		}
		return slices.Clip(member), err
	}
	member := make([]byte, body.Size)
	for got, good := 0, 0; got < len(member); {
		n, err := io.ReadAtLeast(body, member[got:], 1)
		if got += n; err != nil {
			return member[:got], fmt.Errorf("truncated download: %w", err)
		}
		for pieces != nil && good < got {
			end := min(good+wire.PieceBytes, len(member))
			if end > got {
				break
			}
			if !pieces.Match(good, sha256.Sum256(member[good:end])) {
				pieces = nil // it may only be packed differently: its name decides
				break
			}
			good = end
			// A source that announces too few bytes must not make this machine send a short chunk as whole.
			whole := good == len(member) && pieces.End(good)
			if good < len(member) || whole {
				k.update(func() { k.member, k.good, k.pieces, k.vouched = member, good, pieces, whole })
			}
		}
	}
	return member, nil
}

// Servable reports whether all of the chunk can be served from memory.
func (k *Chunk) Servable() bool {
	now, _ := k.look()
	return now.member != nil && now.good == len(now.member)
}

// Vouched reports whether Receive has returned the very member that the node vouches for: every piece has
// matched, and none is missing. The node has checked that member against the chunk's name.
func (k *Chunk) Vouched() bool {
	k.cache.mu.Lock()
	defer k.cache.mu.Unlock()
	return k.vouched
}

// Verified says that what Receive returned inflates to the bytes of the chunk's name.
func (k *Chunk) Verified(member []byte) {
	k.update(func() { k.member, k.good = member, len(member) })
}

// Written says where the disk holds the chunk, which may now be dropped from memory.
func (k *Chunk) Written(place int) {
	c := k.cache
	k.update(func() {
		k.place = place
		c.has.Add(k.index)
		if k.member == nil {
			c.repacked.Add(k.index)
		}
		c.written = append(c.written, k)
		c.used += cap(k.member)
		c.evict()
	})
}

// Discard ends an attempt that has failed.
func (k *Chunk) Discard() {
	k.update(func() {
		k.discarded = true
		k.cache.has.Remove(k.index)
		delete(k.cache.chunks, k.name)
	})
}

func (k *Chunk) update(change func()) {
	k.cache.mu.Lock()
	defer k.cache.mu.Unlock()
	change()
	k.changed.raise()
}

// look returns a copy of the chunk's state, and a channel that is closed at its next change.
func (k *Chunk) look() (Chunk, <-chan struct{}) {
	k.cache.mu.Lock()
	defer k.cache.mu.Unlock()
	changed := k.changed.next()
	return *k, changed
}
