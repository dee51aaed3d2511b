package boot

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// acquire asks on one card and configures it.
func (n *Network) acquire(ctx context.Context, card net.Interface, waits []time.Duration) (*Lease, error) {
	c, err := n.client(ctx, card.Name, card.HardwareAddr)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.conn.Close() }()
	l, err := c.discover(ctx, waits)
	if err != nil {
		return nil, err
	}
	return l, n.configure(l)
}

// client opens a socket on one interface.
func (n *Network) client(ctx context.Context, iface string, mac net.HardwareAddr) (*dhcpClient, error) {
	lc := net.ListenConfig{Control: through(iface)}
	conn, err := lc.ListenPacket(ctx, "udp4", "0.0.0.0:68")
	if err != nil {
		return nil, fmt.Errorf("dhcp: socket on %s: %w", iface, err)
	}
	return &dhcpClient{
		conn: conn, to: &net.UDPAddr{IP: net.IPv4bcast, Port: 67},
		iface: iface, mac: mac, rand: n.Rand, start: time.Now(),
	}, nil
}

// Keep renews the lease at T1, asks every server at T2, and starts over when the
// lease has run out, until ctx ends.
func (n *Network) Keep(ctx context.Context, l *Lease) {
	for l.Time > 0 {
		got := time.Now()
		next, err := n.extend(ctx, l, got)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			n.Say("network: failed to renew the lease for %s (%v); requesting a new lease", l.Address.Addr(), err)
			if next, err = n.Up(ctx); err != nil {
				return
			}
		}
		if next.Address != l.Address {
			n.Say("network: IP address changed to %s", next.Address.Addr())
		}
		l = next
	}
}

// extend waits for T1 and then asks until a server answers or the time is up.
func (n *Network) extend(ctx context.Context, l *Lease, got time.Time) (*Lease, error) {
	rest := l.Renew
	for {
		_ = plain.Sleep(ctx, rest)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		next, err := n.renewOnce(ctx, l, time.Since(got) >= l.Rebind)
		if err == nil {
			return next, nil
		}
		left := l.Time - time.Since(got)
		if errors.Is(err, errNak) || left <= 0 {
			return nil, err
		}
		rest = max(min(left/4, time.Minute), time.Second)
	}
}

func (n *Network) renewOnce(ctx context.Context, l *Lease, anybody bool) (*Lease, error) {
	c, err := n.client(ctx, l.Interface, l.MAC)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.conn.Close() }()
	to := c.to
	if !anybody && l.Server.IsValid() {
		to = serverAddr(l.Server)
	}
	next, err := c.renew(ctx, l, to)
	if err != nil {
		return nil, err
	}
	if !next.Server.IsValid() {
		next.Server = l.Server
	}
	if next.Address == l.Address {
		return next, nil
	}
	return next, n.configure(next)
}
