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

	"github.com/lpmos/lpmos/netboot/lease"
)

// What can be found out of an interface before a node serves it, by the same code
// that would serve it. Nothing here stays open, and only FindServers
// and FindHosts send anything.

// CheckInterface says what is wrong with an interface as it is configured: that it
// is not there, has no address, or is of another network than its range.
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
	conn, err := listenUDP(ctx, in.Name, port, in.Mode == ModeProxy && port != 69)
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

// moreServers is how long others may be slower than the first.
const moreServers = time.Second

// FindServers asks for an address on an interface, as a BIOS machine that is not
// there, and listens until wait is over, or a second after the first, to who answers
// anybody. It is the probe of a running node, by which other nodes of its cluster
// know not to answer. dnsmasq looks for three seconds whether an address is free
// before it offers it, and answers nobody meanwhile: a person has asked, and once.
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
	if err := s.send(probe, broadcastCard); err != nil {
		return nil, err
	}
	// Once more, for a packet that was lost and a server that wants to be asked twice.
	again := time.AfterFunc(wait/2, func() { s.send(probe, broadcastCard) }) //nolint:errcheck // the first was sent
	defer again.Stop()

	var found []DHCPServer
	err = s.listen(over, "DHCP servers on "+name, asker.stats, slog.Default(), func(packet []byte, from net.HardwareAddr) {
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

// FindHosts asks who has the addresses of a range (ARP, RFC 826), up to a thousand
// of them, and listens until wait is over.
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
		if err := s.send(arpProbe(l.mac, a), broadcastCard); err != nil {
			return nil, fmt.Errorf("ask on %s who has %s: %w", name, a, err)
		}
	}
	var found []netip.Addr
	err = s.listen(over, "ARP on "+name, &counters{}, slog.Default(), func(packet []byte, _ net.HardwareAddr) {
		if _, has, ok := parseARP(packet); ok && in.Contains(has) && has != l.addr && !slices.Contains(found, has) {
			found = append(found, has)
		}
	})
	slices.SortFunc(found, netip.Addr.Compare)
	return found, cmp.Or(err, ctx.Err())
}
