//go:build long

package netboot

import (
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"golang.org/x/sys/unix"
)

// A server that gives addresses on its own gives them as quickly beside this node: a
// machine with a lease is answered at once, whatever this node does to find servers.
func TestNobodyWaitsForTheSearch(t *testing.T) {
	slow(t)
	long, err := time.ParseDuration(orDefault(os.Getenv(besideEnv), "4s"))
	if err != nil {
		t.Fatal(err)
	}
	dnsmasq := func(t *testing.T, w *ethernet) {
		path, err := exec.LookPath("dnsmasq")
		if err != nil {
			t.Skip("dnsmasq is not installed")
		}
		startBeside(t, w, []string{"DHCP, IP range"}, path, "-d", "--port=0", "--conf-file=/dev/null", "--interface=d1", "--bind-interfaces",
			"--dhcp-range=10.77.0.200,10.77.0.220,255.255.255.0,1h", "--dhcp-leasefile="+filepath.Join(t.TempDir(), "leases"), "--user=root", "--log-facility=-")
	}
	for _, c := range []struct {
		name  string
		start func(*testing.T, *ethernet)
	}{
		{"dnsmasq", dnsmasq},
		{"kea", func(t *testing.T, w *ethernet) { startKea(t, w) }},
		{"isc", func(t *testing.T, w *ethernet) { startISC(t, w, "") }},
		{"isc authoritative", func(t *testing.T, w *ethernet) { startISC(t, w, "authoritative;\n") }},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newEthernet(t)
			c.start(t, w)
			client := w.tenant(t)
			before := client.slowest(t, time.Second)
			s := newSetup(t, ModeProxy)
			s.timePasses()
			w.start(s)
			if got := client.slowest(t, long); got > before+time.Second {
				t.Errorf("an answer took %s, and without this node %s", got, before)
			} else {
				t.Logf("for %s no answer took longer than %s, and without this node %s; %v", long, got, before, s.Stats())
			}
			if !s.othersHeard().Any || len(s.Alarms()) != 0 {
				t.Errorf("the network's server is known: %v, alarms: %q", s.othersHeard().Any, s.Alarms())
			}
		})
	}
}

// besideEnv is how long a client asks beside this node and another server, as in 10m.
const besideEnv = "LPMOS_TEST_BESIDE"

// tenant is a machine with a lease of another server's.
type tenant struct {
	out, in *rawSocket
	addr    netip.Addr
}

// tenant gets a lease, on the machines' side.
func (w *ethernet) tenant(t *testing.T) *tenant {
	t.Helper()
	w.inside("ip", "link", "set", "v1", "address", tenantCard)
	m := &tenant{}
	w.there(func() (err error) {
		ifi, err := net.InterfaceByName("v1")
		if err != nil {
			return err
		}
		if m.in, err = openUDPTo(link{Interface: Interface{Name: "v1"}, index: ifi.Index}, dhcpClientPort); err != nil {
			return err
		}
		t.Cleanup(func() { m.in.Close() })
		m.out, err = openRaw(ifi.Index, unix.ETH_P_IP, false)
		return err
	})
	t.Cleanup(func() { m.out.Close() })
	offered := m.ask(t, packet{kind: discover, broadcast: true})
	server := addrOption(offered, optServerID)
	m.addr = addrField(offered.YourIPAddr.To4())
	m.ask(t, packet{kind: reqst, broadcast: true, opts: map[uint8][]byte{optServerID: server.AsSlice(), optRequestedIP: m.addr.AsSlice()}})
	w.inside("ip", "address", "add", m.addr.String()+"/24", "dev", "v1")
	m.renew(t) // which takes a while: the server's host still knows that nobody answers ARP for the address
	return m
}

// renew asks for the address that it has.
func (m *tenant) renew(t *testing.T) {
	t.Helper()
	m.ask(t, packet{kind: reqst, ciaddr: m.addr.String()})
}

// ask sends a packet, again and again, until it is answered.
func (m *tenant) ask(t *testing.T, p packet) *dhcpv4.DHCPv4 {
	t.Helper()
	p.mac = tenantCard
	from := netip.AddrPortFrom(netip.MustParseAddr(orDefault(p.ciaddr, "0.0.0.0")), dhcpClientPort)
	send := func() {
		if err := m.out.send(udpPacket(from, netip.AddrPortFrom(broadcast, dhcpServerPort), p.bytes()), broadcastCard); err != nil {
			t.Error(err)
		}
	}
	send()
	again := time.NewTicker(time.Second)
	defer again.Stop()
	answers := make(chan *dhcpv4.DHCPv4, 1)
	go func() {
		buf := make([]byte, 2048)
		for {
			n, _, err := m.in.receive(buf)
			if err != nil {
				return
			}
			if reply, _, ok := parseServerReply(buf[:n]); ok && reply.ClientHWAddr.String() == tenantCard && addrField(reply.YourIPAddr.To4()).IsValid() {
				answers <- reply
				return
			}
		}
	}()
	for range 20 {
		select {
		case reply := <-answers:
			return reply
		case <-again.C:
			send()
		}
	}
	t.Fatalf("the network's own server does not answer a %s", p.kind)
	return nil
}

// slowest renews the lease twice a second, and tells how long the slowest answer took.
func (m *tenant) slowest(t *testing.T, long time.Duration) (most time.Duration) {
	t.Helper()
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(long); time.Now().Before(end); <-tick.C {
		asked := time.Now()
		m.renew(t)
		most = max(most, time.Since(asked))
	}
	return most
}
