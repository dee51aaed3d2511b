package regions

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// deadPeerAfter is when the kernel gives up a connection between nodes that carries nothing (peernet sets that).
const deadPeerAfter = 5 * time.Second

// wanSubnet has the nodes' cluster addresses. It is the only network that is routed between sites.
var wanSubnet = netip.MustParsePrefix("198.51.100.0/24")

// site is a rack with its own boot network and BMC network.
type site struct {
	renumbered bool       // its range changes, so clients may lose their leases; they answer no probe
	relay      netip.Addr // if valid, clients are behind it, and hellos are lost

	name, region string
	boot, bmcs   netip.Prefix
	firstHost    int // the last byte of its first node's addresses
	latency      time.Duration
	cut          atomic.Bool
	rate         atomic.Int64
	rack         *listener // whatever a node dials in the two networks

	server, pooled, switched, declared *machine
	named                              int // nodes so far

	// world.mu guards the rest.
	nics      []*nic
	devices   []*device
	changedAt time.Time // when a node there last started, stopped or was removed
}

func hostIn(subnet netip.Prefix, n int) netip.Addr {
	addr := subnet.Addr().As4()
	addr[3] = byte(n)
	return netip.AddrFrom4(addr)
}

func lanLink() link { return link{latency: 200 * time.Microsecond} }

func wanLink(a, b *node) link {
	if a.isolated.Load() || b.isolated.Load() {
		return link{down: a != b}
	}
	if a.site == b.site {
		return lanLink()
	}
	l := link{down: a.site.cut.Load() || b.site.cut.Load(), latency: a.site.latency + b.site.latency}
	for _, s := range []*site{a.site, b.site} {
		rate := int(s.rate.Load())
		if rate > 0 && (l.rate == 0 || rate < l.rate) {
			l.rate = rate
		}
	}
	return l
}

// connect opens a connection to a listener, which may be nil. It is reset when one of the processes crashes.
func (w *world) connect(from netip.Addr, to netip.AddrPort, l *listener, link func() link, ends ...*process) (net.Conn, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if slices.ContainsFunc(ends, func(p *process) bool { return p.crashed }) {
		return nil, syscall.ECONNREFUSED
	}
	w.lastPort++
	near, far := newConnPair(netip.AddrPortFrom(from, 1024+w.lastPort%60000), to, link)
	if err := l.offer(far); err != nil {
		return nil, err
	}
	var closedEnds atomic.Int32
	for _, c := range []*conn{near, far} {
		var closed atomic.Bool
		c.closed = func() {
			if !closed.Swap(true) && closedEnds.Add(1) == 2 {
				w.locked(func() { delete(w.conns, near) })
			}
		}
	}
	w.conns[near] = ends
	return near, nil
}

// resetConns breaks the connections that match.
func (w *world) resetConns(matches func(c *conn, ends []*process) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c, ends := range w.conns {
		if matches(c, ends) {
			c.reset()
			delete(w.conns, c)
		}
	}
}

// rewire is called after a WAN link has changed.
func (w *world) rewire() {
	var all []*conn
	w.locked(func() { all = slices.Collect(maps.Keys(w.conns)) })
	for _, c := range all {
		signal(c.in.readable)
		signal(c.out.readable)
	}
	w.disturbedAt = time.Now()
	time.AfterFunc(deadPeerAfter, func() {
		w.resetConns(func(c *conn, _ []*process) bool { return c.link().down })
	})
}

// listenerAt finds an open port of a running node that matches.
func (w *world) listenerAt(to netip.AddrPort, matches func(*node) bool) (*process, *listener) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, n := range w.nodes {
		if n.process != nil && n.process.listeners[to] != nil && matches(n) {
			return n.process, n.process.listeners[to]
		}
	}
	return nil, nil
}

// dial is a node's only way out.
func (p *process) dial(ctx context.Context, network, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	s := p.site
	switch {
	case wanSubnet.Contains(to.Addr()):
		return p.dialPeer(ctx, to)
	case !s.boot.Contains(to.Addr()) && !s.bmcs.Contains(to.Addr()):
		return nil, syscall.ENETUNREACH
	case network == "tcp":
		return p.connect(hostIn(s.bmcs, p.host), to, s.rack, lanLink, p)
	}
	return p.dialDatagrams(to)
}

func (p *process) dialPeer(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	for {
		peer, l := p.listenerAt(to, func(*node) bool { return true })
		if peer == nil {
			return nil, syscall.ECONNREFUSED
		}
		link := func() link { return wanLink(p.node, peer.node) }
		if link().down {
			if err := plain.Sleep(ctx, time.Second); err != nil { // until the next SYN
				return nil, err
			}
			continue
		}
		if err := plain.Sleep(ctx, 2*link().latency); err != nil {
			return nil, err
		}
		return p.connect(p.wan, to, l, link, p, peer)
	}
}

// dialFromLAN connects a machine to a node at its own site.
func (w *world) dialFromLAN(s *site, from netip.Addr, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	p, l := w.listenerAt(to, func(n *node) bool { return n.site == s })
	if p == nil || !from.IsValid() {
		return nil, syscall.EHOSTUNREACH
	}
	return w.connect(from, to, l, lanLink, p)
}
