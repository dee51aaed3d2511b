package main

import (
	"cmp"
	"context"
	"maps"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	tf "github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// machinesSource is the data source lpmos_machines.
type machinesSource struct{ cluster *cluster }

type machineList struct {
	Select   tf.String       `tfsdk:"select"`
	Machines []listedMachine `tfsdk:"machines"`
}

type listedMachine struct {
	ID          string            `tfsdk:"id"`
	Name        string            `tfsdk:"name"`
	State       string            `tfsdk:"state"`
	Serial      string            `tfsdk:"serial"`
	Pool        string            `tfsdk:"pool"`
	Holder      string            `tfsdk:"holder"`
	Cores       int64             `tfsdk:"cores"`
	MemoryBytes int64             `tfsdk:"memory_bytes"`
	MACs        []string          `tfsdk:"macs"`
	Addresses   []string          `tfsdk:"addresses"`
	Labels      map[string]string `tfsdk:"labels"`
}

func (*machinesSource) Metadata(_ context.Context, _ datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = "lpmos_machines"
}

func (s *machinesSource) Configure(_ context.Context, req datasource.ConfigureRequest, _ *datasource.ConfigureResponse) {
	s.cluster, _ = req.ProviderData.(*cluster)
}

func (*machinesSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	text, number := schema.StringAttribute{Computed: true}, schema.Int64Attribute{Computed: true}
	texts := schema.ListAttribute{Computed: true, ElementType: tf.StringType}
	resp.Schema.Description = "Lists the machines that match a filter, in the order they were first seen."
	resp.Schema.Attributes = map[string]schema.Attribute{
		"select": schema.StringAttribute{Optional: true, Description: "A filter, such as pool=lab is:free. Defaults to all machines."},
		"machines": schema.ListNestedAttribute{Computed: true, NestedObject: schema.NestedAttributeObject{Attributes: map[string]schema.Attribute{
			"id": text, "name": text, "state": text, "serial": text, "pool": text, "holder": text, "cores": number, "memory_bytes": number,
			"macs": texts, "addresses": texts, "labels": schema.MapAttribute{Computed: true, ElementType: tf.StringType},
		}}},
	}
}

func (s *machinesSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	if s.cluster == nil {
		resp.Diagnostics.AddError("Cannot list machines yet",
			unknownProvider+" Add the resources that they depend on to this data source's depends_on.")
		return
	}
	var list machineList
	resp.Diagnostics.Append(req.Config.Get(ctx, &list)...)
	all, err := ask(ctx, s.cluster, func(ctx context.Context, node *client.Client) ([]types.Machine, error) {
		return node.SelectMachines(ctx, list.Select.ValueString())
	})
	if err != nil {
		resp.Diagnostics.AddError("Cannot list machines", err.Error())
		return
	}
	list.Machines = []listedMachine{}
	for _, m := range all {
		labels := map[string]string{} // lookup() fails on null
		maps.Copy(labels, m.Labels)
		list.Machines = append(list.Machines, listedMachine{ID: m.ID, Name: m.Name, State: string(m.Phase), Serial: m.IDs.Serial,
			Pool: cmp.Or(m.Pool, &types.PoolMember{}).Pool, Holder: cmp.Or(m.Pool.Held(), &types.Allocation{}).Holder.Name,
			Cores: int64(m.Summary.Cores), MemoryBytes: int64(m.Summary.MemoryBytes), MACs: m.IDs.MACs, Addresses: addressesOf(m), Labels: labels})
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, list)...)
}
