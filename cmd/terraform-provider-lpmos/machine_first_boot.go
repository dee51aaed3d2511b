package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

func runsUserData(m types.Machine) bool {
	return m.Login != nil && fleet.UserDataResult(m.Installed) == fleet.UserDataRunning
}

// awaitSystem waits for the end of the first boot. User data that is still running when the wait ends is no error.
// That is when the batch stops waiting or, if strict, only when ctx times out.
func (r *machineResource) awaitSystem(ctx context.Context, got types.Allocated, strict bool) (types.Machine, error) {
	if got.Problem != "" {
		return got.Machines[0], errors.New(got.Problem)
	}
	m, err := r.cluster.await(ctx, got.Machines[0], func(m types.Machine) (bool, error) {
		switch {
		case m.Login != nil && m.Installed.HasBooted():
			return true, nil
		case runsUserData(m) && strict:
			return false, nil
		case runsUserData(m) && len(got.Batches) == 0:
			return true, nil
		case len(got.Batches) == 0:
			return false, fmt.Errorf("machine %s: %s", m.Name, m.PhaseText)
		}
		b, err := ask(ctx, r.cluster, func(ctx context.Context, node *client.Client) (types.Batch, error) {
			return node.Batch(ctx, got.Batches[0])
		})
		switch {
		case err != nil || b.State == "running":
			return false, err
		case b.Machines[0].NoReport:
			return m.Login != nil, nil
		case b.Up < b.Total:
			return false, fmt.Errorf("%s; run lpmos machine show %s for details", cmp.Or(b.Machines[0].Reason, b.Text), m.Name)
		}
		// The batch was read after the machine, and may already have the result.
		return runsUserData(m) && b.Machines[0].FirstBootResult == fleet.UserDataRunning, nil
	})
	if runsUserData(m) && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return m, nil
	}
	return m, err
}

// requiresUserData is true unless the argument says otherwise. The schema has no default, which would change the
// stored state of existing machines.
func (m machine) requiresUserData() bool { return !isFalse(m.StrictUserData) }

// reportUserData is only for a create, because an error taints the machine and the next apply erases it.
func reportUserData(plan machine, m types.Machine, diags *diag.Diagnostics) {
	report, advice := diags.AddWarning, ""
	if plan.requiresUserData() {
		report = diags.AddError
		advice = "\n\nThe machine is tainted, so the next apply erases it. To keep it, run terraform untaint or tofu untaint. " +
			"To create machines regardless of their user data, set strict_user_data = false."
	}
	subject := "The user data of machine " + plan.label()
	switch result := fleet.UserDataResult(m.Installed); {
	case fleet.HasUserDataFailure(m.Installed):
		report(subject+" failed", m.FirstBootText+advice)
	case result == fleet.UserDataRunning:
		report(subject+" has not finished", m.FirstBootText+advice)
	case result == "" && plan.StrictUserData.ValueBool():
		diags.AddWarning(subject+" was not checked", "No result was reported. Only an OS with cloud-init reports one.")
	}
}
