package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	tf "github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/lpmos/lpmos/agent/plain"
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
	Imported tf.Bool   `tfsdk:"imported"`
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
}

func (*machineResource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	optional := func(text string) schema.Attribute { return schema.StringAttribute{Optional: true, Description: text} }
	result := func(text string) schema.Attribute { return schema.StringAttribute{Computed: true, Description: text} }
	resp.Schema.Description = "A machine from a pool, with a system on it. Destroying it returns the machine, which erases it."
	resp.Schema.Attributes = map[string]schema.Attribute{
		"pool":      schema.StringAttribute{Required: true, Description: "The pool to take it from."},
		"name":      schema.StringAttribute{Required: true, Description: "Its host name, which no other machine may have."},
		"select":    optional("A filter that it has to match, such as memory>=256G."),
		"purpose":   optional("What others see that it is for. It counts only when the machine is taken."),
		"until":     optional("When it is returned and erased, as in RFC 3339."),
		"preset":    optional("The preset to install. The other settings override it."),
		"image":     optional("The image to install."),
		"disk":      optional("A rule for the system's disk."),
		"ssh_keys":  schema.ListAttribute{Optional: true, ElementType: tf.StringType, Description: "Public keys for the default user."},
		"user_data": schema.StringAttribute{Optional: true, Sensitive: true, Description: "For cloud-init, Ignition or Talos."},
		"mirror":    schema.BoolAttribute{Optional: true, Description: "Put the system on two disks."},
		"fast_boot": schema.BoolAttribute{Optional: true, Description: "Start the system without a restart through the firmware."},

		"imported":      schema.BoolAttribute{Computed: true, Description: "True from an import until the next apply, which records the settings and installs nothing."},
		"id":            result("The machine's id."),
		"allocation_id": result("The allocation that this resource stands for."),
		"task_id":       result("The task that has installed its system."),
		"address":       result("The address to log in at."),
		"user":          result("The user to log in as."),
		"addresses":     schema.ListAttribute{Computed: true, ElementType: tf.StringType, Description: "All of its addresses that LPMOS knows."},
		"host_keys":     schema.ListAttribute{Computed: true, ElementType: tf.StringType, Description: "The SSH host keys that its first boot has reported."},
	}
}

// lasting are the arguments that cannot change without another machine, by name.
func (m machine) lasting() map[string]attr.Value {
	return map[string]attr.Value{"pool": m.Pool, "name": m.Name, "select": m.Select, "preset": m.Preset, "image": m.Image,
		"disk": m.Disk, "ssh_keys": m.SSHKeys, "user_data": m.UserData, "mirror": m.Mirror}
}

// isUnset reports whether an argument means the same as leaving it out.
func isUnset(v attr.Value) bool {
	return v.IsNull() || v.Equal(tf.StringValue("")) || v.Equal(tf.BoolValue(false)) || v.Equal(listOf(nil))
}

// replacedBy names the arguments whose change takes another machine. Nothing is known of how an imported one was
// installed, so nothing replaces that.
func (m machine) replacedBy(planned machine) (changed path.Paths) {
	if m.Imported.ValueBool() {
		return nil
	}
	was := m.lasting()
	for name, is := range planned.lasting() {
		isSame := is.Equal(was[name]) || isUnset(is) && isUnset(was[name])
		if !isSame {
			changed = append(changed, path.Root(name))
		}
	}
	return changed
}

// key is the same when an apply is run again, so that it finds the machine of one that was killed. It has the
// settings, so that it never finds a machine with others.
func (m machine) key() string {
	given := map[string]string{}
	for name, value := range m.lasting() {
		if !isUnset(value) {
			given[name] = value.String()
		}
	}
	return fmt.Sprintf("terraform-%x", sha256.Sum256([]byte(plain.JSON(given))))
}

func (m machine) end() (end types.AllocationEnd, err error) {
	if m.Until.ValueString() != "" {
		end.Until, err = time.Parse(time.RFC3339, m.Until.ValueString())
	}
	return end, err
}

func (m machine) request() types.AllocationRequest {
	set := fleet.Settings{Names: m.Name.ValueString(), Image: m.Image.ValueString(), Disk: m.Disk.ValueString(),
		UserData: m.UserData.ValueString(), Mirror: m.Mirror.ValueBool(), FastBoot: m.FastBoot.ValueBool()}
	for _, key := range m.SSHKeys.Elements() {
		set.SSHKeys = append(set.SSHKeys, strings.TrimSpace(key.(tf.String).ValueString()))
	}
	end, _ := m.end() // ValidateConfig has read it
	return types.AllocationRequest{Count: 1, Select: m.Select.ValueString(), Purpose: cmp.Or(m.Purpose.ValueString(), "Terraform"), AllocationEnd: end,
		Key: m.key(), TakeOver: true, Install: &types.AllocationInstall{Preset: m.Preset.ValueString(), Settings: set}}
}

func resultsOf(m types.Machine, allocationID string) results {
	login, system := cmp.Or(m.Login, &types.Login{}), cmp.Or(m.Installed, &fleet.Installed{})
	return results{ID: tf.StringValue(m.ID), AllocationID: tf.StringValue(allocationID), TaskID: tf.StringValue(system.TaskID),
		Address: tf.StringValue(login.Address), Addresses: listOf(addressesOf(m)), User: tf.StringValue(login.User), HostKeys: listOf(system.HostKeys)}
}

// keepingSystem returns newer results, with the old system's while the machine has none. An address that went
// blank during a reinstall by hand would replace every machine that has it in its user data.
func (r results) keepingSystem(newer results) results {
	if newer.Address.ValueString() == "" && r.Address.ValueString() != "" {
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
