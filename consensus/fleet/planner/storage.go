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

// This file gives each disk its part in an install with a mirror or data disks. mirror.go chooses
// those for the system, data.go those for data, and data_keep.go finds those that are kept.

// layout is the choice of the disks that an install uses.
type layout struct {
	machine  *planning.Machine
	settings spec
	image    *planning.Image
	all      []wire.Disk                   // of the machine, each once
	paths    map[string][]string           // see onePath
	kept     []wire.Disk                   // with data of an earlier install
	keptFor  map[wire.DiskID]*wire.Finding // see keptDisks
	usable   []wire.Disk                   // the others that are in the machine

	system []wire.Disk // one, or the two of a mirror
	data   []wire.Disk // that are erased for data
	named  []wire.Disk // the disks in those two lists that the user named
	sets   []wire.DataSet

	notes, warnings []*wire.Finding
}

func (l *layout) note(f *wire.Finding) { l.notes = append(l.notes, f) }

func (l *layout) warn(f *wire.Finding) { l.warnings = append(l.warnings, f) }

// needsLayout reports whether more is at stake than one disk. A profile's image has no facts.
func needsLayout(m *planning.Machine, set spec, img *planning.Image) bool {
	if set.reinstall != nil || set.onlyBlank || set.UsesStorage() {
		return true
	}
	return (img.Facts != nil && m.HoldsOwnStorage()) || (set.keepsData() && m.HoldsDataSets())
}

// layoutFor finds the disks that the settings name or match. Without a disk setting, that is the smallest.
func layoutFor(m *planning.Machine, set spec, img *planning.Image) (layout, error) {
	if !needsLayout(m, set, img) {
		c, err := chooseDisk(m.Inventory.Disks, set.Disk, img, takenWholeBy(m, set.EraseOthers), set.avoids)
		return layout{system: []wire.Disk{c.disk}, notes: c.notes, warnings: c.warnings}, err
	}
	if err := checkStorageImage(set.Settings, img); err != nil {
		return layout{}, err
	}
	l := layout{machine: m, settings: set, image: img, all: distinctDisks(m.Inventory)}
	_, l.paths = onePath(m.Inventory.Disks)
	l.kept, l.keptFor = keptDisks(m, set)
	l.usable = disksWhere(otherDisks(l.all, l.kept), func(d wire.Disk) bool { return !planning.Remote(d) && !d.ReadOnly })
	candidates, err := l.systemCandidates()
	if err != nil {
		return layout{}, err
	}
	return l.firstThatFits(candidates)
}

// firstThatFits passes over the candidates for the system that would break an old array on disks that stay.
// That shows only once the data disks are chosen too.
func (l *layout) firstThatFits(candidates []systemDisks) (layout, error) {
	var first error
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
			first = cmp.Or(first, err)
			continue
		}
		if err := try.checkArrays(try.data, erased); err != nil {
			return layout{}, err
		}
		if err := try.checkSystemKnown(erased); err != nil {
			return layout{}, err
		}
		try.describeSystem()
		try.warnOfReinstall(erased)
		try.warnOfSpared()
		return try, nil
	}
	return layout{}, first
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
			l.warnings = append(l.warnings, cautions(d, "disk "+d.ID().String(), kind)...)
		} else if kind != "" && l.settings.reinstall != nil {
			return conflict(found("old_storage_reaches_beyond", "disk", d.ID(), "machine", l.machine.Name, "storage", kind))
		} else if kind != "" {
			return conflict(found("storage_reaches_beyond", "disk", diskLabel(d), "machine", l.machine.Name, "storage", kind))
		}
	}
	return nil
}

// storageBeyond names a kind of storage on the disk that may reach beyond the erased disks, or "". An
// array that LPMOS has made, or has begun to erase, may lack members.
func (l *layout) storageBeyond(d wire.Disk, erased []wire.Disk) string {
	kinds := planning.SpanningKinds(d)
	if len(kinds) == 0 || erasesWholeRoot(l.machine, d, erased) {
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
	var matches []wire.Disk
	for _, d := range l.all {
		leadsHere := func(path wire.Disk) bool { return path.ID() == d.ID() && isNamed(path, name) }
		if slices.ContainsFunc(l.machine.Inventory.Disks, leadsHere) {
			matches = append(matches, d)
		}
	}
	switch len(matches) {
	case 0:
		return wire.Disk{}, conflict(found("no_such_disk", "machine", l.machine.Name, "name", name, "disks", ListDisksFor(name, l.all)))
	case 1:
		return matches[0], nil
	}
	return wire.Disk{}, conflict(found("name_fits_several_disks", "count", len(matches), "machine", l.machine.Name, "name", name))
}

// whyTaken says why a disk cannot get another part in the plan even if it is named, or nil.
func (l *layout) whyTaken(d wire.Disk) *wire.Finding {
	switch {
	case planning.HasDisk(l.kept, d.ID()) && isUnreadable(d):
		return found("cannot_be_read", "error", d.Contents.Unreadable)
	case planning.HasDisk(l.kept, d.ID()):
		return l.whyKept(d)
	case planning.HasDisk(l.system, d.ID()):
		return found("gets_system")
	case planning.HasDisk(l.data, d.ID()):
		return found("taken_for_data")
	}
	return cmp.Or((&emptying{all: l.all}).whyUnwritable(d), l.whyNotLost(d))
}

// whyNotByRule says why a disk that a rule matches has to be named, or nil.
func (l *layout) whyNotByRule(d wire.Disk, rule *diskRule) *wire.Finding {
	switch {
	case l.isNamedForData(d):
		return found("named_for_data")
	case l.staysOn(d) && len(l.system) == 0 && !isUnreadable(d):
		return nil // somebody has chosen it before
	case planning.Remote(d) && !planning.Networked(d):
		return found("virtual_medium")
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
func (l *layout) tooFew(lack *wire.Finding, passedOver []*wire.Finding) error {
	detail := found("has_disks", "disks", ListDisks(l.all))
	if len(passedOver) > 0 {
		detail = found("others_passed_over", "because", passedOver)
	}
	lack.Because = append(lack.Because, *detail)
	err := conflict(lack)
	err.hint(l.lostSystem()...)
	err.hint(hiddenDisks(l.machine)...)
	return err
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
		l.warn(found("unlike_in_size", "array", array, "unused", plain.Bytes(largest.SizeBytes-smallest.SizeBytes), "disk", diskLabel(largest)))
	}
	first := disks[0]
	if at := slices.IndexFunc(disks, func(d wire.Disk) bool { return kindOf(d) != kindOf(first) }); at >= 0 {
		l.warn(found("unlike_in_kind", "array", array, "disk", first.ID(), "kind", kindOf(first), "other", disks[at].ID(), "other_kind", kindOf(disks[at])))
	}
	for i, d := range disks {
		if slices.ContainsFunc(disks[:i], func(other wire.Disk) bool { return oneDevice(d, other) }) {
			l.warn(found("one_device", "array", array, "disk", d.ID()))
			return
		}
	}
}

func checkStorageImage(set settings.Settings, img *planning.Image) error {
	if set.Mirror {
		if err := checkMirrorImage(img); err != nil {
			return err
		}
	}
	for _, d := range set.Data {
		sample := wire.DataSet{RAID: d.Level(), Volumes: d.VolumesOf(1), Kept: set.OldData == settings.KeepData}
		if why := whyNotMounted(sample, img); why != nil {
			return invalid("data", why)
		}
	}
	return nil
}
