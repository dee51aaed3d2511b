package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	tf "github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/lpmos/lpmos/ui/api/client"
)

const unknownProvider = "The provider's arguments are not known until apply."

type lpmosProvider struct{}

type providerConfig struct {
	Nodes     tf.List   `tfsdk:"nodes"`
	Token     tf.String `tfsdk:"token"`
	Authority tf.String `tfsdk:"authority"`
}

func (lpmosProvider) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName, resp.Version = "lpmos", version
}

func (lpmosProvider) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	resp.Schema.Attributes = map[string]schema.Attribute{
		"nodes":     schema.ListAttribute{Optional: true, ElementType: tf.StringType, Description: "Node addresses, tried in order. Defaults to LPMOS_NODE."},
		"token":     schema.StringAttribute{Optional: true, Sensitive: true, Description: "An API token with the holder role. Defaults to LPMOS_TOKEN."},
		"authority": schema.StringAttribute{Optional: true, Description: "The fingerprint or PEM file of the cluster CA. Defaults to LPMOS_AUTHORITY."},
	}
}

func (lpmosProvider) Configure(ctx context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	var config providerConfig
	resp.Diagnostics.Append(req.Config.Get(ctx, &config)...)
	if resp.Diagnostics.HasError() {
		return
	}
	if config.isUnknown() {
		return // Terraform configures the provider again for the apply
	}
	c, err := config.connect()
	if err != nil {
		resp.Diagnostics.AddError("Invalid lpmos provider configuration", err.Error())
		return
	}
	resp.ResourceData, resp.DataSourceData = c, c
}

// isUnknown reports whether the plan has to do without a node. The environment can stand in for credentials, but not
// for addresses, since it may name another cluster.
func (p providerConfig) isUnknown() bool {
	lacksToken := p.Token.IsUnknown() && os.Getenv("LPMOS_TOKEN") == ""
	lacksCA := p.Authority.IsUnknown() && os.Getenv("LPMOS_AUTHORITY") == ""
	return !isKnown(p.Nodes) || lacksToken || lacksCA
}

func (p providerConfig) connect() (*cluster, error) {
	addresses := textsOf(p.Nodes)
	if len(p.Nodes.Elements()) == 0 {
		addresses = strings.Fields(os.Getenv("LPMOS_NODE"))
	}
	token := cmp.Or(p.Token.ValueString(), os.Getenv("LPMOS_TOKEN"))
	if len(addresses) == 0 || token == "" {
		return nil, errors.New("set the nodes and token arguments, or LPMOS_NODE and LPMOS_TOKEN; an admin can create a token with lpmos token add NAME --role holder")
	}
	authority, err := client.ReadAuthority(cmp.Or(p.Authority.ValueString(), os.Getenv("LPMOS_AUTHORITY")))
	if err != nil {
		return nil, fmt.Errorf("authority must be a PEM file or the fingerprint from lpmos node authority: %w", err)
	}
	c := &cluster{}
	for _, address := range addresses {
		node, err := client.New(address, authority.HTTP())
		if err != nil {
			return nil, err
		}
		c.nodes = append(c.nodes, node.With(client.Key{Token: token}))
	}
	return c, nil
}

func (lpmosProvider) Resources(context.Context) []func() resource.Resource {
	return []func() resource.Resource{func() resource.Resource { return &machineResource{} }}
}

func (lpmosProvider) DataSources(context.Context) []func() datasource.DataSource {
	return []func() datasource.DataSource{func() datasource.DataSource { return &machinesSource{} }}
}
