package view

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// accountView is nil if there was no request, or if the BMC has been given another login since.
func accountView(m *fleet.Machine) *types.BMCAccount {
	a := m.BMCAccount
	switch {
	case a == nil:
		return nil
	case a.Status == fleet.AccountFailed && m.BMCWorks():
		return nil
	case a.Status == fleet.AccountCreated && a.Password != m.Power.Password:
		return nil
	}
	v := &types.BMCAccount{Status: string(a.Status), Problem: a.Problem}
	if a.IsOpen() {
		v.Expires = a.Expires
	}
	switch a.Status {
	case fleet.AccountWaiting:
		v.Hint = "The machine is not in the agent. Run lpmos machine boot " + m.Name + " agent, and let it boot from the network."
	case fleet.AccountFailed:
		v.Hint = accountHint(a.Cause, m.Name)
	}
	return v
}

func accountHint(cause, machine string) string {
	again := "lpmos machine bmc " + machine + " --create-account"
	byHand := "give it an existing account: lpmos machine bmc " + machine + " ADDRESS --user USER --ask-password"
	switch cause {
	case wire.CodeIPMIOff:
		return "To have it switched on: " + again + " --enable-ipmi. To use Redfish instead, " + byHand
	case wire.CodeNoFreeSlot:
		return "Delete a user on the BMC and try again, or " + byHand
	case wire.CodeNoBMC, wire.CodeBMCRefused:
		return "Check that the BMC lets its host manage users and try again, or " + byHand
	case fleet.CauseOldAgent:
		return "Restart the machine, so that it boots this release's agent, and then try again: " + again
	}
	return "To try again: " + again
}

// withAccount adds to a machine's description what has become of its account, unless that went well.
func withAccount(m *fleet.Machine, text string) string {
	v := accountView(m)
	if v == nil {
		return text
	}
	switch m.BMCAccount.Status {
	case fleet.AccountWaiting:
		return text + "; a BMC account waits for the agent"
	case fleet.AccountCreating:
		return text + "; " + creatingAccount
	case fleet.AccountFailed:
		return text + "; no BMC account: " + v.Problem
	}
	return text
}

const creatingAccount = "creating an account on its BMC"
