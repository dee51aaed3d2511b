package planner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

const mac1, mac2 = "52:54:00:00:00:01", "52:54:00:00:00:02"

func TestTheNetworkForm(t *testing.T) {
	t.Parallel()
	const bonded = `version: 2
ethernets:
  nic1:
    match: {macaddress: "52:54:00:00:00:02"}
    set-name: nic1
  nic2:
    match: {macaddress: "52:54:00:00:00:01"}
    set-name: nic2
bonds:
  bond0:
    interfaces: [nic1, nic2]
    macaddress: "52:54:00:00:00:01"
    parameters: {mode: 802.3ad, mii-monitor-interval: 100}
vlans:
  bond0.100:
    id: 100
    link: bond0
    addresses: ["192.0.2.5/24"]
    routes: [{to: 0.0.0.0/0, via: "192.0.2.1"}]
    nameservers: {addresses: ["192.0.2.53"]}
[NIC 52:54:00:00:00:02 has no link`
	for _, c := range []struct {
		form          settings.NetworkForm
		address, want string
	}{
		{settings.NetworkForm{Cards: []string{"1", "2"}, Bond: "802.3ad", VLAN: 100, Static: true, Prefix: 24, Gateway: "192.0.2.1", DNS: []string{"192.0.2.53"}}, "192.0.2.5", bonded},
		{settings.NetworkForm{}, "", "00:01\"}\n    dhcp4: true\n    dhcp-identifier: mac\n[]"},
		{settings.NetworkForm{Cards: []string{"525400000002"}}, "", "00:02\"}\n    dhcp4"},
		{settings.NetworkForm{Cards: []string{"3"}}, "", "has no NIC 3; it has 2 cards"},
		{settings.NetworkForm{Cards: []string{"eth0"}}, "", "use boot, a position"},
		{settings.NetworkForm{Cards: []string{"1", "2"}}, "", "requires one of these modes"},
		{settings.NetworkForm{Cards: []string{"boot", "2"}, Bond: "802.3ad"}, "", "twice"},
		{settings.NetworkForm{VLAN: 4095}, "", "1 to 4094"},
		{settings.NetworkForm{DNS: []string{"a\nb"}}, "", "not an IP address"},
		{settings.NetworkForm{Static: true}, "", "no static IP address"},
		{settings.NetworkForm{Static: true}, "192.0.2.5", "no prefix length"},
		{settings.NetworkForm{Static: true}, "192.0.2.5/24", "no gateway is set"},
		{settings.NetworkForm{Static: true, Gateway: "198.51.100.1"}, "192.0.2.5/24", "outside the subnet"},
	} {
		m := &planning.Machine{AgentMAC: mac1, AddressCard: mac1, Address: c.address,
			Inventory: &wire.Inventory{NICs: []wire.NIC{{MAC: mac1, Bus: "0000:02:00.0"}, {MAC: mac2, Bus: "0000:01:00.0"}}}}
		got := fmt.Sprint(c.form.Check())
		if c.form.Check() == nil {
			p, err := planNetwork(&c.form, m, &planning.Image{})
			got = fmt.Sprint(networkYAML(p.links, forNetplan), texts(p.warnings), err)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v gives\n%s\nwant\n%s", c.form, got, c.want)
		}
	}
}

// Nodes of earlier releases refuse such a card, so the rules must too. The API completes it first.
func TestTheRulesTakeOnlyFullMACsAsCards(t *testing.T) {
	t.Parallel()
	if err := (&settings.NetworkForm{Cards: []string{"52:54:0:0:9:ad"}}).Check(); err == nil {
		t.Error("a MAC without its leading zeros was accepted")
	}
}

func texts(findings []*wire.Finding) (texts []string) {
	for _, f := range findings {
		texts = append(texts, finding.Text(*f))
	}
	return texts
}
