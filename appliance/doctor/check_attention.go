package doctor

import (
	"context"
	"fmt"

	"github.com/lpmos/lpmos/ui/api/types"
)

// attention has a line for each kind of problem that the running node reports, in the node's order.
// These are not faults of this host, so they never change the exit code.
func (h *Host) attention() Check {
	check := Check{ID: "attention", Look: h.attentionSummary}
	if h.stats == nil {
		return check
	}
	for _, group := range h.stats.Problems {
		look := func(context.Context) Finding { return problemFinding(group) }
		check.Under = append(check.Under, Check{ID: "attention", Of: string(group.Kind), Look: look})
	}
	return check
}

func (h *Host) attentionSummary(context.Context) Finding {
	switch {
	case h.stats == nil:
		return skip("the node did not return a list of problems")
	case len(h.stats.Problems) > 0:
		return Finding{Verdict: Warn, Reason: "the node reports these problems, most severe first", Fix: "lpmos status", Advice: true}
	}
	return ok("nothing needs attention")
}

func problemFinding(group types.ProblemGroup) Finding {
	reason := fmt.Sprintf("%s (%d)", group.Title, group.Count)
	if len(group.Examples) > 0 {
		reason += ". " + group.Examples[0].Name + ": " + group.Examples[0].Text
	}
	return Finding{Verdict: Warn, Reason: reason, Fix: group.Command, Advice: true}
}
