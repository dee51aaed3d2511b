package api

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// lldpTime covers two of a switch's announcements.
const lldpTime = 65 * time.Second

// awaited is nil unless the row lacks what only the machine's agent can report. Nothing has been approved yet, so only a
// machine that would boot the agent anyway can come.
func (row *draftRow) awaited(st *fleet.State, now time.Time) *types.Awaited {
	m := row.machine
	switch {
	case !m.Expected() && !row.lacksCable:
		return nil
	case m.RunsAgent() && now.Sub(m.ReportedAt) < lldpTime:
		return &types.Awaited{}
	case m.RunsAgent():
		return nil
	}
	if why := row.whyNotComing(st, now); why != "" {
		return &types.Awaited{Problem: why}
	}
	v := &types.Awaited{}
	isStarting := m.Power.Request.Switches() || m.Netboots > 0
	v.Running = m.Power.State == fleet.PowerOn && !isStarting
	v.PowerOn = row.restart && m.BMC != "" && m.Power.State != fleet.PowerOn && !m.Power.Request.Switches()
	if failure := m.Power.Failure(); m.Power.Failed() != nil {
		v.Failure = fleet.DisplayText(failure.Text)
	}
	return v
}

func (row *draftRow) whyNotComing(st *fleet.State, now time.Time) string {
	m := row.machine
	// The batch takes over a task that waits.
	activities := st.Activities(m, now).Without(fleet.ActivityWaitingTask)
	if why := activities.WhyNot(fleet.ActionInstall); why != "" {
		return why
	}
	boot := st.NetbootAt(m.AddressCard(), now)
	switch {
	case m.BootsBy == "disk" && st.OpenTask(m) == nil:
		return "boots from its local disk until it has a task (boots_by: disk)"
	case boot.Action != fleet.BootAgent:
		return "would not boot the agent: " + boot.Reason
	case m.BootsByVirtualMedia() && !row.restart && !m.HasVirtualMedium():
		return "boots from virtual media, which is mounted only when LPMOS powers it on"
	}
	return ""
}
