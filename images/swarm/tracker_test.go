package swarm

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

var fourChunks = wire.Manifest{Chunks: []string{"a", "", "c", "d"}}

// twoNetworks returns a tracker for which machines from number 100 on are behind a limited uplink.
func twoNetworks() *Tracker {
	locate := func(a netip.Addr) Place {
		if a.As4()[3] >= 100 {
			return Place{Network: "far", Limited: true}
		}
		return Place{Network: "near"}
	}
	return NewTracker(locate, sizesOf{"a": 1 << 20, "c": 1 << 20, "d": 1 << 20}, slog.New(slog.DiscardHandler))
}

func askAs(t *testing.T, tr *Tracker, machine byte, state wire.SwarmState, bad ...wire.BadChunk) Answer {
	t.Helper()
	state.Port = 4780
	req := wire.NextRequest{TaskID: fmt.Sprint(machine), Swarm: &state, Bad: bad}
	a, err := tr.Next(t.Context(), netip.AddrFrom4([4]byte{192, 0, 2, machine}), fourChunks, req)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestTrackerChoosesBetweenNeighbourAndNode(t *testing.T) {
	t.Parallel()
	lie := wire.BadChunk{URL: wire.NeighbourURL(netip.MustParseAddrPort("192.0.2.1:4780"), "a", "t"), Wrong: true}
	for name, c := range map[string]struct {
		then      func(*testing.T, *Tracker) // after machine 1 has offered the chunk
		asker     byte
		neighbour bool
	}{
		"held":           {nil, 2, true},
		"overtaken":      {func(t *testing.T, tr *Tracker) { askAs(t, tr, 1, wire.SwarmState{Seq: 1}) }, 2, true},
		"withdrawn":      {func(t *testing.T, tr *Tracker) { askAs(t, tr, 1, wire.SwarmState{Seq: 3}) }, 2, false},
		"restarted":      {func(t *testing.T, tr *Tracker) { askAs(t, tr, 1, wire.SwarmState{Key: "new"}) }, 2, false},
		"accused":        {func(t *testing.T, tr *Tracker) { askAs(t, tr, 3, wire.SwarmState{}, lie) }, 2, false},
		"forgotten":      {func(_ *testing.T, tr *Tracker) { tr.Forget("1") }, 2, false},
		"silent":         {func(*testing.T, *Tracker) { time.Sleep(2 * forgetAfter) }, 2, false},
		"limited uplink": {nil, 100, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			tr := twoNetworks()
			askAs(t, tr, 1, wire.SwarmState{Seq: 2, Has: wire.ChunkSet{1}})
			if c.then != nil {
				c.then(t, tr)
			}
			if a := askAs(t, tr, c.asker, wire.SwarmState{Wants: wire.ChunkSet{1}}); a.Source == nil || (a.Source.URL != "") != c.neighbour {
				t.Errorf("%s: sent to %+v", name, a.Source)
			}
		})
	}
}

func TestARepackedChunkIsTheSecondChoice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr, first := twoNetworks(), wire.ChunkSet{1}
		askAs(t, tr, 1, wire.SwarmState{Has: first, Repacked: first})
		askAs(t, tr, 2, wire.SwarmState{Has: first})
		if a := askAs(t, tr, 3, wire.SwarmState{Wants: first}); !strings.Contains(a.Source.URL, "192.0.2.2:") {
			t.Errorf("sent to %s", a.Source.URL)
		}
	})
}

func TestOnlyNeighboursThatDoNotAnswerMeanIsolatedPorts(t *testing.T) {
	t.Parallel()
	for _, gone := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			tr, wants := twoNetworks(), wire.SwarmState{Wants: wire.ChunkSet{1}}
			for holder := range byte(isolateAfter + 1) {
				askAs(t, tr, holder, wire.SwarmState{Has: wire.ChunkSet{1}})
			}
			a := askAs(t, tr, 9, wants)
			for range isolateAfter {
				a = askAs(t, tr, 9, wants, wire.BadChunk{URL: a.Source.URL, Gone: gone})
			}
			if (a.Source.URL != "") != gone {
				t.Errorf("they answered 404: %v; then sent to %q", gone, a.Source.URL)
			}
		})
	}
}

func TestAClosingLaneIsDealtNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		if a := askAs(t, twoNetworks(), 1, wire.SwarmState{Wants: wire.ChunkSet{1}, Closing: true}); a.Source != nil {
			t.Errorf("dealt %+v", a.Source)
		}
	})
}

func TestMachinesWithoutASourceAreQueued(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr := twoNetworks()
		for machine, want := range []int{0, 1, 2} { // the first is receiving the only chunk
			if a := askAs(t, tr, byte(machine), wire.SwarmState{Wants: wire.ChunkSet{1}}); a.Queue != want {
				t.Errorf("machine %d has place %d, want %d", machine, a.Queue, want)
			}
		}
	})
}

// stalled is a node whose disk hangs at one chunk.
type stalled struct {
	sizesOf
	until <-chan struct{}
}

func (s stalled) PackedSize(name string) int {
	if name == "stalls" {
		<-s.until
	}
	return 1
}

func TestAStalledDiskHoldsUpNoOtherSwarm(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr := twoNetworks()
		tr.store = stalled{until: t.Context().Done()}
		other := wire.NextRequest{Image: "other", Swarm: new(wire.SwarmState)}
		go tr.Next(t.Context(), netip.MustParseAddr("192.0.2.9"), wire.Manifest{Chunks: []string{"stalls"}}, other)
		synctest.Wait()
		if !tr.mu.(*sync.Mutex).TryLock() {
			t.Fatal("the tracker is locked")
		}
		tr.mu.Unlock()
	})
}

// FuzzTracker sends a series of requests. Each is answered, and nothing is left behind.
func FuzzTracker(f *testing.F) {
	f.Add(`{"swarm":{"wants":"DQ==","port":1}} {"swarm":{"has":"DQ==","port":1}} {"task_id":"b","swarm":{"wants":"DQ=="}} {"swarm":{"done":true}}`)
	f.Add(`{"swarm":{"lane":8}} {"swarm":{"lane":-1}} {"swarm":{"wants":"Ag=="}} {"swarm":{"has":"AAAAAAAAAAAB"}}`)
	f.Add(`{"swarm":{"wants":"AQ==","has":"AQ==","port":1}} {"swarm":{"key":"k"},"bad":[{"url":"http://192.0.2.1:1/?ticket=","wrong":true}]}`)
	f.Fuzz(func(t *testing.T, requests string) {
		synctest.Test(t, func(t *testing.T) {
			tr := twoNetworks()
			for dec := json.NewDecoder(strings.NewReader(requests)); ; {
				var req wire.NextRequest
				if dec.Decode(&req) != nil || req.Swarm == nil {
					break
				}
				a, _ := tr.Next(t.Context(), netip.MustParseAddr("192.0.2.1"), fourChunks, req)
				if a.Source != nil && fourChunks.Chunks[a.Source.Index] == "" {
					t.Errorf("dealt zeros to %+v", req.Swarm)
				}
			}
			time.Sleep(2 * longestTransfer)
			tr.mu.Lock()
			defer tr.mu.Unlock()
			if len(tr.swarms)+len(tr.images) != 0 {
				t.Errorf("%d swarms and %d images are left", len(tr.swarms), len(tr.images))
			}
		})
	})
}
