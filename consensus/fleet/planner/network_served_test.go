package planner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// servedDevices plans a form on a network that serves the options.
func servedDevices(t *testing.T, form string, options map[string]string) []networkDevice {
	t.Helper()
	m, f := labelledMachine(), formOf(t, form)
	m.Gateway = ""
	if err := f.Check(); err != nil {
		t.Fatalf("%s: %v", form, err)
	}
	p, err := planFor(m, settings.Settings{Network: WithDHCPOptions(f, m, options)}, imageOf(wire.ConfigCloudInit))
	if err != nil {
		t.Fatalf("%s: %v", form, err)
	}
	return readDevices(p.FirstBoot.NetworkConfig)
}

func TestEachVLANGetsOnlyTheMTUThatWasMeantForIt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ form, served, want string }{
		{`"vlan":10,"link_mtu":9000,"more":[{"vlan":30,"mtu":9000},{"vlan":40}]`, "", "nic1=9000 nic1.10=1500 nic1.30=9000 nic1.40=1500"},
		{`"more":[{"cards":["2"],"vlan":30,"link_mtu":9000}]`, "", "nic1=0 nic2=9000 nic2.30=1500"},
		{`"vlan":10,"link_mtu":1400`, "", "nic1=1400 nic1.10=1400"},
		{`"vlan":10,"mtu":9000,"more":[{"vlan":30}]`, "", "nic1=9000 nic1.10=9000 nic1.30=9000"},
		{`"vlan":0`, "1400", "nic1=1400"},
		{`"mtu":1450`, "1400", "nic1=1450"},
		{`"no_mtu":true`, "1400", "nic1=0"},
		{`"more":[{"vlan":30},{"cards":["2"]}]`, "9000", "nic1=9000 nic2=0 nic1.30=1500"},
		{`"vlan":10,"more":[{"vlan":30}]`, "9000", "nic1=9000 nic1.10=9000 nic1.30=1500"},
		{`"vlan":10,"more":[{"vlan":30,"mtu":1500}]`, "1400", "nic1=1500 nic1.10=1400 nic1.30=1500"},
		{`"vlan":10,"link_mtu":9000`, "1400", "nic1=9000 nic1.10=1400"},
	} {
		var mtus []string
		for _, d := range servedDevices(t, `{"static":true,`+c.form+`}`, map[string]string{"mtu": c.served}) {
			mtus = append(mtus, fmt.Sprint(d.Name, "=", d.MTU))
		}
		if got := strings.Join(mtus, " "); got != c.want {
			t.Errorf("%s with the served MTU %q: got %s, want %s", c.form, c.served, got, c.want)
		}
	}
}

func TestAStaticAddressInheritsTheServedRoutes(t *testing.T) {
	t.Parallel()
	const served, gateway = "10.8.0.0/16 via 10.0.0.253", "0.0.0.0/0>10.0.0.1"
	for _, c := range []struct{ form, served, want string }{
		{"", served + "+10.9.0.0/16 via 10.0.0.2", gateway + " 10.8.0.0/16>10.0.0.253 10.9.0.0/16>10.0.0.2"},
		{`,"no_routes":true`, served, gateway},
		{"", "none", gateway},
		{`,"routes":[{"to":"10.7.0.0/16","via":"10.0.0.2"}]`, served, gateway + " 10.7.0.0/16>10.0.0.2 10.8.0.0/16>10.0.0.253"},
		{`,"routes":[{"to":"10.8.0.0/16","via":"10.0.0.2"}]`, served, gateway + " 10.8.0.0/16>10.0.0.2"},
		{`,"more":[{"vlan":5,"label":"storage","prefix":24}]`, "10.1.0.0/24 via 10.0.0.2", gateway},
		{"", "0.0.0.0/0 via 10.0.0.2", "0.0.0.0/0>10.0.0.2"},
		{`,"gateway":"none"`, "0.0.0.0/0 via 10.0.0.2", ""},
		{"", "10.8.0.0/16 via 0.0.0.0", "10.8.0.0/16> " + gateway},
		{"", "10.8.0.0/16 via 10.0.0.5", gateway},
	} {
		var routes []string
		for _, r := range servedDevices(t, `{"static":true`+c.form+`}`, map[string]string{"router": "10.0.0.1", "routes": c.served})[0].Routes {
			routes = append(routes, r.To+">"+r.Via)
		}
		if got := strings.Join(routes, " "); got != c.want {
			t.Errorf("%s with the served routes %q: got %q, want %q", c.form, c.served, got, c.want)
		}
	}
}
