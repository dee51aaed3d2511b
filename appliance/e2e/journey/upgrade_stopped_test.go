//go:build system

package journey

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/appliance/host/datadir"
)

// earlyRelease is 0.3.0. It takes no snapshot when it stops, so this build has to replay its whole log.
const earlyRelease = "913f219e"

const (
	reservedMAC     = "52:54:00:00:aa:01"
	reservedAddress = "10.0.0.51"
)

// withEarlyCluster calls f with three nodes of the early release, which are busy with writes.
func withEarlyCluster(t *testing.T, f func(l *load, old string)) {
	t.Parallel()
	old := releasedBuild(t, earlyRelease)
	isolated(t, func() {
		l := newSite(t, old).startLoad()
		l.hosts[0].run("lpmos machine add reserved --mac " + reservedMAC + " --address " + reservedAddress)
		l.flows()
		f(l, old)
	})
}

//tier:no-qemu
func TestStoppedUpgradeOfAllNodes(t *testing.T) {
	withEarlyCluster(t, func(l *load, _ string) {
		l.interrupt(l.hosts[2], syscall.SIGTERM, 1) // it misses the last writes
		l.fleets.Wait()
		audit := l.hosts[0].storedAudit()
		l.hosts[0].stop(syscall.SIGKILL)
		l.hosts[1].stop(syscall.SIGTERM)
		l.upgrade(l.hosts...)
		l.verifyUpgrade(audit)
	})
}

//tier:no-qemu
func TestStoppedUpgradeWithALostNode(t *testing.T) {
	withEarlyCluster(t, func(l *load, _ string) {
		audit := l.hosts[0].storedAudit()
		for _, h := range l.hosts {
			h.stop(syscall.SIGTERM)
		}
		l.hosts = l.hosts[:2]
		l.upgrade(l.hosts...)
		l.hosts[0].wantToWaitFor("n3")
		l.hosts[0].run("lpmos node remove n3 --yes")
		l.verifyUpgrade(audit)
	})
}

//tier:no-qemu
func TestStoppedUpgradeKeepsADeferredResult(t *testing.T) {
	withEarlyCluster(t, func(l *load, _ string) {
		first := l.hosts[0]
		finishInstall := l.holdInstalls(1)
		l.flows() // so the first node knows that the install has begun
		audit := first.storedAudit()
		l.hosts[1].stop(syscall.SIGTERM)
		l.hosts[2].stop(syscall.SIGTERM)
		finishInstall()
		l.fleets.Wait() // the machine will not repeat its result
		deferred, err := os.ReadFile(filepath.Join(datadir.Raft(first.dataDir()), "deferred"))
		if err != nil || !strings.Contains(string(deferred), "finish_install") {
			l.Fatalf("got %q (%v), want a result that waits for quorum", deferred, err)
		}
		first.stop(syscall.SIGTERM)

		l.upgrade(l.hosts[:2]...) // enough for quorum, but not for the new level
		first.wantToWaitFor("n3")
		l.upgrade(l.hosts[2])
		l.verifyUpgrade(audit)
	})
}

//tier:no-qemu
func TestANodeThatWasUpgradedByMistake(t *testing.T) {
	withEarlyCluster(t, func(l *load, old string) {
		const guest, newcomer = "52:54:00:00:aa:02", "52:54:00:00:aa:03"
		h := l.hosts[2]
		dhcp := newUnicastDHCP(h)
		leased := dhcp.lease(guest)
		h.stop(syscall.SIGTERM)
		l.upgrade(h)
		h.wantToWaitFor("n1, n2")
		l.hosts[0].run("lpmos machine add meanwhile --mac 52:54:00:00:aa:04")

		dhcp.renew(guest, leased)
		if got := dhcp.lease(reservedMAC); got.String() != reservedAddress {
			l.Errorf("the known machine got %s, want %s", got, reservedAddress)
		}
		l.await(h.name+" says why a new client gets no address", func(context.Context) error {
			if offer, err := dhcp.exchange(newcomer, dhcpv4.MessageTypeDiscover, dhcpv4.WithBroadcast(true)); err == nil {
				l.Fatalf("a new client got %s", offer.Summary())
			}
			return h.statusHas("run lpmos status to see which are not")
		})

		h.stop(syscall.SIGTERM)
		h.use(old)
		h.start()
		l.whole()
		l.flows()
		h.run("lpmos machine show meanwhile")
		dhcp.renew(guest, leased)
		dhcp.lease(newcomer)
		l.verify()
	})
}

// upgrade starts stopped nodes with this build.
func (s *site) upgrade(hosts ...*host) {
	s.Helper()
	for _, h := range hosts {
		h.use(thisBuild(s.T))
		h.launch()
	}
	for _, h := range hosts {
		h.awaitAnswer()
	}
}

// storedAudit returns the audit log without its display text.
func (h *host) storedAudit() string {
	h.s.Helper()
	var audit strings.Builder
	h.s.must(h.ExportAudit(h.s.Context(), &audit))
	return displayText.ReplaceAllString(audit.String(), "$1}")
}

// verifyUpgrade checks that the cluster reaches this build's level, and has kept what it had before.
func (l *load) verifyUpgrade(auditBefore string) {
	l.Helper()
	l.flows()
	l.verify()
	for _, h := range l.hosts {
		h.wantAuditSinceUpgrade(auditBefore)
		if shown := h.run("lpmos machine show reserved"); !strings.Contains(shown, reservedAddress) {
			l.Errorf("%s has lost the reservation:\n%s", h.name, shown)
		}
	}
}

// wantToWaitFor checks that the status and the error of a change name the nodes to upgrade.
func (h *host) wantToWaitFor(nodes string) {
	h.s.Helper()
	want := "until these nodes are upgraded: " + nodes + "."
	h.s.await(h.name+" names "+nodes, func(context.Context) error { return h.statusHas(want) })
	out, err := h.try("lpmos machine add refused --mac 52:54:00:00:aa:05")
	if err == nil || !strings.Contains(out, want) {
		h.s.Errorf("a change gave %q, want an error with %q", out, want)
	}
}

func (h *host) statusHas(text string) error {
	out, _ := h.try("lpmos status") // it fails while there is a problem
	if !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
		return errors.New(out)
	}
	return nil
}

// unicastDHCP is a DHCP client that talks to one node only, so that its peers cannot answer in its place.
type unicastDHCP struct {
	*site
	server net.IP
	conn   net.PacketConn
}

func newUnicastDHCP(h *host) unicastDHCP {
	conn, err := net.ListenPacket("udp4", ":68")
	h.s.must(err)
	h.s.Cleanup(func() { _ = conn.Close() })
	return unicastDHCP{h.s, net.ParseIP(h.ip), conn}
}

func (d unicastDHCP) lease(mac string) (address net.IP) {
	d.Helper()
	d.await(mac+" gets an offer", func(context.Context) error {
		offer, err := d.exchange(mac, dhcpv4.MessageTypeDiscover, dhcpv4.WithBroadcast(true))
		if err == nil {
			address = offer.YourIPAddr
		}
		return err
	})
	d.request(mac, address, dhcpv4.WithBroadcast(true),
		dhcpv4.WithOption(dhcpv4.OptRequestedIPAddress(address)), dhcpv4.WithOption(dhcpv4.OptServerIdentifier(d.server)))
	return address
}

func (d unicastDHCP) renew(mac string, address net.IP) {
	d.Helper()
	d.must(shell(`ip addr replace "$1"/24 dev eth0`, address.String()))
	d.request(mac, address, dhcpv4.WithClientIP(address), dhcpv4.WithBroadcast(false))
}

func (d unicastDHCP) request(mac string, address net.IP, modifiers ...dhcpv4.Modifier) {
	d.Helper()
	d.await(mac+" gets an ACK", func(context.Context) error {
		ack, err := d.exchange(mac, dhcpv4.MessageTypeRequest, modifiers...)
		if err == nil && (ack.MessageType() != dhcpv4.MessageTypeAck || !ack.YourIPAddr.Equal(address)) {
			d.Fatalf("got %s, want an ACK of %s", ack.Summary(), address)
		}
		return err
	})
}

// exchange sends one message, and waits a second for the response.
func (d unicastDHCP) exchange(mac string, kind dhcpv4.MessageType, modifiers ...dhcpv4.Modifier) (*dhcpv4.DHCPv4, error) {
	hardware, err := net.ParseMAC(mac)
	d.must(err)
	request, err := dhcpv4.New(append(modifiers, dhcpv4.WithHwAddr(hardware), dhcpv4.WithMessageType(kind))...)
	d.must(err)
	request.NumSeconds = 60 // or the node may leave the client to a peer
	_, err = d.conn.WriteTo(request.ToBytes(), &net.UDPAddr{IP: d.server, Port: 67})
	d.must(err)
	d.must(d.conn.SetReadDeadline(time.Now().Add(time.Second)))
	for {
		packet := make([]byte, 1500)
		n, _, err := d.conn.ReadFrom(packet)
		if err != nil {
			return nil, err
		}
		response, err := dhcpv4.FromBytes(packet[:n])
		if err == nil && response.TransactionID == request.TransactionID {
			return response, nil
		}
	}
}
