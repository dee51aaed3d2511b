package regions

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing/fstest"
	"time"

	"github.com/lpmos/lpmos/appliance"
	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/pxe"
	"github.com/lpmos/lpmos/ui/api/client"
)

// socketAddr stands for the Unix socket of a node, at which root is signed in.
var socketAddr = netip.MustParseAddrPort("127.0.0.1:1")

// node is a host with LPMOS on it.
type node struct {
	*world
	name, dir string
	site      *site
	host      int // the last byte of its addresses at the site
	wan       netip.Addr
	api       *client.Client
	isolated  atomic.Bool  // its own WAN port is down
	skew      atomic.Int64 // of its wall clock

	// Only the story's goroutine changes these, and holds world.mu for that.
	id      string
	removed bool
	process *process // nil while it is down
}

// process is one run of a node.
type process struct {
	*node
	stop context.CancelFunc
	done chan struct{}

	// world.mu guards the rest.
	crashed   bool
	listeners map[netip.AddrPort]*listener
	dhcp      *netboot.Port // nil until it is ready
}

// newNode takes the first addresses that are free at the site, so a successor may get its predecessor's.
func (w *world) newNode(s *site, name string) *node {
	place := 0
	for slices.ContainsFunc(w.nodes, func(n *node) bool { return n.site == s && n.host == s.firstHost+place }) {
		place++
	}
	n := &node{world: w, name: name, dir: w.tempDir(), site: s, host: s.firstHost + place}
	n.wan = hostIn(wanSubnet, 10*(slices.Index(w.sites, s)+1)+place)
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		p, l := w.listenerAt(socketAddr, func(other *node) bool { return other == n })
		if p == nil {
			return nil, syscall.ECONNREFUSED
		}
		return w.connect(socketAddr.Addr(), socketAddr, l, func() link { return link{} }, p)
	}}
	n.api, _ = client.New("http://localhost", &http.Client{Transport: transport, Timeout: requestTimeout}) // the URL is valid
	w.locked(func() { w.nodes = append(w.nodes, n) })
	return n
}

func (s *site) newName() string {
	s.named++
	return fmt.Sprint(s.name, s.named)
}

// successorsName is the node's own if nothing else would tell the cluster at which site the successor is.
func (n *node) successorsName() string {
	if (n.layout.oneRegion && n.layout.sameBootSubnet) || n.chance(50) {
		return n.name
	}
	return n.site.newName()
}

func (n *node) String() string { return fmt.Sprint(n.name, "@", n.host) }

func (n *node) clusterAddress() string { return netip.AddrPortFrom(n.wan, 4747).String() }

func (n *node) config() (config.Config, error) {
	cfg, _, err := config.Load("", func(string) string { return "" }, map[string]string{
		"name": n.name, "region": n.site.region, "data_dir": n.dir, "listen": "127.0.0.1:8080",
		"cluster_listen": n.clusterAddress(), "release_after": "10s",
	})
	in := config.Interface{Name: "boot", Mode: "dhcp", Range: fmt.Sprint(hostIn(n.site.boot, 100), "-", hostIn(n.site.boot, 139))}
	in.LeaseTime = leaseTime.String()
	if n.layout.longLeases {
		in.PermanentLeaseTime = new("7d")
	}
	cfg.Interfaces = []config.Interface{in}
	return cfg, err
}

func (p *process) simulation() *appliance.Simulation {
	s := p.site
	// Within a process, Go measures time by the monotonic clock. So a step of the wall clock reaches leases only
	// through the disk, at the next start.
	skewAtStart := time.Duration(p.skew.Load())
	own := netip.PrefixFrom(hostIn(s.boot, p.host), s.boot.Bits())
	return &appliance.Simulation{
		Now:       func() time.Time { return p.now().Add(time.Duration(p.skew.Load())) },
		Monotonic: func() time.Time { return p.now().Add(skewAtStart) },
		Listen:    p.listen,
		Dial:      p.dial,
		Subnets:   []netip.Prefix{own, netip.PrefixFrom(hostIn(s.bmcs, p.host), s.bmcs.Bits()), netip.PrefixFrom(p.wan, 32)},
		Wire:      netboot.Wire{Addr: own, MAC: net.HardwareAddr{2, 0, 0, 0, 0, p.wan.As4()[3]}, Broadcast: p.broadcast, Probe: p.probe},
		Attached:  func(port *netboot.Port) { p.locked(func() { p.dhcp = port }) },
	}
}

func (p *process) listen(network, address string) (net.Listener, error) {
	addr := socketAddr
	if network != "unix" {
		addr = netip.MustParseAddrPort(address)
	}
	l := newListener(addr)
	p.locked(func() { p.listeners[addr] = l })
	return l, nil
}

func bootFiles() fstest.MapFS {
	files := fstest.MapFS{}
	for _, name := range []string{pxe.LoaderBIOS, pxe.LoaderUEFI, pxe.LoaderUEFIAll, pxe.LoaderShim, pxe.LoaderGRUB, pxe.FileKernel, pxe.FileInitrd} {
		files[name] = &fstest.MapFile{Data: []byte(name)}
	}
	return files
}

// storyWriter puts a node's log into the story.
type storyWriter struct{ n *node }

func (s storyWriter) Write(line []byte) (int, error) {
	_, text, _ := strings.Cut(strings.TrimSpace(string(line)), " ") // without its time
	s.n.say("        %s: %s", s.n, text)
	return len(line), nil
}

func (n *node) logger() *slog.Logger {
	if os.Getenv("LPMOS_NODE_LOGS") == "" {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(slog.NewTextHandler(storyWriter{n}, nil))
}

// start returns once the node serves DHCP.
func (n *node) start(invitation cluster.Invitation) {
	cfg, err := n.config()
	if err != nil {
		n.abort("the configuration of %s: %v", n, err)
	}
	ctx, stop := context.WithCancel(n.ctx)
	p := &process{node: n, stop: stop, done: make(chan struct{}), listeners: map[netip.AddrPort]*listener{}}
	n.changeSite(func() { n.process = p })
	go func() {
		defer close(p.done)
		err := appliance.Join(ctx, cfg, invitation, "test", n.logger(), &appliance.Process{BootFiles: bootFiles(), Simulation: p.simulation()})
		if ctx.Err() == nil {
			n.fail("node %s has stopped by itself: %v", n, err)
		}
	}()
	n.await(n.name+" to serve DHCP", 2*time.Minute, func() error {
		if n.dhcpPorts(n.site)[p] == nil {
			return errNotYet
		}
		return nil
	})
	view, err := n.api.Cluster(n.ctx)
	if err != nil {
		n.abort("%s does not answer after its start: %v", n, err)
	}
	n.changeSite(func() { n.id = view.Node })
}

// shutDown stops the node in good order.
func (n *node) shutDown() {
	p := n.process
	n.changeSite(func() { p.dhcp = nil })
	p.stop()
	<-p.done
	n.unplug(p)
}

// crash cuts all of the node's connections first, so nothing that it does while it stops reaches anybody.
func (n *node) crash() {
	p := n.process
	n.unplug(p)
	p.stop()
	<-p.done
}

func (n *node) unplug(p *process) {
	n.changeSite(func() {
		p.crashed = true
		n.process = nil
	})
	n.resetConns(func(_ *conn, ends []*process) bool { return slices.Contains(ends, p) })
}

func (n *node) changeSite(edit func()) {
	n.locked(func() {
		edit()
		n.site.changedAt = time.Now()
	})
	n.disturbedAt = time.Now()
}

// discard takes a node that is down out of the world, with its disk.
func (n *node) discard() {
	n.changeSite(func() { n.nodes = slices.DeleteFunc(n.nodes, func(other *node) bool { return other == n }) })
}

// nodesWhere may be called only by the story's goroutine, or with w.mu held.
func (w *world) nodesWhere(matches func(*node) bool) []*node {
	return slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return !matches(n) })
}

func isMember(n *node) bool        { return !n.removed }
func isRunningMember(n *node) bool { return !n.removed && n.process != nil }

func (w *world) membersAt(s *site) []*node {
	return w.nodesWhere(func(n *node) bool { return n.site == s && isMember(n) })
}
