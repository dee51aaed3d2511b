package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	pollEvery   = time.Second
	requestTime = 30 * time.Second
	// outageTime is how long a cluster that has answered before may be silent. It covers an election and a restart.
	outageTime = 2 * time.Minute
)

// cluster is the nodes of a configured provider.
type cluster struct {
	nodes    []*client.Client
	current  atomic.Int64 // counts the changes of node
	answered atomic.Bool
	names    sync.Map // of the machines that this run creates
	// unplanned has the fingerprints of the resources that this run has refreshed, but not planned from their state.
	// A create with such a fingerprint is for a machine that is gone or tainted, and whose arguments are unchanged.
	unplanned sync.Map
}

// ask makes a request that is safe to repeat, at the next node if one fails.
func ask[T any](ctx context.Context, c *cluster, request func(context.Context, *client.Client) (T, error)) (T, error) {
	end := time.Now().Add(outageTime)
	for tries := 1; ; tries++ {
		at := c.current.Load()
		once, cancel := context.WithTimeout(ctx, requestTime)
		node := c.nodes[at%int64(len(c.nodes))]
		answer, err := request(once, node)
		if client.StatusOf(err) == http.StatusNotFound {
			err = cmp.Or(checkIsNode(once, node), err)
		}
		cancel()
		status := client.StatusOf(err)
		if err == nil || status != 0 {
			c.answered.Store(true)
		}
		isFinal := err == nil || status != 0 && status < http.StatusInternalServerError
		isHopeless := !c.answered.Load() && tries >= len(c.nodes) || time.Now().After(end)
		if isFinal || isHopeless {
			return answer, err
		}
		if plain.Sleep(ctx, pollEvery) != nil {
			return answer, fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
		c.current.CompareAndSwap(at, at+1)
	}
}

// checkIsNode tells a node from any other web server, whose 404 means nothing.
func checkIsNode(ctx context.Context, node *client.Client) error {
	who, err := node.WhoAmI(ctx)
	if err != nil || who.Role == "" {
		return errNotANode(node)
	}
	return nil
}

// errNotANode has no status, so that ask tries the next node.
func errNotANode(node *client.Client) error {
	return fmt.Errorf("%s does not appear to be an LPMOS node; check the address and any proxy in front of it", node.Address())
}

// machine returns 404 only if the node's list of machines confirms it, because Terraform then forgets the machine.
func (c *cluster) machine(ctx context.Context, key string) (types.Machine, error) {
	return ask(ctx, c, func(ctx context.Context, node *client.Client) (types.Machine, error) {
		m, err := node.Machine(ctx, key)
		if err == nil && (m.ID == "" || m.Phase == "") {
			return m, errNotANode(node)
		}
		if client.StatusOf(err) != http.StatusNotFound {
			return m, err
		}
		all, listErr := node.SelectMachines(ctx, "")
		if listErr != nil || slices.ContainsFunc(all, func(m types.Machine) bool { return m.ID == key }) {
			return m, errNotANode(node)
		}
		return m, err
	})
}

// await reads a machine until done says so, or has a reason to give up.
func (c *cluster) await(ctx context.Context, m types.Machine, done func(types.Machine) (bool, error)) (types.Machine, error) {
	for {
		isDone, err := done(m)
		if isDone || err != nil {
			return m, err
		}
		if plain.Sleep(ctx, pollEvery) != nil {
			return m, fmt.Errorf("stopped waiting for machine %s (%s): %w", m.Name, m.PhaseText, context.Cause(ctx))
		}
		now, err := c.machine(ctx, m.ID)
		if err != nil {
			return m, err
		}
		m = now
	}
}
