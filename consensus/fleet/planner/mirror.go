package planner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// mirrorsItself reports whether the image's system makes its own arrays, if it can have any.
func mirrorsItself(img *planning.Image) bool { return img.System().Ignition() || img.System().Talos() }

// checkMirrorImage refuses an image that would boot, look well and be no mirror.
func checkMirrorImage(img *planning.Image) error {
	why := "its partitions are not known"
	switch {
	case mirrorsItself(img):
		return checkMirrorBySystem(img)
	case img.Facts != nil && img.Facts.MirrorReady:
		return nil
	case img.Facts != nil:
		why = cmp.Or(img.Facts.NoMirror, "it has not been prepared")
	}
	return refusal.Field("mirror", "image %s is not ready for a mirror: %s; make it ready with lpmos image prepare %[1]s --mirror", img.Name, why)
}

// systemDisks is a disk or a pair that could take the system.
type systemDisks struct {
	disks, named []wire.Disk
	warnings     []string
	rank         []int // the lowest is best
}

// systemCandidates returns what Settings.Disk allows, the best first.
func (l *layout) systemCandidates() ([]systemDisks, error) {
	named, err := l.namedForSystem()
	if err != nil {
		return nil, err
	}
	if len(named) == 2 || len(named) == 1 && !l.settings.Mirror {
		return []systemDisks{{disks: named, named: named}}, nil
	}
	rule := &diskRule{} // for the twin of a disk that is named
	if len(named) == 0 {
		rule, _ = parseDiskRule(l.settings.Disk)
	}
	fit, passedOver := l.fitForSystem(rule, named)
	var candidates []systemDisks
	switch {
	case !l.settings.Mirror:
		candidates = l.singles(rule, fit)
	case len(named) == 1:
		candidates = l.pairs(rule, append(named, fit...), named)
	default:
		candidates = l.pairs(rule, fit, nil)
	}
	if len(candidates) == 0 {
		return nil, l.tooFew(l.noSystemText(named, fit), passedOver)
	}
	slices.SortStableFunc(candidates, func(a, b systemDisks) int { return slices.Compare(a.rank, b.rank) })
	return candidates, nil
}

// namedForSystem returns the disks that Settings.Disk names. There are none if it is a rule.
func (l *layout) namedForSystem() (named []wire.Disk, err error) {
	want := l.settings.Disk
	if err := settings.CheckDisk(want); err != nil {
		return nil, err
	}
	names := settings.DiskNames(want)
	isOneName := slices.ContainsFunc(l.all, func(d wire.Disk) bool { return isNamed(d, want) }) // it may have a comma
	if isOneName || len(names) > 1 && !l.settings.Mirror {
		names = []string{want}
	}
	if len(names) > 2 { // from the machine's record
		return nil, settings.CheckPair(want)
	}
	for _, name := range names {
		d, err := l.find(name)
		if err != nil {
			return nil, err
		}
		if why := cmp.Or(l.whyTaken(d), unfit(d, l.image)); why != "" {
			return nil, refusal.New(refusal.Conflict, "disk %s of machine %s cannot take image %s: %s", diskLabel(d), l.machine.Name, l.image.Name, why)
		}
		named = append(named, d)
	}
	switch {
	case len(named) < 2:
	case named[0].ID() == named[1].ID():
		return nil, refusal.New(refusal.Conflict, "%q and %q are one disk of machine %s, and a mirror needs two", names[0], names[1], l.machine.Name)
	case named[0].LogicalSector != named[1].LogicalSector:
		return nil, refusal.New(refusal.Conflict, "%s of machine %s have sectors of %d and %d bytes, so one image cannot be written to both; choose two with the same",
			listed(named), l.machine.Name, named[0].LogicalSector, named[1].LogicalSector)
	}
	return named, nil
}

// fitForSystem returns the disks that the rule may take, in its order, and why it may not take others.
func (l *layout) fitForSystem(rule *diskRule, named []wire.Disk) (fit []wire.Disk, passedOver []string) {
	for _, d := range otherDisks(l.all, named) {
		if !rule.takes(d) {
			continue
		}
		if why := cmp.Or(l.whyTaken(d), unfit(d, l.image), l.whyNotByRule(d, rule)); why != "" {
			passedOver = append(passedOver, fmt.Sprintf("%s %s: %s", d.Name, d.ID(), why))
		} else {
			fit = append(fit, d)
		}
	}
	for _, d := range l.unfitAsTwin(fit, named) {
		passedOver = append(passedOver, fmt.Sprintf("%s %s: it holds data; name both disks to use it", d.Name, d.ID()))
		fit = otherDisks(fit, []wire.Disk{d})
	}
	slices.SortStableFunc(fit, rule.order)
	return fit, passedOver
}

// unfitAsTwin returns the disks that a rule must not take for the lost half of the machine's mirror. Whoever
// reinstalls it expects the old system's data to go, and not that of some other disk.
func (l *layout) unfitAsTwin(fit, named []wire.Disk) []wire.Disk {
	m := l.machine
	halves := slices.DeleteFunc(slices.Concat(named, fit), func(d wire.Disk) bool { return !m.InOldMirror(d) })
	if !l.settings.Mirror || l.settings.EraseOthers != "" || len(halves) != 1 {
		return nil
	}
	return slices.DeleteFunc(otherDisks(fit, halves), func(d wire.Disk) bool { return m.HoldsNothingToKeep(d) || planning.ShareArray(d, halves[0]) })
}

func (l *layout) noSystemText(named, fit []wire.Disk) string {
	disk := "disk that"
	if len(named) == 0 && l.settings.Disk != "" {
		disk = fmt.Sprintf("disk that matches %q and", l.settings.Disk)
	}
	found := slices.Concat(named, fit)
	switch len(found) {
	case 0:
		return fmt.Sprintf("machine %s has no %s can take image %s", l.machine.Name, disk, l.image.Name)
	case 1:
		return fmt.Sprintf("a mirror needs two disks, and %s is machine %s's only %s can take image %s", found[0].ID(), l.machine.Name, disk, l.image.Name)
	}
	return fmt.Sprintf("a mirror needs two disks, and %s of machine %s make no pair: they are namespaces of one NVMe device, or differ in the size of their sectors", listed(found), l.machine.Name)
}

// standings rank each disk by what it holds: the machine's old mirror is best, and its old data worst. A
// rule that says smallest or largest goes before that.
func (l *layout) standings(rule *diskRule, fit []wire.Disk) []int {
	standings := make([]int, len(fit))
	for i, d := range fit {
		switch {
		case rule.Single && !alikeInSize(d, fit[0]):
			standings[i] = 2
		case l.machine.InOldMirror(d):
			standings[i] = 0
		case l.machine.HoldsDataSet(d):
			standings[i] = 2
		default:
			standings[i] = 1
		}
	}
	return standings
}

func (l *layout) singles(rule *diskRule, fit []wire.Disk) (candidates []systemDisks) {
	for i, standing := range l.standings(rule, fit) {
		c := systemDisks{disks: fit[i : i+1], rank: []int{standing}}
		if len(fit) > 1 {
			c.warnings = []string{fmt.Sprintf("the system's disk is one of %d that fit; a narrower disk rule or a serial number leaves no choice", len(fit))}
		}
		candidates = append(candidates, c)
	}
	return candidates
}

// pairs returns all that can be a mirror. If a disk is named, it is the first in fit and in each pair.
func (l *layout) pairs(rule *diskRule, fit, named []wire.Disk) (candidates []systemDisks) {
	standings := l.standings(rule, fit)
	for i, a := range fit {
		if i > 0 && len(named) > 0 {
			break
		}
		sizeRank := slices.IndexFunc(fit, func(d wire.Disk) bool { return alikeInSize(d, a) })
		for j := i + 1; j < len(fit); j++ {
			b := fit[j]
			if oneDevice(a, b) || a.LogicalSector != b.LogicalSector {
				continue
			}
			isOld, isData := trueOf(standings[i] == 0, standings[j] == 0), trueOf(standings[i] == 2, standings[j] == 2)
			otherKind, otherSize := kindOf(a) != kindOf(b), !alikeInSize(a, b)
			rank := []int{-isOld, isData, trueOf(otherKind, otherSize), trueOf(otherKind), sizeRank,
				trueOf(!equalInSize(a, b)), trueOf(!planning.ShareArray(a, b)), trueOf(a.Model != b.Model)}
			candidates = append(candidates, systemDisks{disks: []wire.Disk{a, b}, named: named, rank: rank})
		}
	}
	return candidates
}

// trueOf counts the conditions that hold.
func trueOf(conditions ...bool) (n int) {
	for _, holds := range conditions {
		if holds {
			n++
		}
	}
	return n
}

// checkOldMirror refuses a plan that leaves half of the machine's old mirror. The firmware may start that
// half, and a new system from the same image would find its root's UUID there too.
func (l *layout) checkOldMirror(erased []wire.Disk) error {
	old := slices.DeleteFunc(slices.Clone(l.all), func(d wire.Disk) bool { return !l.machine.HoldsOldHalf(d) })
	left := otherDisks(old, erased)
	if len(left) == 0 {
		return nil
	}
	isBroken := left[0].ReadOnly || left[0].Contents.Unreadable != ""
	if len(left) == len(old) || isBroken {
		l.warn("the mirror of an earlier install stays on %s, and may start in place of the new system; wipe or remove it", listed(left))
		return nil
	}
	ways := "add --erase-others"
	if !l.settings.Mirror {
		ways = "add --mirror to use both, or --erase-others"
	}
	return refusal.New(refusal.Conflict, "%s of machine %s would keep half of the old mirror, which may start in place of the new system; %s, or empty it first: lpmos machine erase %[2]s --disk %[4]s --method quick",
		listed(left), l.machine.Name, ways, left[0].ID())
}

// describeSystem says what the approver should know of the disks for the system.
func (l *layout) describeSystem() {
	for _, d := range l.system {
		c := choice{disk: d}
		c.explainIdentity(len(l.all), l.paths)
		l.notes, l.warnings = append(l.notes, c.notes...), append(l.warnings, c.warnings...)
	}
	if len(l.system) == 1 {
		return
	}
	l.notes = slices.Insert(l.notes, 0, "the system is mirrored on "+listed(l.system))
	l.warnOfUnlike("the mirror", l.system)
	for _, d := range otherDisks(l.system, l.named) {
		if planning.Removable(d) {
			l.warn("disk %s is removable", d.ID())
		}
	}
}

// planArrays gives the plan's mirror, if it has one, its arrays.
func planArrays(p *wire.Plan, m *planning.Machine, img *planning.Image) error {
	mirror := planning.PlannedMirror(p)
	switch {
	case mirror == nil:
		return nil
	case mirror.BySystem:
		return mirrorBySystem(p, m, img)
	}
	for _, part := range img.Facts.Partitions {
		at := slices.IndexFunc(img.Facts.Mounts, func(mount wire.ImageMount) bool { return mount.Partition == part.Number })
		if at < 0 {
			continue
		}
		mount := img.Facts.Mounts[at].Path
		array := wire.SystemArray{Name: systemArrayName(part, mount), Partition: part.Number, Mount: mount, SizeBytes: part.SizeBytes}
		if grow := p.Layout.Grow; grow != nil && grow.Partition == part.Number {
			array.SizeBytes = grow.ToBytes
		}
		mirror.Arrays = append(mirror.Arrays, array)
	}
	if !slices.ContainsFunc(mirror.Arrays, func(a wire.SystemArray) bool { return a.Mount == "/" }) {
		return refusal.New(refusal.Conflict, "it is not known which partition of image %s is its root; make it ready with lpmos image prepare %[1]s --mirror", img.Name)
	}
	return nil
}

func systemArrayName(part wire.Partition, mount string) string {
	switch {
	case mount == "/":
		return "root"
	case part.Type == "EFI system" || mount == "/boot/efi" || mount == "/efi":
		return "esp"
	case mount == "/boot" || mount == "/var":
		return mount[1:]
	}
	return settings.StorageName(mount)
}
