package main

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// checkRequest has the arguments that are known so far.
func (m machine) checkRequest() types.AllocationCheck {
	check := types.AllocationCheck{AllocationRequest: m.request()}
	arguments := m.lasting()
	for _, name := range []string{"preset", "image", "disk", "mirror", "without"} {
		if arguments[name].IsUnknown() {
			check.Partial = true
		}
	}
	if m.UserData.IsUnknown() { // it may replace the preset's, which then need not suit the image
		check.Install.Without = append(check.Install.Without, "user_data")
	}
	if m.UserData.IsUnknown() || !isKnown(m.SSHKeys) || m.AllowLockout.IsUnknown() { // the allocation checks the login
		check.Install.AllowLockout = true
	}
	return check
}

// checkMachine refuses a machine that could not be created even if the whole pool were free.
func (c *cluster) checkMachine(ctx context.Context, m machine) (types.AllocationChecked, error) {
	if m.Pool.IsUnknown() {
		return types.AllocationChecked{}, nil
	}
	return c.check(ctx, m.Pool.ValueString(), m.checkRequest())
}

func (c *cluster) check(ctx context.Context, pool string, req types.AllocationCheck) (types.AllocationChecked, error) {
	return ask(ctx, c, func(ctx context.Context, node *client.Client) (types.AllocationChecked, error) {
		checked, err := node.CheckAllocation(ctx, pool, req)
		if client.StatusOf(err) == http.StatusForbidden {
			return checkPiecewise(ctx, node, pool, req)
		}
		return checked, err
	})
}

// checkPiecewise checks what it can with a read-only token. It does not compare disks.
func checkPiecewise(ctx context.Context, node *client.Client, name string, req types.AllocationCheck) (checked types.AllocationChecked, _ error) {
	pool, err := node.Pool(ctx, name)
	if err != nil {
		return checked, err
	}
	limits := fleet.MachinePool{Name: pool.Name, Longest: time.Duration(pool.LongestHours) * time.Hour}
	err = limits.CheckExpiry(req.Until, time.Now())
	if err != nil {
		return checked, refusal(http.StatusBadRequest, err.Error())
	}
	if req.Select != "" {
		machines, err := node.SelectMachines(ctx, req.Select)
		if err != nil {
			return checked, err
		}
		for _, m := range machines {
			checked.Matching = append(checked.Matching, m.ID)
		}
	}
	if req.Install == nil {
		return checked, nil
	}
	if len(pool.Machines) == 0 {
		return checked, refusal(http.StatusConflict, fmt.Sprintf("pool %s has no machines; ask an admin to add some", name))
	}
	if req.Install.Preset != "" {
		_, err = node.Preset(ctx, req.Install.Preset)
	}
	if err != nil || req.Partial {
		return checked, err
	}
	// The review of any one machine refuses invalid settings. Its row, which is about that machine, does not matter.
	_, err = node.PlanBatch(ctx, types.BatchRequest{Selection: types.Selection{Machines: []string{pool.Machines[0].ID}},
		Preset: req.Install.Preset, Settings: req.Install.Settings, Without: req.Install.Without})
	if client.StatusOf(err) == http.StatusForbidden {
		return checked, nil
	}
	return checked, err
}

// refusal is an error that ask does not retry.
func refusal(status int, text string) error {
	return &client.Error{Problem: *types.NewProblem(status, text)}
}
