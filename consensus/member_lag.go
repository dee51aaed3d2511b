package consensus

import "time"

// lagAfter is how long a node may lack a committed entry before it counts as lagging. A number of entries would not
// do: one may take half a minute, and a thousand no time at all.
const lagAfter = 5 * time.Second

// lag follows whether one node keeps up with the log.
type lag struct {
	owed    uint64    // the newest index that was known at owedAt
	owedAt  time.Time // zero before the first look
	lagging bool
	since   time.Time // when lagging last changed
}

// after returns the lag once a node has reported its applied index at some time, while newest is known here.
func (l lag) after(applied uint64, reported time.Time, newest uint64, now time.Time) lag {
	overdue := !l.owedAt.IsZero() && reported.Sub(l.owedAt) > lagAfter
	lagging := l.lagging || overdue
	if applied >= l.owed {
		// A node that was late with the old entries has caught up only if it has the new ones too.
		lagging = overdue && applied < newest
		l.owed = newest
		l.owedAt = now
	}
	if lagging != l.lagging {
		l.lagging = lagging
		l.since = now
	}
	return l
}

func (p *peers) lagOf(id string) lag {
	known, _ := p.lags.Load(id)
	l, _ := known.(lag)
	return l
}

// newestIndex is the highest index that this node or a reachable member has applied.
func (n *Node) newestIndex() uint64 {
	newest := n.appliedIndex()
	for _, s := range n.others(n.servers()) {
		if p := n.peers.get(string(s.ID)); p.up {
			newest = max(newest, p.status.Applied)
		}
	}
	return newest
}

// watchLag updates the lag of all members, this node among them. Unreachable ones are included, so that a node
// that returns from an outage is known to lag from its first answer on.
func (n *Node) watchLag() {
	if !n.leader.lost().IsZero() {
		n.peers.lags.Clear() // nobody can catch up without a leader
		return
	}
	now := time.Now()
	newest := n.newestIndex()
	for _, s := range n.servers() {
		id := string(s.ID)
		p := n.peers.get(id)
		if id == n.dir.id {
			p.at = now
			p.status.Applied = n.appliedIndex()
		}
		before := n.peers.lagOf(id)
		l := before.after(p.status.Applied, p.at, newest, now)
		n.peers.lags.Store(id, l)
		switch {
		case l.lagging == before.lagging:
		case id != n.dir.id && !n.Leads(): // only the two ends of the link log it
		case l.lagging:
			n.log.Warn("a node is lagging; if it does not catch up, check its WAN link and its disk",
				"node", n.nameOf(id), "entries_behind", newest-min(newest, p.status.Applied))
		default:
			n.log.Info("a node has caught up", "node", n.nameOf(id))
		}
	}
}

// stillLags asks a lagging node again, so that a command is not refused over old news.
func (n *Node) stillLags(id string) bool {
	if !n.peers.lagOf(id).lagging {
		return false
	}
	newest := n.appliedIndex()
	status, err := n.greet(id, n.addressOf(id))
	return err != nil || status.Applied < newest
}

// HasCaughtUp is false until a node that has joined, or has lost its log, has received the whole log once. Until
// then its state may be the cluster's of long ago.
func (n *Node) HasCaughtUp() bool { return !n.joining.Load() }
