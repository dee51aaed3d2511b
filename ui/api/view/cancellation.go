package view

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// Cancellation says what cancelling a task would leave behind. It is nil unless the task is open. t and m may be nil.
func Cancellation(t *fleet.Task, m *fleet.Machine) *types.Cancellation {
	if t == nil || !t.Open() {
		return nil
	}
	c := &types.Cancellation{TaskID: t.ID, Name: t.TargetMAC, Writing: t.Status == wire.StatusInstalling, Erase: t.Spec.OnlyErases()}
	if m != nil {
		c.Name = m.Name
	}
	switch {
	case c.Writing && c.Erase:
		c.Leaves = "the disks are being erased; a partially erased disk will not boot, may still contain data and gets no " +
			"erase certificate, and a sanitize command that has started cannot be stopped"
	case t.InstallerRuns():
		c.Leaves = "the installer is running, and cancelling does not stop it; it loses access to its answer files, " +
			"so it may leave the disk incomplete, and its result is not recorded"
	case c.Writing:
		c.Leaves = "the disk is being written; if you cancel, the machine will not boot until it is installed again"
	case m != nil && m.Unfinished:
		c.Leaves = "an earlier install or erase left the disk incomplete, so the machine will not boot until it is installed again"
	case m != nil && m.Power.OwesStart():
		c.Leaves = "writing has not begun, but the machine is already being shut down and may have to be powered on again"
	case t.Generation > 1:
		c.Leaves = "nothing was written to disk since the task was retried"
	default:
		c.Leaves = "nothing was written to disk"
	}
	return c
}
