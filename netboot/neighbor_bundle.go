package netboot

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/netboot/internal/socket"
)

// A bundle carries the hellos of many relayed networks, because one broadcast each would flood the segment:
//
//	"LPMOS" 2 | address (4) | length, node id | entries | HMAC-SHA256 of all that
//	entry: flags | subnet (4+1) | length (2), claims and leases as in a hello
const (
	bundleMagic       = "LPMOS\x02"
	bundleEntryHeader = 8
	bundleMaxBody     = 1400 - 28 - sha256.Size // so that it fits an MTU of 1400
	bundleAbove       = 16                      // networks on an interface
)

// helloSender sends a series of hellos, in bundles where it can. Call flush at the end.
type helloSender struct {
	n       *neighbors
	now     time.Time
	bundles bool
	pending []byte // an unfinished bundle
	packets int    // sent so far
}

func (n *neighbors) newSender(now time.Time) *helloSender {
	return &helloSender{n: n, now: now, bundles: len(n.segments.Load().all) > bundleAbove}
}

func (s *helloSender) add(h hello, relayed bool) {
	if !s.bundles || !relayed {
		s.send(h.addr, h.marshal(s.n.key, s.now))
		return
	}
	lists := h.appendLists(nil, s.now)
	if len(s.pending)+bundleEntryHeader+len(lists) > bundleMaxBody {
		s.flush()
	}
	b := s.pending
	if b == nil {
		b = append([]byte(bundleMagic), h.addr.AsSlice()...) // the same for all relayed networks
		b = append(b, byte(len(h.node)))
		b = append(b, h.node...)
	}
	b = append(b, h.flags)
	b = append(b, h.subnet.Addr().AsSlice()...)
	b = append(b, byte(h.subnet.Bits()))
	b = binary.BigEndian.AppendUint16(b, uint16(len(lists)))
	s.pending = append(b, lists...)
}

func (s *helloSender) flush() {
	if s.pending != nil {
		s.send(s.n.link.addr, append(s.pending, helloSignature(s.n.key, s.pending)...))
		s.pending = nil
	}
}

func (s *helloSender) send(from netip.Addr, payload []byte) {
	s.packets++
	s.n.stats.add("dhcp.hello")
	s.n.send(socket.UDPPacket(netip.AddrPortFrom(from, helloPort), netip.AddrPortFrom(broadcast, helloPort), payload))
}

// parseHellos decodes a hello or a bundle. It returns none if the packet is malformed.
func parseHellos(packet, key []byte, now time.Time) (all []hello, signed bool) {
	if h, signed, ok := parseHello(packet, key, now); ok {
		return []hello{h}, signed
	}
	const fixedLen = 5 // the address and the length of the node id
	end := len(packet) - sha256.Size
	if end < len(bundleMagic)+fixedLen || !bytes.HasPrefix(packet, []byte(bundleMagic)) {
		return nil, false
	}
	b := packet[len(bundleMagic):end]
	idEnd := fixedLen + int(b[4])
	if idEnd == fixedLen || len(b) < idEnd {
		return nil, false
	}
	sender := hello{addr: netip.AddrFrom4([4]byte(b)), node: string(b[fixedLen:idEnd])}
	b = b[idEnd:]
	for len(b) > 0 {
		if len(b) < bundleEntryHeader {
			return nil, false
		}
		h := sender
		h.flags = b[0]
		h.subnet = netip.PrefixFrom(netip.AddrFrom4([4]byte(b[1:])), int(b[5])).Masked()
		entryEnd := bundleEntryHeader + int(binary.BigEndian.Uint16(b[6:]))
		if !h.subnet.IsValid() || len(b) < entryEnd {
			return nil, false
		}
		if !h.readLists(b[bundleEntryHeader:entryEnd], now) {
			return nil, false
		}
		all = append(all, h)
		b = b[entryEnd:]
	}
	return all, hmac.Equal(packet[end:], helloSignature(key, packet[:end]))
}
