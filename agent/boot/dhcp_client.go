package boot

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"
)

var (
	// errNak is a server's refusal of an address that was fine a moment ago.
	errNak = errors.New("the DHCP server rejected the requested address")
	// errSilent is a timeout.
	errSilent = errors.New("no response from any DHCP server")
)

// dhcpClient holds one conversation over one socket. The socket and the servers' address are
// passed in, so that tests can replace the network.
type dhcpClient struct {
	conn  net.PacketConn
	to    net.Addr // of all servers: broadcast, port 67
	iface string
	mac   net.HardwareAddr
	rand  func() uint32
	start time.Time
}

// discover asks for an address: DISCOVER, OFFER, REQUEST, ACK. Each wait is one
// transmission of DISCOVER.
func (c *dhcpClient) discover(ctx context.Context, waits []time.Duration) (*Lease, error) {
	xid := c.rand()
	for i, wait := range waits {
		offer, err := c.ask(ctx, c.to, dhcpQuery{kind: dhcpDiscover, xid: xid}, dhcpOffer, wait)
		if errors.Is(err, errSilent) && i < len(waits)-1 {
			continue
		}
		if err != nil {
			return nil, err
		}
		l, err := c.request(ctx, c.to, dhcpQuery{
			kind: dhcpRequest, xid: xid, address: offer.Address.Addr(), server: offer.Server,
		})
		if errors.Is(err, errSilent) {
			err = fmt.Errorf("DHCP server %s offered %s but did not respond to the DHCPREQUEST", offer.Server, offer.Address.Addr())
		}
		return l, err
	}
	return nil, errors.New("dhcp: no attempts left")
}

// renew asks the lease's server to extend it, or after T2 any server.
func (c *dhcpClient) renew(ctx context.Context, l *Lease, to net.Addr) (*Lease, error) {
	return c.request(ctx, to, dhcpQuery{kind: dhcpRequest, xid: c.rand(), client: l.Address.Addr()})
}

// request sends REQUEST up to three times and waits for the ACK.
func (c *dhcpClient) request(ctx context.Context, to net.Addr, q dhcpQuery) (*Lease, error) {
	var err error
	for range 3 {
		var l *Lease
		if l, err = c.ask(ctx, to, q, dhcpAck, 2*time.Second); err == nil {
			return l, nil
		}
		if errors.Is(err, errNak) || ctx.Err() != nil {
			break
		}
	}
	return nil, err
}

// ask sends one packet and waits for the first reply of the wanted kind to this
// client. Whatever else arrives is somebody else's.
func (c *dhcpClient) ask(ctx context.Context, to net.Addr, q dhcpQuery, want byte, wait time.Duration) (*Lease, error) {
	q.mac = c.mac
	q.secs = uint16(min(time.Since(c.start)/time.Second, 0xffff))
	deadline := time.Now().Add(wait)
	_ = c.conn.SetDeadline(deadline)
	stop := context.AfterFunc(ctx, func() { _ = c.conn.SetDeadline(time.Now()) })
	defer stop()
	if _, err := c.conn.WriteTo(q.marshal(), to); err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, fmt.Errorf("dhcp: send on %s: %w", c.iface, err)
	}
	buf := make([]byte, 1500)
	for {
		n, _, err := c.conn.ReadFrom(buf)
		if err != nil {
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if !time.Now().Before(deadline) {
				return nil, errSilent
			}
			return nil, fmt.Errorf("dhcp: receive on %s: %w", c.iface, err)
		}
		r, err := parseDHCP(buf[:n])
		if err != nil || r.xid != q.xid || string(r.mac[:]) != string(c.mac) {
			continue
		}
		if want == dhcpAck && r.kind == dhcpNak {
			return nil, errNak
		}
		if r.kind == want && (want != dhcpOffer || r.lease.Server.IsValid()) {
			r.lease.Interface, r.lease.MAC = c.iface, c.mac
			if !r.lease.Server.IsValid() {
				r.lease.Server = q.server
			}
			return r.lease, nil
		}
	}
}

// serverAddr is where a lease is renewed at.
func serverAddr(a netip.Addr) net.Addr {
	return &net.UDPAddr{IP: a.AsSlice(), Port: 67}
}
