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

// erasure says how far the commands reach. emptied are the chosen disks, in their order.
func (e *emptying) erasure(emptied []wire.PlanDisk) *wire.Erasure {
	out := &wire.Erasure{Method: e.method, NotReached: slices.Clone(e.unreachable)}
	for i, d := range e.chosen {
		if driver := planning.OfferOf(d).RAID; driver != "" {
			out.NotReached = append(out.NotReached, fmt.Sprintf("disk %s is a volume of a RAID controller (%s): the volume is erased, but the disks behind it and any spares are not reached", diskLabel(d), driver))
		}
		if takesDevice(d, emptied[i].Command) {
			out.Detached = append(out.Detached, e.detachedOf(d)...)
		}
	}
	slices.SortFunc(out.Detached, byNamespace)
	out.Detached = slices.Compact(out.Detached)
	inv := e.machine.Inventory
	for _, namespace := range slices.SortedFunc(slices.Values(inv.Detached), byNamespace) {
		if !slices.Contains(out.Detached, namespace) {
			out.NotReached = append(out.NotReached, namespaceLabel(namespace)+" is detached, so it is not reached; attach it, or sanitize the whole device")
		}
	}
	out.NotReached = append(out.NotReached, unusableDisks(inv)...)
	out.NotReached = append(out.NotReached, controllersWithoutDriver(inv)...)
	if inv.Truncated {
		out.NotReached = append(out.NotReached, "the machine's report was too long and was cut, so it may have further disks")
	}
	return out
}

func byNamespace(a, b wire.DetachedNamespace) int {
	return cmp.Or(strings.Compare(a.Device, b.Device), cmp.Compare(a.Number, b.Number))
}

func namespaceLabel(n wire.DetachedNamespace) string {
	return fmt.Sprintf("namespace %d of NVMe device %s (%s)", n.Number, cmp.Or(n.Serial, n.Device), plain.Bytes(n.SizeBytes))
}

func unusableDisks(inv *wire.Inventory) (sentences []string) {
	for _, disk := range inv.Unusable {
		sentences = append(sentences, "disk "+cmp.Or(disk, "without a name")+" has no size that Linux can use, so it is not reached; it may be broken, or have sectors of 520 bytes")
	}
	return sentences
}

func controllersWithoutDriver(inv *wire.Inventory) (sentences []string) {
	for _, d := range inv.WithoutDriver() {
		if d.Storage() {
			sentences = append(sentences, "the agent has no driver for "+d.Name()+", so any disks behind it are not reached")
		}
	}
	slices.Sort(sentences)
	return sentences
}

// methodNotes say what each method does, and what it does not.
var methodNotes = map[wire.EraseMethod]string{
	wire.EraseQuick: "method quick removes partition tables and signatures, so that the disks look new; the data itself stays and can be recovered",
	wire.EraseClear: "method clear erases every sector that the machine can address; spare and remapped areas, which a laboratory could read, are erased only on disks that get a sanitize",
	wire.ErasePurge: "method purge has each disk sanitize itself, spare and remapped areas included; once begun, that cannot be stopped, not even by a power cut",
}

func (e *emptying) notes(emptied []wire.PlanDisk) []string {
	notes := []string{methodNotes[e.method]}
	if len(e.installedOn) > 0 {
		notes[0] = "the other disks are emptied: " + notes[0]
	}
	if len(e.installedOn) > 1 && e.method != wire.EraseQuick {
		notes = append(notes, "the disks for the system and for data are not erased by that method: old data stays on them until it is overwritten")
	}
	if len(e.installedOn) == 1 && e.method != wire.EraseQuick {
		notes = append(notes, "the disk that gets the image is not erased by that method: old data stays on it wherever the image writes nothing")
	}
	if estimate := e.estimate(emptied); estimate != "" {
		notes = append(notes, estimate)
	}
	return notes
}

// estimate says how long the slowest disk may take, since all are erased at once.
func (e *emptying) estimate(emptied []wire.PlanDisk) string {
	var longest time.Duration
	untold := false
	for i, d := range e.chosen {
		switch emptied[i].Command {
		case wire.CommandSignatures:
		case wire.CommandOverwrite, wire.CommandSanitizeOverwrite:
			longest = max(longest, time.Duration(d.SizeBytes/usualSpeed(d)+1)*time.Second)
		default:
			untold = true
		}
	}
	switch {
	case longest > 0:
		return "overwriting takes " + plain.Roughly(longest) + " at the usual speed of such disks; all disks are erased at once"
	case untold:
		return "the disks erase themselves, which usually takes seconds or minutes"
	}
	return ""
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

func (e *emptying) warnings(erasure *wire.Erasure) []string {
	warnings := slices.Clone(e.skipped)
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	for _, namespace := range erasure.Detached {
		warn("%s is detached, and is erased too: the command takes the whole device", namespaceLabel(namespace))
	}
	for _, d := range e.chosen {
		if other, kind := e.sharesStorage(d); kind != "" {
			warn("disk %s holds %s, which may span disk %s; that one is not erased, and what is on it may be lost with this one", diskLabel(d), kind, diskLabel(other))
		}
		if planning.Remote(d) {
			warn("disk %s is on a storage network or is a virtual medium, and other machines may use it", diskLabel(d))
		} else if planning.Removable(d) {
			warn("disk %s is removable, and is erased too", diskLabel(d))
		}
	}
	if e.machine.Inventory.Version < 2 && e.method == wire.EraseClear {
		warn("the last report is from an older agent, which did not ask the disks what they offer; if one offers more than an overwrite, the task will need another review")
	}
	return warnings
}

// afterErase says what becomes of the machine.
func afterErase(m *planning.Machine, p *wire.Plan) string {
	switch {
	case m.EveryBoot != "":
		return "afterwards the machine boots profile " + m.EveryBoot + " again"
	case m.KeepsSystem(p) && m.HasInstalledDisk():
		return "the disk with the machine's system is not erased, and afterwards the machine boots it again"
	case m.KeepsSystem(p):
		return "a disk that may hold a system is not erased, and afterwards the machine is told to boot from its disks"
	}
	return "afterwards the machine has no system, and waits until it is powered off or installed again"
}
