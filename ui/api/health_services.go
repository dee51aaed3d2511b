package api

import (
	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/ui/api/types"
)

// ServiceHealth returns the state of each of this node's services.
func ServiceHealth(cfg Config) (all []types.ServiceHealth) {
	for _, r := range serviceReports(cfg) {
		all = append(all, types.ServiceHealth{Service: r.Service, Subject: r.Subject, State: r.State, Problem: r.Problem, Fix: r.Fix})
	}
	return all
}

func serviceReports(cfg Config) []service.Report {
	if cfg.Services == nil {
		return nil
	}
	return cfg.Services()
}
