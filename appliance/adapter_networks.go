package appliance

import (
	"github.com/lpmos/lpmos/appliance/netreport"
	"github.com/lpmos/lpmos/ui/api"
)

// networkReports exchanges reports about networks with the other nodes.
func (n *node) networkReports() netreport.Exchange {
	return netreport.Exchange{Cluster: n.member.Node, Own: n.networkReport, Leases: netbootAdapter{server: n.boot}.Leases,
		RouteWarnings: n.routeWarnings, Log: n.log}
}

// networksForAPI gives the API the networks of all nodes.
func (n *node) networksForAPI() api.Networks { return netreport.Source(n.networkReports().Reports) }

func (n *node) networkReport() netreport.Report {
	report := netreport.Report{Name: n.cfg.Name, Region: n.cfg.Region,
		File: n.networks.File(), Running: n.networks.Effective(), Own: n.networks.Own()}
	for _, r := range n.live.Load().cfg.Reservations {
		options := r.MachineOptions()
		if len(options) > 0 {
			report.Reservations = append(report.Reservations, api.FileReservation{Machine: r.Machine, Address: r.Address, Options: options})
		}
	}
	return report
}
