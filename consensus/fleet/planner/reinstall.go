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

// A reinstall erases only disks that hold the machine's old system, are blank, were named, or belong to no kept
// set and are asked for by EraseOthers.

// keepsData reports whether the data disks of an earlier install are kept. They are by default, except by a profile,
// which mounts nothing, and on a pool machine, where they may be those of the last holder.
func (sp spec) keepsData() bool {
	if sp.OldData == "" {
		return !sp.reusesDataDisks
	}
	return sp.OldData == settings.KeepData
}

// isDefaultInstall reports whether only the default makes an install keep data, so that other settings can override it.
func (sp spec) isDefaultInstall() bool { return sp.reinstall == nil && sp.OldData == "" }

// hasHoldersData reports whether the current holder of a pool machine has made data disks. A return deletes the record
// of the install and erases every local disk, but leaves SAN disks as they are.
func hasHoldersData(m *planning.Machine) bool {
	isLocalSet := func(d wire.Disk) bool { return m.HoldsDataSet(d) && !planning.Remote(d) }
	return len(m.PlannedStorage().Data) > 0 || (m.Inventory != nil && slices.ContainsFunc(m.Inventory.Disks, isLocalSet))
}

// names reports whether a reinstall's request or the machine's record names the disk. A preset or the earlier
// install does not count: whoever wrote those did not know what the disk holds now. An install names only its OS disk.
func (sp spec) names(m *planning.Machine, d wire.Disk) bool {
	var wanted, names []string
	switch {
	case sp.reinstall != nil:
		wanted = append([]string{cmp.Or(m.Disk, sp.reinstall.Disk)}, sp.reinstall.DataDisks...)
	case sp.isDefaultInstall():
		wanted = []string{sp.Disk}
	}
	for _, want := range wanted {
		names = slices.Concat(names, []string{want}, settings.DiskNames(want))
	}
	return slices.ContainsFunc(m.Inventory.Disks, func(path wire.Disk) bool { return path.ID() == d.ID() && hasName(path, names) })
}

// mayLose reports whether the plan may erase a disk that is not kept.
func (sp spec) mayLose(m *planning.Machine, d wire.Disk) bool {
	switch {
	case sp.reinstall == nil || !holdsOtherData(m, d) || sp.names(m, d) || sp.replacesOtherOS(m, d):
		return true
	case planning.Removable(d) || planning.Remote(d):
		return false
	}
	return sp.EraseOthers != "" || !sp.keepsData() && setSharedBy(m, d) != ""
}

// replacesOtherOS reports whether a reinstall may take the disk of the earlier install, whichever OS it has now.
func (sp spec) replacesOtherOS(m *planning.Machine, d wire.Disk) bool {
	return sp.reinstall.AnyOS && slices.Contains(recordedSystemDisks(m), d.ID()) && RoleOf(m, d) == RoleOS
}

// whyNotLost says why a reinstall must not erase the disk, or nil.
func (l *layout) whyNotLost(d wire.Disk) *wire.Finding {
	switch {
	case l.settings.mayLose(l.machine, d):
		return nil
	case spans(d) != "":
		return found("holds_spanning", "storage", spans(d))
	case len(l.system) > 0:
		return orEmptyFirst(found("holds_other_data"), l.machine, d)
	case l.settings.Mirror:
		return found("twin_holds_data")
	}
	return found("holds_other_data_than_system", "disk", soleName(l.machine, d))
}

// orEmptyFirst adds to a finding the suggestion to erase exactly these disks first.
func orEmptyFirst(f *wire.Finding, m *planning.Machine, disks ...wire.Disk) *wire.Finding {
	if m.Installed != nil && (m.Unfinished || !m.HasInstalledDisk()) {
		return f // the machine would then count as erased, and lose the record of its settings and sets
	}
	var names []string
	for _, d := range disks {
		names = append(names, soleName(m, d))
	}
	f.Hints = append(f.Hints, *found("empty_first", "machine", m.Name, "disks", strings.Join(names, " --disk ")))
	return f
}

// soleName is a word for a shell that names only this disk. The namespaces of an NVMe device share its serial.
func soleName(m *planning.Machine, d wire.Disk) string {
	for _, name := range []string{d.Serial, d.WWN, d.Path} {
		namesAnother := func(other wire.Disk) bool { return other.ID() != d.ID() && isNamed(other, name) }
		if name != "" && !slices.ContainsFunc(m.Inventory.Disks, namesAnother) {
			return shellWord(name)
		}
	}
	return shellWord(d.ID().String())
}

func shellWord(text string) string {
	if plain.IsWord(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// CheckLosses refuses the plan of a reinstall that erases more than it may, however its disks were chosen.
func CheckLosses(in planning.Input, p *wire.Plan) error {
	if in.Reinstall == nil {
		return nil
	}
	choosesItself := slices.ContainsFunc(p.Findings, func(f wire.Finding) bool { return f.Kind == planning.InstallerChoosesDisk })
	m, sp := in.Machine, specOf(in)
	kept, _ := keptDisks(m, sp)
	for _, d := range erasedBy(p, m) {
		// An installer cannot be kept from the disks after its chosen ones, so the review asks for them as other data.
		isUnchosen := in.Profile != nil && slices.IndexFunc(p.Disks(), func(e wire.PlanDisk) bool { return e.DiskID == d.ID() }) >= in.Profile.Disks
		if planning.HasDisk(kept, d.ID()) || (!sp.mayLose(m, d) && !isUnchosen && !choosesItself) {
			why := orEmptyFirst(found("holds_other_data"), m, d)
			return refusalOf(conflict(found("cannot_be_erased", "disk", diskLabel(d), "machine", m.Name, "because", why)))
		}
	}
	return nil
}

// withRecordHint adds to a reinstall's refusal that --disk will not help, since the record comes first.
func withRecordHint(err error, m *planning.Machine, sp spec) error {
	if sp.reinstall == nil || m.Disk == "" {
		return err
	}
	r := asRefused(err)
	r.hint(found("record_chooses_disk", "machine", m.Name, "rule", m.Disk))
	return r
}

// staysOn reports whether the disk is the first choice for the system, because it has the old one.
func (l *layout) staysOn(d wire.Disk) bool {
	return l.settings.reinstall != nil && (holdsOldSystem(l.machine, d) || l.settings.replacesOtherOS(l.machine, d))
}

// checkSystemKnown refuses to put a second system beside one that may be the machine's own.
func (l *layout) checkSystemKnown(erased []wire.Disk) error {
	m := l.machine
	isMeant := func(d wire.Disk) bool { return l.staysOn(d) || l.settings.names(m, d) }
	if l.settings.reinstall == nil || len(recordedSystemDisks(m)) > 0 || slices.ContainsFunc(l.all, isMeant) {
		return nil
	}
	others := disksWhere(otherDisks(l.usable, erased), func(d wire.Disk) bool { return holdsSomeSystem(d) && !planning.Removable(d) })
	if len(others) == 0 {
		return nil
	}
	return conflict(found("system_not_on_record", "machine", m.Name, "disks", listed(others)))
}

// lostSystem says what has become of the old system of a reinstall, if it is on record and on no disk.
func (l *layout) lostSystem() []*wire.Finding {
	recorded := recordedSystemDisks(l.machine)
	if l.settings.reinstall == nil || len(recorded) == 0 || slices.ContainsFunc(l.all, l.staysOn) {
		return nil
	}
	at := slices.IndexFunc(l.all, func(d wire.Disk) bool { return d.ID() == recorded[0] })
	switch {
	case at < 0:
		return []*wire.Finding{found("system_disk_gone", "disk", recorded[0])}
	case l.all[at].Contents.Unreadable != "":
		return []*wire.Finding{found("system_disk_unreadable", "disk", recorded[0])}
	}
	return []*wire.Finding{found("system_gone", "disk", recorded[0])}
}

// warnOfReinstall says whatever makes a reinstall more than routine.
func (l *layout) warnOfReinstall(erased []wire.Disk) {
	if l.settings.reinstall == nil {
		return
	}
	lost := disksWhere(erased, func(d wire.Disk) bool { return holdsOtherData(l.machine, d) && !l.machine.HoldsDataSet(d) })
	if len(lost) > 0 {
		l.warnings = slices.Insert(l.warnings, 0, found("erases_other_data", "disks", listed(lost)))
	}
	old := disksWhere(l.all, l.staysOn)
	if len(old) > 0 && !slices.ContainsFunc(l.system, l.staysOn) {
		l.warn(found("system_moves", "disks", listed(old), "new", listed(l.system)))
	}
	l.warnings = append(l.warnings, l.lostSystem()...)
}
