package appliance

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func (n *node) newRelay(boot netbootAdapter) *relay.Router {
	return relay.New(relay.Config{Cluster: n.member.Node, Leased: boot.leased, LeaseHolder: n.boot.LeaseHolder, BootURL: n.doors.BootURL,
		Dial: n.host().dial, Subnets: n.host().subnets(), LinkIsDown: n.linkIsDown})
}

// linkIsDown reports whether the route to an address leaves by a served interface without a carrier. Other interfaces
// do not count, because the node has no alarm for them, and nobody would be told.
func (n *node) linkIsDown(to netip.Addr) bool {
	for _, report := range n.watch.health() {
		if report.Service != service.Network || report.State != service.Down {
			continue
		}
		nic, err := n.host().nic(report.Subject)
		if err != nil || nic.Carrier {
			continue
		}
		const discardPort = 9
		conn, err := n.host().dial(context.Background(), "udp", netip.AddrPortFrom(to, discardPort).String()) // sends nothing
		if err != nil {
			return true // the route has gone with the interface
		}
		source, _ := netip.ParseAddrPort(conn.LocalAddr().String()) // no interface has an invalid one
		_ = conn.Close()
		if slices.ContainsFunc(nic.Addresses, func(own netip.Prefix) bool { return own.Addr() == source.Addr() }) {
			return true
		}
	}
	return false
}

// bootURLsAtSite returns the URLs at which an agent reaches the nodes of a machine's site. It returns none if this
// node is one of them.
func (n *node) bootURLsAtSite(machineID string) (urls []string) {
	var m *fleet.Machine
	n.member.View(func(s *fleet.State) { m = s.Machine(machineID) })
	if m == nil {
		return nil
	}
	topology := n.relay.Topology()
	site := topology.SiteOf(m)
	if slices.Contains(site, topology.Own()) {
		return nil
	}
	for _, other := range site {
		for _, url := range other.BootURLs {
			urls = append(urls, "https://"+strings.TrimPrefix(url, "http://"))
		}
	}
	return urls
}
