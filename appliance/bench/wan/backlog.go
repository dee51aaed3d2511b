package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/ui/api/client"
)

const (
	noteBytes   = 2000 // the longest note of a machine
	rowsAtOnce  = 1250 // so that an entry has 2.5 MB
	keptEntries = 512  // by a node after a snapshot
)

// backlog lets a node catch up from the leader's log, whose entries travel uncompressed.
func backlog(ctx context.Context, o options) error { return catchUpEach(ctx, o, "backlog", 0) }

// snapshot lets a node miss more entries than the leader keeps. A snapshot is compressed, to about three quarters.
func snapshot(ctx context.Context, o options) error {
	return catchUpEach(ctx, o, "snapshot", 2*keptEntries+20) // one call with old entries may be waiting
}

func catchUpEach(ctx context.Context, o options, label string, smallChanges int) error {
	for _, b := range o.builds {
		c, err := newCluster(ctx, o, b, b, b)
		if err != nil {
			return err
		}
		err = c.catchUp(ctx, label+", "+b.label, c.nodes[0], smallChanges)
		c.close()
		if err != nil {
			return err
		}
	}
	return nil
}

// mixed writes at every node of a cluster that is being upgraded, under a leader of each version, and then lets an
// old node catch up from a new leader.
func mixed(ctx context.Context, o options) error {
	if len(o.builds) < 2 {
		return errors.New("name the earlier binary with -old")
	}
	c, err := newCluster(ctx, o, o.builds[0], o.builds[1], o.builds[0])
	if err != nil {
		return err
	}
	defer c.close()
	for _, leader := range c.nodes[:2] {
		if _, err := c.nodes[0].run(ctx, "node", "transfer-leadership", leader.name); err != nil {
			return err
		}
		for _, n := range c.nodes {
			if err := n.write(ctx); err != nil {
				return fmt.Errorf("write at %s while %s leads: %w", n.name, leader.name, err)
			}
		}
		if err := c.awaitHealthy(ctx); err != nil {
			return err
		}
	}
	return c.catchUp(ctx, "backlog, new leader and old followers", c.nodes[1], 0)
}

// catchUp disconnects the last node, makes some small changes and the backlog, and reconnects it over a thin link.
func (c *cluster) catchUp(ctx context.Context, label string, leader *node, smallChanges int) error {
	thin := c.nodes[2]
	if err := thin.disconnect(); err != nil {
		return err
	}
	for range smallChanges {
		if err := leader.write(ctx); err != nil {
			return err
		}
	}
	if err := leader.importNotes(ctx, int(c.megabytes*1e6/noteBytes)); err != nil {
		return err
	}
	// Long enough for connections to die and retries to slow down, as in a real outage.
	if err := plain.Sleep(ctx, 45*time.Second); err != nil {
		return err
	}
	goal, err := leader.Cluster(ctx)
	if err != nil {
		return err
	}
	before, _, err := thin.traffic()
	if err := errors.Join(err, thin.throttle(), thin.reconnect()); err != nil {
		return err
	}

	began := time.Now()
	transfer := time.Duration(c.megabytes * 8000 / float64(c.kbit) * float64(time.Second))
	var seen observations
	outcome := "not caught up"
	for time.Since(began) < 2*transfer+15*time.Second {
		if err := plain.Sleep(ctx, 250*time.Millisecond); err != nil {
			return err
		}
		applied, err := seen.look(ctx, leader, thin)
		if err != nil {
			return err
		}
		if c.loseVoter && seen.samples > 0 && leader == c.nodes[0] {
			c.nodes[1].kill()
		}
		if applied >= goal.Applied {
			outcome = "caught up"
			break
		}
	}
	took := time.Since(began)
	after, _, err := thin.traffic()
	if err != nil {
		return err
	}
	end, err := leader.Cluster(ctx)
	if err != nil {
		return err
	}
	fmt.Printf("%s: %.1f MB over %d kbit/s: %s after %.1f s, %.2f times the transfer time; %.1f MB received, %d elections\n",
		label, c.megabytes, c.kbit, outcome, took.Seconds(), took.Seconds()/transfer.Seconds(), float64(after-before)/1e6,
		end.Term-goal.Term)
	fmt.Printf("  of %d looks since it was back: lagging in %d, unreachable in %d, without a leader in %d\n",
		seen.samples, seen.lagging, seen.unreachable, seen.leaderless)
	return nil
}

// importNotes declares machines with random notes.
func (n *node) importNotes(ctx context.Context, machines int) error {
	random := make([]byte, base64.StdEncoding.DecodedLen(noteBytes))
	for first := 0; first < machines; first += rowsAtOnce {
		var list strings.Builder
		list.WriteString("name,mac,notes\n")
		for i := first; i < min(machines, first+rowsAtOnce); i++ {
			_, _ = rand.Read(random) // it never fails
			fmt.Fprintf(&list, "h%d,02:10:00:%02x:%02x:%02x,x%s\n", i, byte(i>>16), byte(i>>8), byte(i), base64.StdEncoding.EncodeToString(random)[1:])
		}
		if _, err := n.ImportMachines(ctx, strings.NewReader(list.String()), client.ImportOptions{}); err != nil {
			return err
		}
	}
	return nil
}

// observations count how a node that catches up is seen, from the moment at which it is connected again.
type observations struct{ samples, lagging, unreachable, leaderless int }

func (o *observations) look(ctx context.Context, leader, thin *node) (applied uint64, err error) {
	own, err := thin.Cluster(ctx)
	if err != nil {
		return 0, err
	}
	seen, err := leader.peer(ctx, thin)
	if err != nil {
		return 0, err
	}
	if o.samples == 0 && (!own.Quorum || !seen.Reachable) {
		return own.Applied, nil
	}
	o.samples++
	if seen.Lagging {
		o.lagging++
	}
	if !seen.Reachable {
		o.unreachable++
	}
	if !own.Quorum {
		o.leaderless++
	}
	return own.Applied, nil
}
