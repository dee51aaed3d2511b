package regions

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

const (
	leaseTime = netboot.LeaseMost
	probeWait = 300 * time.Millisecond
)

// broadcast takes a node's packet to the other nodes on its LAN.
func (p *process) broadcast(packet []byte) {
	ports := p.dhcpPorts(p.site)
	var crashed bool
	p.locked(func() { crashed = p.crashed })
	for other, port := range ports {
		if other != p && !crashed && !p.site.relay.IsValid() {
			port.Hear(packet)
		}
	}
}

// probe is an ARP probe, which running clients answer.
func (p *process) probe(ctx context.Context, addr netip.Addr) (mac string) {
	_ = plain.Sleep(ctx, probeWait) // the answer no longer matters if the node stops
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.site.nics {
		if c.online && c.holds(addr) && !p.site.renumbered {
			return c.mac.String()
		}
	}
	return ""
}

func (w *world) dhcpPorts(s *site) map[*process]*netboot.Port {
	w.mu.Lock()
	defer w.mu.Unlock()
	ports := map[*process]*netboot.Port{}
	for _, n := range w.nodes {
		if n.site == s && n.process != nil && n.process.dhcp != nil {
			ports[n.process] = n.process.dhcp
		}
	}
	return ports
}

// reply is a node's DHCP packet.
type reply struct {
	*dhcpv4.DHCPv4
	from *node
	at   time.Time // of the request, from which a lease counts
}

// lease is what a client was told.
type lease struct {
	addr         netip.Addr
	from         *node
	renew, until time.Time
}

// nic is a DHCP client on a site's boot network. It implements pxeclient.Network.
type nic struct {
	*world
	name string
	site *site
	mac  net.HardwareAddr
	hint netip.Addr // it asks for this address, if it is valid

	inbox chan reply
	ack   reply // the last one that was taken from the inbox

	// world.mu guards the rest.
	online bool
	lease  lease
	// ignored says why the last renewal should have been answered, if it was not.
	ignored string
}

func (w *world) newNIC(s *site, name string) *nic {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastMAC++
	c := &nic{world: w, name: name, site: s, mac: net.HardwareAddr{0x52, 0x54, 0, 0, byte(w.lastMAC >> 8), byte(w.lastMAC)}, inbox: make(chan reply, 16)}
	s.nics = append(s.nics, c)
	return c
}

// holds reports whether the client has a valid lease of the address. world.mu is held.
func (c *nic) holds(addr netip.Addr) bool {
	return c.lease.addr == addr && c.now().Before(c.lease.until)
}

// address is invalid unless the client has a lease.
func (c *nic) address() netip.Addr {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.holds(c.lease.addr) {
		return netip.Addr{}
	}
	return c.lease.addr
}

// exchange sends a packet to one node's address, or to all nodes if that is invalid, and returns their replies.
func (c *nic) exchange(ctx context.Context, packet []byte, to netip.Addr) []reply {
	defer c.betweenJumps(ctx)()
	at := c.now()
	if c.site.relay.IsValid() && !to.IsValid() {
		const giaddr = 24
		packet = slices.Clone(packet)
		copy(packet[giaddr:], c.site.relay.AsSlice())
	}
	var replies []reply
	var all sync.WaitGroup
	for p, port := range c.dhcpPorts(c.site) {
		if to.IsValid() && to != hostIn(c.site.boot, p.host) {
			continue
		}
		all.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
			defer cancel()
			answered := make(chan []byte, 1)
			go func() { answered <- port.Exchange(ctx, packet, to.IsValid()) }()
			select {
			case <-p.done:
			case raw := <-answered:
				parsed, err := dhcpv4.FromBytes(raw)
				c.locked(func() {
					if err == nil && !p.crashed {
						replies = append(replies, reply{parsed, p.node, at})
					}
				})
			}
		})
	}
	all.Wait()
	return replies
}

func (c *nic) SendDHCP(ctx context.Context, packet []byte, _ netip.AddrPort) error {
	for _, r := range c.exchange(ctx, packet, netip.Addr{}) {
		select {
		case c.inbox <- r:
		default:
		}
	}
	return ctx.Err()
}

func (c *nic) ReceiveDHCP(ctx context.Context) ([]byte, error) {
	select {
	case r := <-c.inbox:
		if r.MessageType() == dhcpv4.MessageTypeAck {
			c.ack = r
		}
		return r.ToBytes(), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *nic) Configure(context.Context, netip.Prefix) error {
	c.bind(c.ack)
	return nil
}

func (*nic) TFTP(context.Context, netip.Addr, string) ([]byte, error) {
	return nil, errors.ErrUnsupported
}

func (c *nic) HTTP(ctx context.Context, url string) ([]byte, error) {
	return c.request(ctx, http.MethodGet, url)
}

func (c *nic) request(ctx context.Context, method, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return nil, err
	}
	web := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: c.dial}, Timeout: requestTimeout}
	resp, err := web.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s: %s", url, resp.Status)
	}
	return io.ReadAll(resp.Body)
}

func (c *nic) dial(_ context.Context, _, address string) (net.Conn, error) {
	return c.dialFromLAN(c.site, c.address(), address)
}

// bind starts to use the address of an ACK.
func (c *nic) bind(ack reply) {
	addr, _ := netip.AddrFromSlice(ack.YourIPAddr.To4())
	length := ack.IPAddressLeaseTime(0)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lease.addr != addr || c.lease.from != ack.from {
		c.say("    %s gets %s from %s for %s", c.name, addr, ack.from, length)
	}
	c.checkAddressIsFree(addr, ack.from)
	c.lease = lease{addr: addr, from: ack.from, renew: ack.at.Add(ack.IPAddressRenewalTime(length / 2)), until: ack.at.Add(length)}
	c.ignored = ""
}

// acquire starts from DISCOVER, until there is a lease or ctx ends.
func (c *nic) acquire(ctx context.Context, shape pxeclient.Shape) {
	client := pxeclient.Client{Shape: shape, MAC: c.mac, Net: c, Hint: c.hint, Timeout: 4 * time.Second}
	for ctx.Err() == nil {
		if _, err := client.DHCP(ctx); err == nil {
			return
		}
		_ = plain.Sleep(ctx, 2*time.Second)
	}
}

// keepLease is the DHCP client of RFC 2131, from INIT-REBOOT on, until ctx ends.
func (c *nic) keepLease(ctx context.Context, shape pxeclient.Shape) {
	if shape == pxeclient.System && c.address().IsValid() {
		c.confirm(ctx, true)
	}
	for ctx.Err() == nil {
		var l lease
		c.locked(func() { l = c.lease })
		switch now := c.now(); {
		case !now.Before(l.until):
			c.checkExpiry()
			c.acquire(ctx, shape)
		case now.Before(l.renew):
			c.awaitTime(ctx, l.renew)
		case !c.confirm(ctx, false):
			c.awaitTime(ctx, c.now().Add(10*time.Second))
		}
	}
}

// confirm asks to keep the address, and reports whether a node has answered. A running client asks its node first.
// It rebinds earlier than RFC 2131 has it, because a jump of time could skip that part of the lease.
func (c *nic) confirm(ctx context.Context, rebooted bool) bool {
	var l lease
	c.locked(func() { l = c.lease })
	packet, _ := dhcpv4.New(dhcpv4.WithHwAddr(c.mac), dhcpv4.WithMessageType(dhcpv4.MessageTypeRequest)) // it only needs randomness
	before := c.answerable(l)
	var replies []reply
	if rebooted {
		packet.UpdateOption(dhcpv4.OptRequestedIPAddress(l.addr.AsSlice()))
	} else {
		packet.ClientIPAddr = l.addr.AsSlice()
		replies = c.exchange(ctx, packet.ToBytes(), hostIn(c.site.boot, l.from.host))
	}
	broadcasts := rebooted || l.until.Sub(c.now()) <= jump
	if len(replies) == 0 && broadcasts {
		replies = c.exchange(ctx, packet.ToBytes(), netip.Addr{})
	}
	if ctx.Err() != nil {
		return false
	}
	refusal := slices.IndexFunc(replies, func(r reply) bool { return r.MessageType() == dhcpv4.MessageTypeNak })
	switch {
	case len(replies) == 0:
		if before != nil && before.host != l.from.host && !broadcasts {
			before = nil // the request went to another address
		}
		c.noteSilence(l, before)
		return false
	case refusal >= 0:
		c.checkRefusal(l, replies[refusal], rebooted)
		c.locked(func() { c.lease = lease{} })
	default:
		c.countRenewal(l, replies[0].from)
		c.bind(replies[0])
	}
	return true
}

// runner is a host's power switch.
type runner struct {
	switching sync.Mutex
	cancel    context.CancelFunc // nil while it is off
	done      chan struct{}      // of the last run
}

func (r *runner) isOn() bool {
	r.switching.Lock()
	defer r.switching.Unlock()
	return r.cancel != nil
}

// turnOn calls run, unless the host is on, once the last run has ended.
func (r *runner) turnOn(c *nic, run func(context.Context)) {
	r.switching.Lock()
	defer r.switching.Unlock()
	if r.cancel != nil {
		return
	}
	ctx, cancel := context.WithCancel(c.ctx)
	last, done := r.done, make(chan struct{})
	r.cancel = cancel
	r.done = done
	go func() {
		defer close(done)
		if last != nil {
			<-last
		}
		c.locked(func() { c.online = true })
		run(ctx)
		c.locked(func() {
			c.online = false
			c.ignored = ""
		})
	}()
}

func (r *runner) turnOff() {
	r.switching.Lock()
	defer r.switching.Unlock()
	if r.cancel != nil {
		r.cancel()
		r.cancel = nil
	}
}

// device is a DHCP client that LPMOS has no record of, such as a BMC or a switch.
type device struct {
	*nic
	runner
}

func (d *device) plugIn() {
	d.turnOn(d.nic, func(ctx context.Context) { d.keepLease(ctx, pxeclient.System) })
}
