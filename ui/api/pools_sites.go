package api

import (
	"fmt"
	"slices"
	"sync"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// disconnectedCheck returns a function that reports whether a machine has local nodes, none of which is reachable
// and has a leader. That function must not be called inside View.
func (s *Server) disconnectedCheck() func(*fleet.Machine) bool {
	if s.cfg.Membership == nil {
		return func(*fleet.Machine) bool { return false }
	}
	finder := &view.CopyFinder{View: s.cfg.Cluster.View, Status: sync.OnceValue(s.cfg.Membership.Status)}
	return func(m *fleet.Machine) bool {
		nodes := finder.LocalNodes(m)
		connected := slices.ContainsFunc(nodes, func(n roster.Member) bool { return n.Reachable && !n.NoLeader })
		return len(nodes) > 0 && !connected
	}
}

// preferConnected moves the machines of disconnected sites to the end, and keeps the order otherwise.
func (s *Server) preferConnected(machines []types.PoolMachine, byID map[string]*fleet.Machine) {
	isDisconnected := s.disconnectedCheck()
	rank := map[string]int{}
	for _, m := range machines {
		if isDisconnected(byID[m.ID]) {
			rank[m.ID] = 1
		}
	}
	slices.SortStableFunc(machines, func(a, b types.PoolMachine) int { return rank[a.ID] - rank[b.ID] })
}

// siteWarnings names the machines that their holder cannot use yet.
func (s *Server) siteWarnings(machines []*fleet.Machine) (warnings []string) {
	isDisconnected := s.disconnectedCheck()
	for _, m := range machines {
		if isDisconnected(m) {
			warnings = append(warnings, fmt.Sprintf("machine %s is at a disconnected site (region %s): power control, "+
				"console and installs are unavailable until the site reconnects", m.Name, m.RegionID))
		}
	}
	return warnings
}
