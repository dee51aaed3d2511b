package main

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	tf "github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// machineResource has no cluster during a plan in which the provider's arguments are unknown.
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
		resp.Diagnostics.AddAttributeError(path.Root("name"), "Invalid hostname", "Use only letters, digits and dashes, with dots between domain labels.")
	}
	if _, err := config.end(); err != nil {
		resp.Diagnostics.AddAttributeError(path.Root("until"), "Invalid timestamp", "Use RFC 3339 format, such as 2027-01-15T18:00:00Z.")
	}
	for operation := range config.Timeouts.Attributes() {
		_, err := config.timeout(operation)
		if err != nil {
			resp.Diagnostics.AddAttributeError(path.Root("timeouts").AtName(operation), "Invalid timeout", err.Error())
		}
	}
	err := config.request().Install.Settings.CheckWithout(textsOf(config.Without))
	if err != nil {
		resp.Diagnostics.AddAttributeError(path.Root("without"), "Cannot exclude this preset setting", err.Error())
	}
}

func (r *machineResource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	var plan machine
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	name := plan.Name.ValueString()
	if _, isTaken := r.cluster.names.LoadOrStore(strings.ToLower(name), nil); isTaken {
		resp.Diagnostics.AddAttributeError(path.Root("name"), "Duplicate machine name "+name, "Each machine must have a unique name. For example, include ${count.index}.")
	}
	if resp.Diagnostics.HasError() {
		return
	}
	waiting, cancel := plan.withTimeout(ctx, "create")
	defer cancel()
	got, err := r.cluster.allocate(waiting, plan.Pool.ValueString(), plan.request())
	if err == nil && (len(got.Machines) == 0 || got.Machines[0].Pool.Held() == nil) {
		err = errors.New("the machine was returned to its pool immediately after allocation; run apply again")
	}
	if err != nil {
		resp.Diagnostics.AddError("Cannot allocate a machine for "+name, err.Error())
		return
	}
	if got.Earlier > 0 {
		resp.Diagnostics.AddWarning("Machine "+name+" already exists", "A previous apply with the same token and settings did not finish creating this machine. The machine is adopted unchanged.")
	}
	for _, warning := range got.Warnings {
		resp.Diagnostics.AddWarning("Install warning for "+name, warning)
	}
	m, err := r.awaitSystem(waiting, got, plan.requiresUserData())
	if err != nil {
		resp.Diagnostics.AddError("Machine "+name+" did not boot", err.Error())
	} else {
		reportUserData(plan, m, &resp.Diagnostics)
	}
	allocation := got.Machines[0].Pool.Held()
	if !resp.Diagnostics.HasError() && allocation.Creation == fleet.CreationProvisional {
		completing, cancel := plan.withTimeout(ctx, "create") // the user data may have used up the first timeout
		defer cancel()
		err = r.cluster.complete(completing, m.ID, allocation.ID)
		if err != nil {
			resp.Diagnostics.AddError("Machine "+name+" could not be recorded as created", err.Error())
		}
	}
	// It is stored after an error too, as tainted, so that the next apply or destroy returns it.
	plan.results, plan.Imported = resultsOf(m, allocation.ID), tf.BoolValue(false)
	resp.Diagnostics.Append(resp.State.Set(ctx, plan)...)
}

func (r *machineResource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	var state, plan machine
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	if !plan.hasSameUntil(state) {
		m, err := r.extend(ctx, plan)
		if err != nil {
			resp.Diagnostics.AddAttributeError(path.Root("until"), "Cannot change the expiry of machine "+state.label(), err.Error())
			return
		}
		plan.ExpiresAt = expiryOf(m)
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, plan)...)
}

func (r *machineResource) extend(ctx context.Context, plan machine) (types.Machine, error) {
	ctx, cancel := plan.withTimeout(ctx, "update")
	defer cancel()
	// A saved plan may be applied after the machine has passed to another configuration.
	m, isHeld, err := r.held(ctx, plan)
	if err != nil {
		return m, err
	}
	if !isHeld {
		return m, errors.New("the allocation ended after the plan was created; run plan again")
	}
	return ask(ctx, r.cluster, func(ctx context.Context, node *client.Client) (types.Machine, error) {
		return node.Extend(ctx, m.ID, plan.request().AllocationEnd)
	})
}

func (r *machineResource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	var state machine
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	name, allocation := state.Name.ValueString(), state.AllocationID.ValueString()
	ctx, cancel := state.withTimeout(ctx, "delete")
	defer cancel()
	m, err := ask(ctx, r.cluster, func(ctx context.Context, node *client.Client) (types.Machine, error) {
		m, err := node.Return(ctx, state.ID.ValueString(), allocation)
		if err == nil && m.ID != state.ID.ValueString() {
			return m, errNotANode(node)
		}
		return m, err
	})
	if client.StatusOf(err) != 0 {
		_, isHeld, readErr := r.held(ctx, state)
		if readErr == nil && !isHeld {
			return // it has been returned, or a successor has taken it over
		}
	}
	if status := client.StatusOf(err); err != nil && (status == 0 || status >= 500) {
		resp.Diagnostics.AddError("Cannot confirm that machine "+name+" was returned to its pool",
			err.Error()+"\n\nIts erase may have started. It is safe to run Terraform again.")
		return
	}
	if err != nil {
		resp.Diagnostics.AddError("Machine "+name+" was not returned to its pool", err.Error())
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
		resp.Diagnostics.AddWarning("Machine "+name+" was returned, but is not erased yet", "The machine cannot be allocated again until it is erased: "+err.Error())
	}
}

func (r *machineResource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	if r.cluster == nil {
		resp.Diagnostics.AddError("Machine "+req.ID+" cannot be imported", unknownProvider+" Apply the resources that they depend on first.")
		return
	}
	m, err := r.cluster.machine(ctx, req.ID)
	who, whoErr := ask(ctx, r.cluster, func(ctx context.Context, node *client.Client) (types.Who, error) { return node.WhoAmI(ctx) })
	a := m.Pool.Held()
	if a == nil || who.Role != people.Admin && !slices.ContainsFunc(who.Holders, a.Holder.Is) {
		resp.Diagnostics.AddError("Machine "+req.ID+" cannot be imported", cmp.Or(err, whoErr, errors.New("the machine is not allocated to this API token")).Error())
		return
	}
	state := machine{Pool: tf.StringValue(m.Pool.Pool), Name: tf.StringValue(m.Name), SSHKeys: tf.ListNull(tf.StringType),
		Without: tf.ListNull(tf.StringType), Timeouts: tf.ObjectNull(timeoutsBlock().Type().(tf.ObjectType).AttrTypes),
		Imported: tf.BoolValue(true), results: resultsOf(m, a.ID)}
	resp.Diagnostics.Append(resp.State.Set(ctx, state)...)
}
