package netboot

import (
	"errors"
	"os"
	"strconv"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/internal/socket"
)

func TestAFailedSocketIsOpenedAgain(t *testing.T) {
	if ranIsolated(t) {
		return
	}
	w := newEthernet(t)
	s := newSetup(t, ModeDHCP)
	w.start(s) // it fails the test if Run ends with an error
	open := s.running["br0"]
	for _, socket := range open.sockets {
		if port, ok := socket.(*dhcpPort); ok {
			_ = port.udp.Close()
		}
	}
	testkit.Until(t, "the failure is noticed", open.failed.Load)

	taken, err := socket.ListenUDP(t.Context(), "br0", dhcpServerPort, false)
	if err != nil {
		t.Fatal(err)
	}
	if faults := s.Reopen(); faults["br0"] == nil || len(s.responders()) != 0 {
		t.Errorf("with port 67 taken: got faults %v and %d responders, want a fault and none", faults, len(s.responders()))
	}
	_ = taken.Close()
	eventually(t, func() error { return s.Reopen()["br0"] })
	if len(s.responders()) != 1 || len(s.others) != 1 {
		t.Errorf("got %d responders and %d watchers, want one of each", len(s.responders()), len(s.others))
	}
	w.inside("ip", "address", "add", "10.77.0.120/24", "dev", "v1")
	eventually(t, func() error {
		w.datagram(t, "10.77.0.1:67", []byte{0})
		if s.Stats()["dhcp.drop.malformed"] == 0 {
			return errors.New("the new socket has received nothing")
		}
		return nil
	})
}

// A device that returns from another network namespace has its old index, but not its packet sockets.
func TestADeviceThatReturnsUnchangedIsOpenedAgain(t *testing.T) {
	if ranIsolated(t) {
		return
	}
	w := newEthernet(t)
	w.run("ip", "link", "add", "x0", "index", "50", "type", "veth", "peer", "name", "x1", "index", "51")
	s := newSetup(t, ModeObserve)
	s.cfg.Interfaces[0].Name = "x0"
	w.start(s)
	before := s.running["x0"]
	if faults := s.Reopen(); len(faults) > 0 || s.running["x0"] != before {
		t.Fatalf("a healthy interface was opened again, with the faults %v", faults)
	}
	w.run("ip", "link", "set", "x0", "netns", w.far.PID)
	w.inside("ip", "link", "set", "x0", "netns", strconv.Itoa(os.Getpid()))
	if faults := s.Reopen(); len(faults) > 0 || s.running["x0"] == before {
		t.Errorf("the interface was not opened again; faults: %v", faults)
	}
}
