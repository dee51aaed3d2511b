package images

import (
	"bytes"
	"errors"
	"log/slog"
	"net/netip"
	"os"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/images/swarm"
)

func TestSchedulerWithASwarm(t *testing.T) {
	t.Parallel()
	s := openStore(t, t.TempDir())
	m, digest := mustImport(t, s, diskImage(3*wire.ChunkBytes, 1))
	sched := NewScheduler(alone(s))
	sched.Share(func(netip.Addr) swarm.Place { return swarm.Place{} }, slog.New(slog.DiscardHandler))
	at, third := netip.MustParseAddrPort("192.0.2.1:4780"), wire.ChunkSet{1 << 2}
	ask := func(task string, state *wire.SwarmState, bad ...wire.BadChunk) (wire.NextResponse, error) {
		t.Cleanup(func() { sched.Forget(task) })
		return sched.Next(t.Context(), base, at.Addr(), wire.NextRequest{TaskID: task, Image: digest, Need: []int{2}, Swarm: state, Bad: bad})
	}
	sent := func(to, task string, state *wire.SwarmState, bad ...wire.BadChunk) {
		t.Helper()
		if resp, err := ask(task, state, bad...); err != nil || len(resp.Fetch) != 1 || resp.Fetch[0].URL != to {
			t.Fatalf("%+v, %v; want %s", resp, err, to)
		}
	}
	node, neighbour := base+"/chunk/"+m.Chunks[2], wire.NeighbourURL(at, m.Chunks[2], wire.Ticket("k", m.Chunks[2], at.Addr()))
	if _, err := ask("holder", &wire.SwarmState{Has: third, Port: at.Port(), Key: "k"}); err != nil {
		t.Fatal(err)
	}
	wants := &wire.SwarmState{Wants: third}
	sent(node, "older agent", nil)
	sent(neighbour, "t", wants)
	sched.Forget("holder")
	for range strikes + 1 { // a neighbour's failures never end an install
		sent(node, "t", wants, wire.BadChunk{Index: 2, URL: neighbour})
	}
	bad := wire.BadChunk{Index: 2, URL: node}
	if _, err := ask("t", wants, bad, bad, bad); !errors.Is(err, ErrSourceExhausted) {
		t.Errorf("three failures at the node: %v", err)
	}
	sched.Forget("t")
	for _, state := range []wire.SwarmState{{Lane: -1}, {Lane: wire.MaxLanes}, {Wants: wire.ChunkSet{1 << 1}}, {Has: wire.ChunkSet{0, 1}}, {Key: digest + digest}} {
		if _, err := ask("t", &state); !errors.Is(err, ErrBadRequest) {
			t.Errorf("%+v: %v", state, err)
		}
	}
	if err := os.Remove(s.chunkPath(m.Chunks[2])); err != nil {
		t.Fatal(err)
	}
	if resp, err := ask("t", wants); err != nil || len(resp.Fetch) != 0 || resp.RetryAfterMS == 0 || resp.Lanes == 0 {
		t.Errorf("a chunk that the node lacks: %+v, %v", resp, err)
	}
}

func TestTheNodeVouchesOnlyForSoundChunks(t *testing.T) {
	t.Parallel()
	s := openStore(t, t.TempDir())
	m, _ := mustImport(t, s, diskImage(3*wire.ChunkBytes, 1))
	if member, err := os.ReadFile(s.chunkPath(m.Chunks[0])); err != nil || !bytes.Equal(s.pieces(m.Chunks[0]), wire.PiecesOf(member)) {
		t.Errorf("the pieces are not those of the file: %v", err)
	}
	sound := s.pieces(m.Chunks[2])
	flip(t, s.chunkPath(m.Chunks[2]), 1000)
	if !bytes.Equal(s.pieces(m.Chunks[2]), sound) {
		t.Error("the pieces have followed the damage")
	}
	other, err := compressMember([]byte("a sound member of another chunk"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(s.chunkPath(m.Chunks[0]), other, 0o600); err != nil {
		t.Fatal(err)
	}
	s = openStore(t, s.dir)
	if s.pieces(m.Chunks[0]) != nil || s.pieces(m.Chunks[2]) != nil || s.pieces("unknown") != nil {
		t.Error("a swapped, damaged or unknown chunk has pieces")
	}
}

func TestAMachineThatInstallsAloneIsGivenPieces(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	m, digest := mustImport(t, openStore(t, dir), diskImage(3*wire.ChunkBytes, 1))
	for _, sharing := range []bool{false, true} {
		s := openStore(t, dir)
		sched := NewScheduler(alone(s))
		if sharing {
			sched.Share(func(netip.Addr) swarm.Place { return swarm.Place{} }, slog.New(slog.DiscardHandler))
		}
		req := wire.NextRequest{TaskID: "t", Image: digest, Need: []int{2}, Swarm: &wire.SwarmState{Wants: wire.ChunkSet{1 << 2}}}
		resp, err := sched.Next(t.Context(), base, netip.MustParseAddr("192.0.2.1"), req)
		sched.Forget("t")
		if err != nil || len(resp.Fetch) != 1 {
			t.Fatalf("sharing %v: %+v, %v", sharing, resp, err)
		}
		member, err := os.ReadFile(s.chunkPath(m.Chunks[2]))
		if err != nil || !bytes.Equal(resp.Fetch[0].Pieces, wire.PiecesOf(member)) {
			t.Errorf("sharing %v: the pieces are not those of the file: %v", sharing, err)
		}
	}
}
