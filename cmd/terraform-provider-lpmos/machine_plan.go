package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	tf "github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// A destroy begins with an ordinary plan, and a provider cannot tell the two apart. So arguments that are unchanged
// since the last apply cause no error here, even if the preset is gone or until has passed.

// ModifyPlan is the only place that decides on a replacement. An update never touches a disk.
func (r *machineResource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.Plan.Raw.IsNull() {
		return
	}
	var state, plan machine
	resp.Diagnostics.Append(req.Plan.Get(ctx, &plan)...)
	if req.State.Raw.IsNull() {
		r.planCreate(ctx, plan, &resp.Diagnostics)
		return
	}
	resp.Diagnostics.Append(req.State.Get(ctx, &state)...)
	if r.cluster != nil {
		// If a create follows, it replaces a working machine, as with -replace.
		r.cluster.unplanned.Delete(state.fingerprint())
	}
	resp.RequiresReplace = r.planReplacement(ctx, state, plan, &resp.Diagnostics)
	if len(resp.RequiresReplace) > 0 {
		// Terraform now plans the create as well, but shows only the errors of that call.
		r.warnOfNewMachine(ctx, plan, &resp.Diagnostics)
		resp.Diagnostics.Append(resp.Plan.SetAttribute(ctx, path.Root("erased"), tf.BoolUnknown())...)
		return
	}
	plan.results = state.results
	plan.Imported = tf.BoolValue(false)
	if !plan.hasSameUntil(state) {
		plan.ExpiresAt = tf.StringUnknown()
		r.planExpiry(ctx, state, plan, &resp.Diagnostics)
	}
	resp.Diagnostics.Append(resp.Plan.Set(ctx, plan)...)
}

func (r *machineResource) planCreate(ctx context.Context, plan machine, diags *diag.Diagnostics) {
	r.warnOfNewMachine(ctx, plan, diags)
	if r.cluster == nil {
		return
	}
	title := "Machine " + plan.label() + " cannot be created"
	checked, err := r.cluster.checkMachine(ctx, plan)
	_, isUnchanged := r.cluster.unplanned.Load(plan.fingerprint())
	switch {
	case err != nil && isUnchanged:
		diags.AddWarning(title, err.Error()+"\n\nAn apply will fail. A destroy is not affected.")
	case err != nil:
		diags.AddError(title, err.Error()+"\n\nIf this blocks a destroy, run it with -refresh=false.")
	case !isUnchanged:
		for _, warning := range checked.Warnings {
			diags.AddWarning("The name "+plan.label()+" is already in use", warning+". The apply will fail unless it destroys that machine first.")
		}
	}
}

// planReplacement returns the attributes that force a replacement.
func (r *machineResource) planReplacement(ctx context.Context, state, plan machine, diags *diag.Diagnostics) path.Paths {
	changed := state.replacedBy(plan)
	if len(changed) == 1 && changed.Contains(path.Root("select")) {
		matches, err := r.stillMatches(ctx, state, plan.Select)
		if err != nil {
			diags.AddAttributeError(path.Root("select"), "Cannot change the filter of machine "+state.label(), err.Error())
			return nil
		}
		if matches {
			changed = nil
		}
	}
	if len(changed) > 0 {
		diags.AddWarning("Machine "+state.label()+" will be erased",
			"The machine's settings changed, so it will be returned to its pool and replaced with a free machine.")
		return changed
	}
	if !state.Erased.ValueBool() || state.Imported.ValueBool() || r.cluster == nil {
		return nil
	}
	title := "Machine " + state.label() + " was erased outside Terraform"
	_, err := r.cluster.checkMachine(ctx, plan)
	if err != nil {
		diags.AddWarning(title, "The machine cannot be replaced: "+err.Error())
		return nil
	}
	diags.AddWarning(title, "The machine will be returned to its pool and replaced with a free machine. All of its disks will be erased.")
	return path.Paths{path.Root("erased")}
}

// stillMatches reports whether the machine is known to match a new filter.
func (r *machineResource) stillMatches(ctx context.Context, state machine, filter tf.String) (bool, error) {
	if isUnset(filter) {
		return true, nil
	}
	if filter.IsUnknown() || r.cluster == nil {
		return false, nil
	}
	req := machine{Select: filter}.checkRequest()
	req.Install = nil
	checked, err := r.cluster.check(ctx, state.Pool.ValueString(), req)
	return slices.Contains(checked.Matching, state.ID.ValueString()), err
}

func (r *machineResource) planExpiry(ctx context.Context, state, plan machine, diags *diag.Diagnostics) {
	req := machine{Until: plan.Until}.checkRequest()
	req.Install = nil
	if req.Until.IsZero() || r.cluster == nil {
		return
	}
	_, err := r.cluster.check(ctx, state.Pool.ValueString(), req)
	if err != nil {
		diags.AddAttributeError(path.Root("until"), "Cannot change the expiry of machine "+state.label(), err.Error())
		return
	}
	current, _ := time.Parse(time.RFC3339, state.ExpiresAt.ValueString()) // zero if it does not expire
	if current.IsZero() || req.Until.Before(current) {
		diags.AddAttributeWarning(path.Root("until"), "Machine "+state.label()+" will expire sooner",
			"The machine will be returned and erased at "+plan.Until.ValueString()+".")
	}
}

// warnOfNewMachine says where an explicit false overrides the preset, or that the node could not be asked.
func (r *machineResource) warnOfNewMachine(ctx context.Context, plan machine, diags *diag.Diagnostics) {
	if r.cluster == nil || plan.Pool.IsUnknown() {
		diags.AddWarning("The settings of machine "+plan.label()+" were not checked",
			"The pool or the provider's arguments are not known until apply, so any errors will be reported then.")
		return
	}
	if plan.Preset.IsUnknown() || (!isFalse(plan.Mirror) && !isFalse(plan.FastBoot)) {
		return
	}
	presets, err := ask(ctx, r.cluster, func(ctx context.Context, node *client.Client) ([]types.Preset, error) {
		return node.Presets(ctx)
	})
	if err != nil {
		diags.AddError("The preset of machine "+plan.label()+" cannot be read", err.Error())
		return
	}
	name := plan.Preset.ValueString()
	i := slices.IndexFunc(presets, func(p types.Preset) bool { return p.Name == name || (name == "" && p.Default) })
	if i < 0 {
		return
	}
	warn := func(argument string) {
		diags.AddAttributeWarning(path.Root(argument), argument+" = false overrides preset "+presets[i].Name,
			fmt.Sprintf("Machine %s is installed without this setting. To follow the preset, set %s to null.", plan.label(), argument))
	}
	if presets[i].Mirror && isFalse(plan.Mirror) {
		warn("mirror")
	}
	if presets[i].FastBoot && isFalse(plan.FastBoot) {
		warn("fast_boot")
	}
}
