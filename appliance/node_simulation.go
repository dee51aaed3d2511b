package appliance

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/hostnet"
	"github.com/lpmos/lpmos/consensus/peernet"
	"github.com/lpmos/lpmos/netboot"
)

// Simulation takes the place of a node's clocks and sockets, so that a test can run several sites in one process.
// All fields are required. Image downloads, webhooks and sign-in providers are not simulated.
type Simulation struct {
	// Now is the wall clock, which may be wrong and may be set. Monotonic is never set.
	Now, Monotonic func() time.Time
	// Listen opens a port for "tcp", and the node's socket for "unix".
	Listen func(network, address string) (net.Listener, error)
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
	// Subnets are the host's own addresses.
	Subnets []netip.Prefix
	// Wire is the network of the node's only interface. Attached is called once DHCP is served there.
	Wire     netboot.Wire
	Attached func(*netboot.Port)
}

func (s *Simulation) now() time.Time       { return s.Now() }
func (s *Simulation) monotonic() time.Time { return s.Monotonic() }

func (s *Simulation) listen(_, address string) (net.Listener, error) {
	l, err := s.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	return peernet.SimulatedPort{Listener: l, Dial: s.Dial}, nil
}

func (s *Simulation) listenDashboard(address string) (net.Listener, error) {
	return s.Listen("tcp", address)
}
func (s *Simulation) listenLocal(dataDir string) (net.Listener, error) {
	return s.Listen("unix", dataDir)
}

func (s *Simulation) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return s.Dial(ctx, network, address)
}

func (s *Simulation) subnets() func() []netip.Prefix {
	return func() []netip.Prefix { return s.Subnets }
}

func (s *Simulation) nic(string) (netboot.NIC, error) {
	return netboot.NIC{Index: 1, MAC: s.Wire.MAC, Addresses: []netip.Prefix{s.Wire.Addr}, Up: true, Carrier: true}, nil
}

func (*Simulation) hasAddress(netip.Addr) bool { return true }

func (*Simulation) recall(cfg config.Config, _ *slog.Logger) hostnet.Used {
	used, _ := hostnet.Load(cfg.DataDir) // it is empty then, which does no harm where no interface is ever absent
	return used
}

func (s *Simulation) runNetboot(ctx context.Context, server *netboot.Server) error {
	return server.RunOn(ctx, s.Wire, s.Attached)
}

// limitMemory does nothing, because the process is not this node's alone.
func (*Simulation) limitMemory() {}
