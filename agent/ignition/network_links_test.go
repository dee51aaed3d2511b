package ignition

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func TestEveryPartOfALinkReachesBothSystems(t *testing.T) {
	t.Parallel()
	links := []wire.Link{
		{Name: "nic1", MAC: "52:54:00:00:00:01", MTU: 9000},
		{Name: "bond0", MAC: "52:54:00:00:00:01", MTU: 9000, Bond: &wire.LinkBond{Cards: []string{"nic1"}, Mode: "802.3ad", LACPRate: "fast", Hash: "layer3+4"}},
		{Name: "bond0.10", VLAN: &wire.LinkVLAN{ID: 10, Parent: "bond0"}, MTU: 1500, Addresses: []string{"203.0.113.5/32"},
			Routes: []wire.LinkRoute{{To: "0.0.0.0/0", Via: "10.0.0.1", OnLink: true}, {To: "10.2.0.0/16", Via: "10.0.0.2", OnLink: true, Metric: 5}}},
		{Name: "bond0.20", VLAN: &wire.LinkVLAN{ID: 20, Parent: "bond0"}, DHCP: true, DHCPMetric: 2001},
		{Name: "nic2", MAC: "52:54:00:00:00:02", Addresses: []string{"fd00::5/64"}, Routes: []wire.LinkRoute{{To: "::/0", Via: "fe80::1"}}, DNS: []string{"fd00::53"}},
	}
	files := map[string]string{}
	for _, f := range append(keyfiles(links), networkdFiles(links)...) {
		files[f.name] = f.text
	}
	for name, wanted := range map[string][]string{
		"lpmos-nic1.nmconnection":     {"master=bond0", "mtu=9000"},
		"lpmos-bond0.nmconnection":    {"lacp_rate=fast", "xmit_hash_policy=layer3+4", "mtu=9000", "method=disabled"},
		"lpmos-bond0.10.nmconnection": {"mtu=1500", "route-metric=0", "route1=0.0.0.0/0,10.0.0.1\nroute1_options=onlink=true", "route2=10.2.0.0/16,10.0.0.2,5"},
		"lpmos-bond0.20.nmconnection": {"method=auto\nroute-metric=2001"},
		"lpmos-nic2.nmconnection":     {"[ipv4]\nmethod=disabled\n\n[ipv6]\nmethod=manual\naddress1=fd00::5/64\nroute1=::/0,fe80::1\ndns=fd00::53;"},
		"zy-lpmos-nic2.network":       {"Address=fd00::5/64", "Destination=::/0\nGateway=fe80::1"},
		"zy-lpmos-bond0.netdev":       {"LACPTransmitRate=fast", "TransmitHashPolicy=layer3+4"},
		"zy-lpmos-bond0.network":      {"VLAN=bond0.10\nVLAN=bond0.20"},
		"zy-lpmos-bond0.10.network":   {"MTUBytes=1500", "Gateway=10.0.0.2\nMetric=5\nGatewayOnLink=true"},
		"zy-lpmos-bond0.20.network":   {"RouteMetric=2001"},
	} {
		for _, want := range wanted {
			if !strings.Contains(files[name], want) {
				t.Errorf("%s lacks %q:\n%s", name, want, files[name])
			}
		}
	}
}
