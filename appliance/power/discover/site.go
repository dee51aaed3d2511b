package discover

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// site is from where a discovery has found its hosts.
type site struct {
	topology *relay.Topology
	node     *relay.Node
	chosen   bool // by the admin
}

// mayHave is false for a BMC that has the address of a host here, but at another site.
func (s site) mayHave(m *fleet.Machine, place bmc.Place) bool {
	return !s.topology.IsElsewhere(m, place.At.Addr(), s.node)
}

// routeTo returns the route to store for a row. m is nil for a new machine.
func (s site) routeTo(m *fleet.Machine, place bmc.Place) *fleet.BMCRoute {
	return s.topology.RouteOfScan(cmp.Or(m, fleet.NoMachine), place.At.Addr(), s.node, s.chosen)
}

func chooseScanners(topology *relay.Topology, network netip.Prefix, region string) ([]*relay.Node, error) {
	scanners, err := topology.ChooseScanners(network, region)
	if refusal, ok := errors.AsType[*relay.SiteError](err); ok {
		return nil, invalid("region", "%s. %s", refusal.Text, refusal.Hint)
	}
	if err != nil {
		return nil, err
	}
	if first := scanners[0]; !first.Reachable {
		failure := &relay.NodeError{Node: first}
		return nil, types.NewProblem(http.StatusConflict, "cannot scan the network: "+failure.Error())
	}
	return scanners, nil
}

// scanFrom restarts the scan from node n. The caller holds the Service's lock.
func (d *discovery) scanFrom(topology *relay.Topology, n *relay.Node) {
	d.from = n
	d.Done = 0
	if len(topology.Nodes) > 1 {
		d.Node = n.Name
		d.Region = n.Region
	}
}

func lacksRoute(ctx context.Context, path *relay.Path, addr netip.Addr) bool {
	hasRoute, _, _ := path.Reach(ctx, addr) // a node that cannot be asked has none
	return !hasRoute
}
