package consensus

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// The rules know no clock but the time of each command, so a command with a wrong time could expire or extend anything.
// This file is the only guard against that. The proposer checks its clock, and the leader checks each entry that it is
// sent, because a proposer may not know yet that its clock is wrong.

const (
	// entrySkew is how far an entry's time may be from the leader's. Each of two right clocks may be off by clockLimit.
	entrySkew = 2 * clockLimit
	// entryDelay is the longest that an entry may have spent on a slow link.
	entryDelay = 15 * time.Minute
)

// ClockError says that a command was refused because its node's clock is wrong. It is an ErrNotReady.
type ClockError struct {
	Message string // whole sentences that name the node, the offset and the fix
}

func (e ClockError) Error() string { return e.Message }
func (e ClockError) Unwrap() error { return ErrNotReady }

func isClockError(err error) bool { return errors.As(err, new(ClockError)) }

func (n *Node) clockError(id string, off time.Duration) ClockError {
	way := "ahead of"
	if off < 0 {
		way = "behind"
	}
	amount := off.Abs().Round(time.Second).String()
	if days := off.Abs().Hours() / 24; days >= 2 {
		amount = fmt.Sprintf("%.0f days", days)
	}
	return ClockError{fmt.Sprintf("The clock on node %[1]s is %[2]s %[3]s the rest of the cluster, so %[1]s is rejecting changes from users. "+
		"Run sudo timedatectl set-ntp true on %[1]s, or use another node. If its clock is right, correct the other nodes' clocks.",
		n.nameOf(id), amount, way)}
}

// clockProblem describes this node's wrong clock, or is empty.
func (n *Node) clockProblem() string {
	v := n.judgeClock(n.cfg.Now())
	if !v.wrong() {
		return ""
	}
	return n.clockError(n.dir.id, v.off).Message
}

// allowedWithWrongClock reports whether a node with a wrong clock may propose a command, stamped with the cluster's time.
// What nodes and machines do by themselves continues, so that the site works and the node can lead. A user is told
// instead, and a time in a body is not trusted unless it is listed here.
func allowedWithWrongClock(by fleet.Origin, body fleet.Body) bool {
	switch body.(type) {
	case fleet.SeatNode, fleet.RemoveNode:
		return true // the leader proposes them for the users of every node
	case fleet.ReportMachine, fleet.FinishInstall, fleet.NotePower, fleet.NoteDelivery, fleet.RecordOfflineActions:
		return true // they report what has happened, and their times end no lease, allocation or session
	case fleet.NoteFastBoot:
		return false // it can restart a server, after a silence that the node's own clock has measured
	}
	return by == (fleet.Origin{}) && !containsTime(reflect.ValueOf(body))
}

// containsTime reports whether a value has a time other than zero anywhere in it.
func containsTime(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return containsTime(v.Elem())
	case reflect.Slice, reflect.Array, reflect.Map:
		for _, item := range v.Seq2() {
			if containsTime(item) {
				return true
			}
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			return !v.IsZero()
		}
		for i := range v.NumField() {
			if containsTime(v.Field(i)) {
				return true
			}
		}
	}
	return false
}

// checkClock returns nil if this node may propose a command now.
func (n *Node) checkClock(ctx context.Context, body fleet.Body) error {
	// The body was made by this reading, even if the clock is corrected during the wait below.
	own := clockSample{shown: n.cfg.Now().Round(0), at: n.clocks.monotonic()}
	judge := func() clockVerdict { return n.judgeClock(own.advancedTo(n.clocks.monotonic())) }
	v := judge()
	if !v.wrong() && v.agreeing > len(n.servers())/2 {
		return nil
	}
	refuses := func(v clockVerdict) bool { return v.wrong() && !allowedWithWrongClock(fleet.OriginOf(ctx), body) }
	if n.clocks.isInformed() && !refuses(v) {
		return nil
	}
	err := n.retry(ctx, func(raft.ServerID, string) error {
		n.surveyClocks(ctx)
		if !n.clocks.isInformed() {
			return errors.New("this node has not checked its clock against the other nodes yet")
		}
		return nil
	})
	if err != nil {
		return err
	}
	v = judge()
	if refuses(v) {
		return n.clockError(n.dir.id, v.off)
	}
	return nil
}

func (c *clocks) isInformed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.informed
}

// knowsEnoughClocks reports whether a follower has a sample from the leader, or the leader from a quorum. A follower
// may reach no other node, and the leader checks its entries anyway.
func (n *Node) knowsEnoughClocks() bool {
	leader, _, _ := n.leader.now()
	if string(leader) != n.dir.id {
		_, known := n.clocks.sampleOf(string(leader))
		return known
	}
	voters := 0
	for _, s := range n.servers() {
		_, known := n.clocks.sampleOf(string(s.ID))
		if s.Suffrage == raft.Voter && (known || s.ID == leader) {
			voters++
		}
	}
	return voters > n.voters()/2
}

// checkEntryTime refuses a peer's entry if one of its commands has a wrong time.
func (n *Node) checkEntryTime(peer string, entry []fleet.Command) error {
	now := n.Now()
	if !slices.ContainsFunc(entry, func(c fleet.Command) bool { return c.At.Sub(now).Abs() > entrySkew }) {
		return nil
	}
	asked := n.clocks.monotonic()
	n.surveyClocks(n.ctx) // this node's own clock may be the wrong one
	now = n.Now()

	// An old command from a node whose clock is right has only been slow to arrive.
	maxAge := entrySkew
	sample, known := n.clocks.sampleOf(peer)
	if known && !sample.at.Before(asked) && agree(sample.advancedTo(n.clocks.monotonic()), now) {
		maxAge = entryDelay
	}
	for _, c := range entry {
		off := c.At.Sub(now)
		if off > entrySkew || off < -maxAge {
			return n.clockError(peer, off)
		}
	}
	return nil
}
