package main

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// warnOfManualChanges reports a rename or a reinstall. Neither changes the plan, because a replacement would erase
// the machine.
func warnOfManualChanges(state machine, image string, m types.Machine, diags *diag.Diagnostics) {
	if m.Installed == nil {
		return
	}
	name := state.Name.ValueString()
	if !strings.EqualFold(m.Name, name) {
		diags.AddWarning("Machine "+name+" was renamed to "+m.Name+" outside Terraform",
			"To undo that, run lpmos machine rename "+m.ID+" "+name+". Changing the name argument would erase and replace the machine.")
	}
	const advice = "Terraform leaves the machine as it is. To erase it and install the configured OS, apply with -replace."
	preset, task := state.Preset.ValueString(), state.TaskID.ValueString()
	switch {
	case image != "" && image != m.Installed.Image:
		diags.AddWarning("Machine "+name+" runs image "+m.Installed.Image+" instead of "+image, advice)
	case preset != "" && m.InstalledWith != nil && preset != m.InstalledWith.Preset:
		diags.AddWarning("Machine "+name+" is no longer installed with preset "+preset, advice)
	case image == "" && task != "" && task != m.Installed.TaskID: // the state does not say which image it had
		diags.AddWarning("Machine "+name+" was reinstalled with image "+m.Installed.Image+" outside Terraform", advice)
	}
}

// exactImage returns the image argument if it is an image's full name. It may also be a short name, such as rocky.
func (r *machineResource) exactImage(ctx context.Context, state machine, m types.Machine) string {
	name := state.Image.ValueString()
	if name == "" || m.Installed == nil || name == m.Installed.Image {
		return name
	}
	images, err := ask(ctx, r.cluster, func(ctx context.Context, node *client.Client) ([]types.Image, error) {
		return node.Images(ctx)
	})
	if err != nil || !slices.ContainsFunc(images, func(image types.Image) bool { return image.Name == name }) {
		return ""
	}
	return name
}
