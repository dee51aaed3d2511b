package appliance

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/host/datadir"
	"github.com/lpmos/lpmos/appliance/host/memory"
	"github.com/lpmos/lpmos/appliance/hostnet"
	"github.com/lpmos/lpmos/netboot"
)

// host is what a node uses of its computer, apart from the disk: thisHost, privateHost or a Simulation.
type host interface {
	now() time.Time       // may be wrong, and may be set
	monotonic() time.Time // only for measuring

	// listen opens a TCP port. key is its name in the configuration.
	listen(key, address string) (net.Listener, error)
	listenDashboard(address string) (net.Listener, error)
	listenLocal(dataDir string) (net.Listener, error)
	dial(ctx context.Context, network, address string) (net.Conn, error)

	subnets() func() []netip.Prefix // nil stands for the kernel's
	nic(name string) (netboot.NIC, error)
	hasAddress(netip.Addr) bool
	// recall returns the interfaces and addresses that the node has used before.
	recall(config.Config, *slog.Logger) hostnet.Used
	// runNetboot serves the interfaces until ctx ends.
	runNetboot(context.Context, *netboot.Server) error
	limitMemory()
}

func (n *node) host() host {
	if n.process != nil && n.process.Simulation != nil {
		return n.process.Simulation
	}
	if n.process.private() != nil {
		return privateHost{}
	}
	return thisHost{}
}

type thisHost struct{}

func (thisHost) now() time.Time       { return time.Now() }
func (thisHost) monotonic() time.Time { return time.Now() }

func (thisHost) listen(key, address string) (net.Listener, error) { return listen(key, address) }
func (thisHost) listenDashboard(address string) (net.Listener, error) {
	return listenDashboard(address)
}
func (thisHost) listenLocal(dataDir string) (net.Listener, error) { return listenLocal(dataDir) }

func (thisHost) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, address)
}

func (thisHost) subnets() func() []netip.Prefix { return nil }

func (thisHost) nic(name string) (netboot.NIC, error) { return netboot.ReadNIC(name) }
func (thisHost) hasAddress(addr netip.Addr) bool      { return hostnet.HasAddress(addr) }

func (thisHost) recall(cfg config.Config, log *slog.Logger) hostnet.Used {
	return hostnet.Recall(cfg, datadir.Raft(cfg.DataDir), log)
}

func (thisHost) runNetboot(ctx context.Context, s *netboot.Server) error { return s.Run(ctx) }

func (thisHost) limitMemory() { memory.Limit() }
