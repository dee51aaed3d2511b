package netboot

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"net"
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/netboot/lease"
)

// A hello is a UDP broadcast in which a node says that it serves a subnet on this wire. All numbers are big-endian:
//
//	"LPMOS" 1 | flags | address (4) | subnet (4+1) | length, node id | count, claims (4+4 each) |
//	leases (address 4, MAC 6, seconds left 2, provisional 1 each) | HMAC-SHA256 of all that
const (
	helloMagic     = "LPMOS\x01"
	helloPort      = 4748
	helloMaxID     = 64
	helloMaxClaims = 48
	helloMaxLeases = 64 // so that a hello fits an MTU of 1400
	helloLeaseLen  = 13
)

// The flags of a hello.
const (
	helloLeasing      = 1 << iota // the sender is in mode dhcp
	helloFresh                    // its claims were confirmed by the cluster within lease.MaxIsolation
	helloQuery                    // every node is to answer
	helloWantsLeases              // and to list all its leases
	helloQuorum                   // the sender had contact with the leader within quorumWithin
	helloReadsBundles             // always set, because 0.8.0 sends no bundles without it
)

type hello struct {
	flags  byte
	node   string
	addr   netip.Addr
	subnet netip.Prefix
	claims []lease.Range // where the sender grants new leases
	leases []lease.Lease // new, renewed or ended
}

// marshal encodes and signs a hello. Lease times travel as time left, so the nodes' clocks need not agree.
func (h hello) marshal(key []byte, now time.Time) []byte {
	b := append([]byte(helloMagic), h.flags)
	b = append(b, h.addr.AsSlice()...)
	b = append(b, h.subnet.Addr().AsSlice()...)
	b = append(b, byte(h.subnet.Bits()), byte(len(h.node)))
	b = append(b, h.node...)
	b = h.appendLists(b, now)
	return append(b, helloSignature(key, b)...)
}

// appendLists encodes the claims and the leases.
func (h hello) appendLists(b []byte, now time.Time) []byte {
	b = append(b, byte(len(h.claims)))
	for _, c := range h.claims {
		b = append(b, c.First.AsSlice()...)
		b = append(b, c.Last.AsSlice()...)
	}
	for _, l := range h.leases {
		var mac [6]byte
		parsed, _ := net.ParseMAC(l.MAC) // the store holds only valid ones
		copy(mac[:], parsed)
		left := min(max(l.Until.Sub(now), 0), LeaseMost)
		provisional := byte(0)
		if l.Provisional {
			provisional = 1
		}
		b = append(b, l.Addr.AsSlice()...)
		b = append(b, mac[:]...)
		b = binary.BigEndian.AppendUint16(b, uint16((left+time.Second-1)/time.Second))
		b = append(b, provisional)
	}
	return b
}

func helloSignature(key, body []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write(body)
	return mac.Sum(nil)
}

// parseHello decodes a hello. signed is false for a node of another cluster, and for a forgery.
func parseHello(packet, key []byte, now time.Time) (h hello, signed, ok bool) {
	const fixedLen = 11 // from the flags to the length of the node id
	if len(packet) < len(helloMagic)+fixedLen+sha256.Size || !bytes.HasPrefix(packet, []byte(helloMagic)) {
		return hello{}, false, false
	}
	end := len(packet) - sha256.Size
	b := packet[len(helloMagic):end]
	addrAt := func(i int) netip.Addr { return netip.AddrFrom4([4]byte(b[i : i+4])) }
	h = hello{flags: b[0], addr: addrAt(1), subnet: netip.PrefixFrom(addrAt(5), int(b[9])).Masked()}
	idLen := int(b[10])
	b = b[fixedLen:]
	if !h.subnet.IsValid() || idLen == 0 || len(b) <= idLen {
		return hello{}, false, false
	}
	h.node = string(b[:idLen])
	if !h.readLists(b[idLen:], now) {
		return hello{}, false, false
	}
	return h, hmac.Equal(packet[end:], helloSignature(key, packet[:end])), true
}

// readLists decodes what appendLists wrote, and returns false if it is malformed.
func (h *hello) readLists(b []byte, now time.Time) bool {
	if len(b) == 0 {
		return false
	}
	claims := int(b[0])
	b = b[1:]
	if len(b) < 8*claims || (len(b)-8*claims)%helloLeaseLen != 0 {
		return false
	}
	addrAt := func(i int) netip.Addr { return netip.AddrFrom4([4]byte(b[i : i+4])) }
	for range claims {
		h.claims = append(h.claims, lease.Range{First: addrAt(0), Last: addrAt(4)})
		b = b[8:]
	}
	for ; len(b) > 0; b = b[helloLeaseLen:] {
		left := min(time.Duration(binary.BigEndian.Uint16(b[10:]))*time.Second, LeaseMost)
		h.leases = append(h.leases, lease.Lease{
			Addr: addrAt(0), MAC: net.HardwareAddr(b[4:10]).String(), Until: now.Add(left), Provisional: b[12] == 1,
		})
	}
	return true
}
