package planning

import (
	"net/netip"
	"slices"
)

// Reach says where a node can ask whether a machine's system is alive.
type Reach struct {
	Networks []netip.Prefix
	Agent    netip.Addr // the address that the machine's agent had
}

// Covers reports whether a node can ask at the address.
func (r *Reach) Covers(addr netip.Addr) bool {
	return slices.ContainsFunc(r.Networks, func(n netip.Prefix) bool { return n.Contains(addr) })
}
