package planner

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// An install that keeps data erases no disk with a data partition of LPMOS, whether or not the settings
// describe it. This file makes sets of those disks again.

// keptDisksOf returns the kept disks of a set. One that is removable or outside the machine may be another
// machine's, so it counts only if it is named or on record.
func (l *layout) keptDisksOf(set string, names []string) (disks []wire.Disk) {
	for _, d := range l.kept {
		if planning.DataSetOn(d.Contents) != set {
			continue
		}
		if !planning.Removable(d) && !planning.Remote(d) || hasName(d, names) || slices.Contains(l.machine.RecordedDisksOf(set), d.ID()) {
			disks = append(disks, d)
		}
	}
	return disks
}

// keepSet returns the entry's nth set on the disks where it was found, unless it is not what the entry says.
func (l *layout) keepSet(entry settings.DataDisks, n int, disks []wire.Disk) (wire.DataSet, error) {
	set := wire.DataSet{Name: entry.SetName(n), Kept: true, RAID: entry.Level(), Volumes: entry.VolumesOf(n)}
	cannot := func(why *wire.Finding) (wire.DataSet, error) {
		f := found("set_cannot_be_kept", "set", set.Name, "disks", listed(disks), "machine", l.machine.Name, "because", why)
		f.Hints = append(f.Hints, *found("leave_sets_alone"))
		return wire.DataSet{}, conflict(orEmptyFirst(f, l.machine, disks...))
	}
	members, why := l.findMembers(&set, disks)
	if why != nil {
		return cannot(why)
	}
	if entry.Count > 0 && !entry.Numbered() && entry.Count != members.size && members.present == len(set.Parts) { // or it was grown by hand
		return cannot(found("set_has_other_count", "disks", plain.Count(members.size, "disk"), "count", entry.Count))
	}
	was := l.machine.RecordedSet(set.Name, disks)
	set.SizeBytes = capacityOf(set, members.size)
	if was != nil {
		set.SizeBytes = was.SizeBytes
	}
	if why := sizeVolumes(&set, entry); why != nil {
		return cannot(why)
	}
	if was != nil && !sameShape(*was, set) {
		return cannot(found("set_has_other_shape", "shape", shapeOf(*was), "asked", shapeOf(set)))
	}
	if was == nil && (set.RAID != "" || set.UsesLVM()) {
		l.warn(found("shape_not_on_record", "set", set.Name, "shape", shapeOf(set)))
	}
	l.warnOfMissing(set, members)
	return set, nil
}

func sameShape(a, b wire.DataSet) bool {
	missing := func(v wire.DataVolume) bool { return !slices.Contains(b.Volumes, v) }
	return a.RAID == b.RAID && len(a.Volumes) == len(b.Volumes) && !slices.ContainsFunc(a.Volumes, missing)
}

// foundSet is what the disks of a kept set tell of it.
type foundSet struct {
	size    int   // that it should have
	present int   // of those
	slots   []int // of the present members of an array, as far as they are known
}

// findMembers gives the set its parts. If the disks cannot be that set, it says why and what to do.
func (l *layout) findMembers(set *wire.DataSet, disks []wire.Disk) (members foundSet, why *wire.Finding) {
	signature, array := planning.SignatureOf(*set), ""
	disks = slices.Clone(disks)
	slices.SortStableFunc(disks, func(a, b wire.Disk) int { return cmp.Compare(slotOf(a), slotOf(b)) })
	for _, d := range disks {
		part, _ := planning.DataPartition(d.Contents)
		if part.Filesystem == "" && len(disks) > 1 {
			continue // a replacement that was never added
		}
		if part.Filesystem != signature {
			return members, found("member_holds_other", "disk", d.ID(), "filesystem", cmp.Or(part.Filesystem, "unrecognized data"), "asked", shapeOf(*set))
		}
		share := planning.ShareOf(d, signature)
		array = cmp.Or(array, share.Array)
		if share.Array != "" && share.Array != array {
			return members, found("members_of_different_sets")
		}
		members.size = max(members.size, share.Members)
		slot, isSpare := slotOf(d), share.Array != "" && share.Member == ""
		if isSpare || slices.Contains(members.slots, slot) { // a disk that was replaced still claims its slot
			continue
		}
		if slot >= 0 {
			members.slots = append(members.slots, slot)
		}
		set.Parts = append(set.Parts, wire.DataPart{Disk: d.ID(), SizeBytes: part.SizeBytes})
	}
	members.present = len(set.Parts)
	for _, share := range l.addedByHand(signature, array, disks) { // the system finds these by the array's id
		members.count(share)
	}
	if was := l.machine.RecordedSet(set.Name, disks); was != nil && members.size == 0 {
		members.size = len(was.Parts)
	}
	members.size = max(members.size, members.present)
	switch {
	case len(set.Parts) == 0:
		return members, found("members_unrecognised")
	case set.RAID == "" && !set.UsesLVM() && members.present > 1:
		return members, found("several_sets_of_name")
	case members.size < settings.FewestDisks[set.RAID]:
		return members, found("too_few_for_level", "disks", plain.Count(members.size, "disk"), "raid", settings.RAIDName(set.RAID))
	case !members.isReadable(set.RAID):
		return members, found("members_missing", "present", members.present, "count", members.size)
	}
	return members, nil
}

// count adds a member that has no data partition.
func (f *foundSet) count(share wire.ArrayPart) {
	slot := slotOf(wire.Disk{Arrays: []wire.ArrayPart{share}})
	if slices.Contains(f.slots, slot) {
		return
	}
	f.present++
	if slot >= 0 {
		f.slots = append(f.slots, slot)
	}
}

// isReadable reports whether the members that are there hold all data.
func (f foundSet) isReadable(level wire.RAIDLevel) bool {
	missing := f.size - f.present
	switch level {
	case wire.RAID1:
		return true
	case wire.RAID5:
		return missing <= 1
	case wire.RAID6:
		return missing <= 2
	case wire.RAID10: // each block is on two neighbours, which with an even number are always the same two
		for slot := 0; slot < f.size && missing > 1; slot += 2 - f.size%2 {
			if !slices.Contains(f.slots, slot) && !slices.Contains(f.slots, (slot+1)%f.size) {
				return false
			}
		}
		return true
	}
	return missing == 0
}

// slotOf is the disk's place in its Linux RAID, or -1.
func slotOf(d wire.Disk) int {
	slot, err := strconv.Atoi(planning.ShareOf(d, "md").Member)
	if err != nil {
		return -1
	}
	return slot
}

func (l *layout) warnOfMissing(set wire.DataSet, members foundSet) {
	if members.present < members.size {
		l.warn(found("kept_degraded", "set", set.Name, "present", members.present, "count", members.size))
	}
}

// warnOfLostSet says so if a set that should be kept is on record, and none of its disks is found.
func (l *layout) warnOfLostSet(name string, isMade bool) {
	recorded := l.machine.RecordedDisksOf(name)
	if !l.settings.keepsData() || len(recorded) == 0 {
		return
	}
	if isMade {
		l.warn(found("lost_set_made_anew", "set", name, "disk", recorded[0]))
		return
	}
	l.warn(found("lost_set", "set", name, "disk", recorded[0]))
}

// keepUndescribed mounts the sets that the settings do not describe as the last install did, where it can.
func (l *layout) keepUndescribed() {
	var names []string
	for _, set := range l.machine.PlannedStorage().Data { // in the order in which they are mounted
		names = append(names, set.Name)
	}
	for _, d := range l.kept {
		name := planning.DataSetOn(d.Contents)
		if name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		if slices.ContainsFunc(l.sets, func(set wire.DataSet) bool { return set.Name == name }) {
			continue
		}
		disks := slices.DeleteFunc(slices.Clone(l.kept), func(d wire.Disk) bool { return planning.DataSetOn(d.Contents) != name })
		if len(disks) == 0 && len(l.settings.Data) == 0 {
			l.warnOfLostSet(name, false)
		}
		if len(disks) == 0 {
			continue
		}
		if why := l.keepAsRecorded(name); why != nil {
			l.warn(found("set_not_mounted", "set", name, "disks", listed(disks), "because", why))
		}
	}
	if len(l.kept) == 0 && len(l.settings.Data) == 0 && l.settings.OldData == settings.KeepData {
		l.warn(found("nothing_to_keep"))
	}
}

// keepAsRecorded adds a set as the last install had it, or says why it cannot.
func (l *layout) keepAsRecorded(name string) *wire.Finding {
	disks := l.keptDisksOf(name, nil)
	was := l.machine.RecordedSet(name, disks)
	if was == nil {
		return found("layout_not_on_record")
	}
	set := *was
	set.Kept, set.Parts = true, nil
	members, why := l.findMembers(&set, disks)
	if why := cmp.Or(why, whyNotMounted(set, l.image), l.whyHides(set)); why != nil {
		return why
	}
	l.sets = append(l.sets, set)
	l.warnOfMissing(set, members)
	return nil
}

// whyHides says which of the plan's mount points the set would cover, or nil.
func (l *layout) whyHides(set wire.DataSet) *wire.Finding {
	for _, other := range l.sets {
		for _, taken := range other.Volumes {
			hides := func(v wire.DataVolume) bool { return v.Mount == taken.Mount || settings.IsBelow(taken.Mount, v.Mount) }
			if slices.ContainsFunc(set.Volumes, hides) {
				return found("set_would_hide", "mount", taken.Mount)
			}
		}
	}
	return nil
}

// warnOfErasedData says which data sets of an earlier install a plan erases, in whole or in part.
func warnOfErasedData(p *wire.Plan, m *planning.Machine) {
	var sets, disks []string
	for _, d := range p.Disks() {
		if m.HoldsDataSet(wire.Disk{Serial: d.Serial, WWN: d.WWN, Path: d.Path, SizeBytes: d.SizeBytes, Contents: d.Contents}) {
			sets, disks = append(sets, planning.DataSetOn(d.Contents)), append(disks, d.String())
		}
	}
	if len(sets) == 0 {
		return
	}
	slices.Sort(sets)
	erases := found("erases_old_data", "sets", strings.Join(slices.Compact(sets), ", "), "disks", plain.Disks(disks))
	erases.Severity = wire.SeverityWarning
	p.Findings = slices.Insert(p.Findings, 0, *erases)
}
