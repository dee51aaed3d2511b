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
