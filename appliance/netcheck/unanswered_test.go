package netcheck

import (
	"net"
	"testing"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot"
)

func TestUnansweredRequests(t *testing.T) {
	s := newSite(t)
	s.in.NoProbe = true
	isOpen := false
	s.watcher.Listens = func(int) bool { return isOpen }
	s.wantHealthy()
	link, err := net.InterfaceByName("boot0")
	if err != nil {
		t.Fatal(err)
	}
	request := discover(t, "0.0.0.0")
	path := netboot.PathOf(link.Index, request.ToBytes())
	for range 8 { // the node is starting
		s.send("10.2.0.1", request)
		s.wantHealthy()
	}
	isOpen = true
	for range 8 {
		s.send("10.2.0.1", request)
		s.watcher.Handled(path)
		s.send("10.2.0.1", discover(t, "10.99.0.1")) // another server's network
		s.wantHealthy()
	}

	// A firewall that admits only the subnet lets renewals through, and no new client.
	renewal := path
	renewal.Renewal = true
	s.wantProblem(service.DHCP, "boot0", func() {
		s.send("10.2.0.1", request)
		s.watcher.Handled(renewal)
	})
	s.now = s.now.Add(unansweredFor / 2)
	if len(s.problems()) != 1 {
		t.Error("a quiet network cleared the alarm")
	}
	s.watcher.Handled(path)
	s.wantHealthy()
}
