package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	// formLimit is how long the nodes may take to become one cluster.
	formLimit = 3 * time.Minute
	// askLimit is the timeout of one request to a node.
	askLimit = 10 * time.Second
	askEvery = 100 * time.Millisecond
)

// form starts the nodes and returns when they are one cluster and all answer. The first creates the
// cluster; each of the others joins once, with a token.
func (r *Rack) form(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, formLimit, fmt.Errorf("the cluster did not form within %s", formLimit))
	defer cancel()
	// Start existing members together: they may need each other for a majority.
	for i, n := range r.nodes {
		if i > 0 && !n.hasJoined() {
			continue
		}
		if err := r.Client().StartNode(ctx, n.Name); err != nil {
			return err
		}
	}
	if err := r.awaitNode(ctx, r.nodes[0]); err != nil {
		return err
	}
	for _, n := range r.nodes[1:] {
		if n.hasJoined() {
			continue
		}
		if err := r.join(ctx, n); err != nil {
			return err
		}
	}
	for _, n := range r.nodes[1:] {
		if err := r.awaitNode(ctx, n); err != nil {
			return err
		}
	}
	if len(r.nodes) == 1 {
		return nil
	}
	return r.awaitCluster(ctx, func(s types.ClusterView) error { return incomplete(r.nodes, s) })
}

// join makes a node a member of the cluster that the first one made.
func (r *Rack) join(ctx context.Context, n Node) error {
	first := r.nodes[0]
	var made types.JoinToken
	// Making a token is a write, for which the cluster may not be ready yet.
	err := r.retry(ctx, first, func(ctx context.Context, c *client.Client) (err error) {
		made, err = c.NewToken(ctx)
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot get a join token for %s from %s: %w", n.Name, first.Name, err)
	}
	if err := r.Client().joinNode(ctx, n.Name, made.Token, first.ClusterAddress()); err != nil {
		return err
	}
	if err := r.awaitCluster(ctx, func(s types.ClusterView) error { return absent(n, s) }); err != nil {
		return err
	}
	if err := os.WriteFile(n.joinedFile(), nil, 0o644); err != nil {
		return fmt.Errorf("cannot record that %s joined: %w", n.Name, err)
	}
	return nil
}

// absent returns an error unless the node is a reachable member.
func absent(n Node, s types.ClusterView) error {
	i := slices.IndexFunc(s.Members, func(m types.Member) bool { return m.Address == n.ClusterAddress() })
	switch {
	case i < 0:
		return fmt.Errorf("%s is not a cluster member; see %s", n.Name, n.Log())
	case !s.Members[i].Reachable:
		return fmt.Errorf("%s is a cluster member but is unreachable; see %s", n.Name, n.Log())
	}
	return nil
}

// incomplete says what the cluster still lacks to survive losing any node, or returns nil.
func incomplete(nodes []Node, s types.ClusterView) error {
	var missing []error
	voters := 0
	for _, n := range nodes {
		missing = append(missing, absent(n, s))
	}
	for _, m := range s.Members {
		if m.Voter {
			voters++
		}
	}
	if len(nodes) >= 3 && voters < 3 {
		missing = append(missing, fmt.Errorf("only %d of %d nodes are voters", voters, len(nodes)))
	}
	return errors.Join(missing...)
}

// awaitCluster waits until the first node's view of the cluster passes the check.
func (r *Rack) awaitCluster(ctx context.Context, check func(types.ClusterView) error) error {
	return r.retry(ctx, r.nodes[0], func(ctx context.Context, c *client.Client) error {
		s, err := c.Cluster(ctx)
		if err != nil {
			return fmt.Errorf("cannot get the cluster status from %s: %w", r.nodes[0].Name, err)
		}
		return check(s)
	})
}

// awaitNode returns when a node serves.
func (r *Rack) awaitNode(ctx context.Context, n Node) error {
	return r.retry(ctx, n, func(ctx context.Context, c *client.Client) error {
		if _, err := c.Health(ctx); err != nil && client.StatusOf(err) == 0 { // any status is an answer
			return fmt.Errorf("%s is not responding (see %s): %w", n.Name, n.Log(), err)
		}
		return nil
	})
}

// retry repeats a request to a node until it succeeds, the rack stops or the time is up.
func (r *Rack) retry(ctx context.Context, n Node, f func(context.Context, *client.Client) error) error {
	c := client.AtTheNode(n.DataDir())
	for {
		try, cancel := context.WithTimeout(ctx, askLimit)
		err := f(try, c)
		cancel()
		if err == nil {
			return nil
		}
		select {
		case <-r.gone:
			return errors.New("the rack stopped before its nodes were ready")
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		case <-time.After(askEvery):
		}
	}
}
