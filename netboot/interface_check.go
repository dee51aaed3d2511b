package netboot

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/netboot/internal/socket"
	"github.com/lpmos/lpmos/netboot/lease"
)

// Checks of an interface before a node serves it, using the serving code. Nothing stays open, and only
// FindServers and FindHosts send packets.

// CheckInterface reports an interface that is missing, has no address, or does not match its range.
func CheckInterface(in Interface) error {
	_, err := findLink(in)
	return err
}

// Ports are the UDP ports that a server in this mode needs.
func Ports(mode Mode) []int {
	switch mode {
	case ModeDHCP:
		return []int{dhcpServerPort, 69}
	case ModeProxy:
		return []int{dhcpServerPort, 69, proxyServerPort}
	}
	return nil
}

// TryPort opens a UDP port of an interface as a server would, and closes it. The
// error says who has it.
func TryPort(ctx context.Context, in Interface, port int) error {
	conn, err := socket.ListenUDP(ctx, in.Name, port, in.Mode == ModeProxy && port != 69)
	if err != nil {
		return err
	}
	return conn.Close()
}

// TryPortAt is TryPort for one address, which may be an IPv6 address.
func TryPortAt(ctx context.Context, name string, addr netip.Addr, port int) error {
	conn, err := socket.ListenUDPAt(ctx, name, addr, port, false)
	if err != nil {
		return err
	}
	return conn.Close()
}

// DHCPServer is one that answered on a network.
type DHCPServer struct {
	Addr  netip.Addr
	Card  string // hardware address
	Lends bool   // it offered an address
	Boots bool   // it says what to boot
}

// moreServers is how long to wait for more servers after the first.
const moreServers = time.Second

// FindServers sends a node's DISCOVER probe, which peers ignore, and collects all DHCP replies until
// wait is over or for a second after the first. This blocks dnsmasq for three seconds, which is
// acceptable for a check that a person starts.
func FindServers(ctx context.Context, name string, wait time.Duration) ([]DHCPServer, error) {
	l, err := findLink(Interface{Name: name})
	if err != nil {
		return nil, err
	}
	s, err := openUDPTo(l, dhcpClientPort)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	asker := &otherServers{link: l, stats: &counters{}}
	probe := asker.discover()
	over, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if err := s.Send(probe, broadcastCard); err != nil {
		return nil, err
	}
	// Once more, for a packet that was lost and a server that wants to be asked twice.
	again := time.AfterFunc(wait/2, func() { s.Send(probe, broadcastCard) }) //nolint:errcheck // the first was sent
	defer again.Stop()

	var found []DHCPServer
	err = listenRaw(over, s, "DHCP servers on "+name, asker.stats, slog.Default(), func(packet []byte, from net.HardwareAddr) {
		reply, src, ok := parseServerReply(packet)
		card, isCard := macOf(from)
		if !ok || !isCard || card == l.mac.String() {
			return
		}
		if len(found) == 0 {
			time.AfterFunc(moreServers, cancel)
		}
		addr := cmp.Or(addrOption(reply, optServerID), src)
		i := slices.IndexFunc(found, func(s DHCPServer) bool { return s.Addr == addr && s.Card == card })
		if i < 0 && len(found) < maxOthers {
			i, found = len(found), append(found, DHCPServer{Addr: addr, Card: card})
		}
		if i >= 0 {
			found[i].Lends = found[i].Lends || addrField(reply.YourIPAddr.To4()).IsValid()
			found[i].Boots = found[i].Boots || reply.BootFileName != "" || reply.Options[optBootFile] != nil
		}
	})
	return found, cmp.Or(err, ctx.Err())
}

// FindHosts probes up to 1,000 addresses of a range by ARP and returns those that answer within wait.
func FindHosts(ctx context.Context, name string, in lease.Range, wait time.Duration) ([]netip.Addr, error) {
	l, err := findLink(Interface{Name: name})
	if err != nil {
		return nil, err
	}
	s, err := openARP(l)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	over, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for n, a := 0, in.First; n < 1000 && in.Contains(a); n, a = n+1, a.Next() {
		if err := s.Send(arpProbe(l.mac, a), broadcastCard); err != nil {
			return nil, fmt.Errorf("send an ARP probe on %s for %s: %w", name, a, err)
		}
	}
	var found []netip.Addr
	err = listenRaw(over, s, "ARP on "+name, &counters{}, slog.Default(), func(packet []byte, _ net.HardwareAddr) {
		if _, has, ok := parseARP(packet); ok && in.Contains(has) && has != l.addr && !slices.Contains(found, has) {
			found = append(found, has)
		}
	})
	slices.SortFunc(found, netip.Addr.Compare)
	return found, cmp.Or(err, ctx.Err())
}
