package sim

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
)

// scoutWait is how long nodes may take to begin answering.
const scoutWait = time.Minute

// scout waits until this many DHCP servers answer, so that node start-up is not measured as boot time.
// It claims to have waited a long time, which makes every node answer (netboot/dhcp_split.go), and
// accepts no offer.
func scout(ctx context.Context, w *ethernet, servers int, rng *rand.Rand) error {
	if w.ipv6 {
		return nil // nodes answer only firmware, and would list the scout as a machine that failed to boot
	}
	ctx, cancel := context.WithTimeoutCause(ctx, scoutWait, fmt.Errorf("fewer than %d node(s) responded to DHCP within %s", servers, scoutWait))
	defer cancel()
	mac := net.HardwareAddr{0x52, 0x54, 0x02, 0x77, 0, 1}
	c := w.newCard(mac, 0, nil)
	heard := map[netip.Addr]bool{}
	for len(heard) < servers {
		var xid dhcpv4.TransactionID
		binary.BigEndian.PutUint32(xid[:], rng.Uint32())
		zero := net.IPv4zero.To4()
		p := &dhcpv4.DHCPv4{OpCode: dhcpv4.OpcodeBootRequest, HWType: 1, TransactionID: xid, NumSeconds: 60, Flags: 0x8000,
			ClientIPAddr: zero, YourIPAddr: zero, ServerIPAddr: zero, GatewayIPAddr: zero, ClientHWAddr: mac,
			Options: dhcpv4.Options{53: {byte(dhcpv4.MessageTypeDiscover)}, 55: {1, 3, 6}}}
		if err := c.SendDHCP(ctx, p.ToBytes(), netip.AddrPortFrom(netip.AddrFrom4([4]byte{255, 255, 255, 255}), 67)); err != nil {
			return err
		}
		wait, done := context.WithTimeout(ctx, 300*time.Millisecond)
		for len(heard) < servers {
			b, err := c.ReceiveDHCP(wait)
			if err != nil {
				break
			}
			offer, err := dhcpv4.FromBytes(b)
			if err != nil || offer.TransactionID != xid {
				continue
			}
			if server, ok := netip.AddrFromSlice(offer.Options[54]); ok {
				heard[server] = true
			}
		}
		done()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}
