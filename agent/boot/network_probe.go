package boot

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"
)

// reachTime is how long the nodes may take to answer on a card.
const reachTime = 5 * time.Second

// reach probes all nodes at once through the lease's card; nil means that one answered. Private
// addresses are reused across networks, so on any card but the boot card the peer must prove that
// it is a node. On the boot network an untrusted peer passes, so that it gets reported.
func (n *Network) reach(ctx context.Context, l *Lease, prove bool) error {
	if n.Relayed {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	answers := make(chan error, len(n.Nodes))
	for _, node := range n.Nodes {
		go func() { answers <- n.ask(ctx, l.Interface, node, prove) }()
	}
	err := errors.New("no nodes are configured")
	for range n.Nodes {
		if err = <-answers; err == nil {
			return nil
		}
	}
	var silent net.Error
	var broken *net.OpError
	switch {
	case errors.As(err, &silent) && silent.Timeout():
		err = errors.New("timed out")
	case errors.As(err, &broken):
		err = broken.Err // without ports, which differ each time
	}
	return err
}

func (n *Network) ask(ctx context.Context, iface, node string, prove bool) error {
	conn, err := (&net.Dialer{Control: through(iface)}).DialContext(ctx, "tcp", hostPort(node))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if !prove {
		return nil
	}
	return tls.Client(conn, n.Trust.Config()).HandshakeContext(ctx)
}

// isNear reports whether the lease is in the subnet of the node that the machine booted from.
func (n *Network) isNear(l *Lease) bool {
	node, err := netip.ParseAddrPort(hostPort(n.Nodes[0]))
	return err == nil && l.Address.Contains(node.Addr())
}

// hostPort is where a node listens, from its base URL.
func hostPort(node string) string {
	host := strings.TrimPrefix(node, "https://")
	if _, _, err := net.SplitHostPort(host); err != nil {
		host += ":443"
	}
	return host
}

// through binds a socket to one interface. One without an address neither routes nor
// chooses a source, and with several the routes of the others do not count.
func through(iface string) func(network, address string, raw syscall.RawConn) error {
	return func(_, _ string, raw syscall.RawConn) error {
		var failed error
		err := raw.Control(func(fd uintptr) { failed = syscall.BindToDevice(int(fd), iface) })
		return errors.Join(err, failed)
	}
}
