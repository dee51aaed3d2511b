package netboot

import (
	"testing"
	"time"
)

// restartAhead restarts a node whose clock has jumped forward, which makes the leases on its disk look old.
func (n *modelNode) restartAhead(jump time.Duration) {
	for mac, l := range n.disk {
		l.Until = l.Until.Add(-jump)
		n.disk[mac] = l
	}
	n.start()
	n.m.pass(listenFirst)
}

func TestALeaseBeyondTheShareIsRenewedAfterARestartWithAClockThatIsAhead(t *testing.T) {
	t.Parallel()
	m := newStory(t, 1)
	old, bmc := m.replace(m.nodes[0]), m.client(1001)
	if !m.lease(bmc, old) || old.Share(old.r.link.subnet).Contains(bmc.addr) {
		t.Fatalf("got the address %v, want one beyond the node's share", bmc.addr)
	}
	old.restartAhead(3 * time.Hour)
	m.remove(old)
	m.join()
	m.settle()
	for range 4 {
		m.pass(30 * time.Minute)
		m.renews(bmc, old)
	}
}
