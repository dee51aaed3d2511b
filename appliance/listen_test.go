package appliance

import (
	"net/netip"
	"testing"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/images/swarm"
)

func TestMachinesAreLocatedWithoutLeases(t *testing.T) {
	t.Parallel()
	cfg, _, err := config.Load("", func(string) string { return "" },
		map[string]string{"interfaces": "lo,mode=proxy,uplink_limit=5,network=10.8.0.0/24,network=10.9.0.0/24,uplink_limit=8"})
	if err != nil {
		t.Fatal(err)
	}
	n := &node{cfg: cfg}
	if err := n.findNetworks(); err != nil {
		t.Fatal(err)
	}
	for addr, want := range map[string]swarm.Place{
		"127.0.0.9":       {Network: "127.0.0.0/8", Limited: true},
		"10.8.0.9":        {Network: "10.8.0.0/24"},
		"::ffff:10.9.0.9": {Network: "10.9.0.0/24", Limited: true},
		"10.7.0.9":        {Network: "10.7.0.0/24", Limited: true}, // no network of this node
	} {
		if got := n.locate(netip.MustParseAddr(addr)); got != want {
			t.Errorf("%s is in %+v, want %+v", addr, got, want)
		}
	}
}
