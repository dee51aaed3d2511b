package appliance

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/appliance/internal/imagesync"
)

// services is the one source of the node's health. Every status request and metrics scrape calls it, so each part
// returns what it last observed, and does no I/O that could block.
func (n *node) services() []service.Report {
	return slices.Concat(
		n.logHealth(),
		n.emergency.Health(),
		n.member.KeyHealth(n.cfg.DataDir),
		[]service.Report{n.boot.LeaseHealth(), n.member.DiskHealth(), n.memory.Health()},
		n.netcheck.Reports(),
		n.watch.health(),
		imagesync.ImageHealth(n.member.Node, n.replica),
		n.member.CAHealth(n.cfg.DataDir),
		n.tlsCert.health(n.member.Now()),
		n.netbootHealth(),
	)
}

func (n *node) logHealth() []service.Report {
	reports := n.member.LogHealth()
	newest, wentBack := n.member.ClockWentBack()
	if !wentBack {
		return reports
	}
	reports = slices.DeleteFunc(reports, func(r service.Report) bool { return r.State == service.OK })
	return append(reports, service.Report{Service: service.Log, State: service.Warning, Cause: "clock went back",
		Problem: "the clock went back: the Raft log has changes dated " + newest.UTC().Format(time.DateTime) + " UTC, which is in the future",
		Fix: "if the clock is wrong, run sudo timedatectl set-ntp true; if it is right, approve expired tasks again, " +
			"and the alarm ends at that time"})
}

func (n *node) netbootHealth() []service.Report {
	alarms := slices.Concat(n.boot.Alarms(), n.peers.Alarms(), n.relay.Topology().Alarms(), n.networks.alarms())
	if text := n.limits.Alarm(time.Now()); text != "" {
		alarms = append(alarms, service.NetbootAlarm("connection limit", text))
	}
	if len(alarms) == 0 {
		return []service.Report{{Service: service.Netboot, State: service.OK}}
	}
	return alarms
}
