package wire

import (
	"encoding/json"
	"net/netip"
	"slices"
	"testing"
)

func TestChunkSet(t *testing.T) {
	var s, with, without ChunkSet
	for _, i := range []int{0, 9, 64, 500} {
		s.Add(i)
	}
	s.Remove(500)
	s.Remove(9000)
	if got, _ := json.Marshal(s); string(got) != `"AQIAAAAAAAAB"` || s.Len() != 3 || s.Contains(-1) {
		t.Errorf("chunks 0, 9 and 64 are %s, %d in all", got, s.Len())
	}
	with.Add(0)
	with.Add(9)
	without.Add(0)
	if got := slices.Collect(s.Select(with, without)); !slices.Equal(got, []int{9}) {
		t.Errorf("selected %v, want 9", got)
	}
}

func FuzzChunkSet(f *testing.F) {
	f.Add("AQIAAAAAAAAB")
	f.Add("/wAAAAAAAAAAAA==")
	f.Fuzz(func(t *testing.T, text string) {
		var s, again ChunkSet
		if s.UnmarshalText([]byte(text)) != nil {
			return
		}
		out, _ := s.MarshalText()
		if err := again.UnmarshalText(out); err != nil || !slices.Equal(s, again) {
			t.Errorf("%v came back as %v, %v", s, again, err)
		}
	})
}

func FuzzNeighbourOf(f *testing.F) {
	f.Add("10.0.0.2:4780")
	f.Add("[fd00::2]:1")
	f.Add("http:///?ticket=")
	f.Fuzz(func(t *testing.T, text string) {
		if at, ok := NeighbourOf(text); ok && !at.IsValid() {
			t.Errorf("%q is taken for a neighbour", text)
		}
		want, err := netip.ParseAddrPort(text)
		if err != nil || want.Addr().Zone() != "" {
			return
		}
		if at, ok := NeighbourOf(NeighbourURL(want, "c", "t")); !ok || at != want {
			t.Errorf("%v came back as %v", want, at)
		}
		if _, ok := NeighbourOf("http://" + text + "/chunk/c"); ok {
			t.Errorf("the node at %s is taken for a neighbour", text)
		}
	})
}
