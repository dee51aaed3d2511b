package hostnet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/lpmos/lpmos/agent/plain/service"
)

// AbsentListener takes the error of listening on a HOST:PORT address. If the host only lacks an IP address that
// the node has used before, it returns that IP address with the port.
func (u *Used) AbsentListener(address string, err error) (absent string, ok bool) {
	host, port, _ := net.SplitHostPort(address) // listening has checked it
	addr, ok := u.Listeners[host]               // the DNS server may be behind the same VPN
	if _, isLookup := errors.AsType[*net.DNSError](err); !isLookup {
		addr = unassignedAddress(err)
		ok = addr.IsValid() && u.hasAddress(addr)
	}
	return net.JoinHostPort(addr.String(), port), ok
}

// unassignedAddress returns the address of a bind that failed because the host does not have it, or the zero Addr.
func unassignedAddress(err error) netip.Addr {
	op, ok := errors.AsType[*net.OpError](err)
	if !ok || !errors.Is(err, syscall.EADDRNOTAVAIL) {
		return netip.Addr{}
	}
	tcp, _ := op.Addr.(*net.TCPAddr)
	return tcp.AddrPort().Addr().Unmap()
}

// ListenAbsent listens on an address that the host does not have yet. Connections arrive once it does.
// IP_FREEBIND needs no capability, and also applies to IPv6.
func ListenAbsent(address string) (net.Listener, error) {
	lc := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		var err error
		ctlErr := raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_FREEBIND, 1) })
		return errors.Join(ctlErr, err)
	}}
	return lc.Listen(context.Background(), "tcp", address)
}

// tryListen returns the error of listening on an address with any free port.
func tryListen(address string) error {
	host, _, err := net.SplitHostPort(address)
	if err != nil || host == "fd" {
		return nil // not a fault of the host
	}
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return err
	}
	return l.Close()
}

// HasAddress reports whether clients can reach the host at an address: it is on an interface that is up.
// If the kernel does not answer, the result is true.
func HasAddress(addr netip.Addr) bool {
	if addr.IsLoopback() || addr.IsUnspecified() {
		return true
	}
	all, err := net.InterfaceAddrs()
	if err != nil {
		return true
	}
	if !containsAddress(all, addr) {
		return false
	}
	interfaces, _ := net.Interfaces() // without them, none is known to be down
	for _, ifi := range interfaces {
		if ifi.Flags&net.FlagUp != 0 {
			continue
		}
		if down, _ := ifi.Addrs(); containsAddress(down, addr) {
			return false
		}
	}
	return true
}

func containsAddress(all []net.Addr, addr netip.Addr) bool {
	for _, a := range all {
		if network, ok := a.(*net.IPNet); ok && network.IP.Equal(addr.AsSlice()) {
			return true
		}
	}
	return false
}

// ListenerDown reports that the host lacks the address of a configuration key.
func ListenerDown(key string, addr netip.Addr) service.Report {
	return service.Report{Service: service.Listener, Subject: key, State: service.Down,
		Problem: fmt.Sprintf("nothing can connect to the %s address %s, because no interface that is up has it", key, addr),
		Fix: fmt.Sprintf("bring up the interface or VPN with the address %s; if the address has changed, "+
			"set %s in the configuration file and restart the node", addr, key)}
}
