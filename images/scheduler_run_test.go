package images

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/swarm"
)

func TestFastMachinesAreDealtRuns(t *testing.T) {
	t.Parallel()
	s := openStore(t, t.TempDir())
	m, digest := mustImport(t, s, diskImage(8*wire.ChunkBytes, 1))
	synctest.Test(t, func(t *testing.T) {
		sched := NewScheduler(alone(s))
		sched.Share(func(netip.Addr) swarm.Place { return swarm.Place{} }, slog.New(slog.DiscardHandler))
		defer time.Sleep(time.Hour) // until the swarm has ended
		at := netip.MustParseAddr("192.0.2.1")
		states := map[uint16]*wire.SwarmState{}
		// fetch asks as the machine with a port, which then has what it was dealt.
		fetch := func(port uint16, run int) []wire.ChunkSource {
			t.Helper()
			if states[port] == nil {
				states[port] = &wire.SwarmState{Port: port, Key: fmt.Sprint(port), Wants: wire.ChunkSet{0b11111101}, Run: run}
			}
			state := *states[port]
			resp, err := sched.Next(t.Context(), base, at, wire.NextRequest{TaskID: state.Key, Image: digest, Swarm: &state})
			if err != nil || len(resp.Fetch) != 1 {
				t.Fatalf("machine %d: %+v, %v", port, resp, err)
			}
			dealt := append(resp.Fetch, resp.Run.After(resp.Fetch[0], m.Chunks)...)
			states[port].Has = append(wire.ChunkSet(nil), state.Has...)
			for _, source := range dealt {
				states[port].Wants.Remove(source.Index)
				states[port].Has.Add(source.Index)
			}
			time.Sleep(10 * time.Microsecond)
			return dealt
		}
		fetch(1, wire.MaxRun)
		fetch(2, wire.MaxRun)
		fromNode, fromNeighbour := fetch(1, wire.MaxRun), fetch(2, wire.MaxRun)
		if len(fromNode) < 5 || len(fromNeighbour) < 5 {
			t.Fatalf("once they are timed, the machines get %d and %d chunks", len(fromNode), len(fromNeighbour))
		}
		for _, source := range fromNode {
			if name := m.Chunks[source.Index]; source.URL != base+"/chunk/"+name || !bytes.Equal(source.Pieces, s.pieces(name)) {
				t.Errorf("from the node: %+v", source)
			}
		}
		for _, source := range fromNeighbour {
			name := m.Chunks[source.Index]
			if source.URL != wire.NeighbourURL(netip.AddrPortFrom(at, 1), name, wire.Ticket("1", name, at)) || !bytes.Equal(source.PiecesSum, s.pieces(name).Sum()) {
				t.Errorf("from the neighbour: %+v", source)
			}
		}
		for range 3 {
			if dealt := fetch(3, 0); len(dealt) != 1 {
				t.Errorf("a released agent is dealt %d chunks", len(dealt))
			}
		}
	})
}

func TestARunDoesNotWaitForPiecesAfterARestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	m, _ := mustImport(t, openStore(t, dir), diskImage(8*wire.ChunkBytes, 1))
	restarted := openStore(t, dir)
	synctest.Test(t, func(t *testing.T) {
		sched := NewScheduler(alone(restarted))
		answer := swarm.Answer{Source: &wire.ChunkSource{Index: 2}, Then: []int{3, 4, 5}}
		run := sched.run(m, answer)
		if len(run.Chunks) > 0 {
			t.Errorf("chunks %v are dealt before the node has checked them", run.Chunks)
		}
		synctest.Wait()
		run = sched.run(m, answer)
		if len(run.Chunks) != 3 || len(run.Pieces) != 3 {
			t.Errorf("the next run has chunks %v and %d lists of pieces", run.Chunks, len(run.Pieces))
		}
	})
}
