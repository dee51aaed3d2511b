// Package relay chooses the node that contacts a rack's machines and BMCs, and forwards connections through that node.
//
// The leader decides and records every power step, but it may have no route to another site's BMCs, or it may have
// other devices at the same addresses. Topology.Choose names the nodes to use, as a pure function. A Path dials
// through them over the cluster's port. Each node relays only to destinations that its own state allows.
package relay

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
)

// State is this node's copy of the fleet.
type State interface {
	ID() string
	View(func(*fleet.State))
}

// Cluster is what a Router needs of the consensus node.
type Cluster interface {
	State
	Status() roster.Status
	Call(nodeID string) (*http.Client, string, error)
	Propose(ctx context.Context, body fleet.Body) (any, error)
}

// Config is what a Router needs from its node. Only Cluster is required.
type Config struct {
	Cluster Cluster
	// Dial, Lookup and Subnets are this node's own access to the network. They default to the host's.
	Dial    func(ctx context.Context, network, address string) (net.Conn, error)
	Lookup  func(ctx context.Context, network, host string) ([]netip.Addr, error)
	Subnets func() []netip.Prefix
	// LinkIsDown reports whether this node's link toward an address has no carrier.
	LinkIsDown func(netip.Addr) bool
	// Leased lists the addresses that this node has leased to clients which may be BMCs.
	Leased func() []netip.Addr
	// LeaseHolder returns the MAC to which this node has leased an address, or "".
	LeaseHolder func(netip.Addr) string
	// BootURL returns the base URL of the boot port that a BMC reaches best, or "".
	BootURL func(bmc netip.Addr) string
}

// Router is one node's end of the relay, as client and as server.
type Router struct {
	cfg       Config
	state     State
	localOnly bool
	snapshots snapshots
	server    *server // nil if localOnly

	failedAt sync.Map // node ID → when a call to it last failed
	relayed  sync.Map // ipmiSession → true
}

// New returns a Router. It relays for other nodes through ServeHTTP, and has to be Run.
func New(cfg Config) *Router {
	r := &Router{cfg: withDefaults(cfg), state: cfg.Cluster}
	r.server = newServer(r)
	return r
}

// Direct returns a Router that dials everything from this host.
func Direct(state State) *Router {
	return &Router{cfg: withDefaults(Config{}), state: state, localOnly: true}
}

// Local returns a Router that dials everything from this node, whatever site a machine is at.
func (r *Router) Local() *Router {
	return &Router{cfg: r.cfg, state: r.state, localOnly: true}
}

func withDefaults(cfg Config) Config {
	if cfg.Dial == nil {
		cfg.Dial = new(net.Dialer).DialContext
	}
	if cfg.Lookup == nil {
		cfg.Lookup = net.DefaultResolver.LookupNetIP
	}
	if cfg.Subnets == nil {
		cfg.Subnets = hostSubnets
	}
	if cfg.LinkIsDown == nil {
		cfg.LinkIsDown = func(netip.Addr) bool { return false }
	}
	return cfg
}

// Run keeps this node's subnets in the log until ctx ends, and then closes all connections that it relays.
func (r *Router) Run(ctx context.Context) error {
	defer r.server.close()
	r.reportSubnets(ctx)
	return nil
}

// LookupHere resolves a host name with this node's resolver.
func (r *Router) LookupHere(ctx context.Context, network, host string) ([]netip.Addr, error) {
	return r.cfg.Lookup(ctx, network, host)
}

// isKnownDown spares each machine of a disconnected site a timeout of its own. The roster alone would not do, since
// it lags behind a node that has just come back.
func (r *Router) isKnownDown(n *Node) bool {
	const retryAfter = 3 * time.Second
	at, failed := r.failedAt.Load(n.ID)
	return !n.Reachable && failed && time.Since(at.(time.Time)) < retryAfter
}

func (r *Router) index() (index uint64) {
	r.state.View(func(s *fleet.State) { index = s.Index() })
	return index
}
