package bootevents

import (
	"net/netip"
	"testing"
	"time"

	"github.com/lpmos/lpmos/netboot/event"
)

func TestDropsOfPeersAreListedWhileTheyLast(t *testing.T) {
	t.Parallel()
	now := time.Now()
	hub := newHub(t)
	hub.now = func() time.Time { return now }
	poll := func(id string, drops ...event.Drop) {
		hub.begin(id, "node-"+id)
		defer hub.end(id)
		hub.take(hub.others[id], eventBatch{Life: 100, Drops: drops, DropsVersion: 1})
	}
	relay := event.Drop{Kind: "unknown-relay", Problem: true, Origin: event.Origin{Relay: netip.MustParseAddr("10.9.0.2")}}
	poll("a", relay)
	poll("b", relay)
	if got := hub.Dropped(); len(got) != 1 || got[0].Node != "node-a" || got[0].Relay != "10.9.0.2" || got[0].Source != "" {
		t.Errorf("got %+v, want one notice of node-a", got)
	}
	if hub.isDue("a", 101) || !hub.isDue("a", 102) {
		t.Error("want a poll exactly when the peer announces a new drop")
	}
	poll("a")
	now = now.Add(stallsEvery)
	if hub.isDue("a", 101) || !hub.isDue("b", 101) {
		t.Error("want regular polls only of the peer that still has a problem")
	}
	now = now.Add(staleAfter)
	if got := hub.Dropped(); len(got) != 0 {
		t.Errorf("got %+v from a silent peer", got)
	}
}
