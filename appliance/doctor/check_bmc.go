package doctor

import (
	"context"
	"time"

	"github.com/lpmos/lpmos/ui/api/client"
	"github.com/lpmos/lpmos/ui/api/types"
)

// bmcs reports what the running node knows. It contacts no BMC: a wrong password could lock an account.
func (h *Host) bmcs(ctx context.Context) Finding {
	if !h.node.runs {
		return skip("checking BMCs requires a running node")
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	machines, err := client.AtTheNode(h.Config.DataDir).Machines(ctx)
	if err != nil {
		return warn("lpmos machine list", "cannot get the machine list from the node: %v", err)
	}
	return judgeBMCs(machines)
}

func judgeBMCs(machines []types.Machine) Finding {
	var switched int
	var failing []types.Machine
	for _, m := range machines {
		if m.Power.Driver == "button" {
			continue
		}
		switched++
		if m.Power.Problem != "" {
			failing = append(failing, m)
		}
	}
	switch {
	case switched == 0:
		return skip("no BMCs are configured; see lpmos machine bmc --help")
	case len(failing) > 0:
		return warn("lpmos machine bmc --select '*'", "power control is failing for %d of %d machines; %s: %s", len(failing), switched, failing[0].Name, failing[0].Power.Problem)
	}
	return ok("power control is configured for %d of %d machines, with no known problems", switched, len(machines))
}
