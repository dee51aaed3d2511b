package planner

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func TestTheReviewSaysWhenARecordedAddressNeedsStatic(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		form          *settings.NetworkForm
		leased        string
		served, warns bool
	}{
		"plain DHCP":         {warns: true},
		"DHCP on a VLAN":     {form: &settings.NetworkForm{VLAN: 7}, warns: true},
		"static":             {form: &settings.NetworkForm{Static: true}},
		"served by a node":   {served: true},
		"reserved elsewhere": {leased: "192.0.2.110"},
	} {
		p := newPairing()
		p.Machine.Address, p.Machine.Leased = "192.0.2.110/24", c.leased
		p.Settings.Network, p.Advice.AddressUnserved = c.form, !c.served
		if _, said := p.plan(); strings.Contains(said, "install with --static") != c.warns {
			t.Errorf("%s: %s", name, said)
		}
	}
}

func TestTheReviewWarnsOfAnAddressOnANICWithoutALink(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		form        *settings.NetworkForm
		link, warns bool
	}{
		"DHCP":                   {warns: true},
		"static":                 {form: &settings.NetworkForm{Static: true}, warns: true},
		"static on the boot NIC": {form: &settings.NetworkForm{Static: true, Cards: []string{"boot"}}},
		"cabled":                 {link: true},
	} {
		p := newPairing()
		nic := &p.Machine.Inventory.NICs[1]
		nic.Link = c.link
		p.Machine.Address, p.Machine.AddressCard = "192.0.2.110/24", nic.MAC
		p.Settings.Network = c.form
		if _, said := p.plan(); strings.Contains(said, "192.0.2.110 --mac "+mac1) != c.warns {
			t.Errorf("%s: %s", name, said)
		}
	}
}
