package consensus

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/peernet"
	"github.com/lpmos/lpmos/consensus/roster"
)

// Status is how the cluster looks from here.
func (n *Node) Status() roster.Status {
	id, _, _ := n.leader.now()
	st := roster.Status{Node: n.dir.id, Role: strings.ToLower(n.raft.State().String()), Leader: string(id), Term: n.raft.CurrentTerm(),
		Committed: n.raft.CommitIndex(), HeardAt: n.cfg.Now(), Quorum: id != ""}
	switch {
	case n.raft.State() == raft.Shutdown:
		st.Role, st.Quorum = "stopped", false
	case id == "" && n.joining.Load():
		st.Role = "starting"
	case n.raft.State() == raft.Leader:
		st.Leader, st.Quorum = n.dir.id, true // it may not have been noticed yet
	default:
		st.HeardAt = n.raft.LastContact()
	}
	n.View(func(s *fleet.State) { st.Applied = s.Index() })
	newest := max(st.Applied, n.newestIndex())
	for _, s := range n.servers() {
		st.Members = append(st.Members, n.member(s, st, newest))
	}
	slices.SortFunc(st.Members, func(a, b roster.Member) int { return strings.Compare(a.Name+a.ID, b.Name+b.ID) })
	st.Removed = n.removed()
	if st.Quorum {
		_, st.Split = n.knownSplit()
	}
	st.Problem = cmp.Or(n.problem(st), n.upgradeProblem(), n.clockProblem())
	return st
}

func (n *Node) member(s raft.Server, st roster.Status, newest uint64) roster.Member {
	id := string(s.ID)
	record, p := n.recordOf(id), n.peers.get(id)
	if id == n.dir.id {
		p = peer{status: n.ownStatus(), at: n.cfg.Now(), up: true}
	}
	cause := ""
	if at := recent(&n.peers.duplicates, id, duplicateFor); at != "" {
		cause = "duplicate"
		p.status.Problem = "a duplicate node was started from a copy of its data directory at " + at + " and was shut down; delete that copy"
	} else if errors.Is(p.err, peernet.ErrOtherCluster) {
		cause = "other cluster"
		p.status.Problem = "a node from another cluster is using its address; if its disk was replaced, run lpmos node remove " + cmp.Or(record.Name, id) + " and lpmos node token"
	}
	m := roster.Member{
		ID: id, Address: string(s.Address), Voter: s.Suffrage == raft.Voter, Leader: id == st.Leader,
		Name: cmp.Or(record.Name, id), Region: record.RegionID, Version: record.Version, Dashboard: record.Address,
		Reachable: p.up, SeenAt: p.at, RoundTrip: p.trip.Seconds() * 1000, ClockOff: p.offset.Seconds(),
		Applied: p.status.Applied, Lag: newest - min(newest, p.status.Applied),
		Problem: p.status.Problem, Cause: cause, Described: p.status.Described, Promoted: record.Promoted,
	}
	orElse := func(cause, problem string) {
		if m.Problem == "" {
			m.Cause, m.Problem = cause, problem
		}
	}
	switch {
	case !st.Quorum || !p.up:
	case p.status.Leaderless:
		m.NoLeader = true
		orElse("no leader", "it is not receiving heartbeats from the leader, "+n.nameOf(st.Leader)+
			"; check the WAN link and the firewall between the two nodes")
	case n.peers.lagOf(id).lagging:
		m.Lagging = true
		orElse("lagging", "it is lagging; if it does not catch up, check its WAN link and its disk")
	}
	return m
}

// isLeaderless reports whether this node has had no leader for longer than an election takes.
func (n *Node) isLeaderless() bool {
	lost := n.leader.lost()
	return !lost.IsZero() && time.Since(lost) >= max(4*n.cfg.Heartbeat, leaderlessLimit)
}

// removed reports whether this node is out of the cluster, by its own log or by the word of a member.
func (n *Node) removed() bool {
	gone := func(s raft.Server) bool { return statusOf(n.peers.get(string(s.ID)).err) == http.StatusGone }
	return !n.leader.lost().IsZero() && (slices.ContainsFunc(n.servers(), gone) || !n.joining.Load() && !n.mayTalk(n.dir.id))
}

// NotMember reports whether Introduce failed because the other node does not count this one as a member.
func NotMember(err error) bool {
	return statusOf(err) == http.StatusGone || statusOf(err) == http.StatusForbidden
}
