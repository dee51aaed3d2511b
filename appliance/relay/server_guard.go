package relay

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	// catchUpTimeout is how long a call waits for entries that the caller has applied, such as a new BMC network.
	catchUpTimeout = 3 * time.Second
	wakePort       = 9

	// A discovery is kept for 30 idle minutes, and has at most this many probes.
	greetedLife = 2 * time.Hour
	maxGreeted  = 16 << 10
)

// admit returns nil if this node's own state allows a call. Its errors hold no address.
func (s *server) admit(ctx context.Context, name string, req request) error {
	switch name {
	case "dial":
		if s.checkDial(req) == nil {
			return nil
		}
		s.catchUp(ctx, req.Index)
		return s.checkDial(req)
	case "greet":
		if err := checkDestination(req); err != nil {
			return err
		}
		return s.pace.Wait(ctx)
	case "lookup", "leases", "reach":
		s.catchUp(ctx, req.Index)
		return nil
	}
	return errUnknownCall
}

func (s *server) catchUp(ctx context.Context, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	for s.router.index() < index {
		if plain.Sleep(ctx, 20*time.Millisecond) != nil {
			return
		}
	}
}

// checkDestination keeps other nodes away from this host's loopback and link-local services, such as cloud metadata.
func checkDestination(req request) error {
	addr := req.To.Addr()
	switch {
	case req.Network != "tcp" && req.Network != "udp":
		return errors.New("only TCP and UDP can be relayed")
	case !addr.IsGlobalUnicast() || addr.Is4In6() || addr.Zone() != "" || req.To.Port() == 0:
		return errors.New("the destination must be a unicast address on another host")
	}
	return nil
}

func (s *server) checkDial(req request) error {
	if err := checkDestination(req); err != nil {
		return err
	}
	var network *fleet.BMCNetwork
	var self *fleet.Node
	s.router.state.View(func(st *fleet.State) {
		network = st.BMCNetworkOf(req.To.Addr())
		self = st.Node(s.router.state.ID())
	})
	switch req.Purpose {
	case ForBMC:
		if network == nil {
			return errors.New("the address is not in a configured BMC network")
		}
	case ForWake:
		if req.Network != "udp" || req.To.Port() != wakePort || !isOwnBroadcast(self, req.To.Addr()) {
			return errors.New("Wake-on-LAN packets can be sent only to networks that the node serves")
		}
	case ForDiscovery:
		if !s.greeted.has(req.To) {
			return errors.New("the host did not respond to a recent scan from that node")
		}
	default:
		return errors.New("unknown connection type")
	}
	return nil
}

func isOwnBroadcast(self *fleet.Node, addr netip.Addr) bool {
	return self != nil && slices.ContainsFunc(parsePrefixes(self.Networks), func(network netip.Prefix) bool {
		return network.Addr().Is4() && broadcastOf(network) == addr
	})
}

// greetedHosts remembers where this node's probes have found BMCs. A discovery logs in there before the network
// becomes a BMC network.
type greetedHosts struct {
	mu sync.Mutex
	at map[netip.AddrPort]time.Time
}

func (g *greetedHosts) add(host netip.AddrPort) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.at) >= maxGreeted {
		maps.DeleteFunc(g.at, func(_ netip.AddrPort, at time.Time) bool { return time.Since(at) >= greetedLife })
	}
	if g.at == nil || len(g.at) >= maxGreeted {
		g.at = map[netip.AddrPort]time.Time{}
	}
	g.at[host] = time.Now()
}

func (g *greetedHosts) has(host netip.AddrPort) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	at, found := g.at[host]
	return found && time.Since(at) < greetedLife
}
