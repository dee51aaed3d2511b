package planner

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Encryption is for a disk that leaves its server, but an install writes only the image's blocks. An encrypted install
// therefore clears its OS disks first. It always overwrites them: that takes a known time, cannot reach another NVMe
// namespace, and does not depend on the disk's erase commands, which may differ between the review and the next boot.

// planClear adds the disks to clear to an encrypted plan.
func planClear(p *wire.Plan, in planning.Input) error {
	m := in.Machine
	for _, d := range planning.SystemDisksOf(p) {
		switch {
		case slices.Contains(in.Advice.NeedNoClear, d.DiskID):
		case in.Settings.SkipClear:
			warn(p, found("old_data_stays_readable", "disk", d.String()))
		default:
			p.Encryption.Clear = append(p.Encryption.Clear, d.DiskID)
		}
	}
	switch {
	case len(p.Encryption.Clear) == 0:
		return nil
	case in.Advice.CannotClear:
		return conflict(found("clearing_needs_upgrade", "machine", m.Name))
	case agentStays(in) && m.Inventory.Version < wire.VersionClear:
		return errOldAgent(m, found("clearing_disks"))
	}
	keepsOldData := func(d wire.PlanDisk) bool { return !d.Emptied && !slices.Contains(p.Cleared(), d.DiskID) }
	if !slices.ContainsFunc(p.Disks(), keepsOldData) {
		p.Findings = slices.DeleteFunc(p.Findings, func(f wire.Finding) bool {
			return f.Kind == "system_disk_not_erased" || f.Kind == "used_disks_not_erased"
		})
	}
	warn(p, found("clears_first", "disks", plain.Count(len(p.Encryption.Clear), "OS disk"), "time", plain.Roughly(ClearTime(m, p))))
	return nil
}

// ClearTime estimates how long an install takes to clear its disks, which it does in parallel.
func ClearTime(m *planning.Machine, p *wire.Plan) (longest time.Duration) {
	for _, d := range m.Inventory.Disks {
		if slices.Contains(p.Cleared(), d.ID()) {
			longest = max(longest, timeToWrite(d))
		}
	}
	return longest
}
