package agent

import (
	"context"

	"github.com/lpmos/lpmos/agent/wire"
)

// createBMCAccount carries out the order and tells the node. If the node does not learn of it, it orders
// the same again, which is harmless. It fails only when ctx has ended.
func (a *Agent) createBMCAccount(ctx context.Context, order *wire.BMCAccount) error {
	if order == nil {
		return a.cfg.Sleep(ctx, refusedPause)
	}
	a.reason = ""
	a.con.Printf("approved: creating an account on the BMC")
	result := wire.BMCAccountResult{Code: wire.CodeNoBMC, Message: "the agent found no BMC"}
	if a.cfg.CreateBMCAccount != nil {
		result = a.cfg.CreateBMCAccount(ctx, *order)
	}
	result.ID = order.ID
	if result.Code == "" {
		a.con.Printf("created the BMC account in slot %d", result.Slot)
	} else {
		a.con.Printf("FAILED: %s", result.Message)
	}
	err := a.node.withSession(ctx, query{method: "POST", path: "/api/v1/agent/bmc-account", body: result, limit: requestTime})
	if err != nil {
		return a.backOff(ctx, wrap("report the BMC account", err))
	}
	return a.lookAgain(ctx) // the BMC may have had another address
}

func bmcAddressOf(inv wire.Inventory) string {
	if inv.BMC == nil {
		return ""
	}
	return inv.BMC.IP
}
