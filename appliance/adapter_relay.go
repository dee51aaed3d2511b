package appliance

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/appliance/relay"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func (n *node) newRelay(boot netbootAdapter) *relay.Router {
	return relay.New(relay.Config{Cluster: n.member.Node, Leased: boot.leased, LeaseHolder: n.boot.LeaseHolder, BootURL: n.doors.BootURL,
		Dial: n.host().dial, Subnets: n.host().subnets()})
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
