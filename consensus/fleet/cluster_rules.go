package fleet

import (
	"cmp"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

func (b PutCluster) apply(s *State, c Command) (any, error) {
	cl := b.Cluster
	switch {
	case cl.ID == "":
		return nil, invalid("id", "a cluster ID is required")
	case s.cluster != nil && s.cluster.ID == cl.ID:
		return s.cluster, nil
	case s.cluster != nil:
		return nil, refuse(Conflict, "this is cluster %s, not %s; remove the data directory to create a new cluster", s.cluster.ID, cl.ID)
	}
	cl.Epoch, cl.CreatedAt = max(cl.Epoch, 1), c.At // an epoch that is missing somewhere reads as 0 and is never valid
	s.putCluster(&cl)
	return &cl, nil
}

func (s *State) putCluster(cl *Cluster) {
	s.cluster = cl
	s.events = append(s.events, Event{Type: EventCluster, ID: cl.ID, Cluster: cl})
}

func (b RaiseEpoch) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	if s.cluster == nil {
		return nil, refuse(Conflict, "this cluster is not initialized yet; start the node with lpmos up")
	}
	cl := *s.cluster
	cl.Epoch++
	s.putCluster(&cl)
	voided := 0
	for _, old := range s.CurrentTasks() {
		if old.IsErasing() {
			s.markRestored(old, c.At)
		}
		if !s.endsWithEpoch(old) {
			continue
		}
		t := old.clone()
		s.reopen(t)
		t.log(c.At, plain.Cut("the approval was cancelled because the cluster started a new epoch: "+b.Reason))
		s.putTask(t, EventStatus)
		voided++
	}
	for _, m := range s.Machines() {
		if m.NextBoot != nil {
			s.dropBoot(m, c, b.By, audit.Fact{Kind: "boot.voided_by_epoch", Args: audit.Args{"profile": m.NextBoot.Profile}})
			voided++
		}
	}
	s.endPoolApprovals()
	s.forgetSamples()
	s.suspendExpiries(c)
	s.completeCreations()
	s.dropPowerRequests(c)
	s.dropBMCAccounts(c)
	s.expireTickets()
	s.prolongLeases(c.At)
	s.changePeople(c).EndCredentials()
	s.record(c, audit.Record{By: b.By}, audit.Fact{Kind: "cluster.epoch_started", Args: audit.Args{"epoch": cl.Epoch, "reason": b.Reason, "cancelled": voided}})
	if b.NewIdentity {
		s.forgetCluster()
	}
	return &cl, nil
}

// endsWithEpoch reports whether the task holds a consent, which may have been used since the backup.
func (s *State) endsWithEpoch(t *Task) bool {
	if t.Status == wire.StatusApproved || t.FirstApproval != nil {
		return true
	}
	waiting := t.Open() && t.Status != wire.StatusInstalling
	return s.level >= LevelConsent && waiting && t.allowsAnything()
}

// forgetCluster leaves the state without an identity.
func (s *State) forgetCluster() {
	s.events = append(s.events, Event{Type: EventCluster, ID: s.cluster.ID})
	s.cluster = nil
	for _, t := range s.Tokens() {
		delete(s.tokens, t.ID)
		s.events = append(s.events, Event{Type: EventTokenDeleted, ID: t.ID})
	}
}

const newToken = "create a new token with lpmos node token"

func (b CreateToken) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	switch {
	case b.ID == "" || s.tokens[b.ID] != nil:
		return nil, invalid("id", "a unique join token ID is required")
	case b.SecretHash == "":
		return nil, invalid("secret_hash", "a join token secret is required")
	case !c.At.Before(b.ExpiresAt):
		return nil, invalid("expires_at", "a join token must expire in the future")
	}
	t := &Token{ID: b.ID, SecretHash: b.SecretHash, ExpiresAt: b.ExpiresAt.UTC(), By: b.By, CreatedAt: c.At}
	if !s.bindToCreator(t, c) {
		return nil, refuse(Precondition, "%s no longer has admin access, so no join token was created", b.By)
	}
	var old []*Token
	for _, t := range s.Tokens() {
		if gone := c.At.Add(-joinTokenRetention); t.ExpiresAt.Before(gone) || t.UsedBy != "" && t.UsedAt.Before(gone) {
			old = append(old, t)
		}
	}
	if len(s.tokens)-len(old) >= maxJoinTokens {
		return nil, refuse(Conflict, "the limit of %d join tokens has been reached; wait for some to expire", maxJoinTokens)
	}
	for _, t := range old {
		delete(s.tokens, t.ID)
		s.events = append(s.events, Event{Type: EventTokenDeleted, ID: t.ID})
	}
	s.putToken(t)
	s.record(c, audit.Record{By: b.By}, audit.Fact{Kind: "token.join_created", Args: audit.Args{"id": t.ID, "expires": t.ExpiresAt}})
	return t, nil
}

func (s *State) putToken(t *Token) {
	s.tokens[t.ID] = t
	s.events = append(s.events, Event{Type: EventToken, ID: t.ID, Token: t})
}

func (b RedeemToken) apply(s *State, c Command) (any, error) {
	if b.NodeID == "" {
		return nil, invalid("node_id", "a node ID is required to join")
	}
	old := s.tokens[b.ID]
	switch {
	case old == nil || old.SecretHash != b.SecretHash:
		return nil, refuse(Precondition, "unknown join token; %s", newToken)
	case old.UsedBy == b.NodeID:
		return old, nil // a retry after a lost response
	case old.UsedBy != "":
		return nil, refuse(Conflict, "this join token was already used by node %s; %s", s.nodeName(old.UsedBy), newToken)
	case !c.At.Before(old.ExpiresAt):
		return nil, refuse(Precondition, "this join token expired at %s; %s", old.ExpiresAt.Format(time.RFC3339), newToken)
	case s.level >= LevelHistory && IsFuture(old.CreatedAt, c.At):
		return nil, refuse(Precondition, "this join token was created before the cluster's clock went back; %s", newToken)
	}
	t := *old
	t.UsedBy, t.UsedAt = b.NodeID, c.At
	s.putToken(&t)
	s.record(c, audit.Record{Node: b.NodeID}, audit.Fact{Kind: "token.join_used", Args: audit.Args{"node": b.NodeID, "id": t.ID}})
	return &t, nil
}

// nodeName returns the node's name, or else its id.
func (s *State) nodeName(id string) string {
	if n := s.nodes[id]; n != nil && n.Name != "" {
		return n.Name
	}
	return id
}

func (b RemoveNode) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	n := s.nodes[b.ID]
	if n == nil {
		return nil, refuse(NotFound, "node %s not found", b.ID)
	}
	name := s.nodeName(n.ID)
	delete(s.nodes, n.ID)
	s.events = append(s.events, Event{Type: EventNodeDeleted, ID: n.ID, Name: n.Name})
	freed := c.At
	if b.Gone {
		freed = freed.Add(-cutOffGrace)
	}
	s.freePools(n.ID, freed)
	s.handOverMachines(n)
	s.keepSeparateNetworks(n)
	s.pruneNeighbors()
	s.record(c, audit.Record{By: b.By, Node: n.ID}, audit.Fact{Kind: "cluster.node_removed", Args: audit.Args{"node": name}})
	return nil, nil
}

func (b SeatNode) apply(s *State, c Command) (any, error) {
	b.By = c.by(b.By)
	old := s.nodes[b.ID]
	if old == nil {
		return nil, refuse(NotFound, "node %s not found", b.ID)
	}
	promoted := b.Promoted && !b.StandsBy && s.level >= LevelVerified
	if old.StandsBy == b.StandsBy && old.Promoted == promoted {
		return old, nil
	}
	n := *old
	n.StandsBy = b.StandsBy
	n.Promoted = promoted
	s.nodes[n.ID] = &n
	s.events = append(s.events, Event{Type: EventNode, ID: n.ID, Name: n.Name, Node: &n})
	seated := audit.Fact{Kind: "cluster.voter_made", Args: audit.Args{"node": s.nodeName(n.ID)}}
	if b.StandsBy {
		seated.Kind = "cluster.standby_made"
	} else if old.Promoted {
		seated.Kind = "cluster.promotion_cleared"
	}
	s.record(c, audit.Record{By: b.By, Node: n.ID}, seated)
	return &n, nil
}

func (b NoteVote) apply(s *State, c Command) (any, error) {
	if s.nodes[b.NodeID] == nil {
		return nil, refuse(NotFound, "node %s not found", b.NodeID)
	}
	fact := audit.Fact{Kind: "node.lost_vote", Args: audit.Args{"node": s.nodeName(b.NodeID)}}
	if b.Votes {
		fact.Kind = "node.gained_vote"
	}
	s.record(c, audit.Record{Node: b.NodeID}, fact)
	return nil, nil
}

func (b NoteLeader) apply(s *State, c Command) (any, error) {
	if b.NodeID == "" {
		return nil, invalid("node_id", "the leader's node ID is required")
	}
	if b.Term <= s.leader.Term {
		return nil, nil // this term or a later one is already recorded
	}
	leader := Leader(b)
	s.leader = leader
	name := cmp.Or(b.Name, s.nodeName(b.NodeID))
	s.events = append(s.events, Event{Type: EventLeader, ID: b.NodeID, Name: b.Name, Leader: &leader})
	s.record(c, audit.Record{Node: b.NodeID}, audit.Fact{Kind: "node.became_leader", Args: audit.Args{"node": name, "term": b.Term}})
	return nil, nil
}

func (b PutNode) apply(s *State, c Command) (any, error) {
	n := b.Node
	if n.ID == "" {
		return nil, invalid("id", "a node ID is required")
	}
	n.SeenAt = c.At
	if s.level < LevelDefaults || len(n.DHCPOptions) == 0 {
		n.DHCPOptions = nil
	}
	if s.level < LevelHistory || len(n.Networks6) == 0 {
		n.Networks6 = nil
	}
	old := s.nodes[n.ID]
	known := old != nil
	n.StandsBy = known && old.StandsBy
	n.Promoted = known && old.Promoted
	n.Neighbors = nil
	if known {
		n.Neighbors = old.Neighbors
	}
	n.Subnets = s.subnetsOf(n.ID)
	s.nodes[n.ID] = &n
	s.events = append(s.events, Event{Type: EventNode, ID: n.ID, Name: n.Name, Node: &n})
	s.followNode(&n, old)
	if !known {
		s.record(c, audit.Record{Node: n.ID}, audit.Fact{Kind: "node.joined", Args: audit.Args{"node": s.nodeName(n.ID)}})
	}
	if len(n.Neighbors) > 0 {
		s.pruneNeighbors()
	}
	return s.nodes[n.ID], nil
}
