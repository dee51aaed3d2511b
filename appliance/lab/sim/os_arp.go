package sim

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// serveARP lets each running OS reply to ARP from its own MAC, until the returned socket is closed. The kernel
// replies only from the MAC of the shared NIC, which nodes do not follow.
func (w *ethernet) serveARP() (*os.File, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("ARP socket: %w", err)
	}
	socket := os.NewFile(uintptr(fd), "ARP socket")
	if err := unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: swap16(unix.ETH_P_ARP), Ifindex: w.index}); err != nil {
		return nil, errors.Join(fmt.Errorf("ARP socket: %w", err), socket.Close())
	}
	go func() {
		frame := make([]byte, arpFrameLen)
		for {
			n, err := socket.Read(frame)
			if err != nil && !errors.Is(err, unix.ENETDOWN) {
				return
			}
			for _, reply := range w.arpReplies(frame[:n]) {
				_, _ = socket.Write(reply) // the sender asks again
			}
		}
	}()
	return socket, nil
}

func (w *ethernet) arpReplies(request []byte) (replies [][]byte) {
	shared := w.link.Attrs().HardwareAddr
	for key := range w.runningOS.Range {
		c, _ := key.(*card)
		addr := c.address()
		own := arpReply(request, c.mac, addr)
		if own == nil {
			continue
		}
		// IP packets arrive only at the shared MAC. A gratuitous reply, whose target is its sender, puts that MAC
		// back into the requester's ARP cache.
		gratuitous := arpReply(request, shared, addr)
		copy(gratuitous[32:42], gratuitous[22:32])
		replies = append(replies, own, gratuitous)
	}
	return replies
}

// arpHeader is the EtherType and the fixed fields of ARP for IPv4, up to the low byte of the opcode (RFC 826).
const (
	arpHeader   = "\x08\x06\x00\x01\x08\x00\x06\x04\x00"
	arpFrameLen = 42
)

// arpReply returns nil unless the frame is an ARP request for addr.
func arpReply(frame []byte, mac net.HardwareAddr, addr netip.Addr) []byte {
	if len(frame) < arpFrameLen {
		return nil
	}
	header, senderMAC, senderIP, targetIP := frame[12:22], frame[22:28], frame[28:32], frame[38:42]
	if string(header) != arpHeader+"\x01" || !bytes.Equal(targetIP, addr.AsSlice()) {
		return nil
	}
	return slices.Concat[[]byte](senderMAC, mac, []byte(arpHeader+"\x02"), mac, targetIP, senderMAC, senderIP)
}
