package consensus

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/history"
	"github.com/lpmos/lpmos/consensus/roster"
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
	byID       sync.Map // of peer
	polled     sync.Map // ids with a poll in flight, which alone writes their peer
	moved      sync.Map // of sighted: where a peer says it is
	duplicates sync.Map // of sighted: where a copy of a peer was started
}

type peer struct {
	status  peerStatus // its last answer
	at      time.Time  // of that answer
	address string     // where it answered
	err     error      // of the last poll
	up      bool
	since   time.Time     // when up last changed
	trip    time.Duration // smoothed round trip time
	offset  time.Duration // its clock minus ours
}

// peerStatus is what a node reports about itself.
type peerStatus struct {
	ID        string           `json:"id"`
	Time      time.Time        `json:"time"`
	Term      uint64           `json:"term"`
	Applied   uint64           `json:"applied"`
	LastLog   uint64           `json:"last_log"`
	Filling   bool             `json:"filling,omitempty"`
	Problem   string           `json:"problem,omitempty"`
	Described roster.Described `json:"described,omitzero"`

	Level      int               `json:"level"` // see fleet.Level
	Checkpoint checkpoint        `json:"checkpoint,omitzero"`
	Lineage    history.Lineage   `json:"lineage"`
	Reaches    map[string]string `json:"reaches,omitempty"` // addresses of peers, by id
	// The answer to a hello.
	YouWere  history.Mark `json:"you_were,omitzero"`
	YouRunAt string       `json:"you_run_at,omitempty"`
}

func (p *peers) get(id string) peer {
	if known, ok := p.byID.Load(id); ok {
		return known.(peer)
	}
	return peer{since: time.Now()}
}

func (n *Node) ownStatus() peerStatus {
	st := peerStatus{ID: n.dir.id, Time: n.cfg.Now(), Term: n.raft.CurrentTerm(), Applied: n.appliedIndex(), LastLog: n.raft.LastIndex(), Filling: !n.mayVote()}
	st.Level, st.Checkpoint, st.Lineage, st.Reaches = fleet.Level, n.lastCheckpoint(), n.claim().Lineage, map[string]string{}
	for id, p := range n.peers.byID.Range {
		if p := p.(peer); p.err == nil {
			st.Reaches[id.(string)] = p.address
		}
	}
	if n.outdated.Load() {
		st.Problem = "its data directory was put back from an older copy, so it cannot vote until it has caught up"
	}
	if err := n.health.state(); err != nil {
		st.Problem = err.Error()
	}
	if n.cfg.Describe != nil {
		st.Described = n.cfg.Describe()
	}
	return st
}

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
	n.compareCheckpoints()
	n.regainVote()
	n.becomeReady()
	n.rememberMembers(n.servers())
}

func (n *Node) poll(id, address string) {
	p, began := n.peers.get(id), time.Now()
	status, err := n.greet(id, address)
	if now := time.Now(); err == nil {
		trip := now.Sub(began)
		if !p.up {
			p.up, p.since, p.trip = true, now, trip
			n.log.Info("a node is reachable", "node", n.nameOf(id), "address", address)
		}
		p.status, p.address, p.at, p.offset = status, address, now, status.Time.Sub(n.cfg.Now().Add(-trip/2))
		p.trip += (trip - p.trip) / 8 // as in RFC 6298
	} else if p.up && now.Sub(p.at) > unreachableAfter {
		p.up, p.since, p.trip = false, now, 0
		n.log.Warn("a node is unreachable", "node", n.nameOf(id), "address", address, "error", err)
	}
	p.err = err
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
		n.past.mu.Lock()
		n.past.Own.Synced = n.raft.CommitIndex()
		n.past.mu.Unlock()
		n.joining.Store(false)
	}
	n.copied.Store(false)
	n.setReady(true)
}

// servers are the members in Raft's newest configuration, with their current addresses.
func (n *Node) servers() []raft.Server {
	all := slices.Clone(n.raft.GetConfiguration().Configuration().Servers) // it does not wait
	for i, s := range all {
		if string(s.ID) == n.dir.id && n.cfg.Network != nil {
			all[i].Address = raft.ServerAddress(n.cfg.Network.Address())
		} else if moved := recent(&n.peers.moved, string(s.ID), movedFor); moved != "" {
			all[i].Address = raft.ServerAddress(moved)
		}
	}
	return all
}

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

// mayTalk reports whether a node is a member. A node that joins knows no members yet and talks to anyone
// with a certificate of the cluster. One that was away while its leader joined takes a peer's word for it.
func (n *Node) mayTalk(id string) bool {
	servers := n.servers()
	leader, _, _ := n.leader.now()
	return len(servers) == 0 || slices.ContainsFunc(servers, func(s raft.Server) bool {
		p := n.peers.get(string(s.ID))
		return string(s.ID) == id || (leader == "" || string(leader) == id) && p.err == nil && p.status.Reaches[id] != ""
	})
}

// recordOf is what the state says about a node, which is nothing until it has come up once.
func (n *Node) recordOf(id string) *fleet.Node {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return cmp.Or(n.state.Node(id), &fleet.Node{})
}

func (n *Node) nameOf(id string) string { return cmp.Or(n.recordOf(id).Name, id) }
