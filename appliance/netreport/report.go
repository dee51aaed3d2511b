// Package netreport lets the API of any node work with the configuration files and leases of all nodes.
package netreport

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Report is what a node tells other nodes about its networks. It is sent as JSON between versions, so the names of
// its fields, and of their fields, are permanent.
type Report struct {
	ID, Name, Region string

	File         []config.Interface
	Running      []config.Interface        // with the cluster's settings, as far as the node has applied them
	Own          map[string][]netip.Prefix // addresses by interface
	Reservations []api.FileReservation
	Leases       []types.Lease

	// RouteWarnings names the interfaces without a route to the network whose leases were requested.
	RouteWarnings map[string]string
}

// Source returns the reports of the nodes that respond, this node's first. It implements api.Networks.
type Source func(ctx context.Context, leasesIn netip.Prefix) []Report

// Nodes converts the reports for the API.
func (source Source) Nodes(ctx context.Context, leasesIn netip.Prefix) (nodes []api.NetworkNode) {
	for _, report := range source(ctx, leasesIn) {
		nodes = append(nodes, report.node())
	}
	return nodes
}

// Normalize validates a setting with the code that reads the configuration file.
func (Source) Normalize(network netip.Prefix, key, value string) (string, error) {
	normal, err := config.NormalizeSetting(network, key, value)
	var invalid *config.NetworkError
	if errors.As(err, &invalid) {
		return "", errors.New(invalid.Reason()) // the request names the network
	}
	return normal, err
}

func (r Report) node() api.NetworkNode {
	file := config.IndexNetworks(r.File, r.Own)
	running := config.IndexNetworks(r.Running, r.Own)
	node := api.NetworkNode{ID: r.ID, Name: r.Name, Region: r.Region, Subnets: file.Subnets(), Leases: r.Leases, Reservations: r.Reservations}
	node.RouteWarnings = r.RouteWarnings
	for _, addresses := range r.Own {
		for _, address := range addresses {
			node.Addresses = append(node.Addresses, address.Addr())
		}
	}
	// IPv6 networks are only in files, and have no settings that the cluster could store.
	overIPv6 := map[string]api.NetworkService{}
	for _, configured := range r.File {
		in, _ := configured.Netboot() // its node has checked it
		for i, network := range in.IPv6 {
			node.Subnets = append(node.Subnets, network)
			overIPv6[network.String()] = api.NetworkService{Interface: in.Name, Mode: config.ModeIPv6, Relayed: i > 0, Running: true}
		}
	}
	node.Serve = func(entry fleet.NetworkSettings) (services []api.NetworkService) {
		if served, isIPv6 := overIPv6[entry.Network]; isIPv6 {
			return []api.NetworkService{served}
		}
		current := running.Resolve(config.StoredNetwork{Network: entry.Network})
		for _, served := range file.Resolve(config.StoredNetwork{Network: entry.Network, Via: entry.Via, Values: entry.Values}) {
			services = append(services, service(served, current))
		}
		return services
	}
	return node
}

func service(served config.ServedNetwork, current []config.ServedNetwork) api.NetworkService {
	s := api.NetworkService{Interface: served.Interface, Mode: served.Mode, Primary: served.IsPrimary(), Relayed: served.Relayed,
		Keys: served.Keys, File: served.File.Values(), Values: effectiveValues(served)}
	s.Running = slices.ContainsFunc(current, func(c config.ServedNetwork) bool {
		return c.Interface == served.Interface && maps.Equal(effectiveValues(c), s.Values)
	})
	if served.Err != nil {
		s.Problem = served.Err.Reason()
		s.ProblemKey = served.Err.Key
	}
	return s
}

// effectiveValues includes the default of permanent_lease_time. It does not distinguish false from unset, because an interface's only_listed cannot.
func effectiveValues(served config.ServedNetwork) map[string]string {
	values := served.Effective.Values()
	if lease := served.Effective.PermanentLease(served.Mode); lease != "" {
		values["permanent_lease_time"] = lease
	}
	if values["only_listed"] == "false" {
		delete(values, "only_listed")
	}
	return values
}
