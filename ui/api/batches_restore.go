package api

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// predatesRestore reports whether the machine's disks were last seen before the cluster lost its later changes.
func predatesRestore(m *fleet.Machine, restore *types.LostChanges) bool {
	return restore != nil && m != nil && m.Inventory != nil && !m.ReportedAt.After(restore.At)
}

func restoreNotices(m *fleet.Machine, restore *types.LostChanges) []types.Notice {
	if !predatesRestore(m, restore) {
		return nil
	}
	return view.Warnings("Records may be old", "the cluster was restored or recovered on "+restore.At.UTC().Format(time.DateOnly)+
		", and has not seen the disks since; the machine may have been installed, protected or put to use after the backup")
}
