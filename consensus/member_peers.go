package consensus

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/fleet"
)

const (
	// pollEvery is how often each peer is asked for its status, and pollTimeout how long it may take.
	pollEvery   = 500 * time.Millisecond
	pollTimeout = 2 * time.Second
	// unreachableAfter is how long a peer may fail to answer before it counts as unreachable.
	unreachableAfter = 3 * time.Second
)

// peers is what this node knows about the other members.
type peers struct {
	byID   sync.Map // of peer
	polled sync.Map // ids with a poll in flight, which alone writes their peer
}

type peer struct {
	status peerStatus // its last answer
	at     time.Time  // of that answer
	up     bool
	since  time.Time     // when up last changed
	trip   time.Duration // smoothed round trip time
	offset time.Duration // its clock minus ours
}

// peerStatus is what a node reports about itself.
type peerStatus struct {
	ID        string    `json:"id"`
	Time      time.Time `json:"time"`
	Term      uint64    `json:"term"`
	Applied   uint64    `json:"applied"`
	LastLog   uint64    `json:"last_log"`
	Filling   bool      `json:"filling,omitempty"`
	Problem   string    `json:"problem,omitempty"`
	Described Described `json:"described,omitzero"`
}

func (p *peers) get(id string) peer {
	if known, ok := p.byID.Load(id); ok {
		return known.(peer)
	}
	return peer{since: time.Now()}
}

func (n *Node) ownStatus() peerStatus {
	st := peerStatus{ID: n.dir.id, Time: n.cfg.Now(), Term: n.raft.CurrentTerm(), Applied: n.appliedIndex(), LastLog: n.raft.LastIndex(), Filling: n.joining.Load()}
	if err := n.health.state(); err != nil {
		st.Problem = err.Error()
	}
	if n.cfg.Describe != nil {
		st.Described = n.cfg.Describe()
	}
	return st
}

func (n *Node) answerStatus(w http.ResponseWriter, _ *http.Request) { reply(w, n.ownStatus()) }

// pollPeers asks each other member for its status, without waiting for slow ones.
func (n *Node) pollPeers() {
	for id := range n.peers.byID.Range {
		if _, member := n.server(id.(string)); !member {
			n.peers.byID.Delete(id)
		}
	}
	for _, s := range n.others(n.servers()) {
		if _, busy := n.peers.polled.LoadOrStore(s.ID, true); !busy {
			n.wg.Go(func() {
				defer n.peers.polled.Delete(s.ID)
				n.poll(string(s.ID), string(s.Address))
			})
		}
	}
	n.becomeReady()
	n.rememberMembers(n.servers())
}

func (n *Node) poll(id, address string) {
	ctx, cancel := context.WithTimeout(n.ctx, pollTimeout)
	defer cancel()
	var status peerStatus
	p, began := n.peers.get(id), time.Now()
	err := n.ask(ctx, http.MethodGet, address, "/status", nil, &status)
	if err == nil && status.ID != id {
		err = fmt.Errorf("node %s answers at its address", status.ID)
	}
	if now := time.Now(); err == nil {
		trip := now.Sub(began)
		if !p.up {
			p.up, p.since, p.trip = true, now, trip
			n.log.Info("a node is reachable", "node", n.nameOf(id), "address", address)
		}
		p.status, p.at, p.offset = status, now, status.Time.Sub(n.cfg.Now().Add(-trip/2))
		p.trip += (trip - p.trip) / 8 // as in RFC 6298
	} else if p.up && now.Sub(p.at) > unreachableAfter {
		p.up, p.since, p.trip = false, now, 0
		n.log.Warn("a node is unreachable", "node", n.nameOf(id), "address", address, "error", err)
	}
	n.peers.byID.Store(id, p)
}

// becomeReady makes a follower ready once it has every committed entry.
func (n *Node) becomeReady() {
	if id, _, _ := n.leader.now(); id == "" || string(id) == n.dir.id || isClosed(n.whenReady()) {
		return
	}
	ctx, cancel := context.WithTimeout(n.ctx, pollTimeout)
	defer cancel()
	if n.Verify(ctx) != nil {
		return
	}
	if n.joining.Load() {
		if err := n.dir.remove(joiningFile); err != nil {
			n.log.Warn("could not record that this node has caught up", "error", err)
			return
		}
		n.joining.Store(false)
	}
	n.setReady(true)
}

// servers are the members in Raft's newest configuration, which it returns without waiting.
func (n *Node) servers() []raft.Server { return n.raft.GetConfiguration().Configuration().Servers }

// others are the servers without this node.
func (n *Node) others(servers []raft.Server) []raft.Server {
	return slices.DeleteFunc(slices.Clone(servers), func(s raft.Server) bool { return string(s.ID) == n.dir.id })
}

func (n *Node) server(id string) (raft.Server, bool) {
	for _, s := range n.servers() {
		if string(s.ID) == id {
			return s, true
		}
	}
	return raft.Server{}, false
}

// mayTalk reports whether a node is a member. A node that joins knows no members
// yet and talks with whoever has a certificate of the cluster.
func (n *Node) mayTalk(id string) bool {
	servers := n.servers()
	return len(servers) == 0 || slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == id })
}

// recordOf is what the state says about a node, which is nothing until it has come up once.
func (n *Node) recordOf(id string) *fleet.Node {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return cmp.Or(n.state.Node(id), &fleet.Node{})
}

func (n *Node) nameOf(id string) string { return cmp.Or(n.recordOf(id).Name, id) }
