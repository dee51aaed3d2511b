package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// This file is the policy for an install without a disk setting. Every entry point gets its disks from here.

// chooseLayout finds the disks of an install.
func chooseLayout(m *planning.Machine, set spec, img *planning.Image) (layout, error) {
	if set.Disk != "" {
		return layoutFor(m, set, img)
	}
	if replacesRunningOS(m, set) {
		return layoutUnderRoot(m, set, img)
	}
	smallest, err := layoutFor(m, set, img)
	if l, ok := layoutOnInstalledOS(m, set, img, smallest.system); ok {
		return l, nil
	}
	if err != nil {
		return layout{}, withMirrorHint(err, m, set)
	}
	// The remains of an interrupted install are no reason for the retry to move to other disks.
	data := slices.DeleteFunc(disksWithRole(m, smallest.system, RoleData), m.HasBegunToErase)
	fitting := fittingDisks(m, img)
	allHoldData := len(disksWithRole(m, fitting, RoleData)) == len(fitting)
	allAreErased := len(otherDisks(fitting, smallest.erased())) == 0
	if len(data) == 0 || (allHoldData && allAreErased) {
		return smallest, nil
	}
	for _, preferred := range preferences(m, set, fitting) {
		l, err := layoutOn(m, set, img, preferred)
		if err == nil {
			l.warnings = slices.Insert(l.warnings, 0, found("data_disk_passed_over", "disks", listed(l.system), "data", listed(data)))
			return l, nil
		}
	}
	if set.EraseOthers != "" {
		return smallest, nil // the data was asked to go, whichever disk gets the OS
	}
	refusal := conflict(found("disk_choice_needed", "machine", m.Name, "data", listed(data), "because", choices(m, fitting)))
	return layout{}, withMirrorHint(refusal, m, set)
}

// layoutOnInstalledOS moves an install from the smallest disks, of which there may be none, to those that have the OS
// that LPMOS installed. Otherwise two OSes would remain, or the new OS would take a disk that the old OS has put to use.
func layoutOnInstalledOS(m *planning.Machine, set spec, img *planning.Image, smallest []wire.Disk) (layout, bool) {
	installed := disksWhere(distinctDisks(m.Inventory), func(d wire.Disk) bool {
		isExternal := planning.Removable(d) || planning.Remote(d)
		if isExternal && !slices.Contains(recordedSystemDisks(m), d.ID()) {
			return false
		}
		return holdsOldSystem(m, d) && !isUnreadable(d)
	})
	if set.reinstall != nil || len(otherDisks(installed, smallest)) == 0 || !canHoldOS(m, set, installed) {
		return layout{}, false // the layout of a reinstall already stays on those disks
	}
	l, err := layoutOn(m, set, img, installed)
	return l, err == nil
}

// layoutOn puts the OS on the given disks, as if they had been named. If it needs more, it takes only blank ones.
func layoutOn(m *planning.Machine, set spec, img *planning.Image, disks []wire.Disk) (layout, error) {
	set.preferred = disks
	set.onlyBlank = true
	return layoutFor(m, set, img)
}

// whyNotByDefault says why the OS gets a disk only if it is named, or nil.
func (l *layout) whyNotByDefault(d wire.Disk) *wire.Finding {
	if l.settings.onlyBlank && RoleOf(l.machine, d) != RoleBlank {
		return found("not_blank")
	}
	return nil
}

// preferences returns what to try in place of a data disk, in order: the OS that LPMOS has installed, blank disks
// (an empty entry), and the only other OS.
func preferences(m *planning.Machine, set spec, fitting []wire.Disk) (order [][]wire.Disk) {
	withOS := disksWithRole(m, fitting, RoleOS)
	installed := disksWhere(withOS, func(d wire.Disk) bool { return holdsOldSystem(m, d) })
	if canHoldOS(m, set, installed) {
		order = append(order, installed)
	}
	order = append(order, nil)
	if len(installed) == 0 && canHoldOS(m, set, withOS) {
		order = append(order, withOS)
	}
	return order
}

// canHoldOS reports whether the new OS can replace the old OS on these disks.
func canHoldOS(m *planning.Machine, set spec, disks []wire.Disk) bool {
	return isOneOS(m, set, disks) && !slices.ContainsFunc(disks, set.avoids)
}

// isOneOS reports whether the disks are one disk, or a mirror that stays one, and no other disk depends on them.
func isOneOS(m *planning.Machine, set spec, disks []wire.Disk) bool {
	switch {
	case len(disks) == 2 && set.Mirror:
		isMirror := planning.ShareArray(disks[0], disks[1]) || (m.InOldMirror(disks[0]) && m.InOldMirror(disks[1]))
		if !isMirror {
			return false
		}
	case len(disks) != 1:
		return false
	}
	return !slices.ContainsFunc(otherDisks(m.Inventory.Disks, disks), func(other wire.Disk) bool {
		return slices.ContainsFunc(disks, func(d wire.Disk) bool { return planning.MayShareStorage(d, other) })
	})
}

// fittingDisks are the machine's own fixed disks that could take the image, including members of arrays.
func fittingDisks(m *planning.Machine, img *planning.Image) []wire.Disk {
	return disksWhere(distinctDisks(m.Inventory), func(d wire.Disk) bool {
		return unfit(d, img) == nil && !planning.Removable(d) && !planning.Remote(d) && !isUnreadable(d)
	})
}

func disksWithRole(m *planning.Machine, disks []wire.Disk, role Role) []wire.Disk {
	return disksWhere(disks, func(d wire.Disk) bool { return RoleOf(m, d) == role })
}

// choices describes each disk with the flag that selects it.
func choices(m *planning.Machine, disks []wire.Disk) (list []*wire.Finding) {
	for _, d := range disks {
		name := soleName(m, d)
		about := strings.Join(strings.Fields(d.Name+" "+plain.Bytes(d.SizeBytes)+" "+d.Model), " ")
		switch RoleOf(m, d) {
		case RoleBlank:
			if m.DisksUnseen {
				list = append(list, found("choice_unseen", "name", name, "disk", about))
			} else {
				list = append(list, found("choice_blank", "name", name, "disk", about))
			}
		case RoleOS:
			list = append(list, found("choice_os", "name", name, "disk", about))
		case RoleData:
			list = append(list, found("choice_data", "name", name, "disk", about, "mounts", strings.Join(dataMounts(m, d), ", ")))
		}
	}
	return list
}

// withMirrorHint points to --mirror if the machine's only OS is on a mirror that LPMOS has not made.
func withMirrorHint(err error, m *planning.Machine, set spec) error {
	if set.Mirror || set.reinstall != nil || set.isProfile {
		return err
	}
	withOS := disksWithRole(m, distinctDisks(m.Inventory), RoleOS)
	set.Mirror = true
	if len(withOS) == 2 && isOneOS(m, set, withOS) && !m.InOldMirror(withOS[0]) {
		r := asRefused(err)
		r.hint(found("os_is_mirrored", "disks", listed(withOS)))
	}
	return err
}
