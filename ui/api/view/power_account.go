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
		v.Hint = "The machine is not running the agent. Run lpmos machine boot " + m.Name + " agent, then boot the machine from the network."
	case fleet.AccountFailed:
		v.Cause = a.Cause
		v.Hint = accountHint(a.Cause, m.Name)
	}
	return v
}

func accountHint(cause, machine string) string {
	again := "lpmos machine bmc " + machine + " --create-account"
	byHand := "specify an existing account: lpmos machine bmc " + machine + " ADDRESS --user USER --ask-password"
	switch cause {
	case wire.CodeIPMIOff:
		return "To enable IPMI over LAN: " + again + " --enable-ipmi. To use Redfish instead, " + byHand
	case wire.CodeNoFreeSlot:
		return "Delete a user on the BMC and try again, or " + byHand
	case wire.CodeNoBMC, wire.CodeBMCRefused:
		return "Check that the BMC allows user management from the host and try again, or " + byHand
	case fleet.CauseOldAgent:
		return "Reboot the machine to load the current agent, then try again: " + again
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
		return text + "; waiting for the agent to create a BMC account"
	case fleet.AccountCreating:
		return text + "; " + creatingAccount
	case fleet.AccountFailed:
		return text + "; failed to create a BMC account: " + v.Problem
	}
	return text
}

const creatingAccount = "creating a BMC account"
