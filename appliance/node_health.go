package appliance

import (
	"slices"

	"github.com/lpmos/lpmos/agent/plain/service"
)

// services is the one source of the node's health. Every status request and metrics scrape calls it, so each part
// returns what it last observed, and does no I/O that could block.
func (n *node) services() []service.Report {
	return slices.Concat(
		n.member.LogHealth(),
		n.emergency.Health(),
		n.member.KeyHealth(n.cfg.DataDir),
		[]service.Report{n.boot.LeaseHealth(), n.member.DiskHealth(), n.memory.Health()},
		n.netcheck.Reports(),
		n.watch.health(),
		n.imageHealth(),
		n.member.CAHealth(n.cfg.DataDir),
		n.tlsCert.health(n.member.Now()),
	)
}
