package appliance

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/appliance/bootevents"
	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/netreport"
	"github.com/lpmos/lpmos/appliance/power/console"
	"github.com/lpmos/lpmos/appliance/presence"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/appliance/webhook"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/netboot"
)

// peerService answers other nodes. They connect as soon as the log is open, which is before the
// rest of the node can be opened.
type peerService struct {
	node     atomic.Pointer[node] // nil while it starts
	problems atomic.Pointer[[]roster.NodeProblem]
}

// ServeHTTP serves boot events, consoles, recordings and image chunks. A starting node answers 503, because
// 404 would mean that it lacks the chunk.
func (p *peerService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch n := p.node.Load(); {
	case n == nil:
		http.Error(w, "this node is starting", http.StatusServiceUnavailable)
	case r.Method == http.MethodGet && r.URL.Path == bootevents.Path:
		n.events.ServeHTTP(w, r)
	case r.Method == http.MethodGet && r.URL.Path == cluster.ListeningPath:
		n.sharing.ServeHTTP(w, r)
	case r.Method == http.MethodPost && r.URL.Path == console.Path:
		n.consoles.ServeHTTP(w, r)
	case r.Method == http.MethodPost && r.URL.Path == recordingPath:
		n.recorder.ServeHTTP(w, r)
	case r.Method == http.MethodGet && r.URL.Path == netreport.Path:
		n.networkReports().ServeHTTP(w, r)
	case r.Method == http.MethodPost && r.URL.Path == presence.WitnessPath:
		n.witness.ServeHTTP(w, r)
	case r.Method == http.MethodPost && r.URL.Path == webhook.Path:
		n.hooks.ServeHTTP(w, r)
	case strings.HasPrefix(r.URL.Path, relay.Prefix):
		n.relay.ServeHTTP(w, r)
	default:
		n.store.PeerHandler().ServeHTTP(w, r)
	}
}

// shareProblems collects this node's problems in the background, so that a service that hangs cannot delay the
// response to a peer's poll.
func (p *peerService) shareProblems(ctx context.Context, collect func() []roster.NodeProblem) {
	for plain.Sleep(ctx, 2*time.Second) == nil {
		p.problems.Store(new(collect()))
	}
}

// describe reports this node's problems, images and free space, and whether it serves a network.
func (p *peerService) describe() (d roster.Described) {
	n := p.node.Load()
	if n == nil {
		return d
	}
	d.NoNetwork = !n.cfg.ServesNetwork()
	if n.emergency != nil { // a node that is put together for a test may have only an image store
		d.InEmergency = n.emergency.Unreported()
	}
	if problems := p.problems.Load(); problems != nil {
		d.Problems = *problems
	}
	d.TLSCertExpires = n.tlsCert.expiry()
	d.Images = map[string]roster.Hold{}
	for digest, h := range n.store.Holdings() {
		d.Images[digest] = roster.Hold(h)
	}
	if free, err := n.store.FreeBytes(); err == nil {
		d.FreeBytes = free
	}
	return d
}

// news changes with every boot event of this node.
func (p *peerService) news() int64 {
	if n := p.node.Load(); n != nil {
		return n.events.Version()
	}
	return 0
}

// contacts reports which agents have contacted this node.
func (p *peerService) contacts(since time.Time) map[string]time.Time {
	if n := p.node.Load(); n != nil {
		return n.agents.Contacts(since)
	}
	return nil
}

// contacted notes that an agent has contacted a peer.
func (p *peerService) contacted(machineID string, at time.Time) {
	if n := p.node.Load(); n != nil {
		n.agents.Touched(machineID, at)
	}
}

// watchedNetworks are those on which this node is the first of the nodes that answer.
func (n *node) watchedNetworks() (watched []presence.Network) {
	for _, network := range n.networks.served() {
		if self, alive := n.peers.Answering(network.Prefix, network.Mode); len(alive) > 0 && alive[0] == self {
			watched = append(watched, presence.Network{Prefix: network.Prefix, Pinged: !network.SeenClient, NoProbe: network.NoProbe})
		}
	}
	for _, network := range n.networks6() { // as in proxy mode, no node leases addresses there
		if self, alive := n.peers.Answering(network.Prefix, netboot.ModeProxy); len(alive) > 0 && alive[0] == self {
			watched = append(watched, network)
		}
	}
	return watched
}

func (n *node) servedNetworks() (served []presence.Network) {
	for _, network := range n.networks.served() {
		served = append(served, presence.Network{Prefix: network.Prefix, Pinged: !network.SeenClient, NoProbe: network.NoProbe})
	}
	return append(served, n.networks6()...)
}

// networks6 are the configured IPv6 networks. Even the attached ones are probed by echo.
func (n *node) networks6() (all []presence.Network) {
	for _, in := range n.networks.interfaces() {
		for _, prefix := range in.IPv6 {
			all = append(all, presence.Network{Prefix: prefix, Pinged: true, NoProbe: in.NoProbe})
		}
	}
	return all
}
