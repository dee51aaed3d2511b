package view

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// awaitsManualBoot reports whether a machine's task or one-time boot needs a network boot that LPMOS will not start.
// t is its latest task, or nil.
func awaitsManualBoot(m *fleet.Machine, t *fleet.Task) bool {
	if !m.NeedsNetboot(t) || m.Netboots > 0 || m.Power.Request.Switches() || m.Power.Failed() != nil {
		return false
	}
	if m.NextBoot != nil {
		return m.NextBoot.WantsBoot() && !(m.HasBMC() && m.NextBoot.Restart) && !m.Power.Netbooting()
	}
	if t.OverSSH || t.LeavesForInstaller() || isNetbootingFor(m, t) {
		return false
	}
	return t.AwaitsNextBoot() || !m.HasBMC() || !t.Restart
}

// manualBootText says what to do for a machine that awaits a manual boot, or is "". A pool reports its own members.
func manualBootText(m *fleet.Machine, t *fleet.Task) string {
	if !awaitsManualBoot(m, t) || m.PoolState() == fleet.PoolReturning {
		return ""
	}
	return bootInstruction(m, t)
}

// bootInstruction says how to start a machine's one-time boot, or else its task. Without a BMC, nothing overrides the
// boot order, and a plain reboot may start the old OS.
func bootInstruction(m *fleet.Machine, t *fleet.Task) string {
	work := "one-time boot"
	if m.NextBoot == nil {
		work = t.Spec.Work()
	}
	if m.HasBMC() {
		return "reboot the machine to start the " + work
	}
	choose := " and choose network boot (PXE) in its boot menu to start the " + work
	isRunning := m.RunsSystem() || (m.NextBoot == nil && t.Status == wire.StatusReady)
	if isRunning && m.UnseenSince().IsZero() {
		return "reboot the machine" + placeOf(m) + choose
	}
	return "press the power button on " + m.Name + placeOf(m) + ", or reboot it," + choose
}

// WithManualBoots returns a copy of a batch for display, in which approved machines that await a manual boot count as
// waiting for a network boot instead of as installing.
func WithManualBoots(st *fleet.State, b *fleet.Batch) *fleet.Batch {
	shown := *b
	shown.Steps = slices.Clone(b.Steps)
	for i, item := range b.Items {
		if b.Steps[i] != fleet.StepInstall {
			continue
		}
		m, t := st.Machine(item.MachineID), st.Task(item.TaskID)
		if m != nil && t != nil && awaitsManualBoot(m, t) {
			shown.Steps[i] = fleet.StepNetboot
		}
	}
	return &shown
}
