package swarm

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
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
	return NewTracker(locate, func(string) int { return 1 << 20 }, slog.New(slog.DiscardHandler))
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
			time.Sleep(2 * forgetAfter)
			tr.mu.Lock()
			defer tr.mu.Unlock()
			if len(tr.swarms) != 0 {
				t.Errorf("%d swarms are left", len(tr.swarms))
			}
		})
	})
}
