package consensus

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"github.com/oklog/ulid/v2"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// proposeTimeout is how long a command waits for a leader, or for any progress of the log.
const proposeTimeout = 10 * time.Second

// Propose puts a command into the log, with the cluster's time and a new id. Any node takes it and
// forwards it to the leader. Without an error, the command is on disk on a majority and applied here,
// and the result is that of its rule. A *fleet.Error is the rule's refusal, and nothing has changed.
// ErrNotReady means that the command was not taken, ErrUncertain that it may still be.
//
// Propose waits out an election for as long as the context and proposeTimeout allow, and a slow link for as
// long as data moves. It returns ErrCutOff at once when there has been no leader for a while. The caller's
// identity (fleet.WithOrigin) is logged with the command.
func (n *Node) Propose(ctx context.Context, body fleet.Body) (any, error) {
	if !n.enter() {
		return nil, n.whyStopped()
	}
	defer n.inFlight.Done()
	if err := n.checkOldestLevel(body); err != nil {
		return nil, err
	}
	if old := n.below(fleet.LevelOf(body)); len(old) > 0 {
		return nil, refused("not every node supports this yet; first upgrade these nodes: %s", strings.Join(old, ", "))
	}
	if fin, ok := body.(fleet.FinishInstall); ok {
		// The rule asks which stage was reached; the newest answer may not be in
		// the log yet.
		if err := n.flush(ctx, fin.TaskID); err != nil {
			return nil, err
		}
	}
	return n.commit(ctx, body)
}

// below names the members that do not support a level, by their last answer or else by their record.
func (n *Node) below(level int) (names []string) {
	if level <= n.level() {
		return nil
	}
	for _, s := range n.others(n.servers()) {
		if id, p := string(s.ID), n.peers.get(string(s.ID)); p.status.Level < level && (!p.at.IsZero() || n.recordOf(id).Level < level) {
			names = append(names, n.nameOf(id))
		}
	}
	return names
}

// enter counts a proposal in, unless the node is closing or has failed.
func (n *Node) enter() bool {
	n.gate.Lock()
	defer n.gate.Unlock()
	if n.closing || n.failure() != nil {
		return false
	}
	n.inFlight.Add(1)
	return true
}

func (n *Node) whyStopped() error {
	if err := n.failure(); err != nil {
		return err
	}
	return fmt.Errorf("%w: the node is shutting down", ErrNotReady)
}

// newCommand gives a body an id and the time.
func (n *Node) newCommand(body fleet.Body) fleet.Command {
	return fleet.Command{ID: newID(), At: n.Now(), Body: body}
}

func newID() string { return strings.ToLower(ulid.MustNew(ulid.Now(), rand.Reader).String()) }

// planTries is how often a command's plans are made before its machines count as changing too fast.
const planTries = 5

// commit proposes a body with its plans, and makes them again if the state has moved on meanwhile. By then this
// node has applied the refused command, so it is no longer behind.
func (n *Node) commit(ctx context.Context, body fleet.Body) (any, error) {
	began := time.Now()
	ctx, cancel := n.untilStalled(ctx)
	defer cancel()
	if err := ctx.Err(); err != nil {
		return nil, notReady(err)
	}
	for try := 1; ; try++ {
		if err := n.checkClock(ctx, body); err != nil {
			return nil, err
		}
		c := n.prepare(n.newCommand(body).AskedBy(fleet.OriginOf(ctx)))
		if try == planTries {
			c.Plans = cmp.Or(c.Plans, &fleet.Plans{})
			c.Plans.Last = true
		}
		o, err := n.commitCommand(ctx, c)
		switch {
		case isClockError(err) && !errors.Is(err, ErrUncertain) && try < planTries:
			n.surveyClocks(ctx) // the leader may have newer samples
		case err != nil:
			return nil, err
		case fleet.ErrorCode(o.err) != fleet.Stale:
			n.metrics.commit.observe(time.Since(began))
			return o.result, o.err
		case try == planTries || ctx.Err() != nil:
			return nil, fmt.Errorf("%w: %v", ErrNotReady, o.err) // not wrapped, or it would pass for a refusal
		}
	}
}

// prepare gives a command its plans.
func (n *Node) prepare(c fleet.Command) fleet.Command {
	n.mu.RLock()
	defer n.mu.RUnlock()
	c.Since = n.machine().Index()
	return n.machine().PrepareWith(c, n.cfg.Planner, SideBySide)
}

// commitCommand proposes a command until it is applied. Every attempt carries the same id, by which the
// state machine recognises a repeat, so an attempt whose answer was lost may be made again.
func (n *Node) commitCommand(ctx context.Context, c fleet.Command) (outcome, error) {
	raw, err := c.Encode()
	if err != nil {
		return outcome{}, err
	}
	if len(raw) > maxEntry {
		return outcome{}, &fleet.Error{Code: fleet.Invalid, Message: fmt.Sprintf("the request is %d bytes, which exceeds the limit of %d", len(raw), maxEntry)}
	}
	applied := n.waiters.add(c.ID)
	defer n.waiters.drop(c.ID)
	var o outcome
	// Progress prolongs an attempt, but is no reason to repeat one that fails.
	attempts, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	err = n.retry(attempts, func(raft.ServerID, string) (err error) {
		o, err = n.submit(ctx, proposal{raw, make(chan error, 1)}, applied)
		if errors.Is(err, ErrUncertain) {
			c.Retry = true
			raw, _ = c.Encode() // it was encoded before
		}
		return err
	})
	switch {
	case err != nil && c.Retry:
		return outcome{}, uncertain(err)
	case err != nil:
		return outcome{}, err
	case fleet.ErrorCode(o.err) == fleet.Uncertain:
		return outcome{}, fmt.Errorf("%w: %v", ErrUncertain, o.err) // not wrapped, or it would pass for a refusal
	}
	return o, nil
}
