package netcheck

import (
	"encoding/binary"
	"fmt"
	"net"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// maxDrained ends a drain during a flood.
const maxDrained = 1024

// packetSocket gets copies of the packets of one protocol that arrive on any interface, so it takes no port from
// other programs. The kernel shows it a packet where IP and ARP see it: on the bridge, bond or VLAN, and not on the
// NIC below. It is read once per round, so its receive buffer bounds the work. The zero value is closed.
type packetSocket struct {
	isOpen   bool
	fd       int
	protocol uint16 // in network byte order
}

// listen opens the socket if necessary, and sets its filter.
func (s *packetSocket) listen(protocol uint16, filter []bpf.Instruction) error {
	raw, err := bpf.Assemble(filter)
	if err != nil {
		return fmt.Errorf("build a packet filter: %w", err)
	}
	code := make([]unix.SockFilter, len(raw))
	for i, r := range raw {
		code[i] = unix.SockFilter{Code: r.Op, Jt: r.Jt, Jf: r.Jf, K: r.K}
	}
	if !s.isOpen {
		s.fd, err = unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
		if err != nil {
			return fmt.Errorf("open a packet socket: %w", err)
		}
		s.isOpen = true
		s.protocol = binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, protocol))
	}
	program := &unix.SockFprog{Len: uint16(len(code)), Filter: &code[0]}
	if err := unix.SetsockoptSockFprog(s.fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, program); err != nil {
		return fmt.Errorf("set a packet filter: %w", err)
	}
	// Packets arrive only from here on, so none bypasses the filter. Binding again changes nothing.
	if err := unix.Bind(s.fd, &unix.SockaddrLinklayer{Protocol: s.protocol}); err != nil {
		return fmt.Errorf("bind a packet socket: %w", err)
	}
	return nil
}

// drain hands over the waiting packets. A packet is valid only during the call.
func (s *packetSocket) drain(hear func(packet []byte, from *unix.SockaddrLinklayer)) {
	buf := make([]byte, 2048)
	for range maxDrained {
		n, from, err := unix.Recvfrom(s.fd, buf, 0)
		if err != nil {
			return
		}
		if link, ok := from.(*unix.SockaddrLinklayer); ok {
			hear(buf[:n], link)
		}
	}
}

func (s *packetSocket) broadcast(index int, packet []byte) error {
	to := &unix.SockaddrLinklayer{Protocol: s.protocol, Ifindex: index, Halen: 6, Addr: [8]byte{255, 255, 255, 255, 255, 255}}
	return unix.Sendto(s.fd, packet, 0, to)
}

func (s *packetSocket) close() {
	if s.isOpen {
		_ = unix.Close(s.fd) // nothing is buffered
	}
	s.isOpen = false
}

func senderOf(from *unix.SockaddrLinklayer) string { return net.HardwareAddr(from.Addr[:6]).String() }
