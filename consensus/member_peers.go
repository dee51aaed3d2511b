package consensus

import (
	"cmp"
	"context"
	"errors"
	"reflect"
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
	// After quietAfter without a change on either side, a peer is asked only every quietPollEvery. That has to
	// stay below unreachableAfter, and below the time after which TCP sends keepalives.
	quietAfter     = 2 * time.Second
	quietPollEvery = 3 * pollEvery
	// absenceLogEvery is how often the leader logs that a node is still unreachable.
	absenceLogEvery = 24 * time.Hour
	// unreachableAfter is how long a peer may fail to answer before it counts as unreachable.
	unreachableAfter = 3 * time.Second
)

// peers is what this node knows about the other members.
type peers struct {
	byID       sync.Map // of peer
	polled     sync.Map // ids with a poll in flight, which alone writes their peer
	moved      sync.Map // of sighted: where a peer says it is
	duplicates sync.Map // of sighted: where a copy of a peer was started
	hellos     sync.Map // of hello: the last one of each peer, which its pulses stand for
	lags       sync.Map // of lag, this node's too; written by watchLag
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

	asked   time.Time // when the last poll began
	changed time.Time // when a poll last found something new
	missed  time.Time // by Config.Now: when its absence began, or was last logged
}

// timeout is how long a poll may take. A peer that has just answered gets longer, so that one slow answer on a
// busy link does not make it unreachable.
func (p peer) timeout() time.Duration {
	if p.up && p.err == nil {
		return unreachableAfter
	}
	return pollTimeout
}

// canWait reports whether a poll can be left out, because neither side has had news for a while.
func (p peer) canWait(own hello) bool {
	if p.err != nil || time.Since(p.changed) < quietAfter || !reflect.DeepEqual(p.status.answers, own) {
		return false
	}
	return time.Since(p.asked) < quietPollEvery-pollEvery/2
}

// peerStatus is what a node reports about itself. A field that changes while the cluster is idle belongs into the
// pulse (member_pulse.go), or the whole status travels with every poll.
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

	Leader     string       `json:"leader,omitempty"`
	Leaderless bool         `json:"leaderless,omitempty"` // for longer than an election takes
	Split      otherCluster `json:"split,omitzero"`
	News       int64        `json:"news,omitempty"` // see Config.News

	// The answer to a hello.
	YouWere  history.Mark `json:"you_were,omitzero"`
	YouRunAt string       `json:"you_run_at,omitempty"`
	Digests  string       `json:"digests,omitempty"` // of the hello and of this status, for the next pulse
	answers  hello        // set by the node that asked
}

// differs reports whether a peer has anything new to say.
func (st peerStatus) differs(last peerStatus) bool {
	return st.Digests != last.Digests || st.Applied != last.Applied || st.LastLog != last.LastLog || st.News != last.News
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
	leader, _, _ := n.leader.now()
	st.Leader = string(leader)
	st.Leaderless = n.isLeaderless()
	st.Split = n.splits.first()
	if n.cfg.News != nil {
		st.News = n.cfg.News()
	}
	if n.outdated.Load() {
		st.Problem = "its data directory was restored from an older copy, so it cannot vote until it has caught up"
	}
	if err := n.health.state(); err != nil {
		st.Problem = err.Error()
	}
	if n.cfg.Describe != nil {
		st.Described = n.cfg.Describe()
	}
	st.Described.UncleanStart = n.past.startedAt(n.cfg.Now())
	return st
}

// pollPeers asks each other member for its status, without waiting for slow ones.
func (n *Node) pollPeers() {
	for id := range n.peers.byID.Range {
		if _, member := n.server(id.(string)); !member {
			n.peers.byID.Delete(id)
			n.peers.hellos.Delete(id)
			n.peers.lags.Delete(id)
		}
	}
	own, hasLeader := n.hello(), n.leader.lost().IsZero()
	for _, s := range n.others(n.servers()) {
		if hasLeader && n.peers.get(string(s.ID)).canWait(own) {
			continue
		}
		if _, busy := n.peers.polled.LoadOrStore(s.ID, true); !busy {
			n.wg.Go(func() {
				defer n.peers.polled.Delete(s.ID)
				n.poll(string(s.ID), string(s.Address))
			})
		}
	}
	n.compareCheckpoints()
	n.watchLag()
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
		if status.differs(p.status) {
			p.changed = now
		}
		p.missed = time.Time{}
		p.status, p.address, p.at, p.offset = status, address, now, status.Time.Sub(n.cfg.Now().Add(-trip/2))
		p.trip += (trip - p.trip) / 8 // as in RFC 6298
	} else if p.up && now.Sub(p.at) > unreachableAfter {
		p.up, p.since, p.trip = false, now, 0
		n.log.Warn("a node is unreachable", "node", n.nameOf(id), "address", address, "error", cmp.Or(errors.Unwrap(err), err)) // without the URL
	}
	if !p.up {
		p.missed = n.logAbsence(id, p.missed)
	}
	p.asked = began
	p.err = err
	n.peers.byID.Store(id, p)
}

// logAbsence reminds of a node that stays away, and returns when it last did. Only a person removes a node,
// because nothing tells a dead one from one whose site is disconnected.
func (n *Node) logAbsence(id string, last time.Time) time.Time {
	now := n.cfg.Now()
	switch {
	case last.IsZero():
		return now
	case now.Sub(last) < absenceLogEvery || !n.Leads():
		return last
	}
	name := n.nameOf(id)
	n.log.Error("ALARM: a node has been unreachable for more than a day; if it is permanently lost, run lpmos node remove "+name, "node", name)
	return now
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
	if n.joining.Load() && len(n.others(servers)) == len(servers) {
		return true // its log ends before its own admission, so the members in it may all be gone
	}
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
