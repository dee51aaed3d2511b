package cluster

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
	"github.com/lpmos/lpmos/netboot"
)

// ListeningPath is where a peer asks on which networks this node listens for hellos.
const ListeningPath = "/x/listening"

const (
	// separateAfter is how long two nodes must both have listened without hearing each other. Each asks six times.
	separateAfter = 4 * time.Second
	// movedAfter replaces separateAfter for nodes that once shared the network. A broken switch is more likely than a
	// move, so a node assumes a move only if it has received no hello from the other node since it started.
	movedAfter       = 10 * time.Minute
	recheckEvery     = 30 * time.Second // for peers that gave no verdict, and so that an idle cluster stays quiet
	recheckSoonFor   = time.Minute      // after either node's start
	listeningTimeout = 3 * time.Second
	maxListeningSize = 1 << 20
)

// listening is one row of the response at ListeningPath.
type listening struct {
	Subnet  netip.Prefix `json:"subnet"`
	Seconds float64      `json:"seconds"`
}

// SharingWatcher records in the log which nodes with overlapping subnets share a network. One hello proves that they
// do. Silence proves the opposite only if the other node was listening, so it is asked over the cluster's port.
type SharingWatcher struct {
	cluster   *consensus.Node
	listening func() []netboot.Listening
	log       *slog.Logger
	asked     map[string]peerAsked // by node id
}

type peerAsked struct {
	started     time.Time // the peer's Node.SeenAt, which changes when it starts
	first, last time.Time
}

// NewSharingWatcher returns a watcher for the networks that boot serves.
func NewSharingWatcher(cluster *consensus.Node, boot *netboot.Server, log *slog.Logger) *SharingWatcher {
	return &SharingWatcher{cluster: cluster, listening: boot.Listening, log: log, asked: map[string]peerAsked{}}
}

// ServeHTTP answers ListeningPath.
func (w *SharingWatcher) ServeHTTP(rw http.ResponseWriter, _ *http.Request) {
	rows := []listening{}
	for _, l := range w.listening() {
		if !l.Relayed {
			rows = append(rows, listening{Subnet: l.Subnet, Seconds: l.For.Seconds()})
		}
	}
	_ = json.NewEncoder(rw).Encode(rows) // the peer asks again
}

// Run watches until ctx ends.
func (w *SharingWatcher) Run(ctx context.Context) error {
	look := time.NewTicker(statusEvery)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-look.C:
			w.check(ctx)
		}
	}
}

func (w *SharingWatcher) check(ctx context.Context) {
	var self *fleet.Node
	var others []*fleet.Node
	w.cluster.View(func(st *fleet.State) {
		self = st.Node(w.cluster.ID())
		others = st.Nodes()
	})
	if self == nil {
		return
	}
	for id := range w.asked {
		if !slices.ContainsFunc(others, func(o *fleet.Node) bool { return o.ID == id }) {
			delete(w.asked, id)
		}
	}
	own := w.listening()
	for _, other := range others {
		if other.ID != self.ID {
			w.compare(ctx, self, other, own)
		}
	}
}

// compare records what is new about the overlapping subnets of this node and another.
func (w *SharingWatcher) compare(ctx context.Context, self, other *fleet.Node, own []netboot.Listening) {
	var theirs []listening
	asked := false
	for _, l := range own {
		if l.Relayed {
			continue // hellos do not cross relays, and there may be thousands of such networks
		}
		for _, text := range other.Networks {
			subnet, _ := netip.ParsePrefix(text) // an invalid one overlaps nothing
			if !subnet.Overlaps(l.Subnet) || !slices.Contains(self.Networks, l.Subnet.String()) {
				continue
			}
			note := fleet.NoteSharing{NodeID: self.ID, Subnet: l.Subnet.String(), OtherID: other.ID, OtherSubnet: text}
			recorded := recordedSharing(self, note)
			if neighbor, heard := findNeighbor(l, other.ID, subnet); heard {
				if neighbor.Present && recorded != fleet.SharingSame {
					note.Sharing = fleet.SharingSame
					w.record(ctx, note)
				}
				continue
			}
			wait := separateAfter
			if recorded == fleet.SharingSame {
				wait = movedAfter
			}
			if recorded == fleet.SharingSeparate || l.For < wait || talkOver(l.Subnet, self, other) {
				continue
			}
			if !asked {
				theirs = w.ask(ctx, other)
				asked = true
			}
			hasListened := func(t listening) bool { return t.Subnet == subnet && t.Seconds >= wait.Seconds() }
			if slices.ContainsFunc(theirs, hasListened) && w.stillUnheard(l.Subnet, other.ID, subnet) {
				note.Sharing = fleet.SharingSeparate
				w.record(ctx, note)
			}
		}
	}
}

func recordedSharing(self *fleet.Node, pair fleet.NoteSharing) fleet.Sharing {
	for _, n := range self.Neighbors {
		if n.Subnet == pair.Subnet && n.OtherID == pair.OtherID && n.OtherSubnet == pair.OtherSubnet {
			return n.Sharing
		}
	}
	return fleet.SharingUnknown
}

func findNeighbor(l netboot.Listening, id string, subnet netip.Prefix) (netboot.Neighbor, bool) {
	for _, n := range l.Neighbors {
		if n.NodeID == id && n.Subnet == subnet {
			return n, true
		}
	}
	return netboot.Neighbor{}, false
}

// stillUnheard looks again, because the peer's response may have taken seconds.
func (w *SharingWatcher) stillUnheard(own netip.Prefix, id string, subnet netip.Prefix) bool {
	return !slices.ContainsFunc(w.listening(), func(l netboot.Listening) bool {
		_, heard := findNeighbor(l, id, subnet)
		return l.Subnet == own && heard
	})
}

// talkOver reports whether the nodes' cluster addresses are both in the subnet. They then reach each other over it,
// even if a switch filters their hellos.
func talkOver(subnet netip.Prefix, a, b *fleet.Node) bool {
	addrA, _ := netip.ParseAddrPort(a.ClusterAddress) // a host name is in no subnet
	addrB, _ := netip.ParseAddrPort(b.ClusterAddress)
	return subnet.Contains(addrA.Addr()) && subnet.Contains(addrB.Addr())
}

// ask returns where a peer listens, or nil if it is too early to ask again or the peer does not answer.
func (w *SharingWatcher) ask(ctx context.Context, other *fleet.Node) (rows []listening) {
	isUp := func(m roster.Member) bool { return m.ID == other.ID && m.Reachable }
	if !slices.ContainsFunc(w.cluster.Status().Members, isUp) {
		delete(w.asked, other.ID)
		return nil
	}
	asked, known := w.asked[other.ID]
	if !known || !asked.started.Equal(other.SeenAt) {
		asked = peerAsked{started: other.SeenAt, first: time.Now()}
	}
	if time.Since(asked.first) > recheckSoonFor && time.Since(asked.last) < recheckEvery {
		return nil
	}
	asked.last = time.Now()
	w.asked[other.ID] = asked

	ctx, cancel := context.WithTimeout(ctx, listeningTimeout)
	defer cancel()
	client, base, err := w.cluster.Call(other.ID)
	if err != nil {
		return nil
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+ListeningPath, nil)
	if err != nil {
		return nil
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK || json.NewDecoder(io.LimitReader(resp.Body, maxListeningSize)).Decode(&rows) != nil {
		return nil
	}
	return rows
}

// record proposes a note. If that fails, the next check comes to the same result.
func (w *SharingWatcher) record(ctx context.Context, note fleet.NoteSharing) {
	if !w.cluster.Status().Quorum {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, yieldTime)
	defer cancel()
	if _, err := w.cluster.Propose(ctx, note); err != nil {
		w.log.Debug("failed to record whether two nodes share a network; will retry", "subnet", note.Subnet, "node", note.OtherID, "err", err)
		return
	}
	w.log.Info("checked whether another node with this subnet is on the same network", "subnet", note.Subnet, "node", note.OtherID, "network", note.Sharing)
}
