package swarm

import (
	"math"
	"sort"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// runTime is about how long a transfer lasts on a fast network. At 10 Gbit/s a chunk takes a millisecond, and a
// thousand machines that asked for each would keep hundreds of the node's cores busy.
const runTime = 100 * time.Millisecond

const (
	// bytesPerMember makes the runs of a large swarm longer. The node sends a run once, but an answer of 600 bytes
	// to every machine, and both take the same link.
	bytesPerMember = 16 << 10
	// longestRun limits that, because an agent that is asked for a late chunk of its run waits only a second for it.
	longestRun = 600 * time.Millisecond
)

// patience is how long a request may be deferred because serving it now would delay other machines.
const patience = runTime / 2

// blockBytes is the size of the blocks in which a network gets the image, or 0 if it gets single chunks. Runs end
// where blocks do, because a run that is cut in two costs every later machine a request. The size is a power of
// two, so that the ends stay in place when the pace changes.
func blockBytes(speed float64, members int) int {
	bytes := max(speed*runTime.Seconds(), min(speed*longestRun.Seconds(), float64(members*bytesPerMember)))
	if bytes*math.Sqrt2 < wire.ChunkBytes {
		return 0
	}
	return 1 << int(math.Round(math.Log2(bytes)))
}

// block returns the first and the last of the chunks that a machine would take together with one.
func (s *swarm) block(m *member, chunk int) (first, last int) {
	size := m.net.block
	if size == 0 || m.longest <= 1 || m.speed == 0 || m.slow() {
		return chunk, chunk
	}
	begins := s.image.offsets[chunk] / size * size
	first, last = sort.SearchInts(s.image.offsets, begins), sort.SearchInts(s.image.offsets, begins+size)-1
	for !m.wants.Contains(first) {
		first++
	}
	for !m.wants.Contains(last) {
		last--
	}
	return first, last
}

// fill gives a transfer the chunks of its block that the source can send like the one that was chosen, and
// returns them.
func (s *swarm) fill(t *transfer) (run []int) {
	first, last := t.chunk, t.chunk
	if t.from != nil || t.relay && !t.extra {
		first, last = s.block(t.to, t.chunk)
	}
	for c := first; c <= last && len(run) < max(1, t.to.longest); c++ {
		if c == t.chunk || t.to.wants.Contains(c) && s.canAdd(t, c) {
			run = append(run, c)
			t.chunks.Add(c)
			t.bytes += s.image.sizes[c]
		}
	}
	t.chunk, t.last = run[0], run[len(run)-1]
	return run
}

func (s *swarm) canAdd(t *transfer, chunk int) bool {
	switch {
	case t.from == nil: // also what some machine has, to keep the block whole
		return s.image.here(chunk)
	case t.after != nil && t.after.chunks.Contains(chunk):
		return true
	}
	return t.from.has.Contains(chunk) && t.from.repacked.Contains(chunk) == t.repacked()
}

// needsGauge reports whether a machine has to be timed before it gets runs.
func (m *member) needsGauge() bool {
	return m.speed == 0 && m.longest > 1 && m.net.block > 0
}

// gauge times a machine by the same chunk as all others. Different ones would tear holes in the blocks.
func (s *swarm) gauge(m *member, all overview, now time.Time) *transfer {
	chunk := s.image.gauge
	if !m.net.stock.covered.Contains(chunk) {
		return &transfer{chunk: chunk, to: m}
	}
	if !m.net.stock.offered.Contains(chunk) {
		return nil
	}
	return s.sourceOf(chunk, m, all, true, now)
}

// endsRuns reports whether nobody could follow a run that the machine got now. If it took a run's last free
// slot, all others would wait for that run until one of its transfers has ended.
func (m *member) endsRuns() bool { return (m.load.prompt >= slots || !m.quick()) && m.net.block > 0 }

// patient reports whether the machine may be left waiting for a better moment.
func (m *member) patient(now time.Time) bool {
	for _, r := range m.asking {
		if r != nil && now.Sub(r.asked) >= patience {
			return false
		}
	}
	return true
}
