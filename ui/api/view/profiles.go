package view

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func everyBoot(e *fleet.EveryBoot) *types.EveryBoot {
	if e == nil {
		return nil
	}
	return &types.EveryBoot{Profile: e.Profile, By: e.By, At: e.At}
}

// runsFromMemory reports whether the profile that it boots every time is the latest news of the
// machine, whose latest task is t or nil.
func runsFromMemory(m *fleet.Machine, t *fleet.Task) bool {
	if m.EveryBoot == nil || m.NextBoot != nil || m.IDConflict != "" {
		return false
	}
	if t == nil {
		return true
	}
	failedSince := t.Status == wire.StatusFailed && t.FinishedAt.After(m.EveryBoot.At)
	return !t.Open() && !failedSince
}

func nextBoot(n *fleet.NextBoot) *types.NextBoot {
	if n == nil {
		return nil
	}
	v := &types.NextBoot{Profile: n.Profile, Erases: n.Erases, By: n.By, At: n.At, Expires: n.Expires, Waits: n.Waits(), PlanHash: n.PlanHash,
		FirstApproval: n.FirstApproval, Approval: n.Approval, CheckedAt: n.CheckedAt, Restart: n.Restart}
	if n.Plan != nil {
		v.Disk, v.Disks = n.Plan.Erase.String(), n.Plan.DiskNames()
	}
	return v
}

func lastBoot(b *fleet.ProfileBoot) *types.LastBoot {
	if b == nil {
		return nil
	}
	v := &types.LastBoot{Profile: b.Profile, Erases: b.Erases, By: b.By, At: b.At, CameUp: b.CameUp}
	if b.Disk != nil {
		v.Disk = b.Disk.String()
	}
	for _, d := range b.Disks() {
		v.Disks = append(v.Disks, d.String())
	}
	return v
}
