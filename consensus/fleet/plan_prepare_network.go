package fleet

import (
	"net/netip"

	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// WithServedPrefixes returns the settings with the prefix lengths that the machine's addresses lack, taken from the
// networks that the nodes serve. It is for the planner only: tasks store the settings as they were given. m may be nil.
func (s *State) WithServedPrefixes(set Settings, m *planning.Machine) Settings {
	if m != nil {
		set.Network = planner.WithPrefixes(set.Network, m, s.servedPrefixLength)
	}
	return set
}

// servedPrefixLength is 0 if no node serves the address, or if nodes serve it in networks of different sizes.
func (s *State) servedPrefixLength(addr netip.Addr) (length int) {
	for _, node := range s.nodes {
		for _, network := range node.Networks {
			subnet, _ := netip.ParsePrefix(network) // an invalid one contains nothing
			if !subnet.Contains(addr) {
				continue
			}
			if length != 0 && length != subnet.Bits() {
				return 0
			}
			length = subnet.Bits()
		}
	}
	return length
}
