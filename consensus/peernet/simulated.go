package peernet

import (
	"context"
	"net"
)

// SimulatedPort is a cluster port on a simulated network. A node that listens on one reaches its peers over the same
// network, and opens no socket.
type SimulatedPort struct {
	net.Listener
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// DialFrom opens a TCP connection for the node that listens on port, which may be nil. The dialer is used unless
// the port is simulated.
func DialFrom(ctx context.Context, port net.Listener, dialer *net.Dialer, address string) (net.Conn, error) {
	if simulated, ok := port.(SimulatedPort); ok {
		return simulated.Dial(ctx, "tcp", address)
	}
	return dialer.DialContext(ctx, "tcp", address)
}
