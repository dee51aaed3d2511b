package consensus

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// reconcileMembers makes the leader carry out the next step that the rules of member_voters.go ask for.
func (n *Node) reconcileMembers() {
	if !n.Leads() {
		return
	}
	n.changing <- struct{}{}
	defer func() { <-n.changing }()
	if err := n.recordMoves(); err != nil {
		n.log.Warn("could not record the new address of a node", "error", err)
	}
	s, ok := nextStep(time.Now(), n.voterStates(), n.cfg.SettleAfter)
	if !ok {
		return
	}
	name := n.nameOf(s.id)
	if err := n.carryOut(s); err != nil {
		n.log.Warn("failed to adjust cluster membership", slog.String("step", string(s.kind)), slog.String("node", name), slog.Any("error", err))
		return
	}
	n.log.Info("adjusted cluster membership", slog.String("step", string(s.kind)), slog.String("node", name), slog.String("because", s.why))
	if s.kind != yield {
		n.auditVote(s.id, s.kind == promote)
	}
}

// auditVote records a change of voters that nobody has asked for. The change stands even if that fails.
func (n *Node) auditVote(id string, votes bool) {
	if n.level() < fleet.OldestLevel {
		return // record does not check this, and a node that has yet to be upgraded would stop at the command
	}
	ctx, cancel := context.WithTimeout(context.Background(), memberTime)
	defer cancel()
	if err := n.record(ctx, fleet.NoteVote{NodeID: id, Votes: votes}); err != nil {
		n.log.Warn("could not audit a change of voters", slog.String("node", n.nameOf(id)), slog.Any("error", err))
	}
}

func (n *Node) carryOut(s step) error {
	at, ok := n.server(s.id)
	if !ok {
		return nil
	}
	switch s.kind {
	case promote:
		return n.await(n.raft.AddVoter(at.ID, at.Address, 0, memberTime))
	case demote:
		return n.await(n.raft.DemoteVoter(at.ID, 0, memberTime))
	}
	n.stayFor(6 * n.cfg.SettleAfter) // an attempt pauses writes, so one that fails is not repeated at once
	return n.handOver(s.id)
}

// stayFor keeps this leader from handing over to a promoted node for a while, at most until its term ends.
func (n *Node) stayFor(d time.Duration) { n.staysUntil.Store(new(time.Now().Add(d))) }

// preferredVoter is a promoted voter that could take over from this leader, or "".
func (n *Node) preferredVoter() string {
	for _, x := range n.voterStates() {
		if x.voter && x.up && x.preferred {
			return x.id
		}
	}
	return ""
}

// voterStates are the members as the rules see them.
func (n *Node) voterStates() []voterState {
	goal := n.raft.LastIndex()
	var out []voterState
	for _, s := range n.servers() {
		x := voterState{id: string(s.ID), voter: s.Suffrage == raft.Voter}
		record, p := n.recordOf(x.id), n.peers.get(x.id)
		x.region, x.standsBy = record.RegionID, record.StandsBy
		x.promoted = record.Promoted
		if x.id == n.dir.id {
			x.leader, x.up = true, true
			x.stays = time.Now().Before(*n.staysUntil.Load())
		} else {
			// A node that reaches fewer members than this one would leave some without a leader.
			healthy := p.err == nil && p.status.Problem == ""
			x.preferred = x.promoted && healthy && len(p.status.Reaches) >= len(n.ownStatus().Reaches)
			x.up, x.since, x.filling, x.behind = p.up, p.since, p.status.Filling, goal-min(goal, p.status.LastLog)
			if l := n.peers.lagOf(x.id); p.up {
				x.up = !l.lagging
				if l.since.After(x.since) {
					x.since = l.since
				}
			}
		}
		out = append(out, x)
	}
	return out
}

// makeRoom demotes another voter if there is now one too many. Otherwise reconcileMembers might demote
// the node that a person has just promoted.
func (n *Node) makeRoom(id string) error {
	var voters []voterState
	willing := 0
	for _, x := range n.voterStates() {
		if !x.standsBy {
			willing++
		}
		if x.voter {
			voters = append(voters, x)
		}
	}
	if len(voters) <= votersFor(willing) {
		return nil
	}
	in := byRegion(voters)
	others := slices.DeleteFunc(slices.Clone(voters), func(x voterState) bool { return x.id == id })
	least, ok := leastNeeded(others, in)
	if !ok { // only this node is left; it is demoted once the other leads
		return n.handOver(id)
	}
	if !enough(voters, least.id) {
		return nil // it stays until somebody else is back
	}
	if err := n.await(n.raft.DemoteVoter(raft.ServerID(least.id), 0, memberTime)); err != nil {
		return fmt.Errorf("make room for one more voter: %w", err)
	}
	n.log.Info("cluster membership changed", slog.String("change", opDemote), slog.String("node", n.nameOf(least.id)), slog.String("because", "another node was promoted"))
	n.auditVote(least.id, false)
	return nil
}
