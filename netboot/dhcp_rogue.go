package netboot

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/internal/socket"
)

// A rogue DHCP server can boot machines into anything. Only switches can prevent that, but a node can
// report it: it probes once a minute (dhcp_rogue_search.go) and listens to others' replies.
//
// Two servers on one network will eventually assign an address twice. So in mode dhcp a node first
// looks for another, and by default gives new machines no address while there is one. Known machines
// and existing leases are still served, so that one forged packet cannot stop an install.

const (
	lookFirst  = 2 * time.Second  // before anything is leased to new machines
	rivalGone  = 35 * time.Second // three probes without an answer
	alarmLasts = 10 * time.Minute // without hearing of the server again
	maxOthers  = 16               // servers remembered on a link
)

// otherServers watches one link for DHCP servers outside the cluster.
type otherServers struct {
	link     link                         // as it was opened
	networks atomic.Pointer[networkTable] // the current settings
	peers    Peers                        // nil: this node is alone
	heard    *neighbors                   // may be nil
	events   *event.Log
	stats    *counters
	log      *slog.Logger
	now      func() time.Time
	also     func(reply *dhcpv4.DHCPv4, src netip.Addr, card string) // hears each answer, too; may be nil

	changed chan struct{} // signals a new server that assigns addresses, or a new range

	mu      sync.Mutex
	known   []otherServer
	looking bool // the initial search is still running
}

type otherServer struct {
	mac     string
	addr    netip.Addr
	offered time.Time // when it last offered an address; zero: never
	boots   bool      // it says what to boot, too
	informs bool      // it answers this node's INFORM
	first   bool      // a proxy's network needs one server that gives addresses: this is it
	heard   time.Time
	warned  time.Time
}

// assigns reports whether it gives addresses now.
func (k otherServer) assigns(now time.Time) bool {
	return !k.offered.IsZero() && now.Sub(k.heard) < rivalGone && now.Sub(k.offered) < offerHolds+rivalGone
}

// look holds back addresses for new machines for d, while other servers get to answer.
func (o *otherServers) look(d time.Duration) {
	if d <= 0 || !o.givesWay() {
		return
	}
	set := func(looking bool) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.looking = looking
	}
	set(true)
	time.AfterFunc(d, func() {
		if o.unsure() {
			time.Sleep(d) // dnsmasq takes three seconds to find an address to offer
		}
		set(false)
	})
}

// setNetworks follows a change of the settings. A segment that gets its first range is searched as at startup.
func (o *otherServers) setNetworks(networks *networkTable, look time.Duration) {
	expected := o.expectsOthers()
	o.networks.Store(networks)
	if expected && !o.expectsOthers() {
		o.look(look)
		o.probeNow()
	}
}

func (o *otherServers) probeNow() {
	select {
	case o.changed <- struct{}{}:
	default:
	}
}

// unsure reports whether a server has answered the INFORM but not yet the DISCOVER.
func (o *otherServers) unsure() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.ContainsFunc(o.known, func(k otherServer) bool { return k.informs && k.offered.IsZero() })
}

// quiet says why new machines get no address now, if so.
func (o *otherServers) quiet() string {
	if !o.givesWay() {
		return ""
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.looking {
		return pausedToLook
	}
	if k, ok := o.rival(o.now()); ok {
		return "deferring to DHCP server " + k.addr.String()
	}
	return ""
}

// rival is another server that gives addresses now. o.mu is held.
func (o *otherServers) rival(now time.Time) (otherServer, bool) {
	if len(o.known) == 0 { // fast path: this runs for every DISCOVER
		return otherServer{}, false
	}
	nodes := o.nodes()
	for _, k := range o.known {
		if k.assigns(now) && !slices.Contains(nodes, k.addr) {
			return k, true
		}
	}
	return otherServer{}, false
}

// hear takes an IPv4 packet that came from a card.
func (o *otherServers) hear(packet []byte, card net.HardwareAddr) {
	reply, src, ok := parseServerReply(packet)
	mac, isCard := macOf(card)
	if !ok || !isCard || mac == o.link.mac.String() {
		return
	}
	if o.also != nil {
		o.also(reply, src, mac)
	}
	s := otherServer{mac: mac, addr: cmp.Or(addrOption(reply, optServerID), src), heard: o.now(),
		boots: reply.BootFileName != "" || reply.Options[optBootFile] != nil || strings.HasPrefix(string(reply.Options[optVendorClass]), "PXEClient")}
	if slices.Contains(o.nodes(), s.addr) || o.broughtBack(reply, s.addr) {
		return
	}
	if addrField(reply.YourIPAddr.To4()).IsValid() {
		s.offered = s.heard
	}
	s.informs = reply.MessageType() == dhcpv4.MessageTypeAck && s.offered.IsZero() && bytes.Equal(reply.ClientHWAddr, o.link.mac)
	if warn := o.note(s); warn != "" {
		o.stats.add("dhcp.other server")
		o.log.Warn("detected another DHCP server on a network that this node serves", "interface", o.link.Name, "server", s.addr, "card", s.mac)
		o.events.Add(event.Event{At: s.heard, MAC: s.mac, Kind: event.KindAlarm, Addr: s.addr, Text: warn})
	}
}

// broughtBack reports whether a reply is our own, repeated by a relay on this segment. A relay that
// overrides the server identifier (RFC 5107) may hide another server too, but only that one answers
// our probes.
func (o *otherServers) broughtBack(reply *dhcpv4.DHCPv4, server netip.Addr) bool {
	relay := addrField(reply.GatewayIPAddr.To4())
	if !relay.IsValid() || !o.networks.Load().servesRelay(relay) {
		return false
	}
	if server == relay {
		return o.link.Mode == ModeDHCP && !bytes.Equal(reply.ClientHWAddr, probeCard(o.link.mac)) && !bytes.Equal(reply.ClientHWAddr, o.link.mac)
	}
	return o.networks.Load().isOwn(server)
}

// note records a server and returns a warning, unless it is harmless or was reported recently.
func (o *otherServers) note(s otherServer) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.forget(s.heard)
	if _, was := o.rival(s.heard); !was && !s.offered.IsZero() {
		o.probeNow()
	}
	i := slices.IndexFunc(o.known, func(k otherServer) bool {
		// Relayed replies come from the relay's MAC or from the router's.
		return k.addr == s.addr && (k.mac == s.mac || !o.link.subnet.Contains(s.addr))
	})
	if i < 0 {
		if len(o.known) == maxOthers && !(!s.offered.IsZero() && o.makeRoom(s.heard)) {
			return "" // there are enough alarms already
		}
		s.first = o.link.Mode != ModeDHCP && (!s.offered.IsZero() || s.informs) && !slices.ContainsFunc(o.known, func(k otherServer) bool { return k.first })
		i, o.known = len(o.known), append(o.known, s)
	}
	k := &o.known[i]
	k.heard, k.boots, k.informs = s.heard, k.boots || s.boots, k.informs || s.informs
	if !s.offered.IsZero() {
		k.offered = s.offered
	}
	text := o.alarm(*k)
	if text == "" || !k.warned.IsZero() && s.heard.Sub(k.warned) < alarmLasts {
		return ""
	}
	k.warned = s.heard
	return text
}

// makeRoom evicts the stalest server that assigns no addresses, so that forged ones cannot hide one
// that does. o.mu is held.
func (o *otherServers) makeRoom(now time.Time) bool {
	goes := -1
	for i, k := range o.known {
		if !k.assigns(now) && !k.first && (goes < 0 || k.heard.Before(o.known[goes].heard)) {
			goes = i
		}
	}
	if goes < 0 {
		return false
	}
	o.known = slices.Delete(o.known, goes, goes+1)
	return true
}

// forget drops servers that went quiet or turned out to be peers. o.mu is held.
func (o *otherServers) forget(now time.Time) {
	nodes := o.nodes()
	o.known = slices.DeleteFunc(o.known, func(k otherServer) bool {
		return now.Sub(k.heard) >= alarmLasts || slices.Contains(nodes, k.addr)
	})
}

// nodes are the addresses of the other nodes.
func (o *otherServers) nodes() []netip.Addr {
	return slices.Concat(nodeAddrs(o.peers), o.heard.addresses())
}

// alarm is what is wrong with a server, in a sentence; empty if nothing is.
func (o *otherServers) alarm(k otherServer) string {
	who := fmt.Sprintf("%s (MAC %s) on %s", k.addr, k.mac, o.link.Name)
	switch {
	case k.addr == o.link.addr:
		return fmt.Sprintf("another DHCP server is using this node's IP address: %s; find that host and disconnect it", who)
	case o.expectsOthers():
		return ""
	case o.link.Mode == ModeObserve && k.first:
		return "" // it is what is observed
	case k.first && k.boots:
		return fmt.Sprintf("DHCP server %s also offers a boot file; remove the boot file from its configuration", who)
	case k.first:
		return ""
	case k.boots:
		return fmt.Sprintf("another DHCP server is offering boot files: %s; find and stop that server%s", who, o.silence(k))
	}
	return fmt.Sprintf("another DHCP server is running: %s; find and stop that server%s", who, o.silence(k))
}

// silence describes what this node stops doing because of the server. o.mu is held.
func (o *otherServers) silence(k otherServer) string {
	if !o.givesWay() || !k.assigns(o.now()) {
		return ""
	}
	return ". Until then, this node will not assign addresses to new machines on that network (set mode: proxy to run alongside the server, or beside_other_server: true to assign addresses anyway)"
}

// alarms returns the active alarms.
func (o *otherServers) alarms() []service.Report {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.forget(o.now())
	var out []service.Report
	for _, k := range o.known {
		if text := o.alarm(k); text != "" {
			cause := fmt.Sprintf("DHCP server %s %s %s", o.link.Name, k.addr, k.mac)
			out = append(out, service.NetbootAlarm(cause, text))
		}
	}
	return out
}

// nodeAddrs returns the peers' addresses. n may be nil.
func nodeAddrs(n Peers) []netip.Addr {
	if n == nil {
		return nil
	}
	return n.Addresses()
}

// parseServerReply extracts a DHCP reply from an IPv4 packet. Lengths are untrusted.
func parseServerReply(b []byte) (reply *dhcpv4.DHCPv4, src netip.Addr, ok bool) {
	payload, from, ok := udpPayload(b, dhcpClientPort)
	if !ok {
		return nil, src, false
	}
	reply, err := dhcpv4.FromBytes(payload)
	if err != nil || reply.OpCode != dhcpv4.OpcodeBootReply {
		return nil, src, false
	}
	return reply, from.Addr(), true
}

// udpPayload takes what an IPv4 packet carries to a UDP port.
func udpPayload(b []byte, port uint16) (payload []byte, from netip.AddrPort, ok bool) {
	const udpLen = 8
	if len(b) < 20 || b[0]>>4 != 4 {
		return nil, from, false
	}
	header, total := int(b[0]&15)*4, int(binary.BigEndian.Uint16(b[2:]))
	if header < 20 || total < header+udpLen || total > len(b) {
		return nil, from, false
	}
	if b[9] != unix.IPPROTO_UDP || binary.BigEndian.Uint16(b[6:])&0x3fff != 0 { // a fragment
		return nil, from, false
	}
	udp := b[header:total]
	length := int(binary.BigEndian.Uint16(udp[4:]))
	if binary.BigEndian.Uint16(udp[2:]) != port || length < udpLen || length > len(udp) {
		return nil, from, false
	}
	from = netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[12:16])), binary.BigEndian.Uint16(udp))
	return slices.Clone(udp[udpLen:length]), from, true
}

// openUDPTo opens a socket that captures packets to a UDP port, whichever host they are for.
func openUDPTo(l link, port uint32) (*socket.Raw, error) {
	// The kernel drops everything else, so that downloads cost nothing here.
	return openFiltered(l, unix.ETH_P_IP, udpTo(port))
}

// udpTo is the filter for IPv4 packets to a UDP port.
func udpTo(port uint32) []bpf.Instruction {
	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: 9, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: unix.IPPROTO_UDP, SkipFalse: 4},
		bpf.LoadMemShift{Off: 0},
		bpf.LoadIndirect{Off: 2, Size: 2},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: port, SkipFalse: 1},
		bpf.RetConstant{Val: 0xffff},
		bpf.RetConstant{Val: 0},
	}
}
