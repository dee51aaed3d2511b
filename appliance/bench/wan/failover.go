package main

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// timings are seconds, by what was measured.
type timings map[string][]float64

func (t timings) add(what string, since time.Time) {
	t[what] = append(t[what], time.Since(since).Seconds())
}

// failover takes the leader away from a cluster of each build in turn, so that a busy host slows them alike.
func failover(ctx context.Context, o options) error {
	var clusters []*cluster
	var results []timings
	for _, b := range o.builds {
		c, err := newCluster(ctx, o, b, b, b)
		if err != nil {
			return err
		}
		defer c.close()
		clusters = append(clusters, c)
		results = append(results, timings{})
	}
	for round := range 2 * o.rounds {
		for i, c := range clusters {
			if err := c.loseLeader(ctx, round%2 == 0, results[i]); err != nil {
				return err
			}
		}
	}
	for _, what := range slices.Sorted(maps.Keys(results[0])) {
		for i, b := range o.builds {
			took := results[i][what]
			fmt.Printf("%s, %s: median %.3f s, longest %.3f s of %d\n", what, b.label, median(took), slices.Max(took), len(took))
		}
	}
	return nil
}

// loseLeader kills or disconnects the leader of an idle cluster, and brings it back.
func (c *cluster) loseLeader(ctx context.Context, kill bool, took timings) error {
	if err := c.awaitHealthy(ctx); err != nil {
		return err
	}
	leader, follower, err := c.roles(ctx)
	if err != nil {
		return err
	}
	began := time.Now()
	if err := follower.write(ctx); err != nil {
		return err
	}
	took.add("a write at a follower, until it sees the commit", began)
	// Long enough for the nodes to slow down their polls, and at any point between two of them.
	if err := plain.Sleep(ctx, 3*time.Second+rand.N(1500*time.Millisecond)); err != nil {
		return err
	}

	fault := "leader disconnected"
	if kill {
		fault = "leader killed"
		leader.kill()
	} else if err := leader.disconnect(); err != nil {
		return err
	}
	began = time.Now()
	if err := until(ctx, "a write succeeds", func() bool { return follower.write(ctx) == nil }); err != nil {
		return err
	}
	took.add(fault+", until the next write", began)
	err = until(ctx, "the old leader is unreachable", func() bool {
		m, err := follower.peer(ctx, leader)
		return err == nil && !m.Reachable
	})
	if err != nil {
		return err
	}
	took.add(fault+", until it is shown as unreachable", began)
	if kill {
		return leader.start(ctx)
	}
	return leader.reconnect()
}
