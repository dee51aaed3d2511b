package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// An approval in advance can cover disks by identity, whatever the OS has written to them since the last report.
// This is part of the approval and not of the settings, so no preset, retry or later reinstall inherits it.

// ApprovedDisks are the disks of a plan that may be erased whatever the agent's next report finds on them.
type ApprovedDisks struct {
	Disks []wire.DiskID `json:"disks"`
}

// has accepts a nil receiver.
func (a *ApprovedDisks) has(id wire.DiskID) bool { return a != nil && slices.Contains(a.Disks, id) }

// names accepts a nil receiver.
func (a *ApprovedDisks) names() (names []string) {
	if a == nil {
		return nil
	}
	for _, id := range a.Disks {
		names = append(names, id.String())
	}
	return names
}

// approvedByIdentity returns the disks that the candidate approves by identity, or nil. If there is a first approval,
// both people must have approved a disk in that way.
func (s *State) approvedByIdentity(a *candidate, first *Approval) *ApprovedDisks {
	if s.level < LevelObserved || a.row == nil || !a.consent.InAdvance {
		return nil
	}
	var ids []wire.DiskID
	for i, d := range a.consent.Plan.Disks() {
		if first != nil && !first.AnyContents.has(d.DiskID) {
			continue
		}
		if slices.Contains(a.row.AnyContents, i) && IsFixedLocalDisk(a.machine, d.DiskID) {
			ids = append(ids, d.DiskID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return &ApprovedDisks{Disks: ids}
}

// IsFixedLocalDisk reports whether a serial number or WWN names exactly one disk, which is built into the machine.
// A USB disk does not count, because its serial number may be that of the enclosure.
func IsFixedLocalDisk(m *Machine, id wire.DiskID) bool {
	if id.Serial == "" && id.WWN == "" {
		return false
	}
	matches := slices.DeleteFunc(slices.Clone(m.Inventory.Disks), func(d wire.Disk) bool { return d.ID() != id })
	return len(matches) == 1 && !planning.Remote(matches[0]) && !planning.Removable(matches[0])
}

// withAcceptedContents returns the reviewed plan with the contents from m's new report on the disks that were
// approved by identity. It also names those whose contents would otherwise have cancelled the approval.
func (s *State) withAcceptedContents(shown wire.Plan, approved *ApprovedDisks, m *Machine) (_ wire.Plan, changed []string) {
	if approved == nil || (s.level >= LevelOutages && hasUnrecordedInstall(&shown, m)) {
		return shown, nil
	}
	disks := shown.Disks()
	for _, found := range m.Inventory.Disks {
		i := slices.IndexFunc(disks, func(d wire.PlanDisk) bool { return d.DiskID == found.ID() })
		if i < 0 || !approved.has(found.ID()) {
			continue
		}
		if !IsFixedLocalDisk(m, found.ID()) || sharesArrayBeyond(&shown, found, m) {
			continue
		}
		if plain.JSON(disks[i].Contents) != plain.JSON(found.Contents) && !s.isExpectedChange(disks[i], found.Contents, m) {
			changed = append(changed, found.ID().String())
		}
		disks[i].Contents = found.Contents
	}
	shown.Erase = disks[0]
	shown.AlsoErase = disks[1:]
	return shown, changed
}

// hasUnrecordedInstall reports whether m's new report has an install that is newer than the reviewed one, as after a
// restore. The approval is then about another server, also as to its data disks. A marker does not name its cluster,
// so another cluster's counts too.
func hasUnrecordedInstall(shown *wire.Plan, m *Machine) bool {
	reviewed := map[wire.Marker]bool{}
	for _, d := range slices.Concat(shown.Disks(), shown.Untouched) {
		if d.Contents.Marker != nil {
			reviewed[attemptOf(d.Contents.Marker)] = true
		}
	}
	return slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool {
		marker := d.Contents.Marker
		if marker == nil || reviewed[attemptOf(marker)] || planning.Remote(d) || planning.Removable(d) {
			return false
		}
		isOlder := m.Installed != nil && marker.Issued != 0 && marker.Issued < m.Installed.At.Unix()
		return !isOlder
	})
}

// attemptOf keeps the fields that tell one install from another, including a retry of the same task.
func attemptOf(m *wire.Marker) wire.Marker {
	return wire.Marker{TaskID: m.TaskID, Generation: m.Generation}
}

// sharesArrayBeyond reports whether erasing d may damage an array or volume group on a disk that the plan keeps.
func sharesArrayBeyond(p *wire.Plan, d wire.Disk, m *Machine) bool {
	erased := diskIDsOf(p.Disks())
	return slices.ContainsFunc(m.Inventory.Disks, func(other wire.Disk) bool {
		return !slices.Contains(erased, other.ID()) && planning.MayShareStorage(d, other)
	})
}
