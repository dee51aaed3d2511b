package swarm

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// twoNeighbours returns a swarm for one chunk, with two healthy machines.
func twoNeighbours(now time.Time) (s *swarm, source, receiver *member) {
	s = newSwarm(image{names: []string{"a"}, sizes: []int{1 << 20}}, slog.New(slog.DiscardHandler))
	source, receiver = s.join("source", "", "near"), s.join("receiver", "", "near")
	source.addr, receiver.addr = netip.MustParseAddrPort("192.0.2.1:4780"), netip.MustParseAddrPort("192.0.2.2:4780")
	source.heard, receiver.heard = now, now
	return s, source, receiver
}

func TestASlowMachineGoesToTheNodeOnlyWhenItStarves(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, starved := range []bool{false, true} {
		s, _, m := twoNeighbours(now)
		m.late, m.starved, m.wants = slowAfter, starved, wire.ChunkSet{1}
		m.net.stock.covered = wire.ChunkSet{1} // a neighbour has the chunk, but no time
		dealt := s.choose(m, overview{}, now)
		if fromNode := dealt != nil && dealt.from == nil; fromNode != starved {
			t.Errorf("starved: %v, sent to the node: %v", starved, fromNode)
		}
	}
}

func TestNobodyWaitsForAMachineThatFellSilentDuringATransfer(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for silence, slow := range map[time.Duration]bool{time.Second: false, 2 * forgetAfter: true} {
		s, _, m := twoNeighbours(now)
		m.heard = now.Add(-silence)
		s.transfers = []*transfer{{to: m, overdue: true}}
		s.markOverdue(now)
		if m.slow() != slow {
			t.Errorf("after %v of silence it counts as slow: %v", silence, m.slow())
		}
	}
}

func TestALateTransferIsNotHeldAgainstTheReceiverOfAPoorSource(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for name, c := range map[string]struct {
		prepare func(source, receiver *member)
		late    int
	}{
		"both look healthy":    {func(_, _ *member) {}, 1},
		"the source is slow":   {func(source, _ *member) { source.late = slowAfter }, 0},
		"the receiver is fast": {func(source, receiver *member) { source.speed, receiver.direct = 1, 3 }, 0},
	} {
		s, source, receiver := twoNeighbours(now)
		c.prepare(source, receiver)
		s.transfers = []*transfer{{from: source, to: receiver, began: now.Add(-2 * untimed)}}
		s.markOverdue(now)
		if receiver.late != c.late {
			t.Errorf("%s: the receiver was late %d times, want %d", name, receiver.late, c.late)
		}
	}
}

func TestADeadSourceDoesNotMakeItsReceiversLookIsolated(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for name, c := range map[string]struct {
		heard   time.Time
		against int
	}{
		"heard since it failed":  {now, 1},
		"silent since it failed": {now.Add(-time.Minute), 0},
	} {
		s, source, receiver := twoNeighbours(now)
		source.resting.failures, source.lastFailed, source.heard = 1, now.Add(-10*time.Second), c.heard
		s.failed(&transfer{from: source, to: receiver}, wire.BadChunk{}, now)
		if receiver.cutOff.failures != c.against || source.serves(now) {
			t.Errorf("%s: %d failures count against the receiver, want %d; the source serves: %v", name, receiver.cutOff.failures, c.against, source.serves(now))
		}
	}
}

// A run's chunks arrive two at a time, so its last can be there although an earlier one has failed.
func TestARunWithAFailedChunkHasFailed(t *testing.T) {
	t.Parallel()
	now := time.Now()
	s, source, receiver := twoNeighbours(now)
	s.copies = []int{1, 1}
	run := &transfer{from: source, to: receiver, last: 1, chunks: wire.ChunkSet{0b11}, began: now}
	receiver.lanes[0] = run
	s.ask(receiver, receiver.addr.Addr(), wire.SwarmState{Has: wire.ChunkSet{0b10}, Wants: wire.ChunkSet{0b01}}, []wire.BadChunk{{Index: 0}}, now)
	if run.arrived || source.serves(now) {
		t.Errorf("the run counts as arrived: %v; its source serves on: %v", run.arrived, source.serves(now))
	}
}
