package netcheck

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/netboot/event"
	"github.com/lpmos/lpmos/netboot/stall"
)

const (
	maxClients        = 4096 // machines whose network is remembered
	maxEventsPerRound = 16
	udpHeaderSize     = 8
)

// relayFilter passes relayed DHCP requests that were sent to this host's MAC address.
var relayFilter = []bpf.Instruction{
	bpf.LoadExtension{Num: bpf.ExtType},
	bpf.JumpIf{Val: unix.PACKET_HOST, SkipFalse: 10},
	bpf.LoadAbsolute{Off: 9, Size: 1}, // protocol
	bpf.JumpIf{Val: unix.IPPROTO_UDP, SkipFalse: 8},
	bpf.LoadAbsolute{Off: 6, Size: 2}, // fragment offset
	bpf.JumpIf{Cond: bpf.JumpBitsSet, Val: 0x1fff, SkipTrue: 6},
	bpf.LoadMemShift{},
	bpf.LoadIndirect{Off: 2, Size: 2}, // destination port
	bpf.JumpIf{Val: dhcpv4.ServerPort, SkipFalse: 3},
	bpf.LoadIndirect{Off: udpHeaderSize + 24, Size: 4}, // giaddr
	bpf.JumpIf{Val: 0, SkipTrue: 1},
	bpf.RetConstant{Val: 2048},
	bpf.RetConstant{},
}

// relayWatch sees on which interfaces the requests of the relayed networks arrive. It ignores other networks, which
// another DHCP server on this host may serve.
type relayWatch struct {
	socket   packetSocket
	strays   map[netip.Prefix]*stray
	lastHops map[netip.Prefix]string // the MAC address that delivered the network's last request
	// clients has each machine's network, because in proxy mode the node does not know their addresses. It is
	// replaced, not modified.
	clients map[string]netip.Prefix
	// arrived has the requests that reached the right interface in the last round. A relay that also sends to another
	// server on this host is no fault.
	arrived map[dhcpv4.TransactionID]bool
}

// stray is a network whose requests arrive on the wrong interface.
type stray struct {
	first, last time.Time
	index       int // of that interface
	request     relayedRequest
	machines    map[string]bool // those without an event yet
}

type relayedRequest struct {
	id        dhcpv4.TransactionID
	mac       string
	to, relay netip.Addr
	selected  netip.Addr // an address in the machine's network
}

func udpPayload(packet []byte) []byte {
	start := int(packet[0]&0x0f)*4 + udpHeaderSize
	return packet[min(start, len(packet)):]
}

// parseRelayed reads an IPv4 packet that has passed relayFilter or requestFilter.
func parseRelayed(packet []byte) (relayedRequest, bool) {
	const minIPHeaderSize = 20
	if len(packet) < minIPHeaderSize {
		return relayedRequest{}, false
	}
	message, err := dhcpv4.FromBytes(udpPayload(packet))
	if err != nil || message.OpCode != dhcpv4.OpcodeBootRequest || len(message.ClientHWAddr) != 6 {
		return relayedRequest{}, false
	}
	r := relayedRequest{id: message.TransactionID, mac: message.ClientHWAddr.String(),
		to: toAddr(packet[16:20]), relay: toAddr(message.GatewayIPAddr)}
	r.selected = r.relay
	if info := message.RelayAgentInfo(); info != nil {
		if link := toAddr(info.Get(dhcpv4.LinkSelectionSubOption)); link.Is4() && !link.IsUnspecified() {
			r.selected = link
		}
	}
	return r, true
}

// listen reads the requests that have arrived since the last round.
func (w *relayWatch) listen(h *host, now time.Time) error {
	if len(h.relayed) == 0 {
		w.socket.close()
		*w = relayWatch{}
		return nil
	}
	if err := w.socket.listen(unix.ETH_P_IP, relayFilter); err != nil {
		return err
	}
	if w.strays == nil {
		w.strays = map[netip.Prefix]*stray{}
		w.lastHops = map[netip.Prefix]string{}
	}
	arrived := map[dhcpv4.TransactionID]bool{}
	clients := map[string]netip.Prefix{}
	w.socket.drain(func(packet []byte, from *unix.SockaddrLinklayer) {
		request, ok := parseRelayed(packet)
		if !ok || !h.isOwn(request.to) || h.isOwn(request.relay) { // the host may be a router or a relay itself
			return
		}
		n, ok := h.networkOf(request)
		switch {
		case !ok:
		case h.serves(from.Ifindex, n.prefix):
			arrived[request.id] = true
			clients[request.mac] = n.prefix
			w.lastHops[n.prefix] = senderOf(from)
			delete(w.strays, n.prefix)
		case !arrived[request.id] && !w.arrived[request.id]:
			w.addStray(n.prefix, request, from.Ifindex, now)
		}
	})
	w.arrived = arrived
	if len(clients) > 0 {
		all := map[string]netip.Prefix{}
		if len(w.clients) < maxClients {
			maps.Copy(all, w.clients)
		}
		maps.Copy(all, clients)
		w.clients = all
	}
	return nil
}

func (w *relayWatch) addStray(prefix netip.Prefix, request relayedRequest, index int, now time.Time) {
	s := w.strays[prefix]
	if s == nil {
		s = &stray{first: now, machines: map[string]bool{}}
		w.strays[prefix] = s
	}
	s.last = now
	s.index = index
	s.request = request
	s.machines[request.mac] = true
}

// faults returns the networks whose requests arrive on the wrong interface, and adds their machines' events.
func (w *relayWatch) faults(h *host, now time.Time, add func(event.Event)) map[netip.Prefix]stall.HostFault {
	faults := map[netip.Prefix]stall.HostFault{}
	events := 0
	for prefix, s := range w.strays {
		n, isServed := h.networkOf(s.request)
		wrong := h.links[s.index]
		if !isServed || wrong == nil || h.serves(s.index, n.prefix) || now.Sub(s.last) > remembered {
			delete(w.strays, prefix)
			continue
		}
		if s.first.Equal(now) {
			continue // a copy may be about to arrive on the right interface
		}
		fault := stall.HostFault{
			Problem: fmt.Sprintf("relay %s sends the DHCP requests of %s to %s on %s, but that network is served only on %s",
				s.request.relay, prefix, s.request.to, wrong.Name, n.link.Name),
			Fix: fmt.Sprintf("on relay %s, replace the DHCP server address %s with %s, for example with ip helper-address %[3]s",
				s.request.relay, s.request.to, n.node),
		}
		if slices.Contains(h.addresses[n.link.Index], s.request.to) {
			fault.Fix = fmt.Sprintf("on the routers between relay %s and this host, route %s to the network of %s instead of %s",
				s.request.relay, s.request.to, n.link.Name, wrong.Name)
		}
		faults[prefix] = fault
		for mac := range s.machines {
			if events < maxEventsPerRound {
				add(event.Event{At: now, MAC: mac, Kind: event.KindDHCP, Step: event.StepDiscover, End: event.EndWrongInterface,
					Text: "got no response: " + fault.Problem, Hint: fault.Fix, Stranger: true})
			}
			events++
		}
		clear(s.machines)
	}
	return faults
}

// networkOf returns the relayed network that a request belongs to.
func (h *host) networkOf(r relayedRequest) (network, bool) {
	i := slices.IndexFunc(h.relayed, func(n network) bool { return n.prefix.Contains(r.selected) })
	if i < 0 && r.selected == r.relay {
		i = slices.IndexFunc(h.relayed, func(n network) bool { return slices.Contains(n.relays, r.relay) })
	}
	if i < 0 {
		return network{}, false
	}
	return h.relayed[i], true
}

func (h *host) serves(index int, prefix netip.Prefix) bool {
	return slices.ContainsFunc(h.relayed, func(n network) bool { return n.link.Index == index && n.prefix == prefix })
}
