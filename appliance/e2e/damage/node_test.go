package damage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/appliance"
	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/ui/api/client"
)

var (
	loopback = netip.MustParseAddr("127.0.0.1")
	quiet    = slog.New(slog.DiscardHandler)
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// await gives a condition a minute of simulated time.
func await(t *testing.T, what string, try func() error) {
	t.Helper()
	err := try()
	for deadline := time.Now().Add(time.Minute); err != nil; err = try() {
		if time.Now().After(deadline) {
			t.Fatalf("waiting for %s: %v", what, err)
		}
		time.Sleep(time.Second)
	}
}

// host is where a node runs. Each site has its own boot network.
type host struct {
	network *network
	site    byte
	dir     string
	// cachesKernel gives the node a kernel so large that it keeps a copy in its data directory. That slows its start.
	cachesKernel bool
}

func (h host) address(last byte) netip.Addr { return netip.AddrFrom4([4]byte{10, h.site, 0, last}) }
func (h host) socket() netip.AddrPort       { return netip.AddrPortFrom(loopback, uint16(h.site)) }
func (h host) dashboard() netip.AddrPort    { return netip.AddrPortFrom(loopback, 8080+uint16(h.site)) }
func (h host) wan() netip.Addr              { return netip.AddrFrom4([4]byte{198, 51, 100, h.site}) }

func (h host) config() (config.Config, error) {
	cfg, _, _, err := config.LoadToStart("", func(string) string { return "" }, map[string]string{
		"data_dir": h.dir, "listen": h.dashboard().String(), "cluster_listen": netip.AddrPortFrom(h.wan(), 4747).String(),
	})
	cfg.Interfaces = []config.Interface{{Name: "boot", Mode: "dhcp", Range: fmt.Sprint(h.address(100), "-", h.address(199))}}
	cfg.Interfaces[0].LeaseTime = netboot.LeaseMost.String()
	return cfg, err
}

func (h host) client(t *testing.T, to netip.AddrPort) *client.Client {
	dial := func(context.Context, string, string) (net.Conn, error) { return h.network.dial(loopback, to) }
	c, err := client.New("http://localhost", &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: dial}})
	check(t, err)
	return c
}

func (h host) simulation(attached chan<- *netboot.Port) *appliance.Simulation {
	own := netip.PrefixFrom(h.address(1), 24)
	return &appliance.Simulation{
		Now: time.Now, Monotonic: time.Now,
		Listen: func(network, address string) (net.Listener, error) {
			if network == "unix" {
				return h.network.listen(h.socket()), nil
			}
			return h.network.listen(netip.MustParseAddrPort(address)), nil
		},
		Dial: func(_ context.Context, _, address string) (net.Conn, error) {
			to, err := netip.ParseAddrPort(address)
			if err != nil {
				return nil, err
			}
			return h.network.dial(h.wan(), to)
		},
		Subnets: []netip.Prefix{own, netip.PrefixFrom(h.wan(), 32)},
		// No client answers probes, so only the node's own records keep an address from being leased twice.
		Wire: netboot.Wire{Addr: own, MAC: net.HardwareAddr{2, 0, 0, 0, 0, h.site}, Broadcast: func([]byte) {},
			Probe: func(context.Context, netip.Addr) string { return "" }},
		Attached: func(port *netboot.Port) { attached <- port },
	}
}

func (h host) bootFiles() fstest.MapFS {
	kernel := []byte("a kernel")
	if h.cachesKernel {
		kernel = append(kernel, make([]byte, 1<<20)...)
	}
	files := fstest.MapFS{pxe.FileKernel: {Data: kernel}}
	for _, name := range []string{pxe.LoaderBIOS, pxe.LoaderUEFI, pxe.LoaderUEFIAll, pxe.LoaderShim, pxe.LoaderGRUB, pxe.FileInitrd} {
		files[name] = &fstest.MapFile{Data: []byte(name)}
	}
	return files
}

// node is a running node.
type node struct {
	host
	t    *testing.T
	name string
	root *client.Client // at the Unix socket
	web  *client.Client // at the dashboard's port
	dhcp *netboot.Port
	stop func()
}

var errNeverReady = errors.New("the node neither serves nor refuses to start")

// start returns once the node serves DHCP, or with the reason why it refuses to.
func (h host) start(t *testing.T, invitation cluster.Invitation) (*node, error) {
	cfg, err := h.config()
	if err != nil {
		return nil, err
	}
	log := quiet
	if os.Getenv("LPMOS_NODE_LOGS") != "" {
		log = slog.New(slog.NewTextHandler(t.Output(), nil))
	}
	ctx, cancel := context.WithCancel(t.Context())
	attached, ended := make(chan *netboot.Port, 1), make(chan error, 1)
	go func() {
		ended <- appliance.Join(ctx, cfg, invitation, "test", log, &appliance.Process{BootFiles: h.bootFiles(), Simulation: h.simulation(attached)})
	}()
	n := &node{host: h, t: t, name: cfg.Name, root: h.client(t, h.socket()), web: h.client(t, h.dashboard())}
	n.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("the node has failed: %v", err)
		}
	})
	select {
	case err := <-ended:
		cancel()
		return nil, err
	case <-time.After(2 * time.Minute):
		n.stop()
		return nil, errNeverReady
	case n.dhcp = <-attached:
	}
	t.Cleanup(n.stop)
	return n, nil
}

func (h host) mustStart(t *testing.T, invitation cluster.Invitation) *node {
	t.Helper()
	n, err := h.start(t, invitation)
	check(t, err)
	return n
}

var errNoLease = errors.New("the node has granted no lease")

// ask sends a DHCP message, and returns the address in the reply if that has the wanted type.
func (n *node) ask(mac string, send, want dhcpv4.MessageType, options ...dhcpv4.Modifier) (netip.Addr, error) {
	hardware, err := net.ParseMAC(mac)
	check(n.t, err)
	request, err := dhcpv4.New(append(options, dhcpv4.WithHwAddr(hardware), dhcpv4.WithMessageType(send))...)
	check(n.t, err)
	reply, err := dhcpv4.FromBytes(n.dhcp.Exchange(n.t.Context(), request.ToBytes(), false))
	if err != nil || reply.MessageType() != want {
		return netip.Addr{}, errNoLease
	}
	addr, _ := netip.AddrFromSlice(reply.YourIPAddr.To4())
	return addr, nil
}

func requested(addr netip.Addr) dhcpv4.Modifier {
	return dhcpv4.WithOption(dhcpv4.OptRequestedIPAddress(addr.AsSlice()))
}

// lease is a new client, which would like to have the address hint.
func (n *node) lease(mac string, hint netip.Addr) (netip.Addr, error) {
	offer, err := n.ask(mac, dhcpv4.MessageTypeDiscover, dhcpv4.MessageTypeOffer, requested(hint))
	if err != nil {
		return offer, err
	}
	server := dhcpv4.WithOption(dhcpv4.OptServerIdentifier(n.address(1).AsSlice()))
	return n.ask(mac, dhcpv4.MessageTypeRequest, dhcpv4.MessageTypeAck, requested(offer), server)
}

func (n *node) renew(mac string, addr netip.Addr) (netip.Addr, error) {
	return n.ask(mac, dhcpv4.MessageTypeRequest, dhcpv4.MessageTypeAck, dhcpv4.WithClientIP(addr.AsSlice()))
}
