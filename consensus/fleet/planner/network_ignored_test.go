package planner

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

func TestOnlySettingsThatAreCertainToBeLostAreReported(t *testing.T) {
	t.Parallel()
	const (
		static = `{"static":true}`
		bond   = `{"cards":["1","2"],"bond":"active-backup"}`
		file   = "version: 2\nethernets:\n  eno1:\n    addresses: [10.0.0.5/24]\n"
	)
	disabled := &wire.ImageNetwork{Backend: wire.BackendNetplan, OverriddenBy: "/etc/cloud/cloud.cfg.d/90.cfg"}
	lacking := func(packages ...string) *wire.ImageNetwork {
		return &wire.ImageNetwork{Backend: wire.BackendIfupdown, MissingPackages: packages}
	}
	bare := lacking(wire.PackageNetTools, wire.PackageResolvconf, wire.PackageIfenslave)
	oldNetworkd := &wire.ImageNetwork{Backend: wire.BackendNetworkd, NoBondsOrVLANs: true}
	for name, c := range map[string]struct {
		image      *wire.ImageNetwork
		form, file string
		want       string
	}{
		"disabled":                  {image: disabled, form: static, want: "90.cfg disables or replaces them; run sudo lpmos image prepare debian-12 --network"},
		"disabled, with a file":     {image: disabled, file: file, want: "90.cfg"},
		"disabled, with an MTU":     {image: disabled, form: `{"mtu":9000}`, want: "90.cfg"},
		"disabled, no settings":     {image: disabled},
		"disabled, DHCP by request": {image: disabled, form: `{"dhcp":true}`},
		"no packages":               {image: bare, form: static, want: "without net-tools, resolvconf; run sudo"},
		"no packages, DHCP":         {image: bare, form: `{"vlan":5}`},
		"no packages, a bond":       {image: bare, form: bond, want: "the bonds because it uses ifupdown without ifenslave;"},
		"no packages, gateway4":     {image: bare, file: file + "    gateway4: 10.0.0.1\n"},
		"no packages, a route":      {image: bare, file: file + "    routes: [{to: default, via: 10.0.0.1}]\n", want: "without net-tools;"},
		"an unneeded package":       {image: lacking(wire.PackageIfenslave), form: static},
		"no resolver":               {image: lacking(wire.PackageResolved), form: static, want: "DNS settings"},
		"a VLAN on networkd":        {image: oldNetworkd, form: `{"vlan":5}`, want: "bonds and VLANs"},
		"an address on networkd":    {image: oldNetworkd, form: static},
		"could not be examined":     {image: &wire.ImageNetwork{}, form: bond},
		"not examined yet":          {form: bond},
	} {
		m, img, set := labelledMachine(), imageOf(wire.ConfigCloudInit), settings.Settings{NetworkConfig: c.file}
		img.Facts.Network = c.image
		if c.form != "" {
			set.Network = formOf(t, c.form)
		}
		if !strings.Contains(c.form, "static") {
			m.DNS = nil
		}
		p, err := planFor(m, set, img)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := ""
		for _, f := range p.Findings {
			if f.Kind == "network_ignored" {
				got += finding.Text(f)
			}
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
