package planner

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func TestTheFormTakesIPv6(t *testing.T) {
	t.Parallel()
	type form = *settings.NetworkForm
	type machine = *planning.Machine
	for want, change := range map[string]func(form, machine){
		"dhcp-identifier: mac\n" + `    addresses: ["2001:db8::5/64"]`: func(form, machine) {},
		`["10.0.0.5/24","2001:db8::5/112"]`:                            func(f form, m machine) { f.Static, m.Address, f.IPv6.Prefix = true, "10.0.0.5/24", 112 },
		"}\n    addresses:":                                            func(f form, _ machine) { f.IPv6.Only = true },
		"dhcp4: false":                                                 func(f form, _ machine) { f.IPv6.Only = true },
		"cannot report its first boot":                                 func(f form, _ machine) { f.IPv6.Only = true },
		`[{to: "::/0", via: "fe80::2"}]`:                               func(f form, m machine) { f.IPv6.Gateway, m.Gateway6 = "fe80::1", "fe80::2" },
		`[{to: "::/0", via: "fe80::3"}]`:                               func(f form, _ machine) { f.Routes = []settings.FormRoute{{To: "default", Via: "fe80::3"}} },
		`via: "fd00::1", on-link: true`:                                func(f form, _ machine) { f.IPv6.Gateway, f.OnLink = "fd00::1", true },
		`["fd00::7/48"]`:                                               func(f form, m machine) { f.IPv6.Label, m.Labels = "v6", map[string]string{"v6": "FD00:0::7/48"} },

		"outside the subnet":           func(f form, _ machine) { f.IPv6.Gateway = "fd00::1" },
		"--address6 ADDRESS":           func(_ form, m machine) { m.Address6 = "" },
		"not a valid IPv6 host":        func(_ form, m machine) { m.Address6 = "2001:db8::" },
		"in label v6":                  func(f form, m machine) { f.IPv6.Label, m.Labels = "v6", map[string]string{"v6": "10.0.0.5"} },
		"invalid IPv6 gateway":         func(f form, _ machine) { f.IPv6.Gateway = "fe80::1%eth0" },
		"use the form fd00::/8 via fe": func(f form, _ machine) { f.Routes = []settings.FormRoute{{To: "fd00::/8", Via: "10.0.0.1"}} },
		"add an IPv6 address": func(f form, _ machine) {
			f.IPv6, f.Routes = nil, []settings.FormRoute{{To: "fd00::/8", Via: "fe80::1"}}
		},
		"IPv6-only":        func(f form, _ machine) { f.IPv6.Only, f.Static = true, true },
		"at least 1280":    func(f form, _ machine) { f.MTU = 1000 },
		"networks 1 and 2": func(f form, _ machine) { f.More = []settings.FormNetwork{{VLAN: 2, NetworkOptions: f.NetworkOptions}} },
	} {
		p, f := newPairing(), &settings.NetworkForm{}
		p.Settings.Network, f.IPv6, p.Machine.Address6 = f, &settings.FormIPv6{}, "2001:db8::5"
		change(f, p.Machine)
		plan, said := p.plan()
		if err := f.Check(); err != nil {
			plan.FirstBoot.NetworkConfig, said = "", err.Error()
		}
		if !strings.Contains(plan.FirstBoot.NetworkConfig+said, want) {
			t.Errorf("want %q in\n%s%s", want, plan.FirstBoot.NetworkConfig, said)
		}
	}
}

const agentIPv6 = "2001:db8:1:0:5054:ff:fe12:3456"

func TestTheOSKeepsTheAgentsAddressWithoutIPv4(t *testing.T) {
	t.Parallel()
	const kept = "    accept-ra: true\n    addresses: [\"" + agentIPv6 + "/64\"]\n    dhcp4: false"
	ipv6Only := func(f *settings.NetworkForm) { f.IPv6 = &settings.FormIPv6{Only: true} }
	for name, c := range map[string]struct {
		form         func(*settings.NetworkForm)
		file         string
		dualStack    bool
		keeps, warns bool
	}{
		"no settings":      {keeps: true},
		"only DNS servers": {form: func(f *settings.NetworkForm) { f.DNS = []string{"2001:db8::53"} }, keeps: true},
		"a bond":           {form: func(f *settings.NetworkForm) { f.Cards, f.Bond = []string{"boot"}, "802.3ad" }, keeps: true},
		"DHCP":             {form: func(f *settings.NetworkForm) { f.DHCP = true }, warns: true},
		"static IPv4":      {form: func(f *settings.NetworkForm) { f.Static = true }, warns: true},
		"a VLAN":           {form: func(f *settings.NetworkForm) { f.VLAN = 7 }, warns: true},
		"static IPv6":      {form: ipv6Only},
		"a file with DHCP": {file: "{version: 2, ethernets: {a: {dhcp4: true}}}", warns: true},
		"a file with IPv6": {file: `{version: 2, ethernets: {a: {addresses: ["2001:db8:1::5/64"]}}}`},

		"dual stack":                   {dualStack: true},
		"dual stack, with static IPv6": {dualStack: true, form: ipv6Only},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPairing()
			p.Machine.AgentIPv6, p.Machine.IPv6Only = agentIPv6, !c.dualStack
			p.Machine.Address, p.Machine.Address6 = "10.0.0.5/24", "2001:db8:2::5" // on other networks
			p.Settings.NetworkConfig = c.file
			if c.form != nil {
				p.Settings.Network = &settings.NetworkForm{}
				c.form(p.Settings.Network)
			}
			plan, said := p.plan()
			if !plan.Installs() {
				t.Fatalf("refused: %s", said)
			}
			config := plan.FirstBoot.NetworkConfig
			if strings.Contains(config, kept) != c.keeps || (DefaultAddress6(&plan, p.Machine, p.Machine.AgentIPv6) == agentIPv6) != c.keeps {
				t.Errorf("want the agent's address: %v, got\n%s", c.keeps, config)
			}
			if strings.Contains(said, "report its first boot") != c.warns {
				t.Errorf("want a warning: %v, got %s", c.warns, said)
			}
		})
	}
}

func TestAnImageWithoutFirstBootDataIsNotPromisedTheAgentsAddress(t *testing.T) {
	t.Parallel()
	p := newPairing()
	p.Machine.AgentIPv6, p.Machine.IPv6Only = agentIPv6, true
	p.Image.Facts.NoSeed = "its partition table is full"
	plan, said := p.plan()
	if !plan.Installs() || DefaultAddress6(&plan, p.Machine, p.Machine.AgentIPv6) != "" || strings.Contains(said, "keeps the address") {
		t.Errorf("got the network %q and %s, want an install without the agent's address", plan.FirstBoot.NetworkConfig, said)
	}
	if !strings.Contains(said, "cannot configure the network") {
		t.Errorf("got %s, want a warning that the network is not configured", said)
	}
}
