package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// This file finds the disks of data sets by every sign there is. Owners grow sets by hand, and disks fail.

// keptDisks returns the disks that an install has to leave alone. For those that have no data partition of LPMOS,
// it gives the reason.
func keptDisks(m *planning.Machine, sp spec) (kept []wire.Disk, reasons map[wire.DiskID]*wire.Finding) {
	if !sp.keepsData() {
		return nil, nil
	}
	reasons = map[wire.DiskID]*wire.Finding{}
	for _, d := range distinctDisks(m.Inventory) {
		switch set := setSharedBy(m, d); {
		case m.HoldsDataSet(d):
		case set != "":
			reasons[d.ID()] = found("added_to_set", "set", set)
		case holdsOtherData(m, d) && !sp.names(m, d) && whyMayBeInSet(m, d) != nil:
			reasons[d.ID()] = whyMayBeInSet(m, d)
		default:
			continue
		}
		kept = append(kept, d)
	}
	return kept, reasons
}

// setSharedBy names the data set that has a partition on the disk, or whose array or volume group reaches it.
func setSharedBy(m *planning.Machine, d wire.Disk) string {
	for _, member := range m.Inventory.Disks {
		if (member.ID() == d.ID() || planning.ShareArray(member, d)) && m.HoldsDataSet(member) {
			return planning.DataSetOn(member.Contents)
		}
	}
	return ""
}

// whyMayBeInSet says why a disk with data could belong to a set though it does not show that, or nil.
func whyMayBeInSet(m *planning.Machine, d wire.Disk) *wire.Finding {
	sets := m.PlannedStorage().Data
	for _, set := range sets {
		if slices.Contains(m.RecordedDisksOf(set.Name), d.ID()) {
			return found("on_record_for_set", "set", set.Name)
		}
	}
	if isUnreadable(d) {
		return found("unreadable_may_be_in_set")
	}
	all := m.Inventory.Disks
	if !m.HoldsDataSets() && !slices.ContainsFunc(all, isUnreadable) {
		return nil
	}
	// The agent does not look for LVM inside an array, so even a whole array may extend a volume group.
	mayBeInGroup := func(member wire.Disk) bool {
		isRecorded := m.RecordedSet(planning.DataSetOn(member.Contents), []wire.Disk{member}) != nil
		return m.HoldsDataSet(member) && spans(member) != "" && !isRecorded
	}
	hasGroup := slices.ContainsFunc(sets, wire.DataSet.UsesLVM) || slices.ContainsFunc(all, mayBeInGroup)
	for _, kind := range planning.SpanningKinds(d) {
		isPartial := (kind == "md" || kind == "lvm2") && !d.ArraysWithin(kind, all, nil)
		if isPartial || kind == "md" && hasGroup {
			return found("storage_may_be_in_set", "storage", kind)
		}
	}
	return nil
}

func isUnreadable(d wire.Disk) bool { return d.Contents.Unreadable != "" }

// addedByHand returns the shares that other disks have in the array or volume group of a kept set.
func (l *layout) addedByHand(kind, array string, disks []wire.Disk) (shares []wire.ArrayPart) {
	for _, d := range otherDisks(l.kept, disks) {
		for _, share := range d.Arrays {
			if array != "" && share.Kind == kind && share.Array == array && share.Member != "" && !l.machine.HoldsDataSet(d) {
				shares = append(shares, share)
			}
		}
	}
	return shares
}

// whyKept says why a kept disk can get no other part, and how to give up just that disk.
func (l *layout) whyKept(d wire.Disk) *wire.Finding {
	reason := l.keptFor[d.ID()]
	if reason == nil {
		reason = found("holds_kept_set", "set", planning.DataSetOn(d.Contents))
	} else {
		reason = found("kept_for_set", "because", reason)
	}
	if spans(d) != "" || isUnreadable(d) { // erasing it could cost the data on other disks
		return reason
	}
	return orEmptyFirst(reason, l.machine, d)
}

// warnOfSpared names the disks that EraseOthers leaves, unless the review shows them as part of a set.
func (l *layout) warnOfSpared() {
	for _, d := range l.kept {
		if l.settings.EraseOthers != "" && l.keptFor[d.ID()] != nil {
			l.warn(found("not_erased", "disk", diskLabel(d), "because", l.whyKept(d)))
		}
	}
}
