package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// idle counts the traffic of a cluster in which nothing happens.
func idle(ctx context.Context, o options) error {
	for _, b := range o.builds {
		if err := idleOf(ctx, o, b); err != nil {
			return err
		}
	}
	return nil
}

func idleOf(ctx context.Context, o options, b build) error {
	c, err := newCluster(ctx, o, slices.Repeat([]build{b}, o.nodes)...)
	if err != nil {
		return err
	}
	defer c.close()
	if err := plain.Sleep(ctx, 5*time.Second); err != nil {
		return err
	}
	before, err := c.totals()
	if err != nil {
		return err
	}
	began := time.Now()
	if err := plain.Sleep(ctx, o.idleFor); err != nil {
		return err
	}
	after, err := c.totals()
	if err != nil {
		return err
	}
	seconds := time.Since(began).Seconds()
	leader, _, err := c.roles(ctx)
	if err != nil {
		return err
	}
	rate := func(n *node) float64 { return float64(after[n]-before[n]) / 1000 / seconds }
	var followers []float64
	for _, n := range c.nodes {
		if n != leader {
			followers = append(followers, rate(n))
		}
	}
	fmt.Printf("idle, %s, %d nodes: a follower sends and receives %.1f kB/s (median; at most %.1f), the leader %.1f kB/s\n",
		b.label, o.nodes, median(followers), slices.Max(followers), rate(leader))
	return nil
}

func (c *cluster) totals() (map[*node]int64, error) {
	totals := map[*node]int64{}
	for _, n := range c.nodes {
		received, sent, err := n.traffic()
		if err != nil {
			return nil, err
		}
		totals[n] = received + sent
	}
	return totals, nil
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
