package main

import (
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
}

// ask makes a request that is safe to repeat, at the next node if one fails.
func ask[T any](ctx context.Context, c *cluster, request func(context.Context, *client.Client) (T, error)) (T, error) {
	end := time.Now().Add(outageTime)
	for tries := 1; ; tries++ {
		at := c.current.Load()
		once, cancel := context.WithTimeout(ctx, requestTime)
		answer, err := request(once, c.nodes[at%int64(len(c.nodes))])
		cancel()
		status := client.StatusOf(err)
		if err == nil || status != 0 {
			c.answered.Store(true)
		}
		isFinal := err == nil || status != 0 && status < http.StatusInternalServerError
		isHopeless := !c.answered.Load() && tries >= len(c.nodes) || time.Now().After(end)
		if isFinal || isHopeless || plain.Sleep(ctx, pollEvery) != nil {
			return answer, err
		}
		c.current.CompareAndSwap(at, at+1)
	}
}

func (c *cluster) machine(ctx context.Context, key string) (types.Machine, error) {
	return ask(ctx, c, func(ctx context.Context, node *client.Client) (types.Machine, error) { return node.Machine(ctx, key) })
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

// allocate waits for machines that are being erased, as after a destroy that was interrupted.
func (c *cluster) allocate(ctx context.Context, pool string, req types.AllocationRequest) (types.Allocated, error) {
	comesFree := func(m types.PoolMachine) bool { return m.State == types.MemberReturning && m.Problem == "" }
	for {
		before, err := ask(ctx, c, func(ctx context.Context, node *client.Client) (types.MachinePool, error) { return node.Pool(ctx, pool) })
		if err != nil {
			return types.Allocated{}, err
		}
		got, err := ask(ctx, c, func(ctx context.Context, node *client.Client) (types.Allocated, error) {
			return node.Allocate(ctx, pool, req)
		})
		if client.StatusOf(err) != http.StatusConflict || !slices.ContainsFunc(before.Machines, comesFree) || plain.Sleep(ctx, 10*pollEvery) != nil {
			return got, err
		}
	}
}
