package appliance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/traffic"
	"github.com/lpmos/lpmos/images/swarm"
	"github.com/lpmos/lpmos/netboot"
	"github.com/lpmos/lpmos/netboot/portholder"
)

// listenDashboard opens the dashboard's address, or takes over an inherited socket.
func listenDashboard(addr string) (net.Listener, error) {
	if fd, ok := strings.CutPrefix(addr, "fd:"); ok {
		n, err := strconv.ParseUint(fd, 10, 16)
		if err != nil || n < 3 {
			return nil, fmt.Errorf("listen: invalid inherited socket %q; use a file descriptor of 3 or higher, such as fd:3", addr)
		}
		f := os.NewFile(uintptr(n), addr)
		defer f.Close()
		l, err := net.FileListener(f)
		if err != nil {
			return nil, fmt.Errorf("listen: cannot use inherited socket %s: %w", addr, err)
		}
		return l, nil
	}
	return listen("listen", addr)
}

// listen opens a TCP address. Errors name the configuration key that it comes from.
func listen(key, addr string) (net.Listener, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, portError(key, addr, err)
	}
	return l, nil
}

// locate finds a machine's network by its prefix, not by a lease: in mode proxy there is none.
func (n *node) locate(addr netip.Addr) swarm.Place {
	network, limited := n.chunks.Network(addr)
	if !network.IsValid() {
		// Its own node has failed. What lies between it and others is unknown here, so it shares only with its own /24 or /64.
		bits := 24
		if addr.Unmap().Is6() {
			bits = 64
		}
		network, limited = netip.PrefixFrom(addr.Unmap(), bits).Masked(), true
	}
	return swarm.Place{Network: network.String(), Limited: limited}
}

func portError(key, addr string, err error) error {
	_, port, _ := net.SplitHostPort(addr)
	holder := portholder.PortHolder("tcp", port)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%s: %s is in use%s; stop that process, or use another port (%w)", key, addr, holder, syscall.EADDRINUSE)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%s: cannot listen on %s: ports below 1024 require root or CAP_NET_BIND_SERVICE (%w)", key, addr, syscall.EACCES)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%s: %w; use one of this host's addresses, which ip -br address lists", key, err)
	}
	return fmt.Errorf("%s: %w", key, err)
}

// dashboardURL returns public_url, or the dashboard's own URL with its first configured name or else an address; it
// would refuse any other name. If it listens on all addresses, that of the first served network is
// preferred.
func dashboardURL(addr net.Addr, cfg config.Config) string {
	if cfg.Public() != nil {
		return cfg.Public().String()
	}
	tcp, ok := addr.(*net.TCPAddr)
	if !ok || tcp.IP.IsLoopback() || len(cfg.Hosts) == 0 && !tcp.IP.IsUnspecified() {
		return scheme(addr.String()) + addr.String()
	}
	at := net.JoinHostPort(dashboardHost(cfg), strconv.Itoa(tcp.Port))
	return scheme(at) + at
}

func dashboardHost(cfg config.Config) string {
	if len(cfg.Hosts) > 0 {
		return cfg.Hosts[0]
	}
	for _, i := range cfg.Interfaces {
		if ip, err := netboot.InterfaceAddress(i.Name); err == nil {
			return ip.String()
		}
	}
	for _, c := range cfg.Interfaces {
		in, _ := c.Netboot() // the configuration was checked
		for _, served := range netboot.ServedIPv6([]netboot.Interface{in}) {
			return served.Addr.String()
		}
	}
	all, _ := net.InterfaceAddrs() // without them there is loopback
	for _, isFamily := range []func(netip.Addr) bool{netip.Addr.Is4, netip.Addr.Is6} {
		for _, a := range all {
			if p, err := netip.ParsePrefix(a.String()); err == nil && isFamily(p.Addr()) && p.Addr().IsGlobalUnicast() {
				return p.Addr().String()
			}
		}
	}
	return "localhost"
}

// scheme is http only on loopback, where nobody can eavesdrop and a certificate would prove nothing.
func scheme(at string) string {
	if addr, err := netip.ParseAddrPort(at); err == nil && addr.Addr().Unmap().IsLoopback() {
		return "http://"
	}
	return "https://"
}

// serve serves HTTP until ctx ends, then gives running requests a moment to finish; long polls and
// WebSockets are cut. watch is an optional ConnState hook.
func serve(ctx context.Context, l net.Listener, h http.Handler, watch func(net.Conn, http.ConnState), log *slog.Logger) error {
	srv := &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: 2 * time.Minute,
		MaxHeaderBytes: 16 << 10, ConnState: watch, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		ConnContext: traffic.ConnContext, BaseContext: func(net.Listener) context.Context { return ctx }}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		<-ctx.Done()
		grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		defer cancel()
		if err := srv.Shutdown(grace); err != nil {
			srv.Close()
		}
	}()
	if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("the server on %s failed: %w", l.Addr(), err)
	}
	<-stopped
	return nil
}
