package doctor

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"syscall"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/host/confine"
	"github.com/lpmos/lpmos/appliance/host/systemd/systemctl"
	"github.com/lpmos/lpmos/appliance/hostnet"
	"github.com/lpmos/lpmos/netboot"
)

// Preflight returns everything in a valid configuration that does not fit this host. It sends no packets, and a
// running node does not affect it.
func Preflight(cfg config.Config) error {
	faults := []error{checkOwnAddress("listen", cfg.Listen), checkOwnAddress("cluster_listen", cfg.ClusterListen)}
	for n, c := range cfg.Interfaces {
		i, err := c.Netboot()
		if err == nil && i.Mode != netboot.ModeOff && i.Mode != "" {
			_, err = netboot.ServedNetworks(i)
		}
		if err == nil && len(i.IPv6) > 0 {
			var nic netboot.NIC
			nic, err = netboot.ReadNIC(i.Name)
			err = cmp.Or(err, new(hostnet.Used).InspectIPv6(i, nic).Err)
		}
		if err != nil {
			faults = append(faults, fmt.Errorf("interfaces[%d]: %w", n, err))
		}
	}
	_, err := confine.Find(cfg.User)
	return errors.Join(append(faults, err, checkKeyPair(cfg))...)
}

// checkOwnAddress tries the address with any free port, since a running node has the configured one.
func checkOwnAddress(key, address string) error {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil // a name, every address, or an inherited socket
	}
	l, err := net.Listen("tcp", netip.AddrPortFrom(at.Addr(), 0).String())
	if err == nil {
		return l.Close()
	}
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("%s: %s is not an address of this host; run ip address to list the available addresses", key, at.Addr())
	}
	return nil
}

func checkKeyPair(cfg config.Config) error {
	if cfg.TLSCert == "" {
		return nil
	}
	switch _, err := tls.LoadX509KeyPair(cfg.TLSCert, cfg.TLSKey); {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("tls_cert and tls_key: %w; run with sudo to test access as the node's user", err)
	case err != nil:
		return fmt.Errorf("tls_cert and tls_key: %w", err)
	}
	if f := keyPairAccess(cfg); f.Verdict == Fail {
		return fmt.Errorf("%s: %s", f.Reason, f.Fix)
	}
	return nil
}

// keyPairAccess checks that a node can still read its certificate and key after it has dropped root.
func keyPairAccess(cfg config.Config) Finding {
	u, err := confine.Find(cfg.User)
	if err != nil || u.Root() || !confine.Current().Root() {
		return skip("applies only when the node switches from root to another user")
	}
	var groups []int
	if systemctl.Booted() {
		groups = u.Groups()
	}
	for _, f := range []struct{ key, file string }{{"tls_key", cfg.TLSKey}, {"tls_cert", cfg.TLSCert}} {
		if confine.Denied(u, groups, f.file) {
			return fail(fmt.Sprintf("chgrp %d %s && chmod g+r %[2]s, and make the parent directories accessible to that user", u.GID, f.file),
				"%s: the node runs as %s and cannot read %s", f.key, u, f.file)
		}
	}
	return ok("the files are readable by %s", u)
}
