package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/appliance/trust"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/peernet"
	"github.com/lpmos/lpmos/consensus/roster"
)

// When all nodes have new addresses, none knows where to call. So a node without a leader broadcasts
// a beacon with its address, by UDP to the cluster port, and nodes that miss it introduce themselves.
// Beacons are sealed with the cluster's secret, so a stranger cannot choose whom a node calls.

const (
	beaconPurpose = "lpmos beacon 1"
	beaconEvery   = time.Second
	maxBeacon     = 512 // bytes
)

// beacon says where a node is.
type beacon struct{ node, address string }

func (b beacon) seal(s trust.Secret) []byte {
	return s.Seal(beaconPurpose, []byte(b.node+" "+b.address))
}

func openBeacon(s trust.Secret, packet []byte) (b beacon, ok bool) {
	text, err := s.Open(beaconPurpose, packet)
	if err != nil {
		return b, false
	}
	b.node, b.address, ok = strings.Cut(string(text), " ")
	return b, ok
}

func missesPeer(st roster.Status) bool {
	return !st.Removed && slices.ContainsFunc(st.Members, func(m roster.Member) bool { return !m.Reachable })
}

// search sends and answers beacons until no peer is missing. The port is open only that long.
func (m *Member) search(ctx context.Context) error {
	conn, err := m.listenForBeacons(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	packet := beacon{m.ID(), m.Address()}.seal(m.Identity.Secret)
	for st := m.Status(); missesPeer(st); st = m.Status() {
		if !st.Quorum {
			if err := sendBeacon(conn, packet, st); err != nil {
				return err
			}
		}
		if err := m.answerBeacons(conn, st); !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
	}
	return nil
}

// sendBeacon sends one beacon to each port that a member is known to use.
func sendBeacon(conn net.PacketConn, packet []byte, st roster.Status) error {
	to := *conn.LocalAddr().(*net.UDPAddr)
	ports := map[int]bool{to.Port: true}
	for _, peer := range st.Members {
		if at, err := netip.ParseAddrPort(peer.Address); err == nil {
			ports[int(at.Port())] = true
		}
	}
	for to.Port = range ports {
		if _, err := conn.WriteTo(packet, &to); err != nil {
			return err
		}
	}
	return nil
}

// answerBeacons reads beacons for one period, and calls each missing node at most once.
func (m *Member) answerBeacons(conn net.PacketConn, st roster.Status) error {
	if err := conn.SetReadDeadline(time.Now().Add(beaconEvery)); err != nil {
		return err
	}
	done := map[string]bool{}
	for _, peer := range st.Members {
		done[peer.ID] = peer.Reachable
	}
	packet := make([]byte, maxBeacon)
	for {
		n, _, err := conn.ReadFrom(packet)
		if err != nil {
			return err
		}
		if b, ok := openBeacon(m.Identity.Secret, packet[:n]); ok && !done[b.node] {
			done[b.node] = true
			m.watching.Go(func() {
				m.log.Debug("responded to a node discovery broadcast", "node", b.node, "address", b.address, "err", m.Introduce(b.address))
			})
		}
	}
}

// listenForBeacons binds the broadcast address of the network on which this node listens for peers.
func (m *Member) listenForBeacons(ctx context.Context) (net.PacketConn, error) {
	if _, simulated := m.port.(peernet.SimulatedPort); simulated {
		return nil, errors.New("simulated networks do not support broadcasts")
	}
	own, err := netip.ParseAddrPort(m.listens.String())
	if err != nil {
		return nil, err
	}
	if own.Addr().IsUnspecified() {
		advertised, err := resolve(ctx, m.Address())
		if err != nil {
			return nil, err
		}
		own = advertised[0]
	}
	networks, err := net.InterfaceAddrs()
	if err != nil {
		return nil, err
	}
	all, ok := broadcastOf(own.Addr(), networks)
	if !ok {
		return nil, fmt.Errorf("%s is not on a local IPv4 network that supports broadcasts", own.Addr())
	}
	// Nodes on one host share the address.
	shared := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		var failed error
		err := raw.Control(func(fd uintptr) { failed = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) })
		return errors.Join(err, failed)
	}}
	return shared.ListenPacket(ctx, "udp4", netip.AddrPortFrom(all, own.Port()).String())
}

// broadcastOf returns the broadcast address that goes with one of this host's addresses.
func broadcastOf(own netip.Addr, networks []net.Addr) (netip.Addr, bool) {
	for _, n := range networks {
		p, err := netip.ParsePrefix(n.String())
		if err != nil || !p.Addr().Is4() || p.Bits() > 30 {
			continue
		}
		if p.Addr() == own || p.Addr().IsLoopback() && p.Contains(own) {
			b := own.As4()
			binary.BigEndian.PutUint32(b[:], binary.BigEndian.Uint32(b[:])|math.MaxUint32>>p.Bits())
			return netip.AddrFrom4(b), true
		}
	}
	return netip.Addr{}, false
}

// IntroduceTo tells the member at an address where this node is, for networks that beacons do not
// cross. It needs no majority.
func (m *Member) IntroduceTo(ctx context.Context, address string) error {
	to, err := resolve(ctx, address)
	if err != nil {
		return rejected(fleet.Invalid, "%v", err)
	}
	if isOwn(to, m.listens) {
		return rejected(fleet.Invalid, "%s is this node's own address; specify the cluster address of another node", address)
	}
	switch err := m.Introduce(address); {
	case consensus.NotMember(err):
		return rejected(fleet.Conflict, "the node at %s does not recognize this node as a member. To rejoin, stop this node, clear its data directory, run lpmos node token on the other node, then run the printed command on this host", address)
	case err != nil:
		return rejected(fleet.Conflict, "no cluster member responded at %s (%v); start that node, and check its cluster_listen setting and firewall", address, withoutURL(err))
	}
	return nil
}

// rejected is an error that the API shows to its caller.
func rejected(code fleet.Code, format string, args ...any) error {
	return &fleet.Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// withoutURL drops the URL of a call between nodes, which means nothing to a user.
func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}
