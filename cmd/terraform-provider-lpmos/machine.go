package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	tf "github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// installTime is how long a machine may take to come free, be installed and come up.
const installTime = 6 * time.Hour

type machineResource struct{ cluster *cluster }

func (*machineResource) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = "lpmos_machine"
}

func (r *machineResource) Configure(_ context.Context, req resource.ConfigureRequest, _ *resource.ConfigureResponse) {
	r.cluster, _ = req.ProviderData.(*cluster)
}

func (*machineResource) ValidateConfig(ctx context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	var config machine
	resp.Diagnostics.Append(req.Config.Get(ctx, &config)...)
	if !config.Name.IsUnknown() && !plain.ValidFQDN(config.Name.ValueString()) {
		resp.Diagnostics.AddAttributeError(path.Root("name"), "That is no host name", "Use letters, digits and dashes, and dots for a domain.")
	}
	if _, err := config.end(); err != nil {
		resp.Diagnostics.AddAttributeError(path.Root("until"), "That is no time", "Write it as 2027-01-15T18:00:00Z.")
	}
}

// ModifyPlan is the only place that decides on a replacement. An update never touches a disk.
func (r *machineResource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.State.Raw.IsNull() || req.Plan.Raw.IsNull() {
		return
	}
	var state, plan machine
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	resp.RequiresReplace = state.replacedBy(plan)
	if len(resp.RequiresReplace) > 0 {
		resp.Diagnostics.AddWarning("Machine "+state.Name.ValueString()+" will be erased", "Its settings have changed, so it is returned to its pool, and a free machine takes its place.")
		return
	}
	plan.results, plan.Imported = state.results, tf.BoolValue(false)
	resp.Diagnostics.Append(resp.Plan.Set(ctx, plan)...)
}

func (r *machineResource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	var plan machine
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	name := plan.Name.ValueString()
	if _, isTaken := r.cluster.names.LoadOrStore(strings.ToLower(name), nil); isTaken {
		resp.Diagnostics.AddAttributeError(path.Root("name"), "Two machines are called "+name, "Give each its own name, as with ${count.index}.")
	}
	if resp.Diagnostics.HasError() {
		return
	}
	waiting, cancel := context.WithTimeout(ctx, installTime)
	defer cancel()
	got, err := r.cluster.allocate(waiting, plan.Pool.ValueString(), plan.request())
	if err == nil && (len(got.Machines) == 0 || got.Machines[0].Pool.Held() == nil) {
		err = errors.New("somebody has returned it at once; apply again")
	}
	if err != nil {
		resp.Diagnostics.AddError("No machine for "+name, err.Error())
		return
	}
	if got.Earlier > 0 {
		resp.Diagnostics.AddWarning("Machine "+name+" was there already", "This token held a machine with this name and these settings, as after an apply that was killed. It is taken over as it is.")
	}
	for _, warning := range got.Warnings {
		resp.Diagnostics.AddWarning("About the install of "+name, warning)
	}
	m, err := r.awaitSystem(waiting, got)
	if err != nil {
		resp.Diagnostics.AddError("Machine "+name+" did not come up", err.Error())
	}
	// It is stored after an error too, as tainted, so that the next apply or destroy returns it.
	plan.results, plan.Imported = resultsOf(m, got.Machines[0].Pool.Held().ID), tf.BoolValue(false)
	resp.Diagnostics.Append(resp.State.Set(ctx, plan)...)
}

func (r *machineResource) awaitSystem(ctx context.Context, got types.Allocated) (types.Machine, error) {
	if got.Problem != "" {
		return got.Machines[0], errors.New(got.Problem)
	}
	return r.cluster.await(ctx, got.Machines[0], func(m types.Machine) (bool, error) {
		if m.Login != nil && (!m.Installed.CameUp.IsZero() || m.Installed.Config.Silent()) {
			return true, nil
		}
		if len(got.Batches) == 0 {
			return false, fmt.Errorf("machine %s: %s", m.Name, m.PhaseText)
		}
		b, err := ask(ctx, r.cluster, func(ctx context.Context, node *client.Client) (types.Batch, error) {
			return node.Batch(ctx, got.Batches[0])
		})
		if err == nil && b.State != "running" && b.Up < b.Total {
			err = fmt.Errorf("%s; lpmos machine show %s says more", cmp.Or(b.Machines[0].Reason, b.Text), m.Name)
		}
		return false, err
	})
}

// held returns the machine of a resource, and whether it is still held under that allocation.
func (r *machineResource) held(ctx context.Context, state machine) (types.Machine, bool, error) {
	m, err := r.cluster.machine(ctx, state.ID.ValueString())
	if client.StatusOf(err) == http.StatusNotFound {
		return m, false, nil
	}
	return m, m.Pool.Held() != nil && m.Pool.Held().ID == state.AllocationID.ValueString(), err
}

func (r *machineResource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	var state machine
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	m, isHeld, err := r.held(ctx, state)
	switch {
	case err != nil:
		resp.Diagnostics.AddError("Machine "+state.Name.ValueString()+" cannot be read", err.Error())
	case !isHeld:
		resp.State.RemoveResource(ctx)
	default:
		if a := m.Pool.Held(); a.Ending {
			resp.Diagnostics.AddWarning("Machine "+m.Name+" will be erased at "+a.Until.Format(time.RFC3339), "To keep it, give it a later until.")
		}
		state.results = state.keepingSystem(resultsOf(m, state.AllocationID.ValueString()))
		resp.Diagnostics.Append(resp.State.Set(ctx, state)...)
	}
}

func (r *machineResource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	var state, plan machine
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	if !plan.Until.Equal(state.Until) {
		_, err := ask(ctx, r.cluster, func(ctx context.Context, node *client.Client) (types.Machine, error) {
			return node.Extend(ctx, state.ID.ValueString(), plan.request().AllocationEnd)
		})
		if err != nil {
			resp.Diagnostics.AddAttributeError(path.Root("until"), "Machine "+state.Name.ValueString()+" keeps its time", err.Error())
			return
		}
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, plan)...)
}

func (r *machineResource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	var state machine
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	name, allocation := state.Name.ValueString(), state.AllocationID.ValueString()
	m, err := ask(ctx, r.cluster, func(ctx context.Context, node *client.Client) (types.Machine, error) {
		return node.Return(ctx, state.ID.ValueString(), allocation)
	})
	if status := client.StatusOf(err); status == http.StatusNotFound || status == http.StatusPreconditionFailed {
		return // it has been returned, or a successor has taken it over
	}
	if err != nil {
		resp.Diagnostics.AddError("Machine "+name+" was not returned", err.Error())
		return
	}
	_, err = r.cluster.await(ctx, m, func(m types.Machine) (bool, error) {
		isOver := m.Pool == nil || m.Pool.Allocation == nil || m.Pool.Allocation.ID != allocation
		if !isOver && m.Pool.Problem != "" {
			return false, errors.New(m.Pool.Problem)
		}
		return isOver, nil
	})
	if err != nil {
		resp.Diagnostics.AddWarning("Machine "+name+" is returned, but not yet erased", "Nobody gets it before it is: "+err.Error())
	}
}

func (r *machineResource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	m, err := r.cluster.machine(ctx, req.ID)
	who, whoErr := ask(ctx, r.cluster, func(ctx context.Context, node *client.Client) (types.Who, error) { return node.WhoAmI(ctx) })
	a := m.Pool.Held()
	if a == nil || who.Role != people.Admin && !slices.ContainsFunc(who.Holders, a.Holder.Is) {
		resp.Diagnostics.AddError("Machine "+req.ID+" cannot be imported", cmp.Or(err, whoErr, errors.New("this token does not hold it")).Error())
		return
	}
	state := machine{Pool: tf.StringValue(m.Pool.Pool), Name: tf.StringValue(m.Name), SSHKeys: tf.ListNull(tf.StringType),
		Imported: tf.BoolValue(true), results: resultsOf(m, a.ID)}
	resp.Diagnostics.Append(resp.State.Set(ctx, state)...)
}
