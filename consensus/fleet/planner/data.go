package planner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// chooseData makes or keeps the sets of each entry of Settings.Data, from the disks that are left.
func (l *layout) chooseData() error {
	for _, entry := range l.settings.Data {
		if err := l.addSets(entry); err != nil {
			return err
		}
	}
	for _, set := range l.sets {
		if why := whyNotMounted(set, l.image); why != nil {
			return invalid("data", why)
		}
	}
	if l.settings.keepsData() {
		l.keepUndescribed()
	}
	for _, set := range l.sets {
		l.note(describeSet(set))
	}
	return nil
}

// addSets adds the entry's sets in the order of their numbers. New ones get those that no kept set has.
func (l *layout) addSets(entry settings.DataDisks) error {
	sets := make([]wire.DataSet, entry.MostSets())
	var kept []wire.Disk
	for i := range sets {
		disks := l.keptDisksOf(entry.SetName(i+1), settings.DiskNames(entry.Disks))
		if len(disks) == 0 {
			continue
		}
		set, err := l.keepSet(entry, i+1, disks)
		if err != nil {
			return err
		}
		sets[i], kept = set, append(kept, disks...)
	}
	var fresh []wire.Disk
	if len(kept) == 0 || entry.Numbered() && len(kept) < len(sets) {
		var err error
		if fresh, err = l.takeDisks(entry, kept); err != nil {
			return err
		}
	}
	for i, set := range sets {
		if !set.Kept {
			l.warnOfLostSet(entry.SetName(i+1), len(fresh) > 0)
		}
		switch {
		case set.Kept:
			l.sets = append(l.sets, set)
		case len(fresh) > 0:
			members := len(fresh)
			if entry.Numbered() {
				members = 1
			}
			if err := l.makeSet(entry, i+1, fresh[:members]); err != nil {
				return err
			}
			fresh = fresh[members:]
		}
	}
	return nil
}

// takeDisks returns the disks that are erased for the entry. kept are those that it has already.
func (l *layout) takeDisks(entry settings.DataDisks, kept []wire.Disk) (disks []wire.Disk, err error) {
	if names := settings.DiskNames(entry.Disks); names != nil {
		disks, err = l.dataByName(entry, names, kept)
	} else {
		disks, err = l.dataByRule(entry, kept)
	}
	if err != nil {
		return nil, err
	}
	for _, d := range disks {
		isChosen := l.settings.isDefaultInstall() && (l.settings.EraseOthers != "" || planning.HasDisk(l.named, d.ID()))
		if !l.settings.keepsData() || l.machine.HoldsNothingToKeep(d) || isChosen {
			continue
		}
		refusal := found("holds_foreign_data", "disk", diskLabel(d), "machine", l.machine.Name, "mount", entry.Label())
		if l.settings.isDefaultInstall() {
			refusal.Hints = append(refusal.Hints, *found("name_data_disks"))
			return nil, conflict(refusal)
		}
		return nil, conflict(orEmptyFirst(refusal, l.machine, d))
	}
	return disks, nil
}

func (l *layout) dataByName(entry settings.DataDisks, names []string, kept []wire.Disk) (disks []wire.Disk, err error) {
	for _, name := range names {
		d, err := l.find(name)
		if len(kept) > 0 && (err != nil || planning.HasDisk(kept, d.ID()) || l.keptFor[d.ID()] != nil) {
			continue // a disk that was replaced has another name
		}
		if err != nil {
			return nil, err
		}
		if why := cmp.Or(l.whyTaken(d), unfitForData(d)); why != nil {
			return nil, conflict(found("disk_unfit_for_data", "disk", diskLabel(d), "machine", l.machine.Name, "mount", entry.Label(), "because", why))
		}
		if planning.HasDisk(disks, d.ID()) {
			return nil, conflict(found("named_twice", "disk", diskLabel(d), "machine", l.machine.Name, "mount", entry.Label()))
		}
		disks = append(disks, d)
	}
	l.named = append(l.named, disks...)
	return disks, nil
}

func (l *layout) dataByRule(entry settings.DataDisks, kept []wire.Disk) ([]wire.Disk, error) {
	rule, _ := parseDiskRule(entry.Disks) // the settings were checked
	var fit []wire.Disk
	var passedOver, surprises []*wire.Finding
	for _, d := range l.all {
		if !rule.takes(d) || l.settings.avoids(d) {
			continue
		}
		why := cmp.Or(l.whyTaken(d), unfitForData(d), l.whyNotByRule(d, rule))
		if why == nil {
			fit = append(fit, d)
			continue
		}
		passedOver = append(passedOver, passOver(d, why))
		if l.isIdle(d) && entry.Count == 0 {
			surprises = append(surprises, found("not_used_for_data", "disk", diskLabel(d), "mount", entry.Label(), "because", why))
		}
	}
	slices.SortStableFunc(fit, rule.order)
	disks := pickDisks(entry, rule, fit, kept)
	needed := max(entry.Count, settings.FewestDisks[entry.Level()], 1)
	switch {
	case len(disks) < needed && len(kept) == 0:
		return nil, l.tooFew(l.noData(entry, needed, len(disks)), passedOver)
	case len(disks) > 1 && entry.TakesOneDisk():
		return nil, conflict(found("several_disks_for_one_mount", "machine", l.machine.Name, "count", len(disks), "mount", entry.Label(), "disks", ListDisks(disks)))
	case len(disks)+len(kept) > settings.MaxDataDisks:
		return nil, conflict(found("too_many_data_disks", "machine", l.machine.Name, "count", len(disks)+len(kept), "mount", entry.Label(), "most", settings.MaxDataDisks))
	}
	l.warnings = append(l.warnings, surprises...)
	return disks, nil
}

// isIdle reports whether a disk in the machine has no part in the plan, as far as that is known yet.
func (l *layout) isIdle(d wire.Disk) bool {
	return !planning.Removable(d) && !planning.Remote(d) && !l.isNamedForData(d) && !planning.HasDisk(slices.Concat(l.kept, l.system, l.data), d.ID())
}

// pickDisks returns those of the disks that fit which the entry takes. With a count, these are the first that
// are all alike, if there are enough. With "smallest" or "largest" and no count, they are all of that size.
func pickDisks(entry settings.DataDisks, rule *diskRule, fit, kept []wire.Disk) []wire.Disk {
	switch {
	case len(fit) == 0 || entry.Count == 0 && !rule.Single:
		return fit
	case entry.Count == 0 && entry.TakesOneDisk():
		return fit[:1]
	case entry.Count == 0:
		first := slices.Concat(kept, fit)[0]
		return disksWhere(fit, func(d wire.Disk) bool { return alikeInSize(d, first) })
	}
	wanted := entry.Count - len(kept)
	for _, first := range fit {
		alike := disksWhere(fit, func(d wire.Disk) bool { return alikeInSize(d, first) && kindOf(d) == kindOf(first) })
		if len(alike) >= wanted {
			return alike[:wanted]
		}
	}
	return fit[:min(wanted, len(fit))]
}

// noData says that too few disks are left for the entry. tooFew adds the details.
func (l *layout) noData(entry settings.DataDisks, needed, left int) *wire.Finding {
	raid := ""
	if entry.RAID != "" {
		raid = settings.RAIDName(entry.Level())
	}
	return found("too_few_data_disks", "raid", raid, "mount", entry.Label(), "needed", plain.Count(needed, "disk"), "machine", l.machine.Name, "left", left, "rule", entry.Disks)
}

func unfitForData(d wire.Disk) *wire.Finding {
	if wire.DataRoom(d.SizeBytes) < minDataPart {
		return found("too_small_for_data", "size", plain.Bytes(d.SizeBytes))
	}
	return nil
}

// makeSet adds the entry's nth set, on disks that are erased for it.
func (l *layout) makeSet(entry settings.DataDisks, n int, disks []wire.Disk) error {
	set := wire.DataSet{Name: entry.SetName(n), RAID: entry.Level(), Volumes: entry.VolumesOf(n)}
	smallest := slices.MinFunc(disks, bySize)
	for _, d := range disks {
		part := wire.DataPart{Disk: d.ID(), SizeBytes: wire.DataRoom(d.SizeBytes)}
		if set.RAID != "" {
			part.SizeBytes = wire.DataRoom(smallest.SizeBytes)
		}
		if set.RAID == "" && d.LogicalSector != smallest.LogicalSector {
			return conflict(found("group_differs_in_sectors", "disks", listed(disks), "machine", l.machine.Name, "mount", entry.Label()))
		}
		set.Parts = append(set.Parts, part)
	}
	set.SizeBytes = capacityOf(set, len(disks))
	if why := sizeVolumes(&set, entry); why != nil {
		return conflict(found("volumes_do_not_fit", "disks", listed(disks), "machine", l.machine.Name, "because", why))
	}
	l.sets, l.data = append(l.sets, set), append(l.data, disks...)

	if set.RAID != "" {
		l.warnOfUnlike("the array for "+entry.Label(), disks)
	}
	switch {
	case set.RAID == wire.RAID0:
		l.warn(found("raid0", "mount", entry.Label(), "count", len(disks)))
	case set.RAID == "" && len(disks) > 1:
		l.warn(found("volumes_span_disks", "mount", entry.Label(), "count", len(disks)))
	case set.RAID == wire.RAID1 && len(disks) > 2 && entry.Count == 0:
		l.warn(found("raid1_of_many", "mount", entry.Label(), "count", len(disks)))
	}
	return nil
}

// capacityOf is what a set with so many members can hold, a little less than md and LVM will find.
func capacityOf(set wire.DataSet, members int) uint64 {
	var total uint64
	for _, part := range set.Parts {
		total += part.SizeBytes
	}
	volumes := uint64(len(set.Parts))
	if set.RAID != "" {
		n, each := uint64(members), set.Parts[0].SizeBytes
		// mdadm leaves room to reshape the array: a thousandth of it, up to 128 MiB.
		each -= min(each, 128<<20, n*each>>10)
		each -= min(each, arrayOverhead)
		shares := map[wire.RAIDLevel]uint64{wire.RAID0: 2 * n, wire.RAID1: 2, wire.RAID5: 2 * (n - 1), wire.RAID6: 2 * (n - 2), wire.RAID10: n}
		total, volumes = each/2*shares[set.RAID], 1
	}
	if set.UsesLVM() {
		total -= min(total, volumes*2*lvmExtent)
	}
	return total &^ (1<<20 - 1)
}

// sizeVolumes gives the set's volumes the sizes that the entry asks for, or says why it cannot.
func sizeVolumes(set *wire.DataSet, entry settings.DataDisks) *wire.Finding {
	left := set.SizeBytes
	for i, v := range entry.Volumes {
		if v.Size == "" {
			continue
		}
		size, _ := settings.ParseVolumeSize(v.Size) // the settings were checked
		extents := size.Bytes/lvmExtent + set.SizeBytes/lvmExtent*size.Percent/100
		bytes := max(extents, 1) * lvmExtent
		if bytes > left {
			return found("volume_too_large", "mount", v.Mount, "size", plain.Bytes(bytes), "total", plain.Bytes(set.SizeBytes), "left", plain.Bytes(left))
		}
		set.Volumes[i].SizeBytes, left = bytes, left-bytes
	}
	for _, v := range set.Volumes {
		if size, least := cmp.Or(v.SizeBytes, left), smallestFilesystem[v.Filesystem]; size < least {
			return found("volume_too_small", "mount", v.Mount, "size", plain.Bytes(size), "filesystem", v.Filesystem, "needed", plain.Bytes(least))
		}
	}
	return nil
}

// whyNotMounted says why the image's system could not make or mount the set, and what to do, or nil.
func whyNotMounted(set wire.DataSet, img *planning.Image) *wire.Finding {
	f := img.Facts
	switch {
	case mirrorsItself(img):
		return found("data_needs_cloud_init", "image", img.Name)
	case img.System() != wire.ConfigCloudInit:
		return found("data_needs_nocloud", "image", img.Name)
	case f.NoSeed != "":
		return found("data_needs_seed", "image", img.Name, "note", f.NoSeed)
	}
	var lacking []string
	for _, tool := range toolsFor(set) {
		if !slices.Contains(f.Tools, tool) {
			lacking = append(lacking, string(tool))
		}
	}
	if len(lacking) > 0 && f.Preparation != nil && f.Preparation.NoPackages != "" {
		return found("data_tools_cannot_be_added", "image", img.Name, "tools", strings.Join(lacking, " and "), "mount", set.Volumes[0].Mount, "note", f.Preparation.NoPackages)
	}
	if len(lacking) > 0 {
		return found("data_needs_tools", "image", img.Name, "tools", strings.Join(lacking, " and "), "mount", set.Volumes[0].Mount)
	}
	for _, v := range set.Volumes {
		hidden := func(own wire.ImageMount) bool { return own.Path == v.Mount || settings.IsBelow(own.Path, v.Mount) }
		if at := slices.IndexFunc(f.Mounts, hidden); at >= 0 {
			return found("data_hides_partition", "image", img.Name, "partition", f.Mounts[at].Path, "mount", v.Mount)
		}
	}
	return nil
}

func toolsFor(set wire.DataSet) (tools []wire.Tool) {
	if set.RAID != "" {
		tools = append(tools, wire.ToolMdadm)
	}
	if set.UsesLVM() {
		tools = append(tools, wire.ToolLVM)
	}
	for _, v := range set.Volumes {
		if mkfs := wire.Tool("mkfs." + v.Filesystem); !set.Kept && !slices.Contains(tools, mkfs) {
			tools = append(tools, mkfs)
		}
	}
	return tools
}

// describeSet is the plan's note on a set.
func describeSet(set wire.DataSet) *wire.Finding {
	var disks []string
	for _, part := range set.Parts {
		disks = append(disks, part.Disk.String())
	}
	if set.Kept {
		return found("data_kept", "disks", plain.Disks(disks), "shape", shapeOf(set))
	}
	return found("data_made", "size", plain.Bytes(set.SizeBytes), "disks", plain.Disks(disks), "shape", shapeOf(set))
}

// shapeOf words a set without its disks: "RAID 1 with ext4 at /srv".
func shapeOf(set wire.DataSet) string {
	var layers, volumes []string
	if set.RAID != "" {
		layers = append(layers, settings.RAIDName(set.RAID))
	}
	if set.UsesLVM() {
		layers = append(layers, "LVM")
	}
	for _, v := range set.Volumes {
		text := v.Filesystem + " at " + v.Mount
		if v.SizeBytes > 0 {
			text += " (" + plain.Bytes(v.SizeBytes) + ")"
		}
		volumes = append(volumes, text)
	}
	if len(layers) == 0 {
		return strings.Join(volumes, ", ")
	}
	return strings.Join(layers, " and ") + " with " + strings.Join(volumes, ", ")
}
