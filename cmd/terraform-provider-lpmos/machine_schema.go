package main

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	tf "github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// machine is the resource lpmos_machine. No argument has a default, and none ever may: a new default would differ
// from the stored state, and so replace every machine.
type machine struct {
	Pool     tf.String `tfsdk:"pool"`
	Name     tf.String `tfsdk:"name"`
	Select   tf.String `tfsdk:"select"`
	Purpose  tf.String `tfsdk:"purpose"`
	Until    tf.String `tfsdk:"until"`
	Preset   tf.String `tfsdk:"preset"`
	Image    tf.String `tfsdk:"image"`
	Disk     tf.String `tfsdk:"disk"`
	SSHKeys  tf.List   `tfsdk:"ssh_keys"`
	UserData tf.String `tfsdk:"user_data"`
	Mirror   tf.Bool   `tfsdk:"mirror"`
	FastBoot tf.Bool   `tfsdk:"fast_boot"`
	Without  tf.List   `tfsdk:"without"`
	Timeouts tf.Object `tfsdk:"timeouts"`
	Imported tf.Bool   `tfsdk:"imported"`

	SkipClear      tf.Bool `tfsdk:"skip_clear"`
	StrictUserData tf.Bool `tfsdk:"strict_user_data"`
	AllowLockout   tf.Bool `tfsdk:"allow_lockout"`
	results
}

// results are what the cluster says about the machine.
type results struct {
	ID           tf.String `tfsdk:"id"`
	AllocationID tf.String `tfsdk:"allocation_id"`
	TaskID       tf.String `tfsdk:"task_id"`
	Address      tf.String `tfsdk:"address"`
	Addresses    tf.List   `tfsdk:"addresses"`
	User         tf.String `tfsdk:"user"`
	HostKeys     tf.List   `tfsdk:"host_keys"`
	ExpiresAt    tf.String `tfsdk:"expires_at"`
	Erased       tf.Bool   `tfsdk:"erased"`

	FirstBootResult tf.String `tfsdk:"first_boot_result"`
}

func (*machineResource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	optional := func(text string) schema.Attribute { return schema.StringAttribute{Optional: true, Description: text} }
	result := func(text string) schema.Attribute { return schema.StringAttribute{Computed: true, Description: text} }
	resp.Schema.Description = "Allocates a machine from a pool and installs an OS. Destroying this resource returns the machine to the pool and erases it."
	resp.Schema.Blocks = map[string]schema.Block{"timeouts": timeoutsBlock()}
	resp.Schema.Attributes = map[string]schema.Attribute{
		"pool":      schema.StringAttribute{Required: true, Description: "The pool to allocate the machine from."},
		"name":      schema.StringAttribute{Required: true, Description: "The machine's hostname. Must be unique."},
		"select":    optional("A filter that the machine must match, such as memory>=256G."),
		"purpose":   optional("The purpose of the allocation, visible to other users. Used only when the machine is first allocated."),
		"until":     optional("When to return and erase the machine, in RFC 3339 format."),
		"preset":    optional("The preset to install. user_data is added to it, and the other settings override it."),
		"image":     optional("The image to install."),
		"disk":      optional("The rule for selecting the OS disk."),
		"ssh_keys":  schema.ListAttribute{Optional: true, ElementType: tf.StringType, Description: "SSH public keys for the default user."},
		"user_data": schema.StringAttribute{Optional: true, Sensitive: true, Description: "User data. For cloud-init, it is added to the preset's unless without has user_data. For Ignition and Talos, it replaces the preset's."},
		"mirror":    schema.BoolAttribute{Optional: true, Description: "Install the OS on a two-disk mirror (RAID 1). For a new machine, false overrides the preset."},
		"fast_boot": schema.BoolAttribute{Optional: true, Description: "Boot the installed OS with kexec (skips POST)."},
		"without":   schema.ListAttribute{Optional: true, ElementType: tf.StringType, Description: "Preset settings to exclude, such as user_data."},

		"strict_user_data":  schema.BoolAttribute{Optional: true, Description: "Set to false to create the machine even if its user data fails, or is still running after 15 minutes. Otherwise, the apply waits until the create timeout, and a failure taints the machine."},
		"skip_clear":        schema.BoolAttribute{Optional: true, Description: "Do not overwrite used OS disks before an encrypted install. Their old data stays readable."},
		"allow_lockout":     schema.BoolAttribute{Optional: true, Description: "Install even if the OS will not boot, cloud-init will discard user data, or nobody could log in."},
		"first_boot_result": result("The result of the user data: ok, warnings, failed or running. Empty if the OS reports no result."),

		"imported":      schema.BoolAttribute{Computed: true, Description: "True after an import until the next apply, which records the settings without reinstalling the machine."},
		"id":            result("The machine ID."),
		"allocation_id": result("The ID of the allocation that this resource manages."),
		"task_id":       result("The ID of the task that installed the OS."),
		"address":       result("The IP address to use for SSH."),
		"user":          result("The user to log in as."),
		"expires_at":    result("When LPMOS will return and erase the machine, in RFC 3339 format. Empty if the allocation does not expire."),
		"erased":        schema.BoolAttribute{Computed: true, Description: "True if the OS was erased outside Terraform. The next apply replaces the machine."},
		"addresses":     schema.ListAttribute{Computed: true, ElementType: tf.StringType, Description: "All known IP addresses of the machine."},
		"host_keys":     schema.ListAttribute{Computed: true, ElementType: tf.StringType, Description: "The SSH host keys that the machine reported on first boot."},
	}
}

// label names the machine in messages.
func (m machine) label() string { return cmp.Or(m.Name.ValueString(), "(name known after apply)") }

// dropped returns the settings that a new machine does not take from its preset.
func (m machine) dropped() []string {
	names := textsOf(m.Without)
	if isFalse(m.Mirror) {
		names = append(names, "mirror")
	}
	if isFalse(m.FastBoot) {
		names = append(names, "fast_boot")
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (m machine) drops(setting string) bool { return slices.Contains(m.dropped(), setting) }

func (m machine) end() (end types.AllocationEnd, err error) {
	if m.Until.ValueString() != "" {
		end.Until, err = time.Parse(time.RFC3339, m.Until.ValueString())
	}
	return end, err
}

func (m machine) request() types.AllocationRequest {
	set := fleet.Settings{Names: m.Name.ValueString(), Image: m.Image.ValueString(), Disk: m.Disk.ValueString(),
		UserData: m.UserData.ValueString(), Mirror: m.Mirror.ValueBool(), FastBoot: m.FastBoot.ValueBool()}
	set.SSHKeys = textsOf(m.SSHKeys)
	set.SkipClear = m.SkipClear.ValueBool()
	end, _ := m.end() // ValidateConfig has read it
	return types.AllocationRequest{Count: 1, Select: m.Select.ValueString(), Purpose: cmp.Or(m.Purpose.ValueString(), "Terraform"), AllocationEnd: end,
		Key: m.key(), Install: &types.AllocationInstall{Preset: m.Preset.ValueString(), Settings: set, Without: m.dropped(),
			AllowLockout: m.AllowLockout.ValueBool()}}
}

func resultsOf(m types.Machine, allocationID string) results {
	login, system := cmp.Or(m.Login, &types.Login{}), cmp.Or(m.Installed, &fleet.Installed{})
	return results{ID: tf.StringValue(m.ID), AllocationID: tf.StringValue(allocationID), TaskID: tf.StringValue(system.TaskID),
		Address: tf.StringValue(login.Address), Addresses: listOf(addressesOf(m)), User: tf.StringValue(login.User), HostKeys: listOf(system.HostKeys),
		ExpiresAt: expiryOf(m), Erased: tf.BoolValue(wasErased(m)), FirstBootResult: tf.StringValue(string(fleet.UserDataResult(m.Installed)))}
}

func expiryOf(m types.Machine) tf.String {
	a := m.Pool.Held()
	if a == nil || a.Until.IsZero() {
		return tf.StringValue("")
	}
	return tf.StringValue(a.Until.UTC().Format(time.RFC3339))
}

// keepingSystem returns newer results, with the old system's while the machine has none. An address that went
// blank during a reinstall by hand would replace every machine that has it in its user data.
func (r results) keepingSystem(newer results) results {
	if newer.Address.ValueString() == "" && r.Address.ValueString() != "" {
		r.ExpiresAt = newer.ExpiresAt
		r.Erased = newer.Erased
		return r
	}
	return newer
}

func addressesOf(m types.Machine) []string {
	address6, _, _ := strings.Cut(m.Address6, "/")
	all := []string{cmp.Or(m.Login, &types.Login{}).Address, m.IP(), address6}
	for _, mac := range m.IDs.MACs {
		all = append(all, cmp.Or(m.Assigned[mac], m.Addresses[mac]))
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(address string) bool { return address == "" })
}

func listOf(texts []string) tf.List {
	values := []attr.Value{}
	for _, text := range texts {
		values = append(values, tf.StringValue(text))
	}
	return tf.ListValueMust(tf.StringType, values)
}

// textsOf returns the elements that are known and not blank.
func textsOf(list tf.List) (texts []string) {
	for _, element := range list.Elements() {
		text := strings.TrimSpace(element.(tf.String).ValueString())
		if text != "" {
			texts = append(texts, text)
		}
	}
	return texts
}
