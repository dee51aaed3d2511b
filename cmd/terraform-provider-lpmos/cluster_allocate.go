package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// nameTries is how often a create asks for a name that is in use. After a resource is renamed, Terraform destroys the
// old machine and creates the new one at the same time.
const nameTries = 4

// allocate waits for machines that are being erased, as after a destroy that was interrupted.
func (c *cluster) allocate(ctx context.Context, pool string, req types.AllocationRequest) (types.Allocated, error) {
	// Take a free machine, or take over the machine of an apply that did not finish.
	req.TakeOver = true
	req.Provisional = true
	name := req.Install.Settings.Names
	comesFree := func(m types.PoolMachine) bool { return m.State == types.MemberReturning && m.Problem == "" }
	hasName := func(m types.PoolMachine) bool { return m.Held() != nil && strings.EqualFold(m.Name, name) }
	for tries := 1; ; tries++ {
		before, err := ask(ctx, c, func(ctx context.Context, node *client.Client) (types.MachinePool, error) {
			return node.Pool(ctx, pool)
		})
		if err != nil {
			return types.Allocated{}, err
		}
		got, err := ask(ctx, c, func(ctx context.Context, node *client.Client) (types.Allocated, error) {
			return node.Allocate(ctx, pool, req)
		})
		status := client.StatusOf(err)
		if status != http.StatusConflict && status != http.StatusPreconditionFailed {
			return got, err
		}
		pause := pollEvery
		rival := slices.IndexFunc(before.Machines, hasName)
		switch {
		case rival >= 0 && tries < nameTries:
		case rival >= 0:
			return got, errInUse(name, before.Machines[rival].Held())
		case status == http.StatusConflict && slices.ContainsFunc(before.Machines, comesFree):
			pause = 10 * pollEvery
		default:
			return got, err
		}
		if plain.Sleep(ctx, pause) != nil {
			return got, fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}

func errInUse(name string, a *types.Allocation) error {
	return refusal(http.StatusPreconditionFailed, fmt.Sprintf("Machine %s is already in use by %s for %q, and was not modified.\n\n"+
		"Choose another name; create_before_destroy needs a new name too. If the machine belongs to this configuration "+
		"and is missing from its state, import it:\n\n  tofu import ADDRESS %[1]s", name, a.Holder, a.Purpose))
}

// complete protects an allocation from takeover.
func (c *cluster) complete(ctx context.Context, machineID, allocationID string) error {
	_, err := ask(ctx, c, func(ctx context.Context, node *client.Client) (types.Machine, error) {
		return node.CompleteAllocation(ctx, machineID, allocationID)
	})
	return err
}
