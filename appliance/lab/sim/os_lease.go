package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// moveAfter changes the machine's lease after a delay, and answers ARP at the new address until the power is cut.
func (m *machine) moveAfter(ctx context.Context, delay time.Duration, old pxeclient.Lease) error {
	if err := plain.Sleep(ctx, delay); err != nil {
		return err
	}
	addr, err := m.changeLease(ctx, old)
	if err != nil {
		return err
	}
	m.r.Say("%s moved from %s to %s", m.name(), old.Addr.Addr(), addr)
	// The kernel would answer with the MAC of the shared NIC, and nodes follow only the machine's own MAC.
	m.card.dropAddress()
	return m.card.answerARP(ctx, addr)
}

// changeLease releases the lease, and requests nearby addresses until the server grants one.
func (m *machine) changeLease(ctx context.Context, old pxeclient.Lease) (netip.Addr, error) {
	client := m.firmware(pxeclient.System)
	for bit := range 8 {
		hint := old.Addr.Addr().As4()
		hint[3] ^= 0x80 >> bit
		client.Hint = netip.AddrFrom4(hint)
		if err := client.Release(ctx, old); err != nil {
			return netip.Addr{}, err
		}
		lease, err := client.DHCP(ctx)
		if err != nil || lease.Addr != old.Addr {
			return lease.Addr.Addr(), err
		}
	}
	return netip.Addr{}, fmt.Errorf("the DHCP server keeps offering %s; start the rack with --external-dhcp", old.Addr.Addr())
}

// dropAddress removes the machine's address from the shared NIC.
func (c *card) dropAddress() {
	addr := c.address()
	if !addr.IsValid() {
		return
	}
	c.addr.Store(netip.Addr{})
	c.http.CloseIdleConnections()
	old := &netlink.Addr{IPNet: &net.IPNet{IP: addr.AsSlice(), Mask: net.CIDRMask(32, 32)}}
	_ = netlink.AddrDel(c.ether.link, old) // it may be another machine's by now
}

func (c *card) answerARP(ctx context.Context, addr netip.Addr) error {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return err
	}
	socket := os.NewFile(uintptr(fd), "ARP socket")
	if err := unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: swap16(unix.ETH_P_ARP), Ifindex: c.ether.index}); err != nil {
		return errors.Join(err, socket.Close())
	}
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	frame := make([]byte, arpFrameLen)
	for {
		n, err := socket.Read(frame)
		if err != nil {
			return err
		}
		reply := arpReply(frame[:n], c.mac, addr)
		if reply != nil {
			_, _ = socket.Write(reply) // the sender asks again
		}
	}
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
