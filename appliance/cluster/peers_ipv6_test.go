package cluster

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/netboot"
)

func TestPeersOverIPv6(t *testing.T) {
	t.Parallel()
	network := netip.MustParsePrefix("2001:db8:1::/64")
	st := fleet.NewState()
	apply := func(b fleet.Body) {
		if _, _, err := st.Apply(st.Index()+1, fleet.Command{At: time.Now(), Body: b}); err != nil {
			t.Fatal(err)
		}
	}
	put := func(id string, urls ...string) {
		apply(fleet.PutNode{Node: fleet.Node{ID: id, Name: id, Level: fleet.Level, BootURLs: urls, Networks6: []string{network.String()}}})
	}
	n := &Peers{self: "me", view: func(f func(*fleet.State)) { f(st) }, alive: map[string]bool{"both": true, "a-far": true}}
	n.SetServed(nil)

	apply(fleet.RaiseLevel{Level: fleet.Level})
	put("me", "http://10.77.0.1:80", "http://[2001:db8:1::1]:80")
	put("both", "http://10.77.0.2:80", "http://[2001:db8:2::2]:80", "http://[2001:db8:1::2]:80")
	put("a-far", "http://[2001:db8:9::1]:80")
	put("dead", "http://10.77.0.4:80")

	for own, want := range map[string][]string{
		"https://[2001:db8:1::1]:80": {"https://[2001:db8:1::2]:80", "https://[2001:db8:9::1]:80"},
		"https://10.77.0.1:80":       {"https://10.77.0.2:80", "https://10.77.0.4:80"},
	} {
		if got := n.NodesOf(own); !slices.Equal(got, want) {
			t.Errorf("agents at %s fail over to %v, want %v", own, got, want)
		}
	}
	if _, got := n.Answering(network, netboot.ModeProxy); !slices.Equal(got, []string{"a-far", "both", "me"}) {
		t.Errorf("%v may watch the network, want the three reachable nodes", got)
	}
	if n.SameNetwork(netip.MustParseAddr("2001:db8:1::a"), netip.MustParseAddr("2001:db8:1::b")) {
		t.Error("a claim code is valid from another IPv6 address")
	}
}
