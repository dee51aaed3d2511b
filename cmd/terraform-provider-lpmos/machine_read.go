package main

import (
	"context"
	"net/http"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/resource"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// protectTime limits the one write of a refresh, which has to work without quorum too.
const protectTime = 3 * time.Second

func (r *machineResource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	var state machine
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if r.cluster == nil {
		resp.Diagnostics.AddWarning("Machine "+state.label()+" was not refreshed", unknownProvider)
		return
	}
	r.cluster.unplanned.Store(state.fingerprint(), nil)
	waiting, cancel := state.withTimeout(ctx, "read")
	defer cancel()
	m, isHeld, err := r.held(waiting, state)
	if err != nil {
		resp.Diagnostics.AddError("Machine "+state.label()+" cannot be read", err.Error())
		return
	}
	if !isHeld {
		resp.State.RemoveResource(ctx)
		return
	}
	r.protect(waiting, m)
	warnOfDrift(state, m, &resp.Diagnostics)
	warnOfManualChanges(state, r.exactImage(waiting, state, m), m, &resp.Diagnostics)
	state.results = state.keepingSystem(resultsOf(m, state.AllocationID.ValueString()))
	resp.Diagnostics.Append(resp.State.Set(ctx, state)...)
}

// held returns the machine of a resource, and whether it is still held under that allocation.
func (r *machineResource) held(ctx context.Context, state machine) (types.Machine, bool, error) {
	m, err := r.cluster.machine(ctx, state.ID.ValueString())
	if client.StatusOf(err) == http.StatusNotFound {
		return m, false, nil
	}
	a := m.Pool.Held()
	return m, a != nil && a.ID == state.AllocationID.ValueString(), err
}

// protect completes the allocation of a machine that is in a state, but was imported or made by the 0.4 provider.
func (r *machineResource) protect(ctx context.Context, m types.Machine) {
	if m.Pool.Held().Creation == fleet.CreationComplete {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, protectTime)
	defer cancel()
	// A read-only token cannot do it. The next refresh tries again.
	_ = r.cluster.complete(ctx, m.ID, m.Pool.Held().ID)
}

func warnOfDrift(state machine, m types.Machine, diags *diag.Diagnostics) {
	a := m.Pool.Held()
	isCutShort := !a.Until.IsZero() && a.Until.Before(state.request().Until)
	title := "Machine " + m.Name + " will be erased at " + a.Until.Format(time.RFC3339)
	switch {
	case isCutShort:
		diags.AddWarning(title, "The allocation was shortened outside Terraform. To keep the machine, change the until argument or run lpmos machine extend.")
	case a.Ending:
		diags.AddWarning(title, "To keep the machine, set the until argument to a later time.")
	}
	hasMirror := m.Installed != nil && m.Installed.Storage != nil && m.Installed.Storage.Planned.Mirror != nil
	if hasMirror && isFalse(state.Mirror) {
		diags.AddWarning("Machine "+m.Name+" has a mirror despite mirror = false",
			"This machine is not changed, but mirror = false will override the preset if it is replaced. To follow the preset, set mirror to null.")
	}
}

// wasErased reports whether the machine has lost its OS during this allocation, and no install is under way.
func wasErased(m types.Machine) bool {
	switch m.Phase {
	case types.PhaseWaiting, types.PhaseQueued, types.PhaseErasing, types.PhaseInstalling:
		return false
	}
	a := m.Pool.Held()
	return a != nil && m.Installed == nil && m.Erased != nil && m.Erased.At.After(a.Since)
}
