package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/lab/netns"
)

const (
	wanDevice = "wan0"
	wanMTU    = 1500
	// wanPackets is more than a WAN ever has in flight.
	wanPackets = 10_000
)

// connectByWAN routes the traffic between two hosts over a capped link with a delay. Not every kernel has netem, so
// this process holds each IP packet back between two TUN devices. Unlike with a proxy, TCP sees the whole round trip.
func connectByWAN(a, b *host, mbit float64, roundTrip time.Duration) error {
	endA, errA := a.openWAN(b, mbit, roundTrip)
	endB, errB := b.openWAN(a, mbit, roundTrip)
	if err := errors.Join(errA, errB); err != nil {
		return err
	}
	go delayPackets(endA, endB, roundTrip/2)
	go delayPackets(endB, endA, roundTrip/2)
	return nil
}

// openWAN returns the far side of the host's device. Its queue holds one round trip, and Ethernet headers count.
func (h *host) openWAN(peer *host, mbit float64, roundTrip time.Duration) (tun *os.File, err error) {
	request, err := unix.NewIfreq(wanDevice)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	err = netns.Do(h.ns, func() error {
		fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request) // first: only then can the file be polled
		tun = os.NewFile(uintptr(fd), wanDevice)
		h.rack.onClose(func() { _ = tun.Close() })
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("create a TUN device on %s: %w", h.name, err)
	}
	return tun, errors.Join(
		h.batch("ip", fmt.Sprintf("link set %s up mtu %d txqueuelen %d gso_max_segs 1", wanDevice, wanMTU, wanPackets),
			fmt.Sprintf("route add %s dev %s src %s congctl cubic", peer.ip, wanDevice, h.ip)),
		h.batch("tc", fmt.Sprintf("qdisc replace dev %s root tbf rate %.0fbit overhead 14 burst 64k latency %dms",
			wanDevice, mbit*1e6, roundTrip.Milliseconds())))
}

// delayPackets runs until from is closed.
func delayPackets(from, to *os.File, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	inFlight := make(chan packet, wanPackets)
	defer close(inFlight)
	go func() {
		for p := range inFlight {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.data) // a lost packet
		}
	}()
	for {
		data := make([]byte, wanMTU)
		n, err := from.Read(data)
		if err != nil {
			return
		}
		inFlight <- packet{data[:n], time.Now().Add(delay)}
	}
}
