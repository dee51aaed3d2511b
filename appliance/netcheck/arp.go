package netcheck

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/netboot/stall"
)

// By default, Linux answers ARP for all of its addresses on every NIC. A machine that keeps the response of a second
// NIC sends its packets there, where the node's sockets do not receive them.
//
// The host's settings show which NICs would respond, but only packets show which NICs are on the same switch. The node
// therefore probes for its own address, and also watches where the machines' requests arrive. Watching works even with
// no_probe, and for a macvlan on the served NIC, which does not receive that NIC's broadcasts.

const (
	probeWait  = 300 * time.Millisecond
	probeValid = 3*roundEvery + time.Second // a lost probe does not clear a report

	// Offsets in an ARP packet for IPv4 over Ethernet (RFC 826).
	arpSenderIP = 14
	arpTargetIP = 24
	arpRequest  = "\x00\x01\x08\x00\x06\x04\x00\x01"
	arpResponse = "\x00\x01\x08\x00\x06\x04\x00\x02"
)

type arpWatch struct {
	socket   packetSocket
	evidence map[suspect]arpEvidence
}

// suspect is a NIC whose settings let it answer for a boot address.
type suspect struct {
	served, other int // interface indexes
	addr          netip.Addr
}

type arpEvidence struct {
	until      time.Time // the NIC is reported until then
	hearsProbe bool      // if so, its responses decide, because a firewall may drop them
}

// arpPacket is a request for an address, or a response from it.
type arpPacket struct {
	sender string // MAC address
	addr   netip.Addr
}

// arpTraffic holds the ARP packets that were received during one round.
type arpTraffic struct {
	requests  map[arpPacket][]int // the interfaces on which it arrived
	responses map[arpPacket]bool
}

// check returns the faults by the name of the served interface.
func (w *arpWatch) check(h *host, now time.Time) (map[string]stall.HostFault, error) {
	before := w.evidence
	w.evidence = map[suspect]arpEvidence{}
	suspects, probes := h.suspects()
	if len(suspects) == 0 {
		w.socket.close()
		return nil, nil
	}
	if err := w.socket.listen(unix.ETH_P_ARP, arpFilter(suspects)); err != nil {
		return nil, err
	}
	traffic := arpTraffic{requests: map[arpPacket][]int{}, responses: map[arpPacket]bool{}}
	w.socket.drain(traffic.hear) // makes room for the responses
	for _, n := range probes {
		// The sender's address is 0.0.0.0 (RFC 5227), so no host changes its ARP cache.
		probe := slices.Concat([]byte(arpRequest), n.link.HardwareAddr, make([]byte, 4+6), n.node.AsSlice())
		_ = w.socket.broadcast(n.link.Index, probe) // the interface may have just gone down; the next round retries
	}
	if len(probes) > 0 {
		time.Sleep(probeWait)
		w.socket.drain(traffic.hear)
	}
	answering := map[int][]suspect{}
	for _, s := range suspects {
		w.evidence[s] = traffic.update(before[s], s, h, now)
		if now.Before(w.evidence[s].until) {
			answering[s.served] = append(answering[s.served], s)
		}
	}
	faults := map[string]stall.HostFault{}
	for _, in := range h.served {
		if found := answering[in.Index]; len(found) > 0 {
			faults[in.Name] = h.arpFault(in, found)
		}
	}
	return faults, nil
}

// suspects also returns the networks in which a probe is needed and allowed.
func (h *host) suspects() (suspects []suspect, probes []network) {
	indexes := slices.Sorted(maps.Keys(h.links))
	for _, in := range h.served {
		for _, n := range in.networks {
			if n.relayed || !usesARP(n.link) {
				continue
			}
			before := len(suspects)
			for _, index := range indexes {
				if other := h.links[index]; canCompete(n.link, other) && h.wouldAnswer(other, n) {
					suspects = append(suspects, suspect{served: in.Index, other: index, addr: n.node})
				}
			}
			if len(suspects) > before && !in.noProbe {
				probes = append(probes, n)
			}
		}
	}
	return suspects, probes
}

// canCompete reports whether a NIC could attract the packets for a served one. Another master means a bridge port, a
// bond member or another VRF. With the same MAC address, as in a VLAN and its parent, the responses do not differ.
func canCompete(served, other *netlink.LinkAttrs) bool {
	return isRunning(other) && usesARP(other) && other.MasterIndex == served.MasterIndex &&
		!bytes.Equal(other.HardwareAddr, served.HardwareAddr)
}

// wouldAnswer reports whether a NIC's settings let it answer a machine's request for the node's address.
func (h *host) wouldAnswer(link *netlink.LinkAttrs, n network) bool {
	switch sysctl(link, "arp_ignore") {
	case 1, 2:
		if !slices.Contains(h.addresses[link.Index], n.node) {
			return false
		}
	case 8:
		return false
	}
	return !h.filters(link, n)
}

// filters reports whether a NIC ignores a network's ARP requests because the route back uses another NIC. A probe
// cannot show this: the kernel does not filter requests from 0.0.0.0.
func (h *host) filters(link *netlink.LinkAttrs, n network) bool {
	mode := sysctl(link, "rp_filter")
	isStrict := mode == strictFilter || (mode == looseFilter && len(h.addresses[link.Index]) == 0)
	if !isStrict && sysctl(link, "arp_filter") == 0 {
		return false
	}
	return h.outgoing(n.node, h.machineIn(n)) != link.Index
}

// arpFilter passes the packets that are about the suspects' addresses.
func arpFilter(suspects []suspect) (filter []bpf.Instruction) {
	addresses := map[uint32]bool{}
	for _, s := range suspects {
		addresses[binary.BigEndian.Uint32(s.addr.AsSlice())] = true
	}
	for _, offset := range []uint32{arpSenderIP, arpTargetIP} {
		filter = append(filter, bpf.LoadAbsolute{Off: offset, Size: 4})
		for addr := range addresses {
			filter = append(filter, bpf.JumpIf{Val: addr, SkipFalse: 1}, bpf.RetConstant{Val: arpTargetIP + 4})
		}
	}
	return append(filter, bpf.RetConstant{})
}

func (t arpTraffic) hear(packet []byte, from *unix.SockaddrLinklayer) {
	switch {
	case len(packet) < arpTargetIP+4:
	case bytes.HasPrefix(packet, []byte(arpResponse)):
		t.responses[arpPacket{senderOf(from), toAddr(packet[arpSenderIP : arpSenderIP+4])}] = true
	case bytes.HasPrefix(packet, []byte(arpRequest)) && from.Pkttype == unix.PACKET_BROADCAST:
		request := arpPacket{senderOf(from), toAddr(packet[arpTargetIP : arpTargetIP+4])}
		t.requests[request] = append(t.requests[request], from.Ifindex)
	}
}

// update adds a round's traffic to what is known about a suspect.
func (t arpTraffic) update(known arpEvidence, s suspect, h *host, now time.Time) arpEvidence {
	probe := arpPacket{h.links[s.served].HardwareAddr.String(), s.addr}
	if slices.Contains(t.requests[probe], s.other) {
		known.hearsProbe = true
	}
	if known.hearsProbe {
		if t.responses[arpPacket{h.links[s.other].HardwareAddr.String(), s.addr}] {
			known.until = now.Add(probeValid)
		}
		return known
	}
	for request, arrived := range t.requests {
		if request.addr != s.addr || !slices.Contains(arrived, s.served) {
			continue
		}
		if slices.Contains(arrived, s.other) {
			return arpEvidence{until: now.Add(remembered)}
		}
		known.until = time.Time{} // the NIC has left this switch
	}
	return known
}

func (h *host) arpFault(in servedInterface, answering []suspect) stall.HostFault {
	addr := answering[0].addr
	var names, commands []string
	for _, s := range answering {
		other := h.links[s.other]
		if s.addr == addr {
			names = append(names, other.Name)
		}
		if slices.Contains(h.addresses[s.other], s.addr) { // arp_ignore does not apply to a NIC's own address
			commands = append(commands, fmt.Sprintf("sudo ip address flush dev %s to %s/32", service.ShellWord(other.Name), s.addr))
		}
	}
	// Without arp_announce, the other NIC's own requests would still advertise the address.
	settings := "sudo sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2"
	if h.filters(in.LinkAttrs, in.networks[0]) { // otherwise no NIC at all would answer
		own := "net/ipv4/conf/" + in.Name // with slashes, a name may contain dots
		settings += " net.ipv4.conf.all.arp_filter=0 " + service.ShellWord(own+"/arp_filter=0") + " " + service.ShellWord(own+"/rp_filter=2")
	}
	return stall.HostFault{
		Problem: fmt.Sprintf("this host also answers ARP for %s, the address of %s, on %s, which is connected to the "+
			"same network, so machines may send TFTP and DHCP packets to the wrong NIC", addr, in.Name, strings.Join(names, " and ")),
		Fix: strings.Join(append(commands, settings), " && "),
	}
}
