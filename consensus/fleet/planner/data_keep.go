package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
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
	cannot := func(why string) (wire.DataSet, error) {
		return wire.DataSet{}, refusal.New(refusal.Conflict, "data set %s on %s of machine %s cannot be kept: %s, or erase it with --old-data erase", set.Name, listed(disks), l.machine.Name, why)
	}
	found, why := l.findMembers(&set, disks)
	if why != "" {
		return cannot(why)
	}
	if entry.Count > 0 && !entry.Numbered() && entry.Count != found.members {
		return cannot(fmt.Sprintf("it has %s, and the count is %d; describe it as it is", plain.Count(found.members, "disk"), entry.Count))
	}
	was := l.machine.RecordedSet(set.Name, disks)
	set.SizeBytes = capacityOf(set, found.members)
	if was != nil {
		set.SizeBytes = was.SizeBytes
	}
	if why := sizeVolumes(&set, entry); why != "" {
		return cannot(why)
	}
	if was != nil && !sameShape(*was, set) {
		return cannot(fmt.Sprintf("it is %s, and the settings say %s; describe it as it is", shapeOf(*was), shapeOf(set)))
	}
	if was == nil && (set.RAID != "" || set.UsesLVM()) {
		l.warn("how data set %s was made is not on record: it is mounted only if it is %s", set.Name, shapeOf(set))
	}
	l.warnOfMissing(set, found)
	return set, nil
}

func sameShape(a, b wire.DataSet) bool {
	missing := func(v wire.DataVolume) bool { return !slices.Contains(b.Volumes, v) }
	return a.RAID == b.RAID && len(a.Volumes) == len(b.Volumes) && !slices.ContainsFunc(a.Volumes, missing)
}

// foundSet is what the disks of a kept set tell of it.
type foundSet struct {
	members int   // that it should have
	present int   // of those
	slots   []int // of the present members of an array, as far as they are known
}

// findMembers gives the set its parts. If the disks cannot be that set, it says why and what to do.
func (l *layout) findMembers(set *wire.DataSet, disks []wire.Disk) (found foundSet, why string) {
	signature, array := planning.SignatureOf(*set), ""
	disks = slices.Clone(disks)
	slices.SortStableFunc(disks, func(a, b wire.Disk) int { return cmp.Compare(slotOf(a), slotOf(b)) })
	for _, d := range disks {
		part, _ := planning.DataPartition(d.Contents)
		if part.Filesystem == "" && len(disks) > 1 {
			continue // a replacement that was never added
		}
		if part.Filesystem != signature {
			return found, fmt.Sprintf("disk %s holds %s, and the settings say %s; describe it as it is", d.ID(), cmp.Or(part.Filesystem, "nothing that is recognised"), shapeOf(*set))
		}
		share := planning.ShareOf(d, signature)
		array = cmp.Or(array, share.Array)
		if share.Array != "" && share.Array != array {
			return found, "these disks belong to different sets of that name; remove those that are not this machine's"
		}
		found.members = max(found.members, share.Members)
		slot, isSpare := slotOf(d), share.Array != "" && share.Member == ""
		if isSpare || slices.Contains(found.slots, slot) { // a disk that was replaced still claims its slot
			continue
		}
		if slot >= 0 {
			found.slots = append(found.slots, slot)
		}
		set.Parts = append(set.Parts, wire.DataPart{Disk: d.ID(), SizeBytes: part.SizeBytes})
	}
	found.present = len(set.Parts)
	if was := l.machine.RecordedSet(set.Name, disks); was != nil && found.members == 0 {
		found.members = len(was.Parts)
	}
	found.members = max(found.members, found.present)
	switch {
	case found.present == 0:
		return found, "they hold nothing that is recognised; look at them"
	case set.RAID == "" && !set.UsesLVM() && found.present > 1:
		return found, "each of them has that name; remove those that are not this machine's"
	case found.members < settings.FewestDisks[set.RAID]:
		return found, fmt.Sprintf("it has %s, so it is no %s; describe it as it is", plain.Count(found.members, "disk"), settings.RAIDName(set.RAID))
	case !found.isReadable(set.RAID):
		return found, fmt.Sprintf("only %d of its %d disks are there, which is too few; put the others back", found.present, found.members)
	}
	return found, ""
}

// isReadable reports whether the members that are there hold all data.
func (f foundSet) isReadable(level wire.RAIDLevel) bool {
	missing := f.members - f.present
	switch level {
	case wire.RAID1:
		return true
	case wire.RAID5:
		return missing <= 1
	case wire.RAID6:
		return missing <= 2
	case wire.RAID10: // each block is on two neighbours, which with an even number are always the same two
		for slot := 0; slot < f.members && missing > 1; slot += 2 - f.members%2 {
			if !slices.Contains(f.slots, slot) && !slices.Contains(f.slots, (slot+1)%f.members) {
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

func (l *layout) warnOfMissing(set wire.DataSet, found foundSet) {
	if found.present < found.members {
		l.warn("data set %s is kept with only %d of its %d disks; after the install, put a new one in with lpmos-disks replace", set.Name, found.present, found.members)
	}
}

// warnOfLostSet says so if a set that should be kept is on record, and none of its disks is found.
func (l *layout) warnOfLostSet(name string, isMade bool) {
	recorded := l.machine.RecordedDisksOf(name)
	if l.settings.OldData != settings.KeepData || len(recorded) == 0 {
		return
	}
	text := fmt.Sprintf("data set %s of the earlier install is not found on disk %s or any other", name, recorded[0])
	if isMade {
		text += ", so it is made anew and empty"
	}
	l.warn("%s", text)
}

// keepUndescribed mounts the sets that the settings do not describe as the last install did, where it can.
func (l *layout) keepUndescribed() {
	var names []string
	for _, set := range l.machine.PlannedStorage().Data { // in the order in which they are mounted
		names = append(names, set.Name)
	}
	for _, d := range l.kept {
		if name := planning.DataSetOn(d.Contents); !slices.Contains(names, name) {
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
		if why := l.keepAsRecorded(name); why != "" {
			l.warn("data set %s on %s stays as it is, but is not mounted: %s", name, listed(disks), why)
		}
	}
	if len(l.kept) == 0 && len(l.settings.Data) == 0 {
		l.warn("data is to be kept, but no disk has data that LPMOS has set up; the disks that are not erased stay as they are, and are not mounted")
	}
}

// keepAsRecorded adds a set as the last install had it, or says why it cannot.
func (l *layout) keepAsRecorded(name string) string {
	disks := l.keptDisksOf(name, nil)
	was := l.machine.RecordedSet(name, disks)
	if was == nil {
		return "its layout is not on record; describe it with --data"
	}
	set := *was
	set.Kept, set.Parts = true, nil
	found, why := l.findMembers(&set, disks)
	if why := cmp.Or(why, whyNotMounted(set, l.image), l.whyHides(set)); why != "" {
		return why
	}
	l.sets = append(l.sets, set)
	l.warnOfMissing(set, found)
	return ""
}

// whyHides says which of the plan's mount points the set would cover, or "".
func (l *layout) whyHides(set wire.DataSet) string {
	for _, other := range l.sets {
		for _, taken := range other.Volumes {
			hides := func(v wire.DataVolume) bool { return v.Mount == taken.Mount || settings.IsBelow(taken.Mount, v.Mount) }
			if slices.ContainsFunc(set.Volumes, hides) {
				return "it would hide " + taken.Mount + "; describe it with --data"
			}
		}
	}
	return ""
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
	text := fmt.Sprintf("this erases the data of an earlier install (%s) on %s; to keep it, use --keep-data", strings.Join(slices.Compact(sets), ", "), plain.Disks(disks))
	p.Warnings = slices.Insert(p.Warnings, 0, text)
}
