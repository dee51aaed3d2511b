package view

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAReinstallNamesThePartsOfANetworkThatAreLost(t *testing.T) {
	t.Parallel()
	first := fleet.NetworkForm{Cards: []string{"1", "2"}, Bond: "802.3ad", VLAN: 10, Static: true}
	both := first
	both.More = []fleet.FormNetwork{{Cards: []string{"3", "4"}, Bond: "802.3ad", Label: "ip",
		NetworkOptions: fleet.NetworkOptions{MTU: 9000, Routes: []fleet.FormRoute{{To: "10.2.0.0/16", Via: "10.1.0.1"}}}}}
	for _, c := range []struct {
		was, now *fleet.NetworkForm
		want     string
	}{
		{&first, nil, "db has a bond, VLAN 10 and a static IP; this install configures DHCP"},
		{&both, &first, "db has a bond of NICs 3+4, the IP address from label ip on NIC 3+4, MTU 9000 on NIC 3+4 and a route to 10.2.0.0/16, which this install does not configure"},
		{&first, &both, ""},
	} {
		if got := networkLoss("db", fleet.Settings{Network: c.was}, fleet.Settings{Network: c.now}); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
