package agent

import (
	"fmt"

	"github.com/lpmos/lpmos/agent/wire"
)

// loadKernel prepares the plan's fast boot, if it has one. That comes before the install is reported
// as completed, so that the node knows whether to expect the firmware. A failure only costs a restart.
func (a *Agent) loadKernel(plan *wire.Plan) *wire.FastBootResult {
	if plan.FastBoot == nil || a.cfg.LoadKernel == nil {
		return nil
	}
	a.con.Printf("loading %s for a fast boot", plan.FastBoot.Kernel.Path)
	err := a.cfg.LoadKernel(plan.Erase.DiskID, *plan.FastBoot)
	if err != nil {
		a.con.Printf("skipping fast boot: %v; falling back to a normal reboot", err)
		return &wire.FastBootResult{Refused: fmt.Sprintf("%.300s", err)}
	}
	return &wire.FastBootResult{}
}

// installed is the outcome of an install whose fast boot went as the result says.
func installed(fastBoot *wire.FastBootResult) Outcome {
	if fastBoot != nil && fastBoot.Refused == "" {
		return OutcomeFastBoot
	}
	return OutcomeInstalled
}
