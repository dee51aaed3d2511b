package doctor

import (
	"context"
	"fmt"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/ui/api/types"
)

// dropped has a line for each reason for which the running node has left requests unanswered.
func (h *Host) dropped() Check {
	check := Check{ID: "dropped", Look: func(context.Context) Finding {
		switch {
		case h.activity.Dropped == nil:
			return skip("the node does not report dropped requests")
		case len(h.activity.Dropped) == 0:
			return ok("no requests were dropped recently")
		}
		return ok("requests were recently dropped for these reasons (see docs/troubleshooting.md#dropped-requests)")
	}}
	listed := map[string]bool{}
	for _, d := range h.activity.Dropped {
		if listed[d.Kind] && !d.Problem {
			continue // a routine reason occurs on every network; the newest is enough
		}
		listed[d.Kind] = true
		look := func(context.Context) Finding { return dropFinding(d) }
		check.Under = append(check.Under, Check{ID: "dropped", Of: d.Interface, Look: look})
	}
	return check
}

// dropFinding never changes the exit code, because any host on the network can cause a drop.
func dropFinding(d types.DroppedRequests) Finding {
	details := plain.Count(int(d.Count), "request") + ", last at " + d.Last.Local().Format(time.TimeOnly)
	if d.MAC != "" {
		details += " from " + d.MAC
	}
	if d.Node != "" {
		details += " on node " + d.Node
	}
	reason := fmt.Sprintf("%s (%s; %s)", d.Text, d.Kind, details)
	if d.Problem {
		return Finding{Verdict: Warn, Reason: reason, Fix: d.Fix, Advice: true}
	}
	if d.Fix != "" { // the fix of a passed check is not printed
		reason += "; " + d.Fix
	}
	return ok("%s", reason)
}
