package images

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// On a long link with packet loss, a CUBIC connection is slow however fast the link is: about 100 kB/s at 170 ms and
// 1 %. So a chunk from another region is fetched in byte ranges, over more connections for as long as each of them
// stays fast. On a thin link they do not, and more connections would only fill its queue and delay Raft's heartbeats.

const (
	maxConnections = 32     // to one peer, unless more chunks than that are being fetched
	fastConnection = 50_000 // bytes a second
	// A part is sized to take partTime. On a fast link, that is the whole chunk in one request.
	partTime = time.Second
	minPart  = 128 << 10
	// speedValidFor limits how long a measurement counts, because a site may fail over to a slower link.
	speedValidFor = 10 * time.Second
	// connectionPoll is how often a chunk without a connection asks for one.
	connectionPoll = 100 * time.Millisecond
)

// wanLink is what a replicator has measured on the way to a peer in another region.
type wanLink struct {
	busy, allowed int // connections
	partBytes     int
	measured      time.Time
}

// getInParts is like get for a chunk. Its size is not known in advance, so the first short part marks its end.
func (r *Replicator) getInParts(throttle context.Context, p Peer, path string) (_ []byte, err error) {
	type result struct {
		end int
		err error
	}
	results := make(chan result)
	member := make([]byte, maxMember)
	size := maxMember
	var next, running int
	for {
		for err == nil && next < size {
			from := next
			to := min(size, from+r.beginPart(p, running == 0))
			if to == from && running == 0 {
				err = plain.Sleep(r.life, connectionPoll)
				continue
			}
			if to == from {
				break
			}
			next = to
			running++
			go func() {
				began := time.Now()
				data, err := r.get(throttle, p, path, fmt.Sprintf("bytes=%d-%d", from, to-1), maxMember)
				r.endPart(p, len(data), time.Since(began))
				end := from + copy(member[from:to], data)
				if end == to {
					end = maxMember // more may follow
				}
				results <- result{end, err}
			}()
		}
		if running == 0 {
			return member[:size], err
		}
		part := <-results
		running--
		size = min(size, part.end)
		err = cmp.Or(err, part.err)
	}
}

// beginPart takes a connection and returns how many bytes to request, or 0 if none is free.
func (r *Replicator) beginPart(p Peer, first bool) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	link := &r.peers[p.ID].link
	if time.Since(link.measured) > speedValidFor {
		*link = wanLink{busy: link.busy}
	}
	limit := link.allowed
	if first {
		// Normally there is room for every chunk of a copy, and for those that machines wait for. But after a failover,
		// a thin link has all the chunks that were started for a fast one, and most of them must wait.
		limit = max(r.opts.Parallel, link.allowed+link.allowed/2) + len(r.slots)
	}
	if link.busy >= limit {
		return 0
	}
	link.busy++
	return max(minPart, link.partBytes)
}

// endPart returns a connection, and allows one more or one fewer depending on its speed.
func (r *Replicator) endPart(p Peer, received int, took time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	link := &r.peers[p.ID].link
	link.busy--
	if received < minPart {
		return // the round trip would dominate the measurement
	}
	speed := float64(received) / took.Seconds()
	link.partBytes = int(min(maxMember, speed*partTime.Seconds()))
	link.measured = time.Now()
	if speed < fastConnection {
		link.allowed--
	} else {
		link.allowed = min(maxConnections, max(link.allowed, link.busy+2)) // this connection, and one more
	}
}

// chunksAtOnce is how many chunks a copy has in flight. A chunk waits for its slowest part, so a few chunks leave a long
// link half empty. But a chunk may go to any peer, so the weakest link in use decides.
func (r *Replicator) chunksAtOnce() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	var allowed []int
	for _, p := range r.peers {
		switch {
		case time.Since(p.link.measured) <= speedValidFor:
			allowed = append(allowed, p.link.allowed)
		case p.link.busy > 0: // too slow to have been measured, or only just started
			return r.opts.Parallel
		}
	}
	if len(allowed) == 0 {
		return r.opts.Parallel
	}
	return max(r.opts.Parallel, slices.Min(allowed)/2)
}
