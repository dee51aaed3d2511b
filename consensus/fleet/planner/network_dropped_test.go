package planner

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

var backendOfOS = map[string]wire.NetworkBackend{"debian": wire.BackendNetplan, "alpine": wire.BackendIfupdown,
	"amazon": wire.BackendNetworkd, "rocky": wire.BackendNetworkManager, "alma": wire.BackendNetworkManager,
	"fedora": wire.BackendNetworkManager}

func TestTheReviewWarnsOfWhatNoRepairRestores(t *testing.T) {
	t.Parallel()
	const (
		bond     = `{"cards":["1","2"],"bond":"802.3ad","hash":"layer3+4","lacp_rate":"fast","mtu":9000}`
		vlan     = `{"static":true,"vlan":10}`
		twoNICs  = `{"static":true,"metric":5,"more":[{"cards":["2"],"dhcp":true}]}`
		route    = `{"static":true,"routes":[{"to":"10.2.0.0/16","via":"10.0.0.2","metric":5}]}`
		current  = wire.InventoryVersion
		previous = wire.VersionNetworkRepair - 1
	)
	for _, c := range []struct {
		form, os    string
		agent       int
		parts       string
		blamesAgent bool
	}{
		{bond, "rocky", current, "", false},
		{vlan, "rocky", current, "", false},
		{twoNICs, "fedora", current, "", false},
		{route, "rocky", current, "route metrics", false},
		{route, "rocky", previous, "route metrics", false},
		{bond, "rocky", previous, "the MAC address of bonds, the LACP rate, the hash policy, the MTU of bonds and VLANs", true},
		{vlan, "alma", previous, "that DHCP is off on interfaces without an address", true},
		{twoNICs, "fedora", previous, "route metrics", true},
		{bond, "debian", previous, "", false},
		{bond, "alpine", current, "the MAC address of bonds", false},
		{vlan, "amazon", current, "bonds and VLANs", false},
	} {
		m, img := labelledMachine(), imageOf(wire.ConfigCloudInit)
		m.Inventory.Version = c.agent
		img.Facts.Network = &wire.ImageNetwork{Backend: backendOfOS[c.os]}
		p, err := planFor(m, settings.Settings{Network: formOf(t, c.form)}, img)
		if err != nil {
			t.Fatal(err)
		}
		parts, blamesAgent := "", false
		for _, f := range p.Findings {
			blamesAgent = blamesAgent || f.Kind == "agent_without_network_repair"
			if f.Kind == "network_parts_dropped" {
				parts = f.Args["parts"]
			}
		}
		if parts != c.parts || blamesAgent != c.blamesAgent {
			t.Errorf("%s on %s with agent %d: warns of %q and of the agent: %v, want %q and %v",
				c.form, c.os, c.agent, parts, blamesAgent, c.parts, c.blamesAgent)
		}
	}
}
