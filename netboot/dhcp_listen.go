package netboot

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/netboot/internal/socket"
)

// inFlight limits the DISCOVERs in progress on a port and, separately, all other packets, so that a
// REQUEST never waits behind new clients. It is large because waiting leases share a disk write.
// Excess packets are dropped; the reader never blocks.
const inFlight = 1024

// slots are the semaphores of one port.
type slots struct{ discovers, others chan struct{} }

func newSlots() slots {
	return slots{discovers: make(chan struct{}, inFlight), others: make(chan struct{}, inFlight)}
}

// take acquires a slot if one is free; leave releases it.
func (p slots) take(kind dhcpv4.MessageType) (leave func(), ok bool) {
	in := p.others
	if kind == dhcpv4.MessageTypeDiscover {
		in = p.discovers
	}
	select {
	case in <- struct{}{}:
		return func() { <-in }, true
	default:
		return nil, false
	}
}

// answerFunc handles a request without blocking (see reply.later). False means no reply.
type answerFunc func(context.Context, request) (reply, bool)

// Packets that arrive faster than one per readEvery are read in batches, because waking up costs more
// than answering. A single packet is answered at once.
const (
	readEvery  = time.Millisecond
	readAtOnce = 64
)

// dhcpPort is one UDP port of one link.
type dhcpPort struct {
	udp    *net.UDPConn
	conn   *ipv4.PacketConn // the same
	raw    *socket.Raw      // for clients without an address
	r      *responder
	answer answerFunc
	leaves map[netip.Addr][]byte // the control message for each source address

	onHandled func(RequestPath) // may be nil
}

// openDHCPPort listens; answer handles what comes in.
func openDHCPPort(ctx context.Context, r *responder, port int, answer answerFunc) (*dhcpPort, error) {
	c, err := socket.ListenUDP(ctx, r.link.Name, port, r.link.Mode == ModeProxy)
	if err != nil {
		return nil, err
	}
	conn := ipv4.NewPacketConn(c)
	if err := conn.SetControlMessage(ipv4.FlagDst|ipv4.FlagInterface, true); err != nil {
		c.Close()
		return nil, fmt.Errorf("UDP port %d on %s: %w", port, r.link.Name, err)
	}
	raw, err := socket.OpenRaw(r.link.index, unix.ETH_P_IP, false)
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("interface %s: %w", r.link.Name, err)
	}
	d := &dhcpPort{udp: c, conn: conn, raw: raw, r: r, answer: answer, leaves: map[netip.Addr][]byte{}}
	for _, n := range r.networks.attached {
		cm := ipv4.ControlMessage{IfIndex: r.link.index, Src: n.addr.AsSlice()}
		d.leaves[n.addr] = cm.Marshal()
	}
	return d, nil
}

// Close closes the port.
func (d *dhcpPort) Close() error { return errors.Join(d.conn.Close(), d.raw.Close()) }

// serve answers until ctx ends, then closes the port.
func (d *dhcpPort) serve(ctx context.Context) error {
	defer d.raw.Close()
	stop := context.AfterFunc(ctx, func() { d.conn.Close() })
	defer stop()
	var wg sync.WaitGroup
	defer wg.Wait()
	places := newSlots()
	in := make([]ipv4.Message, readAtOnce)
	for i := range in {
		in[i] = ipv4.Message{Buffers: [][]byte{make([]byte, 2048)}, OOB: ipv4.NewControlMessage(ipv4.FlagDst | ipv4.FlagInterface)}
	}
	var last time.Time
	for {
		n, err := d.conn.ReadBatch(in, 0)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("receive DHCP on %s: %w", d.r.link.Name, err)
		}
		for _, m := range in[:n] {
			d.read(ctx, m, places, &wg)
		}
		now := time.Now()
		if wait := readEvery - now.Sub(last); wait > 0 {
			time.Sleep(wait)
			now = now.Add(wait)
		}
		last = now
	}
}

// read answers one packet, now or later.
func (d *dhcpPort) read(ctx context.Context, m ipv4.Message, places slots, wg *sync.WaitGroup) {
	req, ok := d.take(m)
	req.path = PathOf(d.r.link.index, m.Buffers[0][:m.N])
	if !ok {
		d.handled(req)
		return
	}
	leave, ok := places.take(req.kind)
	if !ok {
		d.r.drop(req, "busy", "")
		return
	}
	wg.Add(1)
	done := func() { leave(); wg.Done() }
	if req.kind == dhcpv4.MessageTypeRelease { // waits for the disk
		go d.handle(ctx, req, done)
		return
	}
	d.handle(ctx, req, done)
}

// take decodes a packet; a panic in the codec costs that packet only.
func (d *dhcpPort) take(m ipv4.Message) (req request, ok bool) {
	defer d.recover("decode")
	var cm ipv4.ControlMessage
	if err := cm.Parse(m.OOB[:m.NN]); err == nil && cm.IfIndex != 0 && cm.IfIndex != d.r.link.index {
		d.r.drop(req, "other interface", "")
		return req, false
	}
	var from netip.AddrPort
	if addr, ok := m.Addr.(*net.UDPAddr); ok {
		from = netip.AddrPortFrom(addr.AddrPort().Addr().Unmap(), addr.AddrPort().Port())
	}
	req, drop := parseRequest(slices.Clone(m.Buffers[0][:m.N]), from)
	if drop != "" {
		d.r.drop(req, drop, "")
		if drop == dropInfiniBand || drop == dropCard {
			d.r.alarmNoMAC(req)
		}
		return req, false
	}
	dst, _ := netip.AddrFromSlice(cm.Dst.To4())
	req.unicast = d.r.networks.isOwn(dst)
	return req, true
}

// handle answers a request. done is called when that is over.
func (d *dhcpPort) handle(ctx context.Context, req request, done func()) {
	waits := false
	defer func() {
		if !waits {
			done()
		}
	}()
	defer d.recover("answer")
	out, ok := d.answer(ctx, req)
	if ok && out.later != nil {
		waits = true
		out.later(func(f finish) {
			defer done()
			defer d.recover("answer")
			out, ok := f()
			d.reply(req, out, ok)
		})
		return
	}
	d.reply(req, out, ok)
}

// reply sends the reply to a request, if there is one.
func (d *dhcpPort) reply(req request, out reply, ok bool) {
	if !ok {
		d.handled(req)
		return
	}
	d.r.drops.answered(req)
	if err := d.send(out); err != nil {
		d.r.stats.add("dhcp.send failed")
		d.r.explain(req, "send failed", "")
		d.r.warn(req, "failed to send a DHCP reply", "to", out.to.addr, "err", err)
		return
	}
	d.handled(req)
}

func (d *dhcpPort) send(out reply) error {
	if out.to.hw != nil {
		return d.raw.Send(socket.UDPPacket(netip.AddrPortFrom(out.from, dhcpServerPort), out.to.addr, out.packet), out.to.hw)
	}
	_, _, err := d.udp.WriteMsgUDPAddrPort(out.packet, d.leaves[out.from], out.to.addr)
	return err
}

func (d *dhcpPort) recover(doing string) {
	if p := recover(); p != nil {
		d.r.drop(request{}, "panic", "")
		d.r.log.Error("dropped a DHCP packet that caused a panic", "interface", d.r.link.Name, "doing", doing, "panic", p, "stack", string(debug.Stack()))
	}
}
