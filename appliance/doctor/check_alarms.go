package doctor

import (
	"context"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/service"
)

// alarms shows the running node's own reports. It fails if a service is down.
func (h *Host) alarms(context.Context) Finding {
	view := h.node.view
	if view == nil || len(view.Alarms) == 0 {
		return ok("no network problems detected")
	}
	verdict := warn
	var problems, fixes []string
	for _, s := range view.Services {
		if s.State == service.OK {
			continue
		}
		if s.State == service.Down {
			verdict = fail
		}
		problems = append(problems, s.Problem)
		if s.Fix != "" && !slices.Contains(fixes, s.Fix) {
			fixes = append(fixes, s.Fix)
		}
	}
	if len(problems) == 0 { // the alarms are on other nodes, so they do not change the exit code
		return Finding{Verdict: Warn, Advice: true, Reason: strings.Join(view.Alarms, "; "), Fix: "run lpmos doctor on that node"}
	}
	if len(fixes) == 0 {
		fixes = []string{"lpmos status"}
	}
	return verdict(strings.Join(fixes, "; "), "%s", strings.Join(problems, "; "))
}
