package netboot

import (
	"context"
	"crypto/rand"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/lpmos/lpmos/netboot/internal/socket"
)

// Probing must not disturb other servers. A DISCOVER does: it ties up an address, and dnsmasq answers
// nobody for the 3 seconds in which it pings that address. So this node sends an INFORM (RFC 2131
// section 3.4). It sends a DISCOVER, always for the same MAC, only if that goes unanswered
// (non-authoritative ISC dhcpd) or if it must know whether a server assigns addresses.

const (
	probeEvery = time.Minute
	probeSoon  = 500 * time.Millisecond // between the first probes, in case one is lost
	probeFirst = 3                      // how many those are
	probeAgain = 10 * time.Second       // while another server blocks this node
	offerHolds = 10 * time.Minute       // how long a responding server is assumed to still assign addresses
)

// givesWay reports whether this node holds back while another server assigns addresses.
func (o *otherServers) givesWay() bool {
	return o.link.Mode == ModeDHCP && !o.networks.Load().all[0].BesideOtherServer && !o.expectsOthers()
}

// expectsOthers reports whether no attached network has a range in mode dhcp. Other servers are then no problem.
func (o *otherServers) expectsOthers() bool {
	return o.link.Mode == ModeDHCP && o.networks.Load().attachedWithRange() == nil
}

// pause is how long to wait after the nth probe.
func (o *otherServers) pause(n int) time.Duration {
	if n < probeFirst {
		return probeSoon
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, there := o.rival(o.now()); there && o.givesWay() {
		return probeAgain
	}
	return probeEvery
}

// mustDiscover reports whether the nth probe needs a DISCOVER as well as an INFORM.
func (o *otherServers) mustDiscover(n int) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := o.now()
	o.forget(now)
	for _, k := range o.known {
		switch {
		case o.givesWay():
			if k.informs && now.Sub(k.heard) < rivalGone && now.Sub(k.offered) < offerHolds {
				return false
			}
		case k.informs || now.Sub(k.offered) < alarmLasts/2:
			return false
		}
	}
	return o.givesWay() || n > 1 // where nothing depends on it, INFORM is given a moment to be answered
}

// seek probes, a few times at once and then once in a while, until ctx ends.
func (o *otherServers) seek(ctx context.Context, s *socket.Raw) {
	for n := 1; ; n++ {
		for o.expectsOthers() {
			select {
			case <-o.changed:
				n = 1
			case <-ctx.Done():
				return
			}
		}
		probes := [][]byte{o.inform()}
		if o.mustDiscover(n) {
			probes = append(probes, o.discover())
		}
		for _, p := range probes {
			if err := s.Send(p, broadcastCard); err != nil && ctx.Err() == nil {
				o.stats.add("dhcp.probe failed")
				o.log.Debug("failed to probe for other DHCP servers", "interface", o.link.Name, "err", err)
			}
		}
		select {
		case <-time.After(o.pause(n)):
		case <-o.changed: // a server appeared: probe more often
		case <-ctx.Done():
			return
		}
	}
}

// serve probes and listens until ctx ends. In mode observe it only listens.
func (o *otherServers) serve(ctx context.Context, s *socket.Raw) error {
	var seeking sync.WaitGroup
	defer seeking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // seek must also end if the socket fails
	if o.link.Mode != ModeObserve {
		seeking.Go(func() { o.seek(ctx, s) })
	}
	return listenRaw(ctx, s, "other DHCP servers on "+o.link.Name, o.stats, o.log, o.hear)
}

var broadcastCard = net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}

// inform builds an INFORM from this host.
func (o *otherServers) inform() []byte {
	o.stats.add("dhcp.probe")
	return o.probe(dhcpv4.MessageTypeInform, o.link.mac, o.link.addr)
}

// discover builds a DISCOVER from a made-up MAC.
func (o *otherServers) discover() []byte {
	o.stats.add("dhcp.probe for an address")
	return o.probe(dhcpv4.MessageTypeDiscover, probeCard(o.link.mac), netip.IPv4Unspecified())
}

// probeCard derives a stable made-up MAC. With the host's real one, the host's own DHCP server could
// ping its address, find it in use and end the lease.
func probeCard(own net.HardwareAddr) net.HardwareAddr {
	var made [6]byte
	copy(made[:], own)
	made[0] = made[0]&^1 ^ 0x40 | 2 // unicast, locally administered
	return made[:]
}

// proberID plus the node's address is a probe's client identifier, so peers recognise it behind
// relays.
const proberID = "\x00lpmos "

// sender is the node named in a probe, or else the packet's source.
func sender(req request) netip.Addr {
	if text, ok := strings.CutPrefix(string(req.pkt.Options[optClientID]), proberID); ok {
		a, _ := netip.ParseAddr(strings.TrimSuffix(text, queryMark))
		return a
	}
	return req.from.Addr()
}

// probe asks as a BIOS machine, because many servers tell nobody else what to boot.
func (o *otherServers) probe(kind dhcpv4.MessageType, card net.HardwareAddr, client netip.Addr) []byte {
	p := &dhcpv4.DHCPv4{
		OpCode: dhcpv4.OpcodeBootRequest, HWType: 1, ClientHWAddr: card,
		ClientIPAddr: client.AsSlice(), YourIPAddr: net.IPv4zero, ServerIPAddr: net.IPv4zero, GatewayIPAddr: net.IPv4zero,
		Options: dhcpv4.Options{
			optMessageType: {byte(kind)},
			optParameters:  {optSubnetMask, optRouter, optServerID, optVendorClass, optTFTPServer, optBootFile},
			optVendorClass: []byte("PXEClient:Arch:00000:UNDI:002001"),
			optClientArch:  {0, 0},
			optClientID:    []byte(proberID + o.link.addr.String()),
		},
	}
	rand.Read(p.TransactionID[:]) //nolint:errcheck // never fails
	p.SetBroadcast()
	return socket.UDPPacket(netip.AddrPortFrom(o.link.addr, dhcpClientPort), netip.AddrPortFrom(broadcast, dhcpServerPort), p.ToBytes())
}
