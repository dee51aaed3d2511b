package fleet

import (
	"net/netip"
	"testing"
)

func TestWhichNodesShareANetwork(t *testing.T) {
	t.Parallel()
	const small, large = "10.4.0.0/24", "10.4.0.0/16"
	put := func(id string, networks ...string) Body {
		return PutNode{Node{ID: id, Level: Level, Networks: networks}}
	}
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, put("a", small), put("b", small), put("c", large))
	check := func(a, b, addr string, want Sharing, overlaps int) {
		t.Helper()
		network := netip.PrefixFrom(netip.MustParseAddr(addr), 32)
		if got, back := r.s.Sharing(a, b, network), r.s.Sharing(b, a, network); got != want || back != want {
			t.Errorf("%s and %s at %s: got %q and %q, want %q", a, b, addr, got, back, want)
		}
		if got := len(r.s.Overlaps()); got != overlaps {
			t.Errorf("got %d overlaps, want %d", got, overlaps)
		}
	}
	check("a", "a", "10.4.0.9", SharingSame, 0)
	check("a", "b", "10.4.0.9", SharingUnknown, 0)

	r.must(NoteSharing{"a", small, "b", small, SharingSeparate}, NoteSharing{"c", large, "a", small, SharingSeparate})
	check("a", "b", "10.4.0.9", SharingSeparate, 2)
	check("a", "c", "10.4.0.9", SharingSeparate, 2)
	check("a", "c", "10.4.1.9", SharingUnknown, 2)

	r.must(NoteSharing{"b", small, "a", small, SharingSame}, put("a", small)) // a restart changes nothing
	check("a", "b", "10.4.0.9", SharingSame, 1)

	r.must(put("c", "10.5.0.0/24"), put("c", large)) // renumbered, and back
	check("a", "c", "10.4.0.9", SharingUnknown, 0)

	r.must(RemoveNode{ID: "b"})
	if got := r.s.Node("a").Neighbors; got != nil {
		t.Errorf("after the removal: got %v, want no neighbors", got)
	}
	for _, bad := range []NoteSharing{
		{"a", small, "b", small, SharingSame},
		{"a", small, "a", small, SharingSame},
		{"a", small, "c", large, SharingUnknown},
		{"a", large, "c", large, SharingSame},
		{"a", "x", "c", large, SharingSame},
	} {
		if _, _, err := r.s.Clone().Apply(r.s.Index()+1, Command{At: r.at, Body: bad}); err == nil {
			t.Errorf("%v was accepted, want a refusal", bad)
		}
	}
}

func TestARemovedNodesSeparateNetworkIsRememberedUntilItHasASuccessor(t *testing.T) {
	t.Parallel()
	const subnet = "10.4.0.0/24"
	put := func(id string) Body {
		return PutNode{Node{ID: id, RegionID: "dc1", Level: Level, Networks: []string{subnet}}}
	}
	kept := []Neighbor{{Subnet: subnet, OtherID: "b", OtherSubnet: subnet, Sharing: SharingSeparate, RemovedFrom: "dc1"}}
	for level, want := range map[int][]Neighbor{LevelHosts: nil, Level: kept} {
		r := newRig(t)
		r.must(RaiseLevel{Level: level}, put("a"), put("b"), NoteSharing{"a", subnet, "b", subnet, SharingSeparate})
		r.must(RemoveNode{ID: "b"}, put("a"), put("c"))
		r.reloadSnapshot()
		wantSame(t, "neighbors after the removal", r.s.Node("a").Neighbors, want)
		wantSame(t, "overlaps", len(r.s.Overlaps()), 0)
		r.must(NoteSharing{"a", subnet, "c", subnet, SharingSeparate})
		wantSame(t, "neighbors with a successor", len(r.s.Node("a").Neighbors), 1)
	}
}
