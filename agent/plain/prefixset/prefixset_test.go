package prefixset

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
)

func TestSetAgreesWithAList(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	var set Set
	var list []netip.Prefix
	for range 5000 {
		addr := netip.AddrFrom4([4]byte{10, 0, byte(random.IntN(8)), byte(random.IntN(256))})
		p := netip.PrefixFrom(addr, 22+random.IntN(11)).Masked()
		overlaps := func(other netip.Prefix) bool { return other != p && other.Overlaps(p) }
		contains := func(other netip.Prefix) bool { return other.Contains(addr) }
		check := func(got netip.Prefix, found bool, matches func(netip.Prefix) bool) {
			t.Helper()
			isRight := matches(got) && slices.Contains(list, got)
			if found != slices.ContainsFunc(list, matches) || found != isRight {
				t.Fatalf("got %s, %t for %s of %s in %v", got, found, addr, p, list)
			}
		}
		got, found := set.Overlapping(p)
		check(got, found, overlaps)
		got, found = set.Containing(addr)
		check(got, found, contains)

		set.Add(p)
		if !slices.Contains(list, p) {
			list = append(list, p)
		}
		if len(list) > 6 {
			set.Remove(list[0])
			list = list[1:]
		}
	}
}
