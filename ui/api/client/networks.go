package client

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/ui/api/types"
)

// Subnets lists the networks of all nodes, with their settings.
func (c *Client) Subnets(ctx context.Context) (types.SubnetList, error) {
	return get[types.SubnetList](ctx, c, "networks")
}

// Subnet returns one network, such as 10.9.0.0/24.
func (c *Client) Subnet(ctx context.Context, network string) (types.Subnet, error) {
	path, err := subnetPath(network)
	if err != nil {
		return types.Subnet{}, err
	}
	return get[types.Subnet](ctx, c, path)
}

// AddSubnet adds a relayed network.
func (c *Client) AddSubnet(ctx context.Context, network types.NewSubnet, dryRun bool) (types.SubnetResult, error) {
	return call[types.SubnetResult](ctx, c, http.MethodPost, "networks", subnetQuery(dryRun), network)
}

// ChangeSubnet sets or resets some settings of a network.
func (c *Client) ChangeSubnet(ctx context.Context, network string, change types.SubnetChange, dryRun bool) (types.SubnetResult, error) {
	path, err := subnetPath(network)
	if err != nil {
		return types.SubnetResult{}, err
	}
	return call[types.SubnetResult](ctx, c, http.MethodPatch, path, subnetQuery(dryRun), change)
}

// RemoveSubnet removes a network that was added with AddSubnet, or the settings of one that no node serves.
// Unless ifRevision is 0, the network's settings must have that revision.
func (c *Client) RemoveSubnet(ctx context.Context, network string, ifRevision uint64, dryRun bool) (types.SubnetResult, error) {
	path, err := subnetPath(network)
	if err != nil {
		return types.SubnetResult{}, err
	}
	query := subnetQuery(dryRun)
	if ifRevision != 0 {
		query.Set("if_revision", strconv.FormatUint(ifRevision, 10))
	}
	return call[types.SubnetResult](ctx, c, http.MethodDelete, path, query, nil)
}

func subnetPath(network string) (string, error) {
	address, bits, _ := strings.Cut(network, "/")
	if address == "" || bits == "" {
		return "", fmt.Errorf("invalid IPv4 network %.60q; use CIDR notation, such as 10.9.0.0/24", network)
	}
	return segment("networks", address, bits), nil
}

func subnetQuery(dryRun bool) url.Values {
	return url.Values{"dry_run": {strconv.FormatBool(dryRun)}}
}
