package emergency

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// CanWait reports whether an open task is queued or unapproved, has had no grant, and can get none on the machine's
// network. m is nil for an unknown machine. agentIP may be empty.
func (a *Access) CanWait(m *fleet.Machine, t *fleet.Task, agentIP string) (can bool) {
	served := a.served.Load()
	isDue := t.Status == wire.StatusInstalling || (t.Status == wire.StatusApproved && !t.Lapsed(a.cfg.Now()))
	mayHaveStarted := !t.WaitsForTurn && (isDue || served.Tasks[t.ID])
	if mayHaveStarted || t.OverSSH || !a.isDisconnected() {
		return false
	}
	addresses := []string{agentIP}
	if m != nil {
		// An agent that was started over SSH or from a boot ISO may use any node.
		cameByTicket := m.RunsAgent() && m.Ticket != nil && m.Ticket.UsedBy == m.BootID
		isReturned := m.Membership != nil && t.Spec.OnlyErases() // its former holder must not get it back
		if m.Unfinished || m.BootsByVirtualMedia() || cameByTicket || isReturned {
			return false
		}
		addresses = slices.AppendSeq(append(addresses, m.AgentIP, m.IP()), maps.Values(m.Addresses))
		addresses = slices.AppendSeq(addresses, maps.Values(m.OtherAddresses))
	}
	a.cfg.Node.View(func(s *fleet.State) { can = served.isComplete(a.cfg.Node.ID(), s) })
	return can && a.servesAlone(addresses)
}

// isOnlyQueued reports whether a machine's turn in a rollout cannot have begun. An agent falls back on the nodes of
// other sites, so one that may be running has to show that it reaches none.
func (a *Access) isOnlyQueued(m *fleet.Machine, t *fleet.Task) bool {
	if t == nil || !t.WaitsForTurn || !a.CanWait(m, t, "") {
		return false
	}
	mayRunAgent := m.RunsAgent() || m.Netboots > 0 || a.served.Load().Tasks[t.ID]
	return !mayRunAgent || slices.ContainsFunc(m.IDs.MACs, func(mac string) bool {
		agent, waits, rebooted := a.cfg.Unrecorded(mac)
		return rebooted || (waits && agent.HeardAt.Sub(agent.Since) >= time.Minute) // it tries all nodes in that time
	})
}

// servesAlone reports whether this node serves one of the addresses, and neither the log nor the wire knows of
// another node that serves any.
func (a *Access) servesAlone(addresses []string) bool {
	const listenFirst = 3 * time.Second // until every neighbor has answered
	var serves, isShared bool
	for _, text := range addresses {
		addr, _ := netip.ParseAddr(text) // an empty one is in no network
		for _, l := range a.cfg.Listening() {
			if l.Subnet.Contains(addr) {
				serves = true
				isShared = isShared || len(l.Neighbors) > 0 || l.For < listenFirst
			}
		}
		a.cfg.Node.View(func(s *fleet.State) {
			self, host := a.cfg.Node.ID(), netip.PrefixFrom(addr, addr.BitLen())
			network6 := netip.PrefixFrom(addr, 64).Masked().String()
			isShared = isShared || slices.ContainsFunc(s.Nodes(), func(other *fleet.Node) bool {
				hasSubnet := s.Sharing(other.ID, other.ID, host) == fleet.SharingSame || slices.Contains(other.Networks6, network6)
				return other.ID != self && hasSubnet && s.Sharing(self, other.ID, host) != fleet.SharingSeparate
			})
		})
	}
	return serves && !isShared
}
