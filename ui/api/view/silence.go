package view

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

const (
	neverBooted   = "never-came-up" // the ID of the stall, as in netboot/stall
	diskLoop      = "disk-loop"
	slowUserData  = "user-data-running"
	firstBootTime = 15 * time.Minute // as long as a batch waits

	overdueText = "the OS has not reported disk status for more than 3 hours"
	overdueHint = "LPMOS cannot detect disk failures. Run lpmos-disks report on the machine, and check the node addresses in its /etc/lpmos/disks.conf."
)

// StallMemory returns a stall that webhooks were told about and that no progress has ended, or nil.
type StallMemory interface {
	OfMachine(*fleet.Machine) *types.Stall
	OfTask(*fleet.Task) *types.Stall
}

// TaskStall is MachineStall for an open task whose machine has not reported yet.
func (l Presenter) TaskStall(t *fleet.Task) *types.Stall {
	stall := l.StallOf(t.TargetMAC)
	if stall == nil && l.ReportedStalls != nil {
		return l.ReportedStalls.OfTask(t)
	}
	return stall
}

// MachineStall returns why a machine's boot has stalled, or nil. t is its latest task, or nil.
func (l Presenter) MachineStall(m *fleet.Machine, t *fleet.Task) *types.Stall {
	if m.IsOff() && m.OutOfService != "" { // it has been shelved since
		return nil
	}
	stall := l.StallOf(m.IDs.MACs...)
	if stall == nil {
		stall = l.missingReport(m, t)
	}
	if stall == nil && l.ReportedStalls != nil {
		stall = l.ReportedStalls.OfMachine(m)
	}
	if stall != nil && stall.ID == diskLoop && l.ProfileProblem(m) != "" { // that is why it was sent to its disk
		return nil
	}
	if stall != nil && stall.ID == diskLoop && !showsSignsOfOS(m) { // nothing was expected to boot
		return nil
	}
	if stall != nil && stall.ID == diskLoop && t.InstallerRuns() {
		failed := *stall
		failed.Text = "the installer left no OS that boots; " + stall.Text
		failed.Hint = "look for its error on the console, then cancel the task and install again"
		return &failed
	}
	if IsMissingReport(stall) && m.Installed != nil && m.Installed.SilenceAccepted {
		return nil
	}
	return stall
}

// showsSignsOfOS is MayHaveOS without protection, which keeps a machine out of the agent but says nothing of its disks.
func showsSignsOfOS(m *fleet.Machine) bool {
	if !m.Protected {
		return m.MayHaveOS()
	}
	unprotected := *m
	unprotected.Protected = false
	if m.Inventory == nil {
		return m.IsAdopted() || m.Installed != nil || m.WrittenBy != "" || m.EveryBoot != nil
	}
	return unprotected.MayHaveOS()
}

// IsMissingReport reports whether a stall, which may be nil, is about a report that the installed OS has not sent.
func IsMissingReport(stall *types.Stall) bool {
	return stall != nil && (stall.ID == neverBooted || stall.ID == slowUserData)
}

// missingReport needs only the log. Boot events tell sooner, but they are lost in a restart and after a day, and an
// install without PXE has none.
func (l Presenter) missingReport(m *fleet.Machine, t *fleet.Task) (stall *types.Stall) {
	switch in := m.Installed; {
	case !HasInstalledOS(m) || !in.CameUp.IsZero() || m.EveryBoot != nil || m.OutOfService != "":
		return nil
	case fleet.UserDataResult(in) == fleet.UserDataRunning:
		stall = &types.Stall{ID: slowUserData, Since: in.FirstBoot.StartedAt, Text: "user data has been running for more than 15 minutes",
			Hint: "see /var/log/cloud-init-output.log on the machine; if it is not meant to end, run lpmos machine resolve " + m.Name + " silence"}
	default:
		install := l.installOf(m, t)
		if !expectsReport(install) || in.Relayed == fleet.RelayedAwaited { // only the CLI could tell, and it may have ended
			return nil
		}
		stall = &types.Stall{ID: neverBooted, Since: install.FinishedAt, Text: "was installed, but the new OS has not reported its first boot",
			Hint: "use the console to check that the firmware finds the disk, and that the OS boots and can reach a node"}
	}
	stall.At = stall.Since.Add(firstBootTime)
	if l.Now.Before(stall.At) || l.isShutDown(m, stall.At) {
		return nil
	}
	return stall
}

// expectsReport is false for a nil task.
func expectsReport(t *fleet.Task) bool {
	if t == nil || t.Status != wire.StatusCompleted || t.CameUp != nil || t.FirstBoot != nil {
		return false
	}
	return !t.Silent && t.Plan != nil && !t.Plan.Layout.NoSeed
}

// storageIsSilent reports whether an overdue storage report needs attention.
func (l Presenter) storageIsSilent(m *fleet.Machine) bool {
	if !HasInstalledOS(m) || !m.Installed.StorageOverdue || m.Installed.SilenceAccepted {
		return false
	}
	return m.OutOfService == "" && m.EveryBoot == nil && !l.isShutDown(m, time.Time{})
}
