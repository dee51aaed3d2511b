package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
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
		if why := whyNotMounted(set, l.image); why != "" {
			return refusal.Field("data", "%s", why)
		}
	}
	if l.settings.OldData == settings.KeepData {
		l.keepUndescribed()
	}
	for _, set := range l.sets {
		l.note("%s", describeSet(set))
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
		if l.settings.OldData == settings.KeepData && !l.machine.HoldsNothingToKeep(d) {
			return nil, refusal.New(refusal.Conflict, "data is to be kept, but disk %s of machine %s, which would be erased for %s, holds something that LPMOS has not made for it; choose other disks, or erase it with --old-data erase",
				diskLabel(d), l.machine.Name, entry.Label())
		}
	}
	return disks, nil
}

func (l *layout) dataByName(entry settings.DataDisks, names []string, kept []wire.Disk) (disks []wire.Disk, err error) {
	for _, name := range names {
		d, err := l.find(name)
		if len(kept) > 0 && (err != nil || planning.HasDisk(kept, d.ID())) {
			continue // a disk that was replaced has another name
		}
		if err != nil {
			return nil, err
		}
		if why := cmp.Or(l.whyTaken(d), unfitForData(d)); why != "" {
			return nil, refusal.New(refusal.Conflict, "disk %s of machine %s cannot be used for %s: %s", diskLabel(d), l.machine.Name, entry.Label(), why)
		}
		if planning.HasDisk(disks, d.ID()) {
			return nil, refusal.New(refusal.Conflict, "disk %s of machine %s is named twice for %s", diskLabel(d), l.machine.Name, entry.Label())
		}
		disks = append(disks, d)
	}
	l.named = append(l.named, disks...)
	return disks, nil
}

func (l *layout) dataByRule(entry settings.DataDisks, kept []wire.Disk) ([]wire.Disk, error) {
	rule, _ := parseDiskRule(entry.Disks) // the settings were checked
	var fit []wire.Disk
	var passedOver, surprises []string
	for _, d := range l.all {
		if !rule.takes(d) {
			continue
		}
		why := cmp.Or(l.whyTaken(d), unfitForData(d), l.whyNotByRule(d, rule))
		if why == "" {
			fit = append(fit, d)
			continue
		}
		passedOver = append(passedOver, fmt.Sprintf("%s %s: %s", d.Name, d.ID(), why))
		if l.isIdle(d) && entry.Count == 0 {
			surprises = append(surprises, fmt.Sprintf("disk %s is not used for %s: %s", diskLabel(d), entry.Label(), why))
		}
	}
	slices.SortStableFunc(fit, rule.order)
	disks := pickDisks(entry, rule, fit, kept)
	needed := max(entry.Count, settings.FewestDisks[entry.Level()], 1)
	switch {
	case len(disks) < needed && len(kept) == 0:
		return nil, l.tooFew(l.noDataText(entry, needed, len(disks)), passedOver)
	case len(disks) > 1 && entry.TakesOneDisk():
		return nil, refusal.New(refusal.Conflict, "machine %s has %d disks for %s (%s), and only one can be mounted there: give a RAID level, a count of 1 or a narrower rule, or put {n} into the mount point",
			l.machine.Name, len(disks), entry.Label(), ListDisks(disks))
	case len(disks)+len(kept) > settings.MaxDataDisks:
		return nil, refusal.New(refusal.Conflict, "machine %s has %d disks for %s, and one entry takes %d at most; give a count", l.machine.Name, len(disks)+len(kept), entry.Label(), settings.MaxDataDisks)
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
	those := func(holds func(wire.Disk) bool) []wire.Disk {
		return slices.DeleteFunc(slices.Clone(fit), func(d wire.Disk) bool { return !holds(d) })
	}
	switch {
	case len(fit) == 0 || entry.Count == 0 && !rule.Single:
		return fit
	case entry.Count == 0 && entry.TakesOneDisk():
		return fit[:1]
	case entry.Count == 0:
		first := slices.Concat(kept, fit)[0]
		return those(func(d wire.Disk) bool { return alikeInSize(d, first) })
	}
	wanted := entry.Count - len(kept)
	for _, first := range fit {
		alike := those(func(d wire.Disk) bool { return alikeInSize(d, first) && kindOf(d) == kindOf(first) })
		if len(alike) >= wanted {
			return alike[:wanted]
		}
	}
	return fit[:min(wanted, len(fit))]
}

func (l *layout) noDataText(entry settings.DataDisks, needed, found int) string {
	what := entry.Label()
	if entry.RAID != "" {
		what = settings.RAIDName(entry.Level()) + " at " + what
	}
	text := fmt.Sprintf("%s needs %s, and machine %s has %d left", what, plain.Count(needed, "disk"), l.machine.Name, found)
	if entry.Disks != "" {
		text += fmt.Sprintf(" for the rule %q", entry.Disks)
	}
	return text
}

func unfitForData(d wire.Disk) string {
	if wire.DataRoom(d.SizeBytes) < minDataPart {
		return "too small: " + plain.Bytes(d.SizeBytes)
	}
	return ""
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
			return refusal.New(refusal.Conflict, "%s of machine %s differ in the size of their sectors, so LVM cannot put them into one group for %s; choose other disks", listed(disks), l.machine.Name, entry.Label())
		}
		set.Parts = append(set.Parts, part)
	}
	set.SizeBytes = capacityOf(set, len(disks))
	if why := sizeVolumes(&set, entry); why != "" {
		return refusal.New(refusal.Conflict, "on %s of machine %s, %s", listed(disks), l.machine.Name, why)
	}
	l.sets, l.data = append(l.sets, set), append(l.data, disks...)

	if set.RAID != "" {
		l.warnOfUnlike("the array for "+entry.Label(), disks)
	}
	switch {
	case set.RAID == wire.RAID0:
		l.warn("%s is on RAID 0: all of it is lost if one of its %d disks fails", entry.Label(), len(disks))
	case set.RAID == "" && len(disks) > 1:
		l.warn("the volumes for %s span %d disks without RAID: they may all be lost if one fails", entry.Label(), len(disks))
	case set.RAID == wire.RAID1 && len(disks) > 2 && entry.Count == 0:
		l.warn("%s is on RAID 1 over %d disks, which holds as much as one of them; a count of 2 would leave the others", entry.Label(), len(disks))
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
func sizeVolumes(set *wire.DataSet, entry settings.DataDisks) string {
	left := set.SizeBytes
	for i, v := range entry.Volumes {
		if v.Size == "" {
			continue
		}
		size, _ := settings.ParseVolumeSize(v.Size) // the settings were checked
		extents := size.Bytes/lvmExtent + set.SizeBytes/lvmExtent*size.Percent/100
		bytes := max(extents, 1) * lvmExtent
		if bytes > left {
			return fmt.Sprintf("volume %s needs %s, and of the %s there, %s are left; make the volumes smaller, or give their sizes in per cent", v.Mount, plain.Bytes(bytes), plain.Bytes(set.SizeBytes), plain.Bytes(left))
		}
		set.Volumes[i].SizeBytes, left = bytes, left-bytes
	}
	for _, v := range set.Volumes {
		if size, least := cmp.Or(v.SizeBytes, left), smallestFilesystem[v.Filesystem]; size < least {
			return fmt.Sprintf("%s would get %s, and %s needs at least %s", v.Mount, plain.Bytes(size), v.Filesystem, plain.Bytes(least))
		}
	}
	return ""
}

// whyNotMounted says why the image's system could not make or mount the set, and what to do, or "".
func whyNotMounted(set wire.DataSet, img *planning.Image) string {
	f := img.Facts
	switch {
	case mirrorsItself(img):
		return fmt.Sprintf("data disks need cloud-init, and image %s has none; describe them in its own configuration, as user data", img.Name)
	case img.System() != wire.ConfigCloudInit:
		return fmt.Sprintf("data disks need cloud-init, and none that reads NoCloud was found in image %s; use the publisher's cloud image", img.Name)
	case f.NoSeed != "":
		return fmt.Sprintf("data disks need first-boot data, and image %s has no room for it (%s); choose another image", img.Name, f.NoSeed)
	}
	var lacking []string
	for _, tool := range toolsFor(set) {
		if !slices.Contains(f.Tools, tool) {
			lacking = append(lacking, string(tool))
		}
	}
	if len(lacking) > 0 {
		return fmt.Sprintf("image %s lacks %s for the data disks at %s; add the tools with lpmos image prepare %[1]s --data", img.Name, strings.Join(lacking, " and "), set.Volumes[0].Mount)
	}
	for _, v := range set.Volumes {
		hidden := func(own wire.ImageMount) bool { return own.Path == v.Mount || settings.IsBelow(own.Path, v.Mount) }
		if at := slices.IndexFunc(f.Mounts, hidden); at >= 0 {
			return fmt.Sprintf("image %s mounts a partition of its own at %s, which data disks at %s would hide; choose another mount point", img.Name, f.Mounts[at].Path, v.Mount)
		}
	}
	return ""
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
func describeSet(set wire.DataSet) string {
	var disks []string
	for _, part := range set.Parts {
		disks = append(disks, part.Disk.String())
	}
	if set.Kept {
		return fmt.Sprintf("the data on %s is kept, and mounted again: %s", plain.Disks(disks), shapeOf(set))
	}
	return fmt.Sprintf("%s of data space is made on %s at the first boot: %s", plain.Bytes(set.SizeBytes), plain.Disks(disks), shapeOf(set))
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
