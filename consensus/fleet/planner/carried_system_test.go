//go:build system

package planner

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

//tier:no-qemu
func TestRenderersTakeACarriedNetwork(t *testing.T) { withEachCloudInit(t, takesACarriedNetwork) }

func takesACarriedNetwork(t *testing.T, c cloudInit) {
	m := rentedServer()
	links := m.Inventory.HostNetwork().Links
	links[0].Addresses = append(links[0].Addresses, "2001:db8:2::2/128")
	links[0].Routes = append(links[0].Routes, wire.LinkRoute{To: "2001:db8:3::/48", Via: "2001:db8:2::1"}, wire.LinkRoute{To: "2001:db8:4::/64"})
	links[2].DHCP6 = true
	p, err := Make(planning.Input{Machine: m, Image: imageWith(wire.ConfigCloudInit)})
	if err != nil {
		t.Fatal(err)
	}
	dir := c.render(t, p.FirstBoot.NetworkConfig)
	readRendered(t, dir+"/network-manager").has(true, "cloud-init-nic1.nmconnection", "cloned-mac-address=02:00:00:00:00:aa")
	readRendered(t, dir+"/sysconfig").has(true, "ifcfg-nic1", "MACADDR=02:00:00:00:00:aa")
	netplan := readRendered(t, dir+"/netplan")
	for link, lines := range map[string][]string{
		"nic1": {"MACAddress=02:00:00:00:00:aa", "Address=203.0.113.20/32", "Gateway=fe80::1", "PreferredSource=203.0.113.10",
			"DNS=2001:db8:53::1", "Domains=example.org"},
		"nic4":     {"DHCP=yes", "IPv6AcceptRA=yes", "RouteMetric=2002"},
		"bond0.30": {"RequiredForOnline=no", "Destination=10.2.0.0/24", "Gateway=2001:db8:2::1\nGatewayOnLink=true", "Destination=2001:db8:4::/64"},
	} {
		for _, line := range lines {
			netplan.has(true, "10-netplan-"+link+".network", line)
		}
	}
	for _, renderer := range []string{"eni", "sysconfig", "network-manager", "networkd"} {
		all := ""
		for _, text := range readRendered(t, dir+"/"+renderer).files {
			all += text
		}
		for _, address := range []string{"203.0.113.10", "203.0.113.20", "2001:db8::2", "203.0.113.1", "fe80::1"} {
			if !strings.Contains(all, address) {
				t.Errorf("%s lacks %s:\n%s", renderer, address, all)
			}
		}
	}
}
