package appliance

import (
	"context"
	"net/netip"

	"github.com/lpmos/lpmos/appliance/netcheck"
	"github.com/lpmos/lpmos/netboot/event"
)

// usesHostNetwork is false for a simulated or private node, whose interfaces are not the kernel's.
func (n *node) usesHostNetwork() bool { return n.host() == thisHost{} }

// checkHostNetwork watches the host's ARP responses and routes until ctx ends.
func (n *node) checkHostNetwork(ctx context.Context) error {
	if !n.usesHostNetwork() {
		return nil
	}
	add := func(e event.Event) {
		e.At = n.member.Now() // the clock of all other boot events
		n.boot.Events().Add(e)
	}
	n.netcheck.Listens = n.boot.Listens
	n.netcheck.Run(ctx, n.networks.interfaces, add, n.log)
	return nil
}

// routeWarnings says which interfaces have no route to a network.
func (n *node) routeWarnings(network netip.Prefix) map[string]string {
	if !n.usesHostNetwork() {
		return nil
	}
	return netcheck.RouteWarnings(n.networks.interfaces(), network)
}
