// Package wanlink simulates the delay and packet loss of a WAN link. Not every kernel has netem, so this process holds
// each packet back between two TUN or TAP devices. Unlike with a proxy, TCP sees the whole round trip and every loss.
package wanlink

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/appliance/lab/netns"
)

const (
	// Packets is more than a link ever has in flight.
	Packets = 10_000
	// frameBytes holds a packet of 1500 bytes with its Ethernet header.
	frameBytes = 1514
)

// Open creates a device in a namespace, and returns its far side. kind is unix.IFF_TUN or unix.IFF_TAP.
func Open(ns *os.File, name string, kind uint16) (device *os.File, err error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(kind | unix.IFF_NO_PI)
	err = netns.Do(ns, func() error {
		fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		// First: only then can the file be polled.
		if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
			return errors.Join(err, unix.Close(fd))
		}
		device = os.NewFile(uintptr(fd), name)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("create device %s: %w", name, err)
	}
	return device, nil
}

// Connect carries packets between two devices until they are closed. It drops the fraction loss in each direction.
func Connect(a, b *os.File, roundTrip time.Duration, loss float64) {
	go carry(a, b, roundTrip/2, loss)
	go carry(b, a, roundTrip/2, loss)
}

func carry(from, to *os.File, delay time.Duration, loss float64) {
	type packet struct {
		data []byte
		due  time.Time
	}
	inFlight := make(chan packet, Packets)
	defer close(inFlight)
	go func() {
		for p := range inFlight {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.data) // a lost packet
		}
	}()
	for {
		data := make([]byte, frameBytes)
		n, err := from.Read(data)
		if err != nil {
			return
		}
		if rand.Float64() >= loss {
			inFlight <- packet{data[:n], time.Now().Add(delay)}
		}
	}
}
