package fleet

import (
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// reachOf says where the nodes that would watch a machine after a fast boot can ask for it. Those are the nodes
// on its agent's network. It is nil while no node has named its networks.
func (s *State) reachOf(m *Machine) *planning.Reach {
	agent, _ := netip.ParseAddr(m.AgentIP) // no network contains the zero address
	reach, isKnown := planning.Reach{Agent: agent}, false
	for _, n := range s.Nodes() {
		var probed []netip.Prefix
		watches := false
		isKnown = isKnown || n.Level >= LevelPlans && len(n.BootURLs) > 0 // in mode direct it names no network
		for _, text := range slices.Concat(n.Networks, n.Networks6) {
			network, _ := netip.ParsePrefix(text) // the zero prefix contains nothing
			isKnown, watches = true, watches || network.Contains(agent)
			if !slices.Contains(n.Unprobed, text) {
				probed = append(probed, network)
			}
		}
		if watches {
			reach.Networks = append(reach.Networks, probed...)
		}
	}
	if !isKnown {
		return nil
	}
	return &reach
}
