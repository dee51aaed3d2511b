package netboot

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"golang.org/x/net/ipv6"
)

// openEchoes6 lets the roll call ping the installed systems in the interface's IPv6 networks, attached or not, for
// as long as the returned service runs.
func (s *Server) openEchoes6(open *openInterface) (serve func(context.Context) error, err error) {
	l := open.link
	conn, err := net.ListenIP("ip6:ipv6-icmp", &net.IPAddr{IP: l.addr.AsSlice()})
	if err != nil {
		return nil, fmt.Errorf("interface %s: ICMPv6 socket (needs root or cap_net_raw): %w", l.Name, err)
	}
	open.sockets = append(open.sockets, conn)
	var only ipv6.ICMPFilter
	only.SetAll(true)
	only.Accept(ipv6.ICMPTypeEchoReply)
	// A request to a machine that is off fills the send buffer until neighbor discovery gives up.
	if err := errors.Join(ipv6.NewPacketConn(conn).SetICMPFilter(&only), conn.SetWriteBuffer(4<<20)); err != nil {
		return nil, fmt.Errorf("interface %s: set up the ICMPv6 socket: %w", l.Name, err)
	}
	// The kernel computes and verifies the checksum. What follows it is secret, so replies cannot be forged blindly.
	request := make([]byte, echoLen)
	request[0] = byte(ipv6.ICMPTypeEchoRequest)
	_, _ = rand.Read(request[4:]) // never fails
	ping := func(addr netip.Addr) error {
		_ = conn.SetWriteDeadline(time.Now().Add(echoAgain)) // a request that was not sent must not count as silence
		_, err := conn.WriteToIP(request, &net.IPAddr{IP: addr.AsSlice()})
		return err
	}
	contains := func(addr netip.Addr) bool {
		_, ok := l.network6(addr)
		return ok
	}
	return func(ctx context.Context) error {
		key := l.Name + "/ipv6" // the name alone stands for the interface's IPv4 networks
		s.rollCall.SetRelayed(key, contains, l.withCarrier(ping))
		defer s.rollCall.Remove(key, nil)
		defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
		for reply := make([]byte, 256); ; {
			n, from, err := conn.ReadFromIP(reply)
			if err != nil {
				return fmt.Errorf("listen for ICMPv6 on %s: %w", l.Name, err)
			}
			addr, _ := netip.AddrFromSlice(from.IP) // always 16 bytes
			if n == echoLen && string(reply[4:n]) == string(request[4:]) {
				s.rollCall.Hear(addr)
			}
		}
	}, nil
}
