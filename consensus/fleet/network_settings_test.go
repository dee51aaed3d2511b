package fleet

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func networkRig(t *testing.T) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, PutNode{Node{ID: "a", Level: Level}}, PutNode{Node{ID: "b", Level: Level}})
	return r
}

func TestNetworkSettingsRefuseAStaleEdit(t *testing.T) {
	r := networkRig(t)
	set := SetNetwork{Network: lan, Values: map[string]string{"dns": "10.0.0.53"}}
	r.must(set)
	seen := r.s.NetworkSettings(lan).Revision
	r.refused(Precondition, SetNetwork{Network: lan, IfRevision: new(uint64(0))})
	r.must(SetNetwork{Network: lan, IfRevision: &seen})
	if got := r.s.NetworkSettings(lan); got != nil {
		t.Errorf("after a reset the settings are %+v, want none", got)
	}
	r.must(set)
	r.refused(Precondition, SetNetwork{Network: lan, IfRevision: &seen})
	r.refused(Invalid, SetNetwork{Network: "10.0.0.1/24"})
	r.refused(Invalid, SetNetwork{Network: lan, Via: []string{"eth0"}})
	r.refused(Invalid, SetNetwork{Network: lan, Values: map[string]string{"dns": strings.Repeat("1", maxNetworkValue+1)}})
}

func TestAClaimWithoutARangeFreesOnlyTheNodesOwnBlocks(t *testing.T) {
	r := networkRig(t)
	r.must(claim("a", "10", "11"), claim("b", "10", "11"))
	r.yield("a")
	r.must(ClaimPool{NodeID: "a", Network: lan})
	r.lent("(a):10-10 b:11-11")
	r.must(LeavePool{NodeID: "b", Network: lan}, claim("a", "10", "11"))
	r.lent("a:10-10 (b):11-11")
}

func TestAMovedRangeIsSharedWithoutWaitingForANodeThatIsDown(t *testing.T) {
	r := networkRig(t)
	r.must(PutNode{Node{ID: "c", Level: Level}}, claim("c", "10", "13"), claim("a", "20", "21"), claim("b", "20", "21"))
	r.lent("c:10-10 c:11-11 c:12-12 c:13-13 a:20-20 a>b:21-21")
}

func TestBlocksKeepTheirOwnerWhenANetworkIsAddedWithAnotherPrefixLength(t *testing.T) {
	const wider = "10.0.0.0/23"
	via := []string{"10.1.0.0/24"}
	r := networkRig(t)
	r.must(SetNetwork{Network: wider, Via: via}, ClaimPool{NodeID: "a", Network: wider, First: "10.0.0.254", Last: "10.0.1.0"})
	r.must(SetNetwork{Network: wider}, SetNetwork{Network: lan, Via: via}, claim("b", "253", "254"))
	r.lent("a:254-254 a:255-255 b:253-253")
	if got := lent(r.s.Pool(wider)); got != "a:0-0" {
		t.Errorf("the old pool keeps %s, want only the address outside the new network", got)
	}
	r.must(SetNetwork{Network: lan}, SetNetwork{Network: wider, Via: via})
	if got, want := lent(r.s.Pool(wider)), "a:0-0 a:254-254 a:255-255 b:253-253"; got != want || r.s.Pool(lan) != nil {
		t.Errorf("the pools are %s and %v, want %s and none", got, r.s.Pool(lan), want)
	}
}

func TestPoolsAtFindsNestedNetworksAmongFewAndMany(t *testing.T) {
	r := networkRig(t)
	r.must(ClaimPool{NodeID: "a", Network: "10.0.0.0/8"})
	for i := range 40 {
		r.must(ClaimPool{NodeID: "a", Network: fmt.Sprintf("10.0.%d.0/24", i)})
		got := r.s.PoolsAt(netip.MustParseAddr("10.0.0.7"))
		if len(got) != 2 || got[0].Network != lan || got[1].Network != "10.0.0.0/8" {
			t.Fatalf("among %d pools, got %v, want the /24 and the /8", i+2, got)
		}
	}
}
