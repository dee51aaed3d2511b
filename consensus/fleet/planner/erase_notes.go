package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// detachedTaken returns the detached namespaces that the commands erase too. emptied are the chosen disks, in their order.
func (e *emptying) detachedTaken(emptied []wire.PlanDisk) (taken []wire.DetachedNamespace) {
	for i, d := range e.chosen {
		if takesDevice(d, emptied[i].Command) {
			taken = append(taken, e.detachedOf(d)...)
		}
	}
	slices.SortFunc(taken, byNamespace)
	return slices.Compact(taken)
}

// notReached names the places where data may remain. Their sentences are hashed with the plan.
func (e *emptying) notReached(emptied []wire.PlanDisk, taken []wire.DetachedNamespace) []*wire.Finding {
	inv := e.machine.Inventory
	findings := slices.Concat(e.hiddenNotReached(emptied), e.unreachable)
	for _, d := range e.chosen {
		if driver := planning.OfferOf(d).RAID; driver != "" && !hasRAIDController(inv, driver) {
			findings = append(findings, found("raid_disks_not_reached", "disk", diskLabel(d), "driver", driver))
		}
	}
	for _, namespace := range slices.SortedFunc(slices.Values(inv.Detached), byNamespace) {
		if !slices.Contains(taken, namespace) {
			findings = append(findings, found("detached_not_reached", "namespace", namespaceLabel(namespace)))
		}
	}
	findings = slices.Concat(findings, unusableDisks(inv), controllersWithoutDriver(inv))
	if inv.Truncated {
		findings = append(findings, found("report_cut"))
	}
	return findings
}

func byNamespace(a, b wire.DetachedNamespace) int {
	return cmp.Or(strings.Compare(a.Device, b.Device), cmp.Compare(a.Number, b.Number))
}

func namespaceLabel(n wire.DetachedNamespace) string {
	return fmt.Sprintf("namespace %d of NVMe device %s (%s)", n.Number, cmp.Or(n.Serial, n.Device), plain.Bytes(n.SizeBytes))
}

func unusableDisks(inv *wire.Inventory) (findings []*wire.Finding) {
	for _, disk := range inv.UnusableDisks() {
		findings = append(findings, found("unusable_not_reached", "disk", cmp.Or(disk, "without a name")))
	}
	return findings
}

func controllersWithoutDriver(inv *wire.Inventory) (findings []*wire.Finding) {
	for _, d := range inv.WithoutDriver() {
		if d.Storage() {
			findings = append(findings, found("controller_not_reached", "controller", d.Name()))
		}
	}
	slices.SortFunc(findings, func(a, b *wire.Finding) int {
		return strings.Compare(a.Args["controller"], b.Args["controller"])
	})
	return findings
}

// methodNote says what a method does, and what it does not.
func methodNote(method wire.EraseMethod) *wire.Finding {
	switch method {
	case wire.EraseQuick:
		return found("method_quick")
	case wire.EraseClear:
		return found("method_clear")
	}
	return found("method_purge")
}

func (e *emptying) notes(emptied []wire.PlanDisk) []*wire.Finding {
	notes := []*wire.Finding{methodNote(e.method)}
	if len(e.installedOn) > 0 {
		notes[0] = found("others_emptied", "because", notes[0])
	}
	if len(e.installedOn) > 1 && e.method != wire.EraseQuick {
		notes = append(notes, found("used_disks_not_erased"))
	}
	if len(e.installedOn) == 1 && e.method != wire.EraseQuick {
		notes = append(notes, found("system_disk_not_erased"))
	}
	if estimate := e.estimate(emptied); estimate != nil {
		notes = append(notes, estimate)
	}
	var longestFallback time.Duration
	for i, d := range e.chosen {
		if isWrittenAfter(d, emptied[i].Command) {
			notes = append(notes, found("written_afterwards", "disk", diskLabel(d)))
		}
		if emptied[i].Fallback != "" {
			longestFallback = max(longestFallback, timeToWrite(d))
		}
	}
	if longestFallback > 0 {
		notes = append(notes, found("falls_back", "time", plain.Roughly(longestFallback)))
	}
	return notes
}

func isWrittenAfter(d wire.Disk, command wire.EraseCommand) bool {
	return slices.Contains(planning.OfferOf(d).WriteAfter, command)
}

func timeToWrite(d wire.Disk) time.Duration {
	return time.Duration(d.SizeBytes/usualSpeed(d)+1) * time.Second
}

// estimate says how long the slowest disk may take, since all are erased at once.
func (e *emptying) estimate(emptied []wire.PlanDisk) *wire.Finding {
	var longest time.Duration
	untold := false
	for i, d := range e.chosen {
		command := emptied[i].Command
		switch {
		case command == wire.CommandSignatures:
		case command == wire.CommandOverwrite, command == wire.CommandSanitizeOverwrite, isWrittenAfter(d, command):
			longest = max(longest, timeToWrite(d))
		default:
			untold = true
		}
	}
	switch {
	case longest > 0:
		return found("overwriting_takes", "time", plain.Roughly(longest))
	case untold:
		return found("disks_erase_themselves")
	}
	return nil
}

// usualSpeed is how many bytes a second such a disk writes from its first sector to its last.
func usualSpeed(d wire.Disk) uint64 {
	switch {
	case d.Transport == "usb":
		return 30e6
	case d.Rotational:
		return 180e6
	case d.Transport == "nvme":
		return 1200e6
	}
	return 400e6
}

func (e *emptying) warnings(erasure *wire.Erasure) []*wire.Finding {
	warnings := slices.Clone(e.skipped)
	add := func(f *wire.Finding) { warnings = append(warnings, f) }
	for _, namespace := range erasure.Detached {
		add(found("detached_erased", "namespace", namespaceLabel(namespace)))
	}
	for _, d := range e.chosen {
		if other, kind := e.sharesStorage(d); kind != "" {
			add(found("erases_part_of_storage", "disk", diskLabel(d), "storage", kind, "other", diskLabel(other)))
		}
		if planning.Remote(d) {
			add(found("erases_remote", "disk", diskLabel(d)))
		} else if planning.Removable(d) {
			add(found("erases_removable", "disk", diskLabel(d)))
		}
	}
	if e.machine.Inventory.Version < 2 && e.method == wire.EraseClear {
		add(found("offers_unknown"))
	}
	if e.machine.Inventory.Version < wire.VersionHidden && e.method != wire.EraseQuick && len(e.installedOn) == 0 {
		add(found("hidden_not_asked"))
	}
	return warnings
}

// afterErase says what becomes of the machine.
func afterErase(m *planning.Machine, p *wire.Plan) *wire.Finding {
	switch {
	case m.EveryBoot != "":
		return found("then_boots_profile", "profile", m.EveryBoot)
	case m.KeepsSystem(p) && m.HasInstalledDisk():
		return found("then_boots_system")
	case m.KeepsSystem(p):
		return found("then_boots_disks")
	}
	return found("then_waits")
}
