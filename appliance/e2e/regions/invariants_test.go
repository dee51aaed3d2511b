package regions

import (
	"net/netip"
	"slices"
	"time"
)

// lanSettles is how long after a node has started or stopped the others on its LAN may take to notice.
const lanSettles = 10 * time.Second

// checkAddressIsFree is invariant 1. world.mu is held.
func (c *nic) checkAddressIsFree(addr netip.Addr, from *node) {
	for _, other := range c.site.nics {
		if other == c || !other.holds(addr) {
			continue
		}
		if !c.site.renumbered && !other.online && other.lease.from != from && other.lease.from.process == nil {
			// Neither the client nor the only node that knows of its lease can be asked.
			c.say("    %s, which is off, has lost %s with its node %s", other.name, addr, other.lease.from)
			other.lease = lease{}
			continue
		}
		c.fail("%s gave %s to %s, but %s has it from %s until %s", from, addr, c.name, other.name, other.lease.from, c.clock(other.lease.until))
	}
}

// soleNode returns the only node on a site's LAN, or nil. A member that is down counts, since it may return with its
// leases, and so does a removed node that runs. world.mu is held.
func (w *world) soleNode(s *site) *node {
	present := w.nodesWhere(func(n *node) bool { return n.site == s && (isMember(n) || n.process != nil) })
	if len(present) != 1 || !isRunningMember(present[0]) {
		return nil
	}
	return present[0]
}

// answerable returns the node that has to renew a lease now, or nil.
func (c *nic) answerable(l lease) *node {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.site.renumbered {
		return nil
	}
	n := l.from
	if n.process == nil {
		n = c.soleNode(c.site)
	}
	if n == nil || n.process.dhcp == nil || (n != l.from && time.Since(c.site.changedAt) < lanSettles) {
		return nil
	}
	return n
}

// noteSilence remembers whether a renewal was ignored by a node that had to answer it all along.
func (c *nic) noteSilence(l lease, answerableBefore *node) {
	ignored := ""
	if answerableBefore != nil && c.answerable(l) == answerableBefore {
		ignored = answerableBefore.name + " ignored its renewal"
		c.say("    %s asks to keep %s, and %s", c.name, l.addr, ignored)
	}
	c.locked(func() { c.ignored = ignored })
}

// checkExpiry and checkRefusal are invariant 2.
func (c *nic) checkExpiry() {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.ignored != "":
		c.fail("the lease of %s for %s has expired: %s", c.name, c.lease.addr, c.ignored)
	case c.lease.addr.IsValid():
		c.say("    the lease of %s for %s has expired", c.name, c.lease.addr)
	}
	c.lease = lease{}
}

func (c *nic) checkRefusal(l lease, nak reply, rebooted bool) {
	c.say("    %s asks to keep %s (after a reboot: %t), and %s refuses: %s", c.name, l.addr, rebooted, nak.from, nak.Message())
	if c.answerable(l) != nil {
		c.fail("%s has lost its lease for %s from %s", c.name, l.addr, l.from)
	}
}

func (c *nic) countRenewal(l lease, by *node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Contains(c.nodes, l.from) {
		c.count(leaseAdopted)
	}
	if by.site.cut.Load() || by.isolated.Load() {
		c.count(renewedDisconnected)
	}
}

// checkSite is invariant 3.
func (m *machine) checkSite(at *site, what string) bool {
	if m.site != at {
		m.fail("%s for %s of site %s has arrived at site %s", what, m.name, m.site.name, at.name)
	}
	return m.site == at
}

// isSiteHidden reports whether nothing tells the machine's site, and the nodes may not show that there are two.
func (m *machine) isSiteHidden() bool { return !m.isLocatable() && m.twinRemoved.Load() }

// approval is an operator's consent to one install.
type approval struct {
	expires time.Time
	taskID  string // empty until it is known
}

// checkWrite is invariant 4.
func (m *machine) checkWrite(taskID string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	// The cluster's time may be off by as much as two right clocks differ.
	const tolerance = 2 * time.Minute
	switch {
	case m.now().Before(m.heldUntil.Add(-tolerance)):
		m.fail("%s is erased, although it is allocated until %s", m.name, m.clock(m.heldUntil))
		return
	case m.inPool || m.begun == taskID:
		return
	}
	for _, a := range m.approvals {
		// A jump may lie between the node's permission and the first write.
		if (a.taskID == taskID || a.taskID == "") && m.now().Before(a.expires.Add(jump+tolerance)) {
			a.taskID = taskID
			m.begun = taskID
			return
		}
	}
	m.fail("the disk of %s is written for task %s, without a valid approval", m.name, taskID)
}
