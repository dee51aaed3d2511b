package api

import (
	"context"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// needsBootForCheck reports whether the machine neither waits in the agent nor is on its way there.
func needsBootForCheck(present view.Presenter, m *fleet.Machine) bool {
	if m.RunsAgent() && !agentIsGone(present, m) || m.NetbootsWithoutMAC() {
		return false
	}
	starting := m.Power.Request.Switches() || m.Power.AwaitsNetboot() || m.Netboots > 0 && !m.IsOff()
	return !starting || !m.BootsAgentNext(present.Now)
}

// staysInAgent reports whether the machine is blank or erased, and has nothing else to boot. t may be nil.
func staysInAgent(m *fleet.Machine, t *fleet.Task) bool {
	hasTask := t != nil && t.Open()
	hasProfile := m.EveryBoot != nil || (m.NextBoot != nil && !m.NextBoot.Agent())
	hasOS := m.Installed != nil || m.WrittenBy != "" || (m.LastBoot != nil && m.LastBoot.Erases)
	switch {
	case hasTask, hasProfile, hasOS:
		return false
	case m.Erased != nil:
		return true
	case m.BootsBy == "disk":
		return false
	case m.Expected(): // if it is on and has never netbooted, it probably runs an OS
		return m.Power.State != fleet.PowerOn
	}
	return planning.AllBlank(m.Inventory.Disks)
}

// whyNoBootForCheck is "" if a check may start the machine. It never starts one that is due to do something
// else, which could be an approved erase. t may be nil.
func whyNoBootForCheck(m *fleet.Machine, t *fleet.Task) string {
	busy := fleet.ActivitiesOf(m, t, "", time.Time{}).WhyNot(fleet.ActionBootForCheck)
	switch {
	case busy != "":
		return "the machine " + busy
	case m.BMC == "":
		return "no BMC is configured"
	}
	return ""
}

func (s *Server) checkBootStep(ctx context.Context, a types.MachinesAction, m *fleet.Machine, t *fleet.Task) step {
	if !needsBootForCheck(s.Presenter(), m) {
		return step{warning: "the machine is already running or booting the agent"}
	}
	if why := whyNoBootForCheck(m, t); why != "" {
		return step{leftOut: why}
	}
	if len(m.IDs.MACs) > 0 && m.NextBoot == nil {
		return s.startStep(ctx, types.MachinesAction{Action: "boot", Profile: "agent", Restart: a.Restart, Shown: a.Shown}, m, t)
	}
	// It gets the agent as it is, and lacks only the start.
	start := types.MachinesAction{Action: "power_on", Netboot: true, Shown: a.Shown}
	if s.startOf(m, a.Restart).Change() == fleet.ChangeRestart {
		start.Action = "power_cycle"
	}
	return s.powerStep(ctx, start, m, t)
}
