package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/history"
)

// hello goes with every GET /status. A node speaks Raft with a peer only after that peer has
// answered one, so a node that is outdated or a duplicate finds out before it can do harm.
type hello struct {
	history.Claim
	Address string `json:"address"`
}

// sighted is an address at which a peer was seen.
type sighted struct {
	address string
	at      time.Time
}

const (
	// movedFor is how long an announced address overrides Raft's configuration. Every hello renews it.
	movedFor = 10 * time.Second
	// duplicateFor is how long a duplicate is reported after its last attempt to start.
	duplicateFor = 10 * time.Minute
)

func recent(m *sync.Map, id string, within time.Duration) string {
	if s, ok := m.Load(id); ok && time.Since(s.(sighted).at) < within {
		return s.(sighted).address
	}
	return ""
}

func (n *Node) addressOf(id string) string {
	s, _ := n.server(id)
	return cmp.Or(string(s.Address), recent(&n.peers.moved, id, movedFor))
}

func (n *Node) hello() hello { return hello{n.claim(), n.cfg.Network.Address()} }

func (n *Node) answerStatus(w http.ResponseWriter, r *http.Request) {
	var h hello
	if r.ContentLength != 0 && !decode(w, r, &h) {
		return
	}
	reply(w, n.hear(r.Context(), peerOf(r), h))
}

// hear takes a peer's hello, and returns the answer.
func (n *Node) hear(ctx context.Context, id string, h hello) peerStatus {
	status := n.ownStatus()
	s, member := n.server(id)
	if !member || h.Address == "" || id == n.dir.id {
		return status
	}
	if known := string(s.Address); h.Address != known && n.runsAt(ctx, id, known, h.Lineage) {
		status.YouRunAt = known
		n.peers.duplicates.Store(id, sighted{h.Address, time.Now()})
		n.log.Error("ALARM: two nodes are running from copies of the same data directory", "node", n.nameOf(id), "address", known, "copy", h.Address)
		return status
	}
	were, current := n.past.note(id, h.Claim)
	if current { // an old copy must not displace the original
		n.peers.moved.Store(id, sighted{h.Address, time.Now()})
		n.peers.hellos.Store(id, h)
		status.Digests = digestOf(h.lasting()) + "/" + digestOf(status.with(pulse{}))
	}
	status.YouWere = were
	return status
}

// runsAt reports whether another process with this id answers at the address.
func (n *Node) runsAt(ctx context.Context, id, address string, caller history.Lineage) bool {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout/2)
	defer cancel()
	var there peerStatus
	return n.ask(ctx, http.MethodGet, address, "/status", nil, &there) == nil && there.ID == id && !there.Lineage.SameRun(caller)
}

// Introduce tells the member at an address where this node is, and learns from it where the
// others are. Nodes do that by themselves, unless all the addresses that they know have changed.
func (n *Node) Introduce(address string) error {
	_, err := n.greet("", address)
	return err
}

// greet sends a hello to an address, where the node with the given id, or any, has to answer.
func (n *Node) greet(id, address string) (status peerStatus, err error) {
	ctx, cancel := context.WithTimeout(n.ctx, n.peers.get(id).timeout())
	defer cancel()
	asked := n.clocks.monotonic()
	status, err = n.exchange(ctx, id, address)
	switch {
	case err != nil:
		return status, err
	case !n.mayTalk(status.ID): // one that was given up in a recovery still counts us in
		return status, fmt.Errorf("the node at %s is not a member of the cluster", address)
	case status.YouRunAt != "":
		n.fail(fmt.Errorf("%w: node %s is already running at %s. To add a node, empty this data directory and run lpmos node token on another node",
			ErrDuplicate, n.nameOf(n.dir.id), status.YouRunAt))
		return status, ErrDuplicate
	case id != "" && status.ID != id:
		return status, fmt.Errorf("a different node (%s) responded at this address", n.nameOf(status.ID))
	}
	if status.ID != n.dir.id {
		n.clocks.note(status.ID, status.Time, asked)
	}
	// Judged here and now, because hellos may overtake each other.
	if _, ok := status.YouWere.Advance(n.claim()); !ok && !n.outdated.Swap(true) {
		n.log.Error("ALARM: the data directory was restored from an older copy; this node will not vote until it has caught up", "noticed_by", n.nameOf(status.ID))
	}
	for other, at := range status.Reaches {
		if other != n.dir.id && !n.peers.get(other).up && recent(&n.peers.moved, other, unreachableAfter) == "" {
			n.peers.moved.Store(other, sighted{at, time.Now()})
		}
	}
	return status, nil
}

// recordMoves makes the leader put the addresses at which members answer into Raft's configuration.
func (n *Node) recordMoves() (err error) {
	put := func(s raft.Server, address string) error { // a voter stays one
		return n.await(n.raft.AddNonvoter(s.ID, raft.ServerAddress(address), 0, memberTime))
	}
	for _, s := range n.servers() {
		address, recorded := string(s.Address), n.raft.GetConfiguration().Configuration().Servers
		if p := n.peers.get(string(s.ID)); slices.Contains(recorded, s) || string(s.ID) != n.dir.id && (!p.up || p.address != address) {
			continue
		}
		// Raft refuses two members at one address, as when nodes swap theirs.
		if i := slices.IndexFunc(recorded, func(o raft.Server) bool { return o.Address == s.Address }); i >= 0 {
			err = errors.Join(err, put(recorded[i], string(recorded[i].ID)))
		}
		n.log.Info("node address changed", "node", n.nameOf(string(s.ID)), "address", address)
		err = errors.Join(err, put(s, address))
	}
	return err
}
