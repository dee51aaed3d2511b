//go:build system

package ui

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// erase is the agent of an approved erase: "erase-progress" gets half way, "erase-finish" to the end,
// and in "erase-lie" the first disk keeps its data.
func (r *rack) erase(m *fleet.Machine, t *fleet.Task, step string) {
	if t.Status == wire.StatusApproved {
		t, _ = r.do(fleet.StartInstall{TaskID: t.ID, Generation: t.Generation, PlanHash: t.PlanHash, SessionHash: m.SessionHash}).(*fleet.Task)
	}
	disks := slices.Clone(t.DiskErasures())
	for i := range disks {
		disks[i].State, disks[i].Percentage, disks[i].SecondsLeft, disks[i].Markers = wire.EraseRunning, float64(60-20*i), int64(3*3600*(i+1)), 2048
	}
	if step == "erase-progress" {
		r.do(fleet.Advance{Items: []fleet.AdvanceItem{{TaskID: t.ID, Generation: t.Generation,
			Progress: wire.Progress{Stage: wire.StageErasing, Percentage: 40, Disks: disks}}}})
		return
	}
	for i := range disks {
		disks[i].State, disks[i].Percentage, disks[i].SecondsLeft = wire.EraseDone, 100, 0
	}
	finish := fleet.FinishInstall{TaskID: t.ID, Generation: t.Generation, SessionHash: m.SessionHash, Disks: disks}
	if step == "erase-lie" {
		disks[0].State, disks[0].MarkersLeft = wire.EraseKeptData, 2048
		finish.Error = &wire.TaskError{Code: wire.CodeKeptData, Message: "disk " + disks[0].Disk.String() + " has kept its data"}
	}
	r.do(finish)
}
