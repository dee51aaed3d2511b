package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// memberTime bounds one change of the members.
const memberTime = 10 * time.Second

// change is a request to the leader to change the members.
type change struct {
	Op      string `json:"op"` // one of the op constants
	ID      string `json:"id"`
	Address string `json:"address,omitempty"`
	By      string `json:"by,omitempty"` // the person who wants it

	Origin fleet.Origin `json:"origin,omitzero"` // as that person's node knows it
}

const (
	opAdmit    = "admit"  // a new node, or one with a new address: a new one is a standby
	opRefill   = "refill" // a node that has lost its log: it may not vote until it has one again
	opRemove   = "remove"
	opPromote  = "promote"
	opDemote   = "demote"
	opTransfer = "transfer" // of leadership, to ID or to anybody
	opStay     = "stay"     // after a transfer: the new leader does not hand over to a promoted node
	opClear    = "clear"    // a promotion
)

// Admit adds a node as a standby, or records the new address of a member.
func (n *Node) Admit(ctx context.Context, id, address string) error {
	return n.change(ctx, change{Op: opAdmit, ID: id, Address: address})
}

// Remove removes a node from the cluster. Here and below, by names the person for the audit.
func (n *Node) Remove(ctx context.Context, id, by string) error {
	return n.change(ctx, change{Op: opRemove, ID: id, By: by})
}

// Promote makes a node a voter. The promotion is remembered, unless it only undoes a demotion.
func (n *Node) Promote(ctx context.Context, id, by string) error {
	return n.change(ctx, change{Op: opPromote, ID: id, By: by})
}

// ClearPromotion lets the cluster decide again whether a node votes.
func (n *Node) ClearPromotion(ctx context.Context, id, by string) error {
	return n.change(ctx, change{Op: opClear, ID: id, By: by})
}

// Demote makes a voter a standby, which has the whole state and serves clients but does not vote.
func (n *Node) Demote(ctx context.Context, id, by string) error {
	return n.change(ctx, change{Op: opDemote, ID: id, By: by})
}

// TransferLeadership makes another voter the leader: the named one, a promoted one, or the one with the longest
// log. It stays the leader until the next election or promotion.
func (n *Node) TransferLeadership(ctx context.Context, id, by string) error {
	err := n.change(ctx, change{Op: opTransfer, ID: id, By: by})
	if err != nil {
		return err
	}
	return n.change(ctx, change{Op: opStay, ID: id})
}

// change asks the leader, whoever that is, for as long as the context allows.
func (n *Node) change(ctx context.Context, c change) error {
	ctx, cancel := context.WithTimeout(ctx, 2*memberTime)
	defer cancel()
	c.Origin = fleet.OriginOf(ctx)
	_, member := n.server(c.ID)
	tries, reached := 0, false
	err := n.retry(ctx, func(leader raft.ServerID, address string) error {
		if tries++; string(leader) == n.dir.id {
			reached = true
			return n.changeHere(ctx, c)
		}
		err := n.ask(ctx, http.MethodPost, address, "/member", c, nil)
		reached = reached || !errors.As(err, new(dialError))
		switch statusOf(err) {
		case http.StatusUnprocessableEntity:
			return refused("%v", err)
		case http.StatusNotFound:
			return &fleet.Error{Code: fleet.NotFound, Message: err.Error()}
		}
		return err
	})
	if tries > 1 && member && c.Op == opRemove && fleet.ErrorCode(err) == fleet.NotFound {
		return nil // an earlier try removed it, and its answer was lost
	}
	if reached && errors.Is(err, ErrCutOff) {
		return uncertain(err)
	}
	return err
}

// answerMember takes a change from another node. A node that is not a member may only ask for its own
// refill.
func (n *Node) answerMember(w http.ResponseWriter, r *http.Request) {
	var c change
	if !decode(w, r, &c) {
		return
	}
	if peer := peerOf(r); !n.mayTalk(peer) && (c.ID != peer || c.Op != opRefill) {
		http.Error(w, "this node is not a member of the cluster", http.StatusForbidden)
		return
	}
	ctx, cancel := context.WithTimeout(fleet.WithOrigin(r.Context(), c.Origin), memberTime)
	defer cancel()
	switch err := n.changeHere(ctx, c); {
	case err == nil:
		reply(w, struct{}{})
	case fleet.ErrorCode(err) == fleet.NotFound:
		http.Error(w, err.Error(), http.StatusNotFound)
	case fleet.ErrorCode(err) != "":
		http.Error(w, err.Error(), http.StatusUnprocessableEntity)
	default:
		http.Error(w, err.Error(), http.StatusConflict)
	}
}

func refused(format string, args ...any) error {
	return &fleet.Error{Code: fleet.Conflict, Message: fmt.Sprintf(format, args...)}
}

// changeHere changes the members, on the leader.
func (n *Node) changeHere(ctx context.Context, c change) error {
	if !n.Leads() {
		return ErrNotReady
	}
	n.changing <- struct{}{}
	defer func() { <-n.changing }()
	s, known := n.server(c.ID)
	name := n.nameOf(c.ID)
	if !known && c.Op != opAdmit && c.ID != "" {
		return &fleet.Error{Code: fleet.NotFound, Message: fmt.Sprintf("node %s not found in this cluster; run lpmos node list to see all nodes", c.ID)}
	}
	voter := known && s.Suffrage == raft.Voter
	if voter && n.voters() == 1 && (c.Op == opRemove || c.Op == opDemote || c.Op == opRefill) {
		return refused("%s is the only voting node: promote another first (lpmos node promote NODE)", name)
	}
	var successor string
	if voter && (c.Op == opRemove || c.Op == opDemote) {
		reachable, dead := n.probeVotersExcept(s.ID)
		if len(reachable) <= len(dead) {
			return refused("cannot %s %s because the remaining voters would have no quorum: %s is unreachable; "+
				"bring it back first, or if it is permanently lost, run lpmos node remove %s",
				c.Op, name, strings.Join(dead, " is unreachable and "), dead[0])
		}
		if len(dead) > 0 {
			successor = reachable[0] // Raft might choose a dead one
		}
	}
	if c.ID == n.dir.id && (c.Op == opRemove || c.Op == opDemote || c.Op == opRefill) {
		// The next leader carries it out and answers.
		if err := n.handOver(successor); err != nil {
			return fmt.Errorf("transfer leadership before leaving: %w", err)
		}
		return ErrNotReady
	}
	var f raft.Future
	switch c.Op {
	case opAdmit:
		if known && string(s.Address) == c.Address {
			return nil
		}
		// The new member has to find this node, and may take an address that another has left.
		if err := n.recordMoves(); err != nil {
			return err
		}
		f = n.raft.AddNonvoter(raft.ServerID(c.ID), raft.ServerAddress(c.Address), 0, memberTime) // a voter stays one
	case opRefill:
		if voter {
			f = n.raft.DemoteVoter(s.ID, 0, memberTime)
		}
	case opRemove:
		// The record goes first. If the rest fails, the node is still a member, and a retry finds it.
		if err := n.record(ctx, fleet.RemoveNode{ID: c.ID, By: c.By}); err != nil {
			return err
		}
		f = n.raft.RemoveServer(s.ID, 0, memberTime)
	case opPromote:
		if voter {
			return n.recordPromotion(ctx, c)
		}
		if !n.peers.get(c.ID).up || !n.answersNow(s) {
			return refused("%s is unreachable; promoting it to voter would put quorum at risk", name)
		}
		if n.peers.get(c.ID).status.Filling {
			return fmt.Errorf("%w: %s cannot vote until it has caught up", ErrNotReady, name)
		}
		if n.stillLags(c.ID) {
			return refused("%s is lagging; promote it when lpmos node list shows that it has caught up", name)
		}
		f = n.raft.AddVoter(s.ID, s.Address, 0, memberTime)
	case opClear:
		if n.recordOf(c.ID).Promoted {
			return n.record(ctx, fleet.SeatNode{ID: c.ID, By: c.By})
		}
	case opStay:
		if c.ID == "" || c.ID == n.dir.id {
			n.stayFor(math.MaxInt64)
		}
	case opDemote:
		// Record the choice first, or reconcileMembers would promote the node again.
		if err := n.record(ctx, fleet.SeatNode{ID: c.ID, StandsBy: true, By: c.By}); err != nil {
			return err
		}
		if voter {
			f = n.raft.DemoteVoter(s.ID, 0, memberTime)
		}
	case opTransfer:
		switch {
		case c.ID == n.dir.id:
			return nil
		case c.ID != "" && !voter:
			return refused("%s is a standby and cannot become leader; promote it first", name)
		case n.voters() == 1:
			return refused("no other voter can become leader; promote a node first (lpmos node promote NODE)")
		case n.stillLags(c.ID): // Raft would take no command until it has caught up
			return refused("%s is lagging; it can become leader when lpmos node list shows that it has caught up", name)
		}
		if err := n.handOver(cmp.Or(c.ID, n.preferredVoter())); err != nil {
			return refused("could not transfer leadership: %v", err)
		}
		return nil
	default:
		return &fleet.Error{Code: fleet.Invalid, Message: fmt.Sprintf("unknown membership change %.20q", c.Op)}
	}
	if f != nil {
		if err := n.await(f); err != nil {
			return fmt.Errorf("%s %s: %w", c.Op, name, err)
		}
		n.log.Info("cluster membership changed", slog.String("change", c.Op), slog.String("node", name))
	}
	if c.Op == opPromote {
		if err := n.recordPromotion(ctx, c); err != nil {
			return err
		}
		return n.makeRoom(c.ID)
	}
	return nil
}

// answersNow asks a member, because the polls take seconds to notice that it has died.
func (n *Node) answersNow(s raft.Server) bool {
	if string(s.ID) == n.dir.id {
		return true
	}
	_, err := n.greet(string(s.ID), string(s.Address))
	return err == nil
}

// probeVotersExcept returns the IDs of the other voters that answer now, and the names of those that do not.
func (n *Node) probeVotersExcept(leaving raft.ServerID) (reachable, dead []string) {
	voters := slices.DeleteFunc(n.servers(), func(s raft.Server) bool { return s.ID == leaving || s.Suffrage != raft.Voter })
	answers := make([]bool, len(voters))
	var probes sync.WaitGroup
	for i, s := range voters {
		probes.Go(func() { answers[i] = n.answersNow(s) })
	}
	probes.Wait()
	for i, s := range voters {
		if answers[i] {
			reachable = append(reachable, string(s.ID))
		} else {
			dead = append(dead, n.nameOf(string(s.ID)))
		}
	}
	return reachable, dead
}

// recordPromotion clears a node's demotion, or else remembers its promotion, which overrides an earlier transfer.
func (n *Node) recordPromotion(ctx context.Context, c change) error {
	promoted := !n.recordOf(c.ID).StandsBy
	if promoted {
		n.stayFor(0)
	}
	return n.record(ctx, fleet.SeatNode{ID: c.ID, Promoted: promoted, By: c.By})
}

// record changes the record of a node, if it has one: a member that never came up has none.
func (n *Node) record(ctx context.Context, body fleet.Body) error {
	if _, err := n.commit(ctx, body); fleet.ErrorCode(err) != fleet.NotFound {
		return err
	}
	return nil
}

func (n *Node) voters() int {
	count := 0
	for _, s := range n.servers() {
		if s.Suffrage == raft.Voter {
			count++
		}
	}
	return count
}
