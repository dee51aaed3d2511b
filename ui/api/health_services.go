package api

import (
	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/ui/api/types"
)

// ServiceHealth returns the state of each of this node's services, including the alarms of its boot networks.
func ServiceHealth(cfg Config) (all []types.ServiceHealth) {
	if cfg.Services != nil {
		for _, report := range cfg.Services() {
			all = append(all, types.ServiceHealth(report))
		}
	}
	alarms := cfg.Sightings.Alarms()
	if len(alarms) == 0 {
		return append(all, types.ServiceHealth{Service: service.Netboot, State: service.OK})
	}
	for _, alarm := range alarms {
		all = append(all, types.ServiceHealth{Service: service.Netboot, State: service.Warning, Problem: alarm})
	}
	return all
}
