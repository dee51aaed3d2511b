package view

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// takeoverText is empty unless the machine's system has been told over SSH to start the agent for this task.
func takeoverText(m *fleet.Machine, t *fleet.Task) string {
	if m.Ticket == nil || m.Ticket.Door != wire.DoorSSH || t.Status != wire.StatusApproved || !t.InAdvance || m.Ticket.At.Before(t.Approval.At) {
		return ""
	}
	return "approved, its system is shutting down for the agent"
}

// powerDoing says what the machine's power request is at.
func powerDoing(m *fleet.Machine) string {
	if m.Power.Request.Step == fleet.PowerNetboot && m.HasVirtualMedium() {
		return "booting from its BMC's medium"
	}
	return m.Power.Request.Doing()
}
