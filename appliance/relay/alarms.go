package relay

import (
	"fmt"
	"net/netip"

	"github.com/lpmos/lpmos/agent/plain/service"
)

// Alarms names the BMC subnets that certainly exist at two sites, because two nodes have the same address in them.
// Nodes with different addresses may share one VLAN. Subnets that both nodes serve have an alarm of their own.
func (t *Topology) Alarms() (alarms []service.Report) {
	for i, a := range t.Nodes {
		for _, b := range t.Nodes[i+1:] {
			for _, own := range a.Attached {
				addr := own.Addr()
				bothServe := a.serves(addr) && b.serves(addr)
				if bothServe || !haveSameAddress(a, b, addr) || !t.hasBMCsIn(own.Masked()) {
					continue
				}
				text := fmt.Sprintf("overlapping subnets: nodes %s and %s both have the address %s, so the "+
					"BMC subnet %s exists at two sites; change the subnet at one site", a.Name, b.Name, addr, own.Masked())
				alarms = append(alarms, service.NetbootAlarm(fmt.Sprintf("BMC overlap %s %s %s", a.Name, b.Name, addr), text))
			}
		}
	}
	return alarms
}

// hasBMCsIn tells a BMC subnet from one that every host has for itself, such as a container bridge.
func (t *Topology) hasBMCsIn(subnet netip.Prefix) bool {
	for reached := range t.Reached {
		if reached.Overlaps(subnet) {
			return true
		}
	}
	return false
}
