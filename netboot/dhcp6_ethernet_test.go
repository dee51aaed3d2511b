package netboot

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv6"
	"github.com/insomniacslk/dhcp/iana"
	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/netboot/internal/socket"
	"github.com/lpmos/lpmos/netboot/pxeclient"
)

// frames sends and receives whole Ethernet frames on the machines' side, so that it can be any number of NICs.
type frames struct {
	t  *testing.T
	fd int
}

// newEthernet6 gives the bridge an IPv6 address too, and starts a server on it.
func newEthernet6(t *testing.T, change func(*Interface)) (*ethernet, *setup, frames) {
	w := newEthernet(t)
	w.run("ip", "address", "add", "2001:db8:1::1/64", "dev", "br0", "nodad")
	s := newSetup6(t, change).setup
	w.start(s)
	f := frames{t: t}
	w.there(func() error {
		nic, err := net.InterfaceByName("v1")
		if err != nil {
			return err
		}
		if f.fd, err = unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, 0); err != nil {
			return err
		}
		_ = unix.SetsockoptInt(f.fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 8<<20)
		if err := unix.SetsockoptTimeval(f.fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Sec: 1}); err != nil {
			return err
		}
		ipv6 := binary.NativeEndian.Uint16([]byte{0x86, 0xdd})
		return unix.Bind(f.fd, &unix.SockaddrLinklayer{Protocol: ipv6, Ifindex: nic.Index})
	})
	t.Cleanup(func() { _ = unix.Close(f.fd) })
	return w, s, f
}

// send sends a client's DHCPv6 message, with a VLAN tag if one is given.
func (f frames) send(mac net.HardwareAddr, msg *dhcpv6.Message, tag ...byte) {
	packet := socket.UDPPacket(netip.AddrPortFrom(linkLocal(mac), 546), netip.MustParseAddrPort("[ff02::1:2]:547"), msg.ToBytes())
	f.write(slices.Concat([]byte{0x33, 0x33, 0, 1, 0, 2}, mac, tag, []byte{0x86, 0xdd}, packet))
}

func (f frames) write(frame []byte) {
	if _, err := unix.Write(f.fd, frame); err != nil {
		f.t.Fatal(err)
	}
}

// receive returns the next DHCPv6 response and its addressee, or nil after a second of silence.
func (f frames) receive() (*dhcpv6.Message, net.HardwareAddr) {
	for b := make([]byte, 2048); ; {
		n, err := unix.Read(f.fd, b)
		if err == unix.EINTR {
			continue
		}
		if err != nil {
			return nil, nil
		}
		packet := b[14:n]
		payload, _, ok := udpPayload6(packet)
		if !ok || packet[6] != unix.IPPROTO_UDP || binary.BigEndian.Uint16(packet[ipv6HeaderLen+2:]) != 546 {
			continue
		}
		if socket.Sum16(uint32(len(payload)+8+unix.IPPROTO_UDP), packet[8:]) != 0xffff {
			f.t.Fatal("wrong UDP checksum")
		}
		msg, err := dhcpv6.MessageFromBytes(payload)
		if err != nil {
			f.t.Fatal(err)
		}
		return msg, b[:6]
	}
}

func onlyIPv6(in *Interface) { *in = Interface{Name: in.Name, Mode: ModeOff, IPv6: networks6[:1]} }

func TestDHCPv6AnswersAThousandClientsAtOnce(t *testing.T) {
	testkit.Slow(t)
	if ranIsolated(t) {
		return
	}
	_, _, wire := newEthernet6(t, onlyIPv6)
	waiting := map[string]*dhcpv6.Message{}
	for i := range 1000 {
		waiting[string([]byte{0x52, 0x54, 0, 0, byte(i >> 8), byte(i)})] = solicit6(t, pxeclient.UEFI)
	}
	const firmwareTries = 4
	for try := 1; try <= firmwareTries && len(waiting) > 0; try++ {
		t.Logf("try %d: %d clients", try, len(waiting))
		for mac, msg := range waiting {
			wire.send(net.HardwareAddr(mac), msg)
		}
		for len(waiting) > 0 {
			reply, mac := wire.receive()
			if reply == nil {
				break
			}
			msg := waiting[string(mac)]
			if msg == nil {
				continue
			}
			want := slices.Concat(net.ParseIP("2001:db8:1:0:5054:ff:fe00:0")[:14], net.IP(mac[4:]))
			if got := reply.Options.OneIANA().Options.OneAddress().IPv6Addr; !got.Equal(want) || reply.TransactionID != msg.TransactionID {
				t.Fatalf("%s got %s", mac, reply.Summary())
			}
			if reply.MessageType == dhcpv6.MessageTypeReply {
				delete(waiting, string(mac))
				continue
			}
			msg.MessageType = dhcpv6.MessageTypeRequest
			msg.UpdateOption(dhcpv6.OptServerID(reply.Options.ServerID()))
			wire.send(mac, msg)
		}
	}
	if len(waiting) > 0 {
		t.Errorf("%d clients have no address", len(waiting))
	}
}

func TestDHCPv6LeavesOtherVLANsAndServersAlone(t *testing.T) {
	testkit.Slow(t)
	if ranIsolated(t) {
		return
	}
	_, _, wire := newEthernet6(t, onlyIPv6)
	other, err := net.ListenPacket("udp6", "[::]:547")
	if err != nil {
		t.Fatalf("no other DHCPv6 server can run on this host: %v", err)
	}
	defer func() { _ = other.Close() }()
	wire.send(net.HardwareAddr{2, 0, 0, 0, 0, 20}, solicit6(t, pxeclient.UEFI), 0x81, 0, 0, 20)
	wire.send(hw6, solicit6(t, pxeclient.UEFI))
	if _, mac := wire.receive(); mac.String() != mac6 {
		t.Errorf("the first response went to %q", mac)
	}
}

func TestWithoutTheSettingIPv6IsNotServed(t *testing.T) {
	testkit.Slow(t)
	if ranIsolated(t) {
		return
	}
	w, s, wire := newEthernet6(t, func(in *Interface) { in.IPv6 = nil })
	wire.send(hw6, solicit6(t, pxeclient.UEFI))
	if reply, _ := wire.receive(); reply != nil || len(s.events.Of(mac6)) > 0 {
		t.Errorf("response %v, events %v", reply, s.events.Of(mac6))
	}
	if groups := w.run("ip", "-6", "maddress", "show", "br0"); slices.Contains(strings.Fields(groups), "ff02::1:2") {
		t.Errorf("the node has joined the group of DHCPv6 servers:\n%s", groups)
	}
}

func TestTheTimelineSaysWhyBIOSDoesNotBootOverIPv6(t *testing.T) {
	testkit.Slow(t)
	if ranIsolated(t) {
		return
	}
	_, s, wire := newEthernet6(t, onlyIPv6)
	discover, err := dhcpv4.NewDiscovery(hw6, dhcpv4.WithOption(dhcpv4.OptClassIdentifier("PXEClient:Arch:00000")),
		dhcpv4.WithOption(dhcpv4.OptClientArch(iana.INTEL_X86PC)))
	if err != nil {
		t.Fatal(err)
	}
	packet := socket.UDPPacket(netip.MustParseAddrPort("0.0.0.0:68"), netip.MustParseAddrPort("255.255.255.255:67"), discover.ToBytes())
	wire.write(slices.Concat(broadcastCard, hw6, []byte{8, 0}, packet))
	testkit.Until(t, "the request is on the timeline", func() bool { return len(s.events.Of(mac6)) > 0 })
	if drops := s.Drops(); len(drops) != 1 || drops[0].Kind != "bios-without-ipv4" {
		t.Errorf("drops: %+v", drops)
	}
}
