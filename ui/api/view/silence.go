package view

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	neverBooted   = "never-came-up"  // the ID of the stall, as in netboot/stall
	firstBootTime = 15 * time.Minute // as long as a batch waits

	overdueText = "the OS has not reported disk status for more than 3 hours"
	overdueHint = "LPMOS cannot detect disk failures. Run lpmos-disks report on the machine, and check the node addresses in its /etc/lpmos/disks.conf."
)

// MachineStall returns why a machine's boot has stalled, or nil. t is its latest task, or nil.
func (l Presenter) MachineStall(m *fleet.Machine, t *fleet.Task) *types.Stall {
	if m.IsOff() && m.OutOfService != "" { // it has been shelved since
		return nil
	}
	stall := l.StallOf(m.IDs.MACs...)
	if stall == nil {
		stall = l.missedFirstBoot(m, t)
	}
	if isNeverBooted(stall) && m.Installed != nil && m.Installed.SilenceAccepted {
		return nil
	}
	return stall
}

func isNeverBooted(stall *types.Stall) bool { return stall != nil && stall.ID == neverBooted }

// missedFirstBoot needs only the log. Boot events tell sooner, but they are lost in a restart and after a day, and an
// install without PXE has none.
func (l Presenter) missedFirstBoot(m *fleet.Machine, t *fleet.Task) *types.Stall {
	switch {
	case t == nil || t.Status != wire.StatusCompleted || t.CameUp != nil || t.FirstBoot != nil:
		return nil
	case !HasInstalledOS(m) || m.Installed.TaskID != t.ID || l.Now.Sub(t.FinishedAt) < firstBootTime:
		return nil
	case t.Silent || t.Plan == nil || t.Plan.Layout.NoSeed: // it has no way to report
		return nil
	case m.Installed.Relayed == fleet.RelayedAwaited: // only the CLI could tell, and it may have ended
		return nil
	case m.EveryBoot != nil || m.OutOfService != "" || m.IsOff() || m.Power.WasOff: // it is not meant to run
		return nil
	}
	return &types.Stall{ID: neverBooted, Since: t.FinishedAt, At: t.FinishedAt.Add(firstBootTime),
		Text: "was installed, but the new OS has not reported its first boot",
		Hint: "use the console to check that the firmware finds the disk, and that the OS boots and can reach a node"}
}

// storageIsSilent reports whether an overdue storage report needs attention.
func storageIsSilent(m *fleet.Machine) bool {
	return fleet.ShouldReportStorage(m) && m.Installed.StorageOverdue && !m.Installed.SilenceAccepted && m.OutOfService == ""
}
