package consensus

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/roster"
)

// problem says what this node cannot do now, and what to do about it.
func (n *Node) problem(st roster.Status) string {
	lost, disk := n.leader.lost(), n.health.state()
	switch {
	case st.Removed:
		return n.wayOut()
	case st.Role == "stopped":
		return "This node has stopped. Known machines still boot, but nothing can be changed here."
	case disk != nil && lost.IsZero() && st.Leader != n.dir.id:
		return "This node cannot write its Raft log (" + disk.Error() + "). The other nodes are not affected."
	case disk != nil:
		return "Changes cannot be saved: " + disk.Error() + "."
	case n.outdated.Load():
		return "This node's data directory was restored from an older copy. The node will catch up once the other nodes elect a leader. " + n.wayOut()
	case lost.IsZero():
		return n.problemWithQuorum(st.Leader)
	case time.Since(lost) < leaderlessLimit:
		return ""
	case n.wayOut() == "":
		return fmt.Sprintf("The cluster has had no leader for %s, and an election is in progress. %s", time.Since(lost).Round(time.Second), electionAdvice)
	case n.copied.Load():
		return "This node's data directory is a copy and may be out of date, so the node cannot vote yet. " + n.wayOut()
	}
	return "This site is disconnected (no quorum). " + n.wayOut()
}

const electionAdvice = "If this persists, check the WAN links and firewalls between the voters, or increase election_timeout."

func (n *Node) problemWithQuorum(leader string) string {
	if other, split := n.knownSplit(); split {
		return n.describeSplit(other)
	}
	if p := n.peers.get(leader); !p.up && p.err != nil && time.Since(p.since) > unreachableAfter {
		return n.cannotReachLeader(leader) + " This node cannot accept changes until the connection is restored."
	}
	if n.peers.lagOf(n.dir.id).lagging {
		return "This node is lagging behind the leader. It may show stale data, and changes made here are delayed until it " +
			"catches up. If this persists, check its WAN link and disk."
	}
	return ""
}

// wayOut says why a node has no leader, and what to do about it. It is empty during an election.
func (n *Node) wayOut() string {
	if n.removed() {
		return "This node was removed from the cluster. To rejoin, stop this node, empty its data directory, run lpmos node token on another node, then run the printed command on this node."
	}
	if fault := n.faultTowardsLeader(); fault != "" {
		return fault + " " + roster.StillWorks
	}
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
	slices.Sort(down)
	switch {
	case usable > n.voters()/2, n.voters() == 0:
		return ""
	case len(down) == 0:
		return "Too many nodes are running from outdated copies of their data. Stop all nodes and run lpmos recover on the node with the newest data."
	}
	those := "those nodes are"
	if len(down) == 1 {
		those = down[0] + " is"
	}
	advice := fmt.Sprintf("This node cannot reach %s, so only %d of %d voters are available. Check the WAN link first, then check that %s running.",
		strings.Join(down, " or "), usable, n.voters(), those)
	if self, ok := n.server(n.dir.id); ok && !slices.Contains(n.raft.GetConfiguration().Configuration().Servers, self) {
		advice += " This node's address changed. If the other nodes also moved, run lpmos node introduce ADDRESS here with the new address of any other node."
	}
	return fmt.Sprintf("%s %s As a last resort, if %s permanently lost, see lpmos recover --help.", advice, roster.StillWorks, those)
}

// faultTowardsLeader names the connection that fails if a reachable peer has a leader and this node has none.
func (n *Node) faultTowardsLeader() string {
	for _, s := range n.others(n.servers()) {
		witness := n.peers.get(string(s.ID))
		id := witness.status.Leader
		if witness.err != nil || id == "" || id == n.dir.id || n.addressOf(id) == "" {
			continue
		}
		leader := n.peers.get(id)
		switch {
		case leader.err != nil:
			return n.cannotReachLeader(id)
		case leader.status.Leader == id && leader.status.Reaches[n.dir.id] == "":
			return fmt.Sprintf("The leader, %s, cannot connect to this node at %s. Check the WAN link, and check that "+
				"the firewall lets other nodes reach that address.", n.nameOf(id), n.cfg.Network.Address())
		}
	}
	return ""
}

func (n *Node) cannotReachLeader(id string) string {
	return fmt.Sprintf("This node cannot connect to the leader, %s, at %s. Check the WAN link and the firewall "+
		"between the two nodes. All nodes must be able to reach each other.", n.nameOf(id), n.addressOf(id))
}
