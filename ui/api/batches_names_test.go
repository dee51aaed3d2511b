package api

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// cabledTo boots from its second NIC, which has this neighbor.
func cabledTo(neighbor *wire.Neighbour) *fleet.Machine {
	const other, boot = "52:54:00:00:00:01", "52:54:00:00:00:02"
	m := &fleet.Machine{ID: "m", Name: "new", AgentMAC: boot}
	m.Inventory = &wire.Inventory{NICs: []wire.NIC{{Name: "eno1", MAC: other}, {Name: "eno2", MAC: boot}}}
	m.Readings = &fleet.DatedReadings{}
	m.Readings.Ports = []wire.Port{
		{MAC: other, Neighbour: &wire.Neighbour{Switch: "other", Port: "1"}}, {MAC: boot, Neighbour: neighbor}}
	return m
}

func TestSwitchesAndPortsBecomeHostnames(t *testing.T) {
	t.Parallel()
	for want, neighbor := range map[string]*wire.Neighbour{
		"leaf-7 ethernet1-12":   {Switch: "Leaf-7.dc1.example.org", Port: "Ethernet1/12"},
		"10-0-0-1 ge-0-0-1":     {Switch: "10.0.0.1", Port: "ge-0/0/1.0"},
		"n9k-fdo1 eth1-1-2":     {Switch: "n9k(FDO1)", Port: "Eth1/1:2"},
		"02-00-00-00-00-07 526": {Switch: "02:00:00:00:00:07", Port: "526"},
		" ":                     nil,
	} {
		name, switchErr := bootCableName(cabledTo(neighbor), "switch")
		port, portErr := bootCableName(cabledTo(neighbor), "port")
		if got := name + " " + port; got != want || (switchErr != nil || portErr != nil) != (neighbor == nil) {
			t.Errorf("got %q (%v, %v), want %q", got, switchErr, portErr, want)
		}
	}
}
