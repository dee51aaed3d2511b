package checkup

import (
	"slices"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestAPortHasTheNameOfTheSwitchsCommandLine(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ id, description, want string }{
		{"531", "xe-0/0/22", "xe-0/0/22"},
		{"531", "ge-1/0/3.0", "ge-1/0/3"},
		{"640", "et-0/0/48:2", "et-0/0/48:2"},
		{"1009", "Alcatel-Lucent Enterprise 1/9", "1/9"},
		{"1009", "Alcatel-Lucent OS6900 XNI 1/1/9B", "1/1/9B"},
		{"Alcatel-Lucent 2/14 6.4.4.1.R01", "", "2/14"},
		{"35782656", `1/1/c4/1, 10-Gig Ethernet, "web-17"`, "1/1/c4/1"},
		{"02-00-00-00-00-07", "Ten-GigabitEthernet1/0/5 Interface", "Ten-GigabitEthernet1/0/5"},
		{"swp3", "", "swp3"},

		{"531", "web-17", "531"},
		{"531", "to leaf-2 xe-0/0/1", "531"},
		{"17", "12/3", "17"},
		{"17", "eth0", "17"},
		{"17", "", "17"},
		{"Ethernet1/7", "xe-0/0/1", "Ethernet1/7"},
		{"02:00:00:00:00:07", "", "02:00:00:00:00:07"},
	} {
		if got := PortName(&wire.Neighbour{Port: c.id, Description: c.description}); got != c.want {
			t.Errorf("%q (%q) is called %q, want %q", c.id, c.description, got, c.want)
		}
	}
}

func TestAPortIsFoundByItsIDAndByItsName(t *testing.T) {
	t.Parallel()
	m := server(1)
	m.Readings.Ports[0].Neighbour = &wire.Neighbour{Port: "531", Description: "xe-0/0/22"}
	if got := Hardware(m).Ports; !slices.Equal(got, []string{"531", "b", "xe-0/0/22"}) {
		t.Errorf("its ports are %q", got)
	}
}
