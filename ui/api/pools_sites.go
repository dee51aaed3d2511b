package api

import (
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// disconnectedRegions returns the regions that have nodes, none of which is reachable and has a leader.
func (s *Server) disconnectedRegions() map[string]bool {
	if s.cfg.Membership == nil {
		return nil
	}
	members := s.cfg.Membership.Status().Members
	disconnected := map[string]bool{}
	for _, m := range members {
		disconnected[m.Region] = true
	}
	for _, m := range members {
		if m.Reachable && !m.NoLeader {
			delete(disconnected, m.Region)
		}
	}
	return disconnected
}

// preferConnected moves the machines of disconnected sites to the end, and keeps the order otherwise.
func (s *Server) preferConnected(machines []types.PoolMachine, byID map[string]*fleet.Machine) {
	disconnected := s.disconnectedRegions()
	rank := func(m types.PoolMachine) int {
		if disconnected[byID[m.ID].RegionID] {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(machines, func(a, b types.PoolMachine) int { return rank(a) - rank(b) })
}

// siteWarnings names the machines that their holder cannot use yet.
func (s *Server) siteWarnings(machines []*fleet.Machine) (warnings []string) {
	disconnected := s.disconnectedRegions()
	for _, m := range machines {
		if disconnected[m.RegionID] {
			warnings = append(warnings, fmt.Sprintf("machine %s is in region %s, which is disconnected: its power, console and "+
				"installs do not work until that site is connected again", m.Name, m.RegionID))
		}
	}
	return warnings
}
