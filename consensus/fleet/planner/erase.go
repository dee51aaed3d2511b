package planner

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
)

// This file chooses the disks that a plan erases. erase_command.go chooses the erase command, and erase_notes.go and
// erase_hidden.go tell the approver what the erase achieves.

// planErase makes the plan of a task that installs nothing.
func planErase(m *planning.Machine, set settings.Settings) (wire.Plan, error) {
	if m.Inventory == nil {
		return wire.Plan{}, conflict(found("not_reported", "machine", m.Name))
	}
	disks := distinctDisks(m.Inventory)
	e := emptying{machine: m, method: set.Erase, command: set.EraseCommand, all: disks, named: len(set.EraseDisks) > 0}
	if e.named {
		if err := e.chooseNamed(set.EraseDisks); err != nil {
			return wire.Plan{}, err
		}
	} else {
		e.chooseAll(disks)
	}
	if len(e.chosen) == 0 {
		return wire.Plan{}, conflict(found("nothing_to_erase", "machine", m.Name, "because", e.whyNone()))
	}
	p := wire.Plan{MachineID: m.ID, SystemUUID: m.UUID, SystemSerial: m.Serial, MACs: m.MACs,
		InventoryHash: m.InventoryHash, Untouched: []wire.PlanDisk{}}
	for _, d := range disks {
		p.Untouched = append(p.Untouched, planning.PlanDisk(d))
	}
	emptied, err := e.addTo(&p)
	if err != nil {
		return wire.Plan{}, err
	}
	p.Erase = emptied[0]
	p.AlsoErase = append(p.AlsoErase, emptied[1:]...)
	note(&p, afterErase(m, &p))
	return p, nil
}

// emptyOthers has the plan of an install empty the machine's other disks.
func emptyOthers(p *wire.Plan, m *planning.Machine, method wire.EraseMethod, used layout) error {
	e := othersOf(m, method, slices.Concat(used.system, used.data), used.kept)
	if len(e.chosen) == 0 {
		warn(p, slices.Concat(e.skipped, e.unreachable)...)
		return nil
	}
	emptied, err := e.addTo(p)
	p.AlsoErase = append(p.AlsoErase, emptied...)
	return err
}

// othersOf chooses the disks that are emptied beside those that are installed on or kept. Like the rules that
// choose those, it leaves removable disks alone.
func othersOf(m *planning.Machine, method wire.EraseMethod, installedOn, kept []wire.Disk) *emptying {
	e := &emptying{machine: m, method: method, all: distinctDisks(m.Inventory), installedOn: installedOn}
	var others []wire.Disk
	for _, d := range e.all {
		switch {
		case planning.HasDisk(installedOn, d.ID()), planning.HasDisk(kept, d.ID()):
		case planning.Removable(d):
			e.skipped = append(e.skipped, found("removable_not_erased", "disk", diskLabel(d)))
		default:
			others = append(others, d)
		}
	}
	e.chooseAll(others)
	return e
}

// emptying holds the working state for choosing which disks a plan erases.
type emptying struct {
	machine     *planning.Machine
	method      wire.EraseMethod
	command     wire.EraseCommand // set if the user chose a command
	all         []wire.Disk       // of the machine, each once
	named       bool              // the user named the disks
	installedOn []wire.Disk       // get the image or become data disks, if there is an install

	chosen      []wire.Disk
	skipped     []*wire.Finding // about disks that are erased only when named
	unreachable []*wire.Finding // about disks that cannot be erased
}

// distinctDisks returns each disk once, however many paths lead to it, and always in the same order.
func distinctDisks(inv *wire.Inventory) []wire.Disk {
	disks, _ := onePath(inv.Disks)
	slices.SortStableFunc(disks, bySize)
	return disks
}

// chooseAll takes those of the disks that are in the machine and can be written.
func (e *emptying) chooseAll(disks []wire.Disk) {
	for _, d := range disks {
		why := e.whyUnwritable(d)
		switch {
		case planning.Remote(d):
			e.skipped = append(e.skipped, found("remote_not_erased", "disk", diskLabel(d)))
		case why != nil:
			e.unreachable = append(e.unreachable, found("not_erased", "disk", diskLabel(d), "because", why))
		default:
			e.chosen = append(e.chosen, d)
		}
	}
}

// chooseNamed takes the disks that the names and rules stand for. Each has to find one.
func (e *emptying) chooseNamed(wanted []string) error {
	taken := map[wire.DiskID]bool{}
	for _, want := range wanted {
		matches := matchingDisks(e.all, want)
		isKernelName := slices.ContainsFunc(e.all, func(d wire.Disk) bool { return d.Name == want })
		if len(matches) == 0 && isKernelName {
			return conflict(found("kernel_name", "name", want, "machine", e.machine.Name, "disks", ListDisks(e.all)))
		}
		if len(matches) == 0 {
			return conflict(found("no_disk_to_erase_matches", "machine", e.machine.Name, "rule", want, "disks", ListDisksFor(want, e.all)))
		}
		for _, d := range matches {
			if why := e.whyUnwritable(d); why != nil {
				return conflict(found("cannot_be_erased", "disk", diskLabel(d), "machine", e.machine.Name, "because", why))
			}
			taken[d.ID()] = true
		}
	}
	for _, d := range e.all {
		if taken[d.ID()] {
			e.chosen = append(e.chosen, d)
		}
	}
	return nil
}

// matchingDisks returns the disks that have a name, as the namespaces of an NVMe device share its serial,
// or else all that a rule takes. Only "smallest" and "largest" make a rule take a single one.
func matchingDisks(disks []wire.Disk, want string) []wire.Disk {
	named := slices.DeleteFunc(slices.Clone(disks), func(d wire.Disk) bool { return !isNamed(d, want) })
	rule, _ := parseDiskRule(want) // the settings were checked
	if len(named) > 0 || rule == nil {
		return named
	}
	var matches []wire.Disk
	for _, d := range disks {
		needsName := planning.Remote(d) || (planning.Removable(d) && !rule.Removable)
		if rule.takes(d) && !needsName {
			matches = append(matches, d)
		}
	}
	if rule.Single && len(matches) > 0 {
		return []wire.Disk{slices.MinFunc(matches, rule.order)}
	}
	return matches
}

// whyUnwritable says why no plan can have the disk, or nil.
func (e *emptying) whyUnwritable(d wire.Disk) *wire.Finding {
	isTwin := func(other wire.Disk) bool { return other.ID() == d.ID() && other.Name != d.Name }
	switch {
	case d.ReadOnly:
		return found("is_read_only")
	case planning.OfferOf(d).Zoned:
		return found("is_zoned")
	case !d.ID().Known():
		return found("is_unidentified")
	case slices.ContainsFunc(e.all, isTwin):
		return found("disk_has_twin")
	}
	return nil
}

func (e *emptying) whyNone() []*wire.Finding {
	reasons := slices.Concat(e.unreachable, e.skipped, unusableDisks(e.machine.Inventory), controllersWithoutDriver(e.machine.Inventory), e.hiddenNotReached(nil))
	if len(reasons) == 0 {
		return []*wire.Finding{found("no_disks_found")}
	}
	return reasons
}

func (e *emptying) takes(d wire.Disk) bool {
	return slices.ContainsFunc(e.chosen, func(chosen wire.Disk) bool { return chosen.ID() == d.ID() })
}

// addTo returns the chosen disks with their commands, and makes the rest of the plan agree with them.
func (e *emptying) addTo(p *wire.Plan) ([]wire.PlanDisk, error) {
	var emptied []wire.PlanDisk
	for _, d := range e.chosen {
		command, err := e.commandFor(d)
		if err != nil {
			return nil, err
		}
		disk := planning.PlanDisk(d)
		disk.Emptied, disk.Command, disk.Fallback = true, command, e.fallbackFor(command)
		emptied = append(emptied, disk)
		p.Untouched = slices.DeleteFunc(p.Untouched, func(u wire.PlanDisk) bool { return u.DiskID == d.ID() })
	}
	p.Erasure = &wire.Erasure{Method: e.method, Detached: e.detachedTaken(emptied)}
	notReached := e.notReached(emptied, p.Erasure.Detached)
	for _, f := range notReached {
		p.Erasure.NotReached = append(p.Erasure.NotReached, finding.Hashed.Text(*f))
	}
	addFindings(p, wire.SeverityNotReached, notReached)
	note(p, e.notes(emptied)...)
	warn(p, e.warnings(p.Erasure)...)
	warn(p, e.hiddenFromFallback(emptied)...)
	return emptied, nil
}

// storageBeyond returns the kinds of storage on the disk that are not known to lie wholly within the plan.
func (e *emptying) storageBeyond(d wire.Disk) []string {
	erased, kept := e.erasedAndKept()
	return slices.DeleteFunc(planning.SpanningKinds(d), func(kind string) bool { return d.ArraysWithin(kind, erased, kept) })
}

// sharesStorage returns a disk outside the plan that may belong to the same array, volume group or pool as d.
func (e *emptying) sharesStorage(d wire.Disk) (other wire.Disk, kind string) {
	_, kept := e.erasedAndKept()
	for _, kind := range e.storageBeyond(d) {
		for _, other := range kept {
			if slices.Contains(planning.SpanningKinds(other), kind) {
				return other, kind
			}
		}
	}
	return wire.Disk{}, ""
}

func (e *emptying) erasedAndKept() (erased, kept []wire.Disk) {
	for _, d := range e.all {
		if e.takes(d) || planning.HasDisk(e.installedOn, d.ID()) {
			erased = append(erased, d)
		} else {
			kept = append(kept, d)
		}
	}
	return erased, kept
}

// diskLabel names a disk without the kernel's name for it, which must stay out of a plan's hash.
func diskLabel(d wire.Disk) string {
	return strings.TrimSpace(fmt.Sprintf("%s (%s)", d.ID(), strings.TrimSpace(d.Model+" "+plain.Bytes(d.SizeBytes))))
}

// withEraseOthersHint adds a suggested fix to the error when the only suitable install disks are part of storage that
// spans several disks.
func withEraseOthersHint(err error, m *planning.Machine) error {
	noDisk, ok := errors.AsType[*noDiskError](err)
	switch {
	case !ok || len(noDisk.spanning) == 0:
	case slices.ContainsFunc(noDisk.spanning, takenWholeBy(m, wire.EraseQuick)):
		noDisk.hint(found("use_erase_others"))
	default:
		noDisk.hint(found("erase_first", "machine", m.Name))
	}
	return err
}

// takenWholeBy returns chooseDisk's takenWhole function for an install that erases the other disks with method, which
// may be "".
func takenWholeBy(m *planning.Machine, method wire.EraseMethod) func(wire.Disk) bool {
	return func(d wire.Disk) bool {
		if method == "" || spans(d) == "" {
			return false
		}
		return len(othersOf(m, method, []wire.Disk{d}, nil).storageBeyond(d)) == 0
	}
}
