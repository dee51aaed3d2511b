package fleet

import (
	"fmt"
	"net/netip"
	"testing"
)

func TestAClaimedRangeLiesInItsNetwork(t *testing.T) {
	t.Parallel()
	r := rigAt(t, Level)
	r.must(nodes("a")...)
	for _, test := range []struct{ first, last, field string }{
		{"", "10.0.0.9", "first"}, {"10.0.0.1", "", "last"}, {"9.0.0.1", "10.0.0.9", "first"}, {"10.0.0.1", "11.0.0.9", "last"},
	} {
		err := r.refused(Invalid, ClaimPool{NodeID: "a", Network: lan, First: test.first, Last: test.last})
		wantSame(t, test.first+"-"+test.last, err.Field, test.field)
	}
	r.ignores(LeavePool{"a", lan})
	for _, b := range []PoolBlock{{}, {First: "::1", Last: "10.0.0.1"}, {First: "10.0.0.1", Last: "::1"}} {
		wantSame(t, fmt.Sprint("addresses of ", b), b.span(), emptySpan())
	}
}

func TestAnAddressPoolFollowsTheLatestClaim(t *testing.T) {
	t.Parallel()
	r := rigAt(t, Level)
	r.must(nodes("a", "b")...)
	r.must(claim("a", "1", "4"))
	for last, want := range map[string]bool{"10.0.0.4": true, "10.0.0.5": false} {
		wantSame(t, "covers "+last, r.s.Pool(lan).Covers(netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr(last)), want)
	}
	r.ignores(claim("a", "1", "4"), LeavePool{"b", lan}, YieldPool{NodeID: "a", Network: lan, Blocks: []int{0}},
		TakePool{NodeID: "a", Network: lan, Blocks: []int{0}})
	r.must(claim("b", "1", "3"))
	r.lent("a:1-1 a:2-2 a>b:3-3 a:4-4")
	r.must(claim("b", "2", "3"))
	wantSame(t, "first", r.s.Pool(lan).First, "10.0.0.2")
	r.must(claim("b", "2", "4"))
	wantSame(t, "last", r.s.Pool(lan).Last, "10.0.0.4")
	r.s.retirePool(lan)
	r.must(claim("b", "2", "4"))
	wantSame(t, "retired", r.s.Pool(lan).Retired, false)
}

func TestBlocksAreRequestedFromTheNodeWithTheMost(t *testing.T) {
	t.Parallel()
	for owners, want := range map[string]string{
		"aabb": "a:0-0 a>c:1-1 b:2-2 b:3-3",
		"abbb": "a:0-0 b:1-1 b:2-2 b>c:3-3",
	} {
		for range 100 { // the order of a map must not matter
			p := &Pool{}
			for i, owner := range owners {
				p.Blocks = append(p.Blocks, span{uint32(i), uint32(i)}.block(string(owner)))
			}
			p.share("c", span{0, 3}, Level)
			wantSame(t, owners, lent(p), want)
		}
	}
	promised := PoolBlock{Owner: "a", Wanted: "b"}
	p := &Pool{Blocks: []PoolBlock{promised.between(0, 0), promised.between(1, 1)}}
	p.share("a", span{0, 1}, Level)
	wantSame(t, "an owner that promised all", lent(p), "a>b:0-0 a:1-1")
}

func TestOnlyRetiredOverlappingPoolsPassOnTheirBlocks(t *testing.T) {
	t.Parallel()
	r := rigAt(t, Level)
	r.s.retirePool(lan)
	r.must(nodes("a", "b")...)
	r.must(claim("a", "1", "2"), claim("b", "1", "2"))
	r.s.inheritBlocks(netip.MustParsePrefix("10.0.0.0/16"))
	r.s.retirePool(lan)
	r.s.inheritBlocks(netip.MustParsePrefix("10.7.0.0/24"))
	r.lent("a:1-1 a>b:2-2")
	wantSame(t, "pools", len(r.s.Pools()), 1)

	const withoutRange = "10.8.0.0/24"
	r.must(ClaimPool{NodeID: "a", Network: withoutRange})
	r.s.retirePool(withoutRange)
	r.s.inheritBlocks(netip.MustParsePrefix(withoutRange))
	wantSame(t, "retired after it was added again", r.s.Pool(withoutRange).Retired, false)
}

func TestBlocksOutsideTheRangeCountOnlyAtReleasedLevels(t *testing.T) {
	t.Parallel()
	for level, want := range map[int]string{LevelPlans: "a:1-1 a:2-2 a>b:3-3", Level: "a:1-1 a>b:2-2 a:3-3"} {
		r := rigAt(t, level)
		r.must(nodes("a", "b")...)
		r.must(claim("a", "1", "3"), claim("b", "1", "2"))
		r.lent(want)
	}
}
