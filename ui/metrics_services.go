package ui

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/ui/api/types"
)

var (
	descServiceUp    = describe("service_up", "0 if a service of this node is down.", "service", "subject")
	descServiceAlarm = describe("service_alarm", "1 if a service of this node is down or has a warning.", "service", "subject")
)

// collectServices reports the worst state of each service and subject, which may have several problems at once.
func collectServices(services []types.ServiceHealth, gauge func(*prometheus.Desc, float64, ...string)) {
	type labels struct{ service, subject string }
	down := map[labels]bool{}
	alarm := map[labels]bool{}
	for _, s := range services {
		key := labels{s.Service, s.Subject}
		down[key] = down[key] || s.State == service.Down
		alarm[key] = alarm[key] || s.State != service.OK
	}
	for key := range down {
		gauge(descServiceUp, oneIf(!down[key]), key.service, key.subject)
		gauge(descServiceAlarm, oneIf(alarm[key]), key.service, key.subject)
	}
}
