package planner

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func TestTheRecordedAddress6IsTheDefaultWithoutIPv4(t *testing.T) {
	t.Parallel()
	p := newPairing()
	p.Machine.AgentIPv6, p.Machine.IPv6Only = agentIPv6, true
	p.Machine.Address6, p.Machine.Gateway6 = "2001:db8:1::5", "fe80::1"
	plan, said := p.plan()
	config := plan.FirstBoot.NetworkConfig
	if DefaultAddress6(&plan, p.Machine, p.Machine.AgentIPv6) != "2001:db8:1::5" || !strings.Contains(config, `via: "fe80::1"`) {
		t.Errorf("got this network, want the record's address and gateway:\n%s", config)
	}
	if strings.Contains(said, "will not get") {
		t.Errorf("got %s, want no warning", said)
	}
}

// The flags in these warnings are run by the script recorded-network in cmd/lpmos.
func TestAPlanNamesWhatItLeavesOutOfTheRecord(t *testing.T) {
	t.Parallel()
	const mac2 = "52:54:00:00:00:99"
	bond := func(p *pairing) { p.Advice.Bonds = [][]string{{mac1, mac2}} }
	second := func(p *pairing) { p.Advice.OtherAddresses = map[string]string{mac2: "10.30.0.5"} }
	unserved := func(p *pairing) {
		second(p)
		p.Advice.WaitingAddresses = p.Advice.OtherAddresses
	}
	dhcpOnSecond := &settings.NetworkForm{More: []settings.FormNetwork{{}}}
	dhcpOnSecond.More[0].Cards, dhcpOnSecond.More[0].DHCP = []string{"2"}, true
	for name, c := range map[string]struct {
		record     func(*pairing)
		form       *settings.NetworkForm
		file, want string
	}{
		"a bond":              {record: bond, want: "--nic 1,2 --bond 802.3ad"},
		"a bond, static":      {record: bond, form: &settings.NetworkForm{Static: true}, want: "--nic 1,2 --bond 802.3ad"},
		"a bond, by flags":    {record: bond, form: &settings.NetworkForm{Cards: []string{"2", "1"}, Bond: "active-backup"}},
		"a bond of one port":  {record: bond, form: &settings.NetworkForm{Cards: []string{"1"}, Bond: "active-backup"}, want: "--nic 1,2"},
		"a bond, in a file":   {record: bond, file: "{version: 2, ethernets: {a: {}, b: {}}, bonds: {c: {interfaces: [a, b], dhcp4: true}}}"},
		"a second address":    {record: second, want: "--network 'nic=2 dhcp'"},
		"which DHCP serves":   {record: second, form: dhcpOnSecond},
		"which nobody serves": {record: unserved, form: dhcpOnSecond, want: "--label nic2-ip=10.30.0.5"},
		"an IPv6 address":     {record: func(p *pairing) { p.Machine.Address6 = "2001:db8::5" }, want: "add --ipv6"},
	} {
		p := newPairing()
		p.Machine.Address, p.Machine.AddressCard = "10.0.0.5/24", mac1
		p.Settings.Network, p.Settings.NetworkConfig = c.form, c.file
		c.record(p)
		plan, said := p.plan()
		warns := strings.Contains(said, "to apply it")
		if !plan.Installs() || warns != (c.want != "") || !strings.Contains(said, c.want) {
			t.Errorf("%s: got %q, want the advice %q", name, said, c.want)
		}
	}
}
