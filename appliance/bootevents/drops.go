package bootevents

import (
	"slices"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/ui/api/types"
)

// maxPeerDrops limits the drops in a batch.
const maxPeerDrops = 64

// dropsForPeers returns the newest problems. Routine drops stay local: there are always some, and peers
// keep polling a node that reports any.
func (s *Hub) dropsForPeers() []event.Drop {
	problems := slices.DeleteFunc(s.server.Drops(), func(d event.Drop) bool { return !d.Problem })
	return problems[:min(len(problems), maxPeerDrops)]
}

// Dropped explains the requests that this node has not answered, and the problems among those of its peers.
// Problems come first, then the newest.
func (s *Hub) Dropped() []types.DroppedRequests {
	type cause struct {
		kind   string
		origin event.Origin
	}
	var out []types.DroppedRequests
	listedBy := map[cause]string{}
	add := func(drops []event.Drop, node string) {
		for _, d := range drops {
			// A relay forwards each request to every node, whatever its interface is called. One notice is enough.
			key := cause{d.Kind, d.Origin}
			key.origin.Interface = ""
			if first, listed := listedBy[key]; listed && first != node && d.Relay.IsValid() {
				continue
			}
			listedBy[key] = node
			out = append(out, dropView(d, node))
		}
	}
	add(s.server.Drops(), "")
	for _, o := range s.snapshot() {
		add(o.drops, o.name)
	}
	slices.SortStableFunc(out, func(a, b types.DroppedRequests) int {
		switch {
		case a.Problem == b.Problem:
			return b.Last.Compare(a.Last)
		case a.Problem:
			return -1
		}
		return 1
	})
	return out
}

func dropView(d event.Drop, node string) types.DroppedRequests {
	v := types.DroppedRequests{
		Kind: d.Kind, Problem: d.Problem, Text: d.Text, Fix: d.Fix,
		Count: d.Count, First: d.First, Last: d.Last, Node: node, MAC: d.MAC,
		Interface: d.Interface, InterfaceNetwork: orEmpty(d.InterfaceNetwork), Network: orEmpty(d.Network),
		Source: orEmpty(d.Source), Relay: orEmpty(d.Relay), LinkSelection: orEmpty(d.LinkSelection),
		SuggestedNetwork: orEmpty(d.SuggestedNetwork), SuggestedRouter: orEmpty(d.SuggestedRouter),
	}
	for _, relay := range d.SuggestedRelays {
		v.SuggestedRelays = append(v.SuggestedRelays, relay.String())
	}
	return v
}

type addrOrPrefix interface {
	IsValid() bool
	String() string
}

func orEmpty(v addrOrPrefix) string {
	if !v.IsValid() {
		return ""
	}
	return v.String()
}
