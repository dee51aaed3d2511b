// Package netreporttest gives an API under test the networks of fake nodes, with the real validation.
package netreporttest

import (
	"context"
	"net/netip"
	"slices"

	"github.com/lpmos/lpmos/appliance/config"
	"github.com/lpmos/lpmos/appliance/netreport"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api"
)

// Node is the node of package apitest, with one interface in mode dhcp.
func Node() netreport.Report {
	return netreport.Report{ID: "n-1", Name: "n1", Region: "dc1",
		File: []config.Interface{{Name: "br0", Mode: "dhcp", Range: "10.77.0.100-10.77.0.199", Router: "10.77.0.1", DNS: []string{"10.77.0.1"}}},
		Own:  map[string][]netip.Prefix{"br0": {netip.MustParsePrefix("10.77.0.1/24")}}}
}

// With returns cfg with the networks of these nodes, or of Node. The first node also has the leases of cfg. Nodes
// apply changes at once, unless their Running is set.
func With(cfg api.Config, nodes ...netreport.Report) api.Config {
	if len(nodes) == 0 {
		nodes = []netreport.Report{Node()}
	}
	cfg.Networks = netreport.Source(func(context.Context, netip.Prefix) []netreport.Report {
		var stored []config.StoredNetwork
		cfg.Cluster.View(func(st *fleet.State) {
			for _, entry := range st.AllNetworkSettings() {
				stored = append(stored, config.StoredNetwork{Network: entry.Network, Via: entry.Via, Values: entry.Values})
			}
		})
		reports := slices.Clone(nodes)
		for i, r := range reports {
			if r.Running == nil {
				reports[i].Running, _ = config.Effective(r.File, r.Own, stored) // the API finds the errors itself
			}
		}
		reports[0].Leases = slices.Concat(reports[0].Leases, cfg.Leases.Leases())
		return reports
	})
	return cfg
}
