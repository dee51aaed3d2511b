package view

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/checkup"
)

// StorageStates lists them all.
var StorageStates = []types.StorageState{types.StoragePlanned, types.StorageUnreported, types.StorageWhole, types.StorageRebuilding, types.StorageDegraded}

// StorageOf returns nil for a machine whose system has neither a mirror nor data disks.
func StorageOf(m *fleet.Machine) *types.StorageHealth {
	h := lastReportedStorage(m)
	if h != nil && m.Installed.StorageOverdue && !h.Degraded() { // old bad news is still true
		return &types.StorageHealth{State: types.StorageUnreported, Text: overdueText, Hint: overdueHint, Overdue: true}
	}
	return h
}

func lastReportedStorage(m *fleet.Machine) *types.StorageHealth {
	st := m.Storage()
	if st == nil {
		return nil
	}
	if st.ChangedAt.IsZero() {
		return unreportedStorage(m.Installed)
	}
	h := &types.StorageHealth{Faults: st.Faults, Accepted: st.Accepted, Since: st.TroubleSince,
		Text: strings.Join(slices.Concat(checkup.LostDisks(m), st.Faults, checkup.Rebuilds(st)), "; ")}
	for _, d := range st.Lost() {
		h.Lost = append(h.Lost, types.LostDisk{ID: d.Disk.String(), Arrays: d.Arrays, Place: m.PlaceOf(d.Disk).String()})
	}
	switch {
	case len(h.Lost) > 0:
		h.State, h.Hint = types.StorageDegraded, "Insert a new disk, then run as root on the machine: lpmos-disks replace /dev/NEW"
	case len(h.Faults) > 0:
		h.State = types.StorageDegraded
		h.Check = "Run lpmos-disks status on the machine."
		h.Hint = h.Check + " If the change is intentional, run: lpmos machine resolve " + m.Name
	case !st.Whole():
		h.State = types.StorageRebuilding
	case len(st.Accepted) > 0:
		h.State, h.Text = types.StorageWhole, "healthy, except for accepted faults: "+strings.Join(st.Accepted, "; ")
	case len(st.Arrays) == 0:
		h.State, h.Text = types.StorageWhole, "all data disks are mounted"
	default:
		h.State, h.Text = types.StorageWhole, "all RAID arrays are healthy"
	}
	return h
}

func unreportedStorage(in *fleet.Installed) *types.StorageHealth {
	switch {
	case in.Config.Silent() || in.Relayed != "":
		return &types.StorageHealth{State: types.StorageUnreported, Text: "the OS cannot report disk status", Hint: "LPMOS cannot detect disk failures on this machine. Monitor the disks with another tool."}
	case in.CameUp.IsZero():
		return &types.StorageHealth{State: types.StoragePlanned, Text: "disk status will be reported after the first boot"}
	}
	return &types.StorageHealth{State: types.StorageUnreported, Text: "the OS has not reported disk status",
		Hint: "LPMOS cannot detect disk failures until the OS reports disk status. Run lpmos-disks status on the machine."}
}

// storageMoments is the line about the last report that said something new. The audit has the earlier ones.
func storageMoments(m *fleet.Machine) []types.Moment {
	if m == nil || m.Storage() == nil || m.Storage().ChangedAt.IsZero() {
		return nil
	}
	return []types.Moment{{At: m.Storage().ChangedAt, Source: "machine", Text: "the installed OS reported: " + lastReportedStorage(m).Text}}
}
