package consensus

import (
	"cmp"
	"errors"
	"fmt"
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
	for _, s := range n.servers() {
		st.Members = append(st.Members, n.member(s, st))
	}
	slices.SortFunc(st.Members, func(a, b roster.Member) int { return strings.Compare(a.Name+a.ID, b.Name+b.ID) })
	st.Removed = n.removed()
	st.Problem = cmp.Or(n.problem(st), n.clockProblem())
	return st
}

func (n *Node) member(s raft.Server, st roster.Status) roster.Member {
	id := string(s.ID)
	record, p := n.recordOf(id), n.peers.get(id)
	if id == n.dir.id {
		p = peer{status: n.ownStatus(), at: n.cfg.Now(), up: true}
	}
	if at := recent(&n.peers.duplicates, id, duplicateFor); at != "" {
		p.status.Problem = "a copy of its data directory was started at " + at + " and told to stop; empty that copy"
	} else if errors.Is(p.err, peernet.ErrOtherCluster) {
		p.status.Problem = "a node of another cluster has its address; if its disk was replaced, run lpmos node remove " + cmp.Or(record.Name, id) + " and lpmos node token"
	}
	return roster.Member{
		ID: id, Address: string(s.Address), Voter: s.Suffrage == raft.Voter, Leader: id == st.Leader,
		Name: cmp.Or(record.Name, id), Region: record.RegionID, Version: record.Version, Dashboard: record.Address,
		Reachable: p.up, SeenAt: p.at, RoundTrip: p.trip.Seconds() * 1000, ClockOff: p.offset.Seconds(),
		Applied: p.status.Applied, Lag: st.Applied - min(st.Applied, p.status.Applied),
		Problem: p.status.Problem, Described: p.status.Described,
	}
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

// wayOut says what to do about a node that has no leader.
func (n *Node) wayOut() string {
	var down []string
	usable := 0
	for _, s := range n.servers() {
		switch p := n.peers.get(string(s.ID)); {
		case s.Suffrage != raft.Voter:
		case string(s.ID) != n.dir.id && !p.up:
			down = append(down, n.nameOf(string(s.ID)))
		case string(s.ID) == n.dir.id && n.mayVote(), p.up && !p.status.Filling:
			usable++
		}
	}
	switch slices.Sort(down); {
	case n.removed():
		return "This node was removed from the cluster. To bring it back, stop it, empty its data directory, run lpmos node token on another node, and run the command that it prints here."
	case usable > n.voters()/2, n.voters() == 0:
		return ""
	case len(down) == 0:
		return "Too many nodes run on old copies of their data. Stop all nodes and run lpmos recover on the one with the newest data."
	}
	moved := ""
	if self, ok := n.server(n.dir.id); ok && !slices.Contains(n.raft.GetConfiguration().Configuration().Servers, self) {
		moved = " This node has a new address; if the others have too, run lpmos node introduce ADDRESS here, with the new address of one of them."
	}
	return fmt.Sprintf("Only %d of %d voters can vote. Start %s.%s If that is impossible, see lpmos recover --help.", usable, n.voters(), strings.Join(down, " or "), moved)
}

// problem says what this node cannot do now, and what to do about it.
func (n *Node) problem(st roster.Status) string {
	lost, disk := n.leader.lost(), n.health.state()
	switch {
	case st.Removed:
		return n.wayOut()
	case st.Role == "stopped":
		return "This node has stopped. Known machines still boot, but nothing can be changed here."
	case disk != nil && lost.IsZero():
		return "This node cannot write its log (" + disk.Error() + "). The other nodes are not affected."
	case disk != nil:
		return "Nothing can be written: " + disk.Error() + "."
	case n.outdated.Load():
		return "The data directory of this node was put back from an older copy. It catches up as soon as the other nodes have a leader. " + n.wayOut()
	case lost.IsZero() || time.Since(lost) < leaderlessLimit:
		return ""
	case n.wayOut() == "":
		return fmt.Sprintf("The nodes have had no leader for %s; they are electing one.", time.Since(lost).Round(time.Second))
	case n.copied.Load():
		return "The data directory of this node is a copy and may be out of date, so it cannot vote yet. " + n.wayOut()
	}
	return "This node has no majority. Known machines still boot and running installs continue, but nothing can be approved or erased. " + n.wayOut()
}
