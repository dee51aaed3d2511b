package doctor

import (
	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/ui/api/types"
)

// down returns the running node's report about a service, if that is down.
func (r *running) down(name, subject string) (types.ServiceHealth, bool) {
	if r.view == nil {
		return types.ServiceHealth{}, false
	}
	for _, s := range r.view.Services {
		if s.Service == name && s.Subject == subject && s.State == service.Down {
			return s, true
		}
	}
	return types.ServiceHealth{}, false
}
