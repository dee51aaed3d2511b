package bmcsim

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

// releaseTimeout bounds the wait for ports that were just unplugged. A socket outlives Close while another
// goroutine is still closing it, or while a forked child has not reached exec.
const releaseTimeout = 5 * time.Second

// Plug has the BMC answer at an address until unplug is called or ctx ends. The address can then be plugged again.
func (b *BMC) Plug(ctx context.Context, addr netip.Addr, redfishPort, ipmiPort uint16) (unplug func(), err error) {
	deadline := time.Now().Add(releaseTimeout)
	tcp, udp, err := listen(addr, redfishPort, ipmiPort)
	for errors.Is(err, syscall.EADDRINUSE) && time.Now().Before(deadline) {
		time.Sleep(10 * time.Millisecond)
		tcp, udp, err = listen(addr, redfishPort, ipmiPort)
	}
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	var serving sync.WaitGroup
	serving.Go(func() { _ = b.ServeIPMI(ctx, udp) })
	serving.Go(func() { _ = b.ServeRedfish(ctx, tcp) })
	return func() {
		stop()
		serving.Wait()
		_ = udp.Close() // a server may return before its socket is closed
		_ = tcp.Close()
	}, nil
}

func listen(addr netip.Addr, redfishPort, ipmiPort uint16) (net.Listener, net.PacketConn, error) {
	udp, err := net.ListenPacket("udp4", netip.AddrPortFrom(addr, ipmiPort).String())
	if err != nil {
		return nil, nil, err
	}
	tcp, err := net.Listen("tcp4", netip.AddrPortFrom(addr, redfishPort).String())
	if err != nil {
		return nil, nil, errors.Join(err, udp.Close())
	}
	return tcp, udp, nil
}
