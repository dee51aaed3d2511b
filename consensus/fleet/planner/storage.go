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

// This file gives each disk its part in an install with a mirror or data disks. plan_mirror.go chooses
// those for the system, plan_data.go those for data, and plan_data_keep.go finds those that are kept.

// layout is the choice of the disks that an install uses.
type layout struct {
	machine  *planning.Machine
	settings settings.Settings
	image    *planning.Image
	all      []wire.Disk         // of the machine, each once
	paths    map[string][]string // see onePath
	kept     []wire.Disk         // with data of an earlier install
	usable   []wire.Disk         // the others that are in the machine

	system []wire.Disk // one, or the two of a mirror
	data   []wire.Disk // that are erased for data
	named  []wire.Disk // of those two, the ones that a person has named
	sets   []wire.DataSet

	notes, warnings []string
}

func (l *layout) note(format string, args ...any) {
	l.notes = append(l.notes, fmt.Sprintf(format, args...))
}

func (l *layout) warn(format string, args ...any) {
	l.warnings = append(l.warnings, fmt.Sprintf(format, args...))
}

// needsLayout reports whether more is at stake than one disk. A profile's image has no facts.
func needsLayout(m *planning.Machine, set settings.Settings, img *planning.Image) bool {
	return set.UsesStorage() || img.Facts != nil && m.HoldsOwnStorage()
}

// chooseLayout finds the disks of an install.
func chooseLayout(m *planning.Machine, set settings.Settings, img *planning.Image) (layout, error) {
	if !needsLayout(m, set, img) {
		c, err := chooseDisk(m.Inventory.Disks, set.Disk, img, takenWholeBy(m, set.EraseOthers))
		return layout{system: []wire.Disk{c.disk}, notes: c.notes, warnings: c.warnings}, err
	}
	if err := CheckStorageImage(set, img); err != nil {
		return layout{}, err
	}
	l := layout{machine: m, settings: set, image: img, all: distinctDisks(m.Inventory)}
	_, l.paths = onePath(m.Inventory.Disks)
	for _, d := range l.all {
		switch {
		case set.OldData == settings.KeepData && m.HoldsDataSet(d):
			l.kept = append(l.kept, d)
		case !planning.Remote(d) && !d.ReadOnly:
			l.usable = append(l.usable, d)
		}
	}
	candidates, err := l.systemCandidates()
	if err != nil {
		return layout{}, err
	}
	return l.firstThatFits(candidates)
}

// firstThatFits passes over the candidates for the system that would break an old array on disks that stay.
// That shows only once the data disks are chosen too.
func (l *layout) firstThatFits(candidates []systemDisks) (layout, error) {
	var refused error
	for _, c := range candidates[:min(len(candidates), maxLayoutsTried)] {
		try := *l
		try.system, try.named, try.warnings = c.disks, slices.Clone(c.named), slices.Clone(c.warnings)
		if err := try.chooseData(); err != nil {
			return layout{}, err
		}
		erased := try.erased()
		if err := try.checkOldMirror(erased); err != nil {
			return layout{}, err
		}
		if err := try.checkArrays(try.system, erased); err != nil {
			refused = cmp.Or(refused, err)
			continue
		}
		if err := try.checkArrays(try.data, erased); err != nil {
			return layout{}, err
		}
		try.describeSystem()
		return try, nil
	}
	return layout{}, refused
}

// erased returns all disks that the plan erases.
func (l *layout) erased() []wire.Disk {
	disks := slices.Concat(l.system, l.data)
	if l.settings.EraseOthers == "" {
		return disks
	}
	return append(disks, othersOf(l.machine, l.settings.EraseOthers, disks, l.kept).chosen...)
}

// checkArrays refuses disks that a rule has chosen and whose storage reaches beyond the erased ones. Of
// those that are named it warns.
func (l *layout) checkArrays(disks, erased []wire.Disk) error {
	for _, d := range disks {
		kind := l.storageBeyond(d, erased)
		if planning.HasDisk(l.named, d.ID()) {
			for _, caution := range cautions(d, kind) {
				l.warn("%s", strings.Replace(caution, "this disk", "disk "+d.ID().String(), 1))
			}
		} else if kind != "" {
			return refusal.New(refusal.Conflict, "disk %s of machine %s holds %s that also lies on a disk which this plan does not erase; add --erase-others to empty all of its disks, or name the disks to use",
				diskLabel(d), l.machine.Name, kind)
		}
	}
	return nil
}

// storageBeyond names a kind of storage on the disk that may reach beyond the erased disks, or "". An
// array that LPMOS has made, or has begun to erase, may lack members.
func (l *layout) storageBeyond(d wire.Disk, erased []wire.Disk) string {
	kinds := planning.SpanningKinds(d)
	if len(kinds) == 0 {
		return ""
	}
	staying := otherDisks(l.all, erased)
	isShared := slices.ContainsFunc(staying, func(other wire.Disk) bool { return planning.ShareArray(d, other) })
	for _, kind := range kinds {
		isOwn := l.machine.HasBegunToErase(d) || l.machine.MadeArraysOn(d, kind)
		if !d.ArraysWithin(kind, erased, staying) && (isShared || !isOwn) {
			return kind
		}
	}
	return ""
}

// find returns the one disk that has the name. Any path to it will do.
func (l *layout) find(name string) (wire.Disk, error) {
	var found []wire.Disk
	for _, d := range l.all {
		leadsHere := func(path wire.Disk) bool { return path.ID() == d.ID() && isNamed(path, name) }
		if slices.ContainsFunc(l.machine.Inventory.Disks, leadsHere) {
			found = append(found, d)
		}
	}
	switch len(found) {
	case 0:
		return wire.Disk{}, refusal.New(refusal.Conflict, "no disk of machine %s has serial, WWN or path %.70q; it has %s", l.machine.Name, name, ListDisks(l.all))
	case 1:
		return found[0], nil
	}
	return wire.Disk{}, refusal.New(refusal.Conflict, "%d disks of machine %s answer to %q; give the other of serial and WWN", len(found), l.machine.Name, name)
}

// whyTaken says why a disk cannot get another part in the plan even if it is named, or "".
func (l *layout) whyTaken(d wire.Disk) string {
	switch {
	case planning.HasDisk(l.kept, d.ID()):
		return "it holds data set " + planning.DataSetOn(d.Contents) + ", which is kept; --old-data erase erases it"
	case planning.HasDisk(l.system, d.ID()):
		return "it gets the system"
	case planning.HasDisk(l.data, d.ID()):
		return "it is taken for other data"
	}
	return (&emptying{all: l.all}).whyUnwritable(d)
}

// whyNotByRule says why a disk that a rule matches has to be named, or "".
func (l *layout) whyNotByRule(d wire.Disk, rule *diskRule) string {
	switch {
	case l.isNamedForData(d):
		return "it is named for data"
	case planning.Remote(d) && !planning.Networked(d):
		return "a virtual medium; name it to use it"
	}
	return reserved(d, rule, l.storageBeyond(d, l.usable))
}

func (l *layout) isNamedForData(d wire.Disk) bool {
	return slices.ContainsFunc(l.settings.Data, func(entry settings.DataDisks) bool { return hasName(d, settings.DiskNames(entry.Disks)) })
}

func hasName(d wire.Disk, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return isNamed(d, name) })
}

// tooFew refuses a layout for which the machine lacks disks. passedOver says why others do not count.
func (l *layout) tooFew(text string, passedOver []string) error {
	if len(passedOver) > 0 {
		text += " (" + strings.Join(passedOver, "; ") + ")"
	} else {
		text += "; it has " + ListDisks(l.all)
	}
	if hiding := slices.DeleteFunc(l.machine.Inventory.WithoutDriver(), wire.PCIDevice.Network); len(hiding) > 0 {
		text += "; " + withoutDriver(hiding)[0] + "; " + addDriver
	}
	return refusal.New(refusal.Conflict, "%s", text)
}

// addTo gives a plan that has its first disk the further ones, and what is built on them.
func (l *layout) addTo(p *wire.Plan) {
	for _, d := range slices.Concat(l.system[1:], l.data) {
		p.AlsoErase = append(p.AlsoErase, planning.PlanDisk(d))
		p.Untouched = slices.DeleteFunc(p.Untouched, func(u wire.PlanDisk) bool { return u.DiskID == d.ID() })
	}
	if len(l.system) == 1 && len(l.sets) == 0 {
		return
	}
	p.Storage = &wire.Storage{Data: l.sets}
	if len(l.system) == 2 {
		p.Storage.Mirror = &wire.Mirror{Second: l.system[1].ID(), BySystem: mirrorsItself(l.image)}
	}
}

func otherDisks(disks, leftOut []wire.Disk) []wire.Disk {
	return slices.DeleteFunc(slices.Clone(disks), func(d wire.Disk) bool { return planning.HasDisk(leftOut, d.ID()) })
}

// listed words disks as "disk A", or "disks A and B".
func listed(disks []wire.Disk) string {
	var names []string
	for _, d := range disks {
		names = append(names, d.ID().String())
	}
	return plain.Disks(names)
}

// kindOf is what makes disks about equally fast: "nvme ssd".
func kindOf(d wire.Disk) string {
	if d.Rotational {
		return strings.TrimSpace(d.Transport + " hdd")
	}
	return strings.TrimSpace(d.Transport + " ssd")
}

// alikeInSize allows for the way in which makers differ: 480, 500 and 512 GB are one size.
func alikeInSize(a, b wire.Disk) bool { return sizesWithin(a, b, 8) }

// equalInSize allows for rounding only.
func equalInSize(a, b wire.Disk) bool { return sizesWithin(a, b, 1) }

func sizesWithin(a, b wire.Disk, percent uint64) bool {
	larger := max(a.SizeBytes, b.SizeBytes)
	return larger-min(a.SizeBytes, b.SizeBytes) <= larger/100*percent
}

// oneDevice reports whether the disks are namespaces of one NVMe device, and so fail together.
func oneDevice(a, b wire.Disk) bool {
	if device := planning.OfferOf(a).Device; device != "" && device == planning.OfferOf(b).Device {
		return true
	}
	return a.Transport == "nvme" && b.Transport == "nvme" && a.Serial != "" && a.Serial == b.Serial
}

// warnOfUnlike says, once each, how the members of an array do not suit each other.
func (l *layout) warnOfUnlike(array string, disks []wire.Disk) {
	smallest, largest := slices.MinFunc(disks, bySize), slices.MaxFunc(disks, bySize)
	if !equalInSize(smallest, largest) {
		l.warn("the disks of %s differ in size: %s of disk %s stay unused", array, plain.Bytes(largest.SizeBytes-smallest.SizeBytes), diskLabel(largest))
	}
	first := disks[0]
	if at := slices.IndexFunc(disks, func(d wire.Disk) bool { return kindOf(d) != kindOf(first) }); at >= 0 {
		l.warn("the disks of %s differ in kind, and the slower sets the pace: %s is %s, and %s is %s", array, first.ID(), kindOf(first), disks[at].ID(), kindOf(disks[at]))
	}
	for i, d := range disks {
		if slices.ContainsFunc(disks[:i], func(other wire.Disk) bool { return oneDevice(d, other) }) {
			l.warn("disks of %s are namespaces of one NVMe device (%s): they fail together", array, d.ID())
			return
		}
	}
}

// CheckStorageImage refuses an image that cannot give any machine the mirror or the data disks.
func CheckStorageImage(set settings.Settings, img *planning.Image) error {
	if set.Mirror {
		if err := checkMirrorImage(img); err != nil {
			return err
		}
	}
	for _, d := range set.Data {
		sample := wire.DataSet{RAID: d.Level(), Volumes: d.VolumesOf(1), Kept: set.OldData == settings.KeepData}
		if why := whyNotMounted(sample, img); why != "" {
			return refusal.Field("data", "%s", why)
		}
	}
	return nil
}
