package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// warnOfUnservedAddress warns if the new OS will ask a DHCP server that does not give it the address in its record.
func warnOfUnservedAddress(p *wire.Plan, in planning.Input) {
	m := in.Machine
	if !in.Advice.AddressUnserved || m.Inventory == nil {
		return
	}
	recorded := addrOf(m.Address)
	if addrOf(m.Leased) == recorded { // another DHCP server has a reservation for it
		return
	}
	planned := AddressesOf(p, m.Inventory.NICs, m.AgentMAC)
	usesDHCP := planned.AsAgent || len(planned.Static) == 0
	if usesDHCP && !slices.Contains(planned.Static, recorded) {
		warn(p, found("recorded_address_needs_static", "address", recorded))
	}
}
