package install

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/lpmos/lpmos/agent/inflate"
	"github.com/lpmos/lpmos/agent/share"
	"github.com/lpmos/lpmos/agent/wire"
)

const chunkBytes = wire.ChunkBytes

// arrival is a chunk on its way from a lane to the sink.
type arrival struct {
	from   wire.ChunkSource
	chunk  *share.Chunk
	member []byte
}

func (a arrival) fromNeighbour() bool {
	_, ok := wire.NeighbourOf(a.from.URL)
	return ok
}

// work takes what the lanes have received.
func (f *fetcher) work() {
	if f.alone {
		inBackground()
	}
	var z inflate.Decoder
	for f.life.Err() == nil {
		select {
		case a := <-f.awaited:
			f.deliver(&z, a)
		case a := <-f.arrivals:
			f.deliver(&z, a)
		case <-f.life.Done():
		}
	}
}

// deliver verifies a chunk and hands it to the sink.
func (f *fetcher) deliver(z *inflate.Decoder, a arrival) {
	i := a.from.Index
	raw := f.buffers.get(f.man.ChunkLen(i))
	defer f.buffers.put(raw)
	if err := a.unpack(z, raw, f.man.Chunks[i]); err != nil {
		bad := f.reject(a, err)
		bad.Wrong = true
		f.update(func() {
			f.wrong = append(f.wrong, bad)
			f.wants.Add(i)
		})
		return
	}
	a.chunk.Verified(a.member)
	f.meter.fetched(uint64(len(a.member)), true, a.fromNeighbour())
	place, err := f.sink(i, raw, z.CRC())
	if err != nil {
		f.end(err)
		return
	}
	if place != 0 {
		a.chunk.Written(place)
	}
	f.update(func() {
		if f.failures > 0 {
			f.meter.recovered()
		}
		f.failures, f.got = 0, append(f.got, i)
		f.missing--
	})
}

// reject ends an attempt that has failed. Neighbours come and go, so only a node's failure is trouble.
func (f *fetcher) reject(a arrival, err error) wire.BadChunk {
	a.chunk.Discard()
	f.meter.fetched(uint64(len(a.member)), false, a.fromNeighbour())
	switch at, neighbour := wire.NeighbourOf(a.from.URL); {
	case f.life.Err() != nil:
	case neighbour:
		f.logf("chunk %d from peer %s: %v; trying another source", a.from.Index, at, err)
	default:
		f.trouble(fmt.Sprintf("chunk %d from %s: %v", a.from.Index, a.from.URL, err))
	}
	return wire.BadChunk{Index: a.from.Index, URL: a.from.URL, Reason: fmt.Sprintf("%.300s", err), Gone: errors.Is(err, share.ErrGone)}
}

// unpack inflates the member into raw, which is as long as the chunk, and makes sure that it is the chunk
// of that name.
func (a arrival) unpack(z *inflate.Decoder, raw []byte, name string) error {
	if err := z.Gunzip(raw, a.member); err != nil {
		return fmt.Errorf("corrupt chunk: %w", err)
	}
	// Without SHA instructions, hashing the chunk takes longer than inflating it. All that can still spoil a
	// vouched member is this machine's memory or decoder, and gzip's CRC-32 shows that.
	if a.chunk.Vouched() {
		return nil
	}
	if got := digest(raw); got != name {
		return fmt.Errorf("corrupt chunk: unexpected SHA-256 checksum %s", got)
	}
	return nil
}

// digest is the name of a chunk.
func digest(raw []byte) string {
	sum := sha256.Sum256(raw)
	return hex.EncodeToString(sum[:])
}
