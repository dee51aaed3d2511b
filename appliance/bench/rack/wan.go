package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/bench/internal/wanlink"
)

const (
	wanDevice = "wan0"
	wanMTU    = 1500
)

// connectByWAN routes the traffic between two hosts over a capped link with a delay.
func connectByWAN(a, b *host, mbit float64, roundTrip time.Duration) error {
	endA, errA := a.openWAN(b, mbit, roundTrip)
	endB, errB := b.openWAN(a, mbit, roundTrip)
	if err := errors.Join(errA, errB); err != nil {
		return err
	}
	wanlink.Connect(endA, endB, roundTrip, 0)
	return nil
}

// openWAN returns the far side of the host's device. Its queue holds one round trip, and Ethernet headers count.
func (h *host) openWAN(peer *host, mbit float64, roundTrip time.Duration) (tun *os.File, err error) {
	tun, err = wanlink.Open(h.ns, wanDevice, unix.IFF_TUN)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", h.name, err)
	}
	h.rack.onClose(func() { _ = tun.Close() })
	return tun, errors.Join(
		h.batch("ip", fmt.Sprintf("link set %s up mtu %d txqueuelen %d gso_max_segs 1", wanDevice, wanMTU, wanlink.Packets),
			fmt.Sprintf("route add %s dev %s src %s congctl cubic", peer.ip, wanDevice, h.ip)),
		h.batch("tc", fmt.Sprintf("qdisc replace dev %s root tbf rate %.0fbit overhead 14 burst 64k latency %dms",
			wanDevice, mbit*1e6, roundTrip.Milliseconds())))
}
