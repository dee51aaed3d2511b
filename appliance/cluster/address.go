package cluster

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
)

// resolve looks up a host:port address.
func resolve(ctx context.Context, address string) ([]netip.AddrPort, error) {
	host, text, err := net.SplitHostPort(address)
	port, portErr := strconv.ParseUint(text, 10, 16)
	if err != nil || portErr != nil || port == 0 || host == "" {
		return nil, fmt.Errorf("invalid address %q; use HOST:PORT, such as 10.0.0.1:4747", address)
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, fmt.Errorf("cannot resolve host %s (%w)", host, err)
	}
	out := make([]netip.AddrPort, len(ips))
	for i, ip := range ips {
		out[i] = netip.AddrPortFrom(ip.Unmap(), uint16(port))
	}
	return out, nil
}

// isOwn reports whether any of the addresses leads to the listener at l.
func isOwn(of []netip.AddrPort, l net.Addr) bool {
	own, err := netip.ParseAddrPort(l.String())
	if err != nil {
		return false
	}
	here := map[netip.Addr]bool{own.Addr().Unmap(): true}
	if own.Addr().IsUnspecified() {
		addrs, err := net.InterfaceAddrs()
		if err != nil {
			return false
		}
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				here[p.Addr().Unmap()] = true
			}
		}
	}
	return slices.ContainsFunc(of, func(a netip.AddrPort) bool { return a.Port() == own.Port() && here[a.Addr()] })
}

// isLoopback reports whether all the addresses are loopback addresses.
func isLoopback(of []netip.AddrPort) bool {
	return !slices.ContainsFunc(of, func(a netip.AddrPort) bool { return !a.Addr().IsLoopback() })
}
