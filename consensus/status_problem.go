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
	case disk != nil && lost.IsZero():
		return "This node cannot write its log (" + disk.Error() + "). The other nodes are not affected."
	case disk != nil:
		return "Nothing can be written: " + disk.Error() + "."
	case n.outdated.Load():
		return "The data directory of this node was put back from an older copy. It catches up as soon as the other nodes have a leader. " + n.wayOut()
	case lost.IsZero():
		return n.problemWithQuorum(st.Leader)
	case time.Since(lost) < leaderlessLimit:
		return ""
	case n.wayOut() == "":
		return fmt.Sprintf("The nodes have had no leader for %s; they are electing one. %s", time.Since(lost).Round(time.Second), electionAdvice)
	case n.copied.Load():
		return "The data directory of this node is a copy and may be out of date, so it cannot vote yet. " + n.wayOut()
	}
	return "This site is disconnected (no quorum). " + n.wayOut()
}

const electionAdvice = "If this lasts, check the WAN links and firewalls between the voters, or raise election_timeout."

func (n *Node) problemWithQuorum(leader string) string {
	if other, split := n.knownSplit(); split {
		return n.describeSplit(other)
	}
	if p := n.peers.get(leader); !p.up && p.err != nil && time.Since(p.since) > unreachableAfter {
		return n.cannotReachLeader(leader) + " Until then, nothing can be changed here."
	}
	if n.peers.lagOf(n.dir.id).lagging {
		return "This node is lagging: it shows an older state than the leader, and changes made here wait until it " +
			"has caught up. If it does not, check its WAN link and its disk."
	}
	return ""
}

// wayOut says why a node has no leader, and what to do about it. It is empty during an election.
func (n *Node) wayOut() string {
	if n.removed() {
		return "This node was removed from the cluster. To bring it back, stop it, empty its data directory, run lpmos node token on another node, and run the command that it prints here."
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
		return "Too many nodes run on old copies of their data. Stop all nodes and run lpmos recover on the one with the newest data."
	}
	those := "those nodes are"
	if len(down) == 1 {
		those = down[0] + " is"
	}
	advice := fmt.Sprintf("This node cannot reach %s, so only %d of %d voters can vote. Check the WAN link first, then that %s running.",
		strings.Join(down, " or "), usable, n.voters(), those)
	if self, ok := n.server(n.dir.id); ok && !slices.Contains(n.raft.GetConfiguration().Configuration().Servers, self) {
		advice += " This node has a new address; if the others have too, run lpmos node introduce ADDRESS here, with the new address of one of them."
	}
	return fmt.Sprintf("%s %s Only if %s lost for good, see lpmos recover --help.", advice, roster.StillWorks, those)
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
			return fmt.Sprintf("%s leads the cluster, but cannot connect to this node at %s. Check the WAN link, and that "+
				"the firewall lets other nodes reach that address.", n.nameOf(id), n.cfg.Network.Address())
		}
	}
	return ""
}

func (n *Node) cannotReachLeader(id string) string {
	return fmt.Sprintf("%s leads the cluster, but this node cannot connect to it at %s. Check the WAN link and the firewall "+
		"between the two; every node has to reach every other.", n.nameOf(id), n.addressOf(id))
}
