package planner

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func TestANICInSafeModeCannotJoinAnLACPBond(t *testing.T) {
	t.Parallel()
	form := func(mode string) func(*pairing) {
		return func(p *pairing) { p.Settings.Network = &settings.NetworkForm{Cards: []string{"1", "2"}, Bond: mode} }
	}
	carried := func(mode string, amendment *settings.NetworkForm) func(*pairing) {
		return func(p *pairing) {
			p.inv.Uplink = &wire.Uplink{Cards: macsOf(p.inv.NICs), Bond: mode, Address: "192.0.2.9/24", Gateway: "192.0.2.1"}
			p.Settings.Network = amendment
		}
	}
	file := func(text string) func(*pairing) {
		return func(p *pairing) { p.Settings.NetworkConfig = text }
	}
	const bond = "bonds:\n  bond0:\n    interfaces: [ens1]\n    dhcp4: true\n    parameters: {mode: 802.3ad}\n"
	const will, willNot = finding.WillComeBack, finding.WillNotComeBack
	for name, c := range map[string]struct {
		change  func(*pairing)
		verdict string
	}{
		"no bond":                {func(*pairing) {}, will},
		"active-backup":          {form("active-backup"), will},
		"LACP":                   {form("802.3ad"), willNot},
		"carried, active-backup": {carried("active-backup", nil), will},
		"carried, LACP":          {carried("802.3ad", nil), willNot},
		"carried and amended":    {carried("802.3ad", &settings.NetworkForm{DNS: []string{"192.0.2.53"}}), willNot},
		"a file with names":      {file("version: 2\nethernets:\n  ens1: {}\n" + bond), willNot},
		"a file that bonds one of the NICs": {
			file("version: 2\nethernets:\n  ens1:\n    match: {macaddress: '" + mac1 + "'}\n" + bond), finding.CouldNotTell},
		"a file of version 1": {
			file("version: 1\nconfig:\n- type: bond\n  name: bond0\n  bond_interfaces: [ens1]\n  params: {bond-mode: 4}\n"), willNot},
		"LACP with the firmware": {func(p *pairing) {
			form("802.3ad")(p)
			p.facts.Driver("ice").LacksFirmware = ""
		}, will},
	} {
		p := newPairing()
		p.inv.NICs[0].Driver = "ice"
		*p.card = wire.PCIDevice{Address: p.card.Address, Vendor: "8086", Device: "1593", Class: "020000", Driver: "ice"}
		p.facts.Driver("ice").LacksFirmware = "ice.pkg"
		c.change(p)
		plan, said := p.plan()
		if !slices.ContainsFunc(plan.Findings, func(f wire.Finding) bool { return f.Kind == c.verdict }) {
			t.Errorf("%s: want %s, got\n%s", name, c.verdict, said)
		}
		if c.verdict != will && !strings.Contains(said, "--for-metal") {
			t.Errorf("%s: want the advice to prepare the image, got\n%s", name, said)
		}
	}
}
