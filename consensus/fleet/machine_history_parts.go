package fleet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Two reports of the same hardware differ in much: kernel names, PCI addresses, the memory that the kernel keeps
// for itself, and whatever a newer agent has learnt to read. None of that is a change. The texts here are hashed.

// findDisk also finds a disk whose serial or WWN another driver hides. NVMe namespaces share their serial.
func findDisk(disks []wire.Disk, id wire.DiskID) *wire.Disk {
	i := slices.IndexFunc(disks, func(d wire.Disk) bool { return d.ID() == id })
	if i < 0 {
		i = slices.IndexFunc(disks, func(d wire.Disk) bool {
			return agree(d.WWN, id.WWN) || agree(d.Serial, id.Serial) && !differ(d.WWN, id.WWN)
		})
	}
	if i < 0 {
		return nil
	}
	return &disks[i]
}

// trackedDisks are those that can be told apart, each once however many paths lead to it.
func trackedDisks(inv *wire.Inventory) (disks []wire.Disk) {
	for _, d := range inv.Disks {
		isMedium := d.Removable && d.ReadOnly // such as a BMC's virtual one
		if d.ID().Known() && !isMedium && !planning.HasDisk(disks, d.ID()) {
			disks = append(disks, d)
		}
	}
	return disks
}

func diskChanges(old *Machine, inv *wire.Inventory) (changes []HardwareChange) {
	describe := func(d *wire.Disk) string { return words(d.Model, plain.Bytes(d.SizeBytes)) }
	was, is := trackedDisks(old.Inventory), trackedDisks(inv)
	for _, d := range was {
		h, now := HardwareChange{Part: PartDisk, Name: d.ID().String(), Disk: d.ID(), Was: describe(&d)}, findDisk(is, d.ID())
		switch {
		case now == nil:
			h.HadData = old.mayHaveDataOn(d)
			changes = append(changes, h)
		case now.SizeBytes != d.SizeBytes:
			h.Is = describe(now)
			changes = append(changes, h)
		default:
			changes = append(changes, firmwareChange("disk "+h.Name, d.Firmware, now.Firmware)...)
		}
	}
	for _, d := range is {
		if findDisk(was, d.ID()) == nil {
			changes = append(changes, HardwareChange{Part: PartDisk, Name: d.ID().String(), Disk: d.ID(), Is: describe(&d)})
		}
	}
	return changes
}

// mayHaveDataOn counts a disk that was blank at the last report if a system has had it since.
func (m *Machine) mayHaveDataOn(d wire.Disk) bool {
	if planning.Remote(d) {
		return false // it has not left the building
	}
	if m.Erased != nil && !m.Unfinished && m.WrittenBy == "" {
		for _, erased := range m.Erased.Each {
			if erased.DiskID == d.ID() && erased.Method != "" {
				return erased.Method == wire.EraseQuick
			}
		}
	}
	return !d.Contents.Blank() || m.Installed != nil || m.Unfinished || m.WrittenBy != ""
}

func firmwareChange(of, was, is string) []HardwareChange {
	if !differ(was, is) {
		return nil
	}
	return []HardwareChange{{Part: PartFirmware, Name: of, Was: was, Is: is}}
}

func otherChanges(was, is *wire.Inventory) []HardwareChange {
	changes := memoryChanges(was.Memory, is.Memory)
	if was.CPU.Model != "" && is.CPU.Model != "" {
		changes = append(changes, partChanges(PartCPU, cpuParts(was.CPU), cpuParts(is.CPU))...)
	}
	changes = append(changes, partChanges(PartCard, portParts(was, is), portParts(is, was))...)
	if listsAllPCI(was) && listsAllPCI(is) {
		changes = slices.Concat(changes, partChanges(PartGPU, pciParts(was, wire.PCIDevice.IsGPU), pciParts(is, wire.PCIDevice.IsGPU)),
			partChanges(PartCard, pciParts(was, isAdapter), pciParts(is, isAdapter)))
	}
	changes = append(changes, firmwareChange("the board", was.Firmware.Version, is.Firmware.Version)...)
	if was.BMC != nil && is.BMC != nil {
		changes = append(changes, firmwareChange("the BMC", was.BMC.Firmware, is.BMC.Firmware)...)
	}
	for _, card := range was.Cards() {
		for _, now := range is.NICs {
			if now.MAC == card.MAC {
				changes = append(changes, firmwareChange("card "+card.MAC, card.Firmware, now.Firmware)...)
			}
		}
	}
	return changes
}

func memoryChanges(was, is wire.Memory) []HardwareChange {
	if len(was.Modules()) > 0 && len(is.Modules()) > 0 {
		return partChanges(PartDIMM, dimmParts(was), dimmParts(is))
	}
	least, most := min(was.TotalBytes, is.TotalBytes), max(was.TotalBytes, is.TotalBytes)
	if least == 0 || most-least < max(most/50, 256<<20) { // kernels keep different amounts for themselves
		return nil
	}
	return []HardwareChange{{Part: PartMemory, Was: gibibytes(was.TotalBytes), Is: gibibytes(is.TotalBytes)}}
}

// part is a piece of hardware. Several may have one name: some boards call every slot "DIMM 0".
type part struct{ name, text string }

func partChanges(kind PartKind, was, is []part) (changes []HardwareChange) {
	went, came := unmatched(was, is), unmatched(is, was)
	for _, p := range went {
		h := HardwareChange{Part: kind, Name: p.name, Was: p.text}
		i := slices.IndexFunc(came, func(other part) bool { return other.name == p.name })
		if i >= 0 {
			h.Is = came[i].text
			came = slices.Delete(came, i, i+1)
		}
		changes = append(changes, h)
	}
	for _, p := range came {
		changes = append(changes, HardwareChange{Part: kind, Name: p.name, Is: p.text})
	}
	return changes
}

// unmatched returns the parts that are left when each of the others has taken one that equals it.
func unmatched(parts, others []part) (left []part) {
	count := map[part]int{}
	for _, p := range others {
		count[p]++
	}
	for _, p := range parts {
		count[p]--
		if count[p] < 0 {
			left = append(left, p)
		}
	}
	return left
}

func dimmParts(m wire.Memory) (parts []part) {
	for _, d := range m.Modules() {
		parts = append(parts, part{d.Slot, words(gibibytes(d.SizeBytes), d.Part, d.Serial)})
	}
	return parts
}

func cpuParts(cpu wire.CPU) []part { return []part{{text: fmt.Sprint(cpu.Sockets, " × ", cpu.Model)}} }

// portParts are the network ports that the other report does not have at all.
func portParts(inv, other *wire.Inventory) (parts []part) {
	for _, card := range inv.Cards() {
		if !slices.ContainsFunc(other.NICs, func(n wire.NIC) bool { return n.MAC == card.MAC }) {
			parts = append(parts, part{card.MAC, words("network", card.Driver)})
		}
	}
	return parts
}

func listsAllPCI(inv *wire.Inventory) bool {
	return len(inv.PCI) > 0 && inv.PCILeftOut == 0 && !inv.Truncated
}

// isAdapter picks storage, InfiniBand and Fibre Channel controllers. NVMe and Ethernet show as disks and ports.
func isAdapter(d wire.PCIDevice) bool {
	is := func(class string) bool { return strings.HasPrefix(d.Class, class) }
	return is("01") && !is("0108") || is("0207") || is("0c04") || is("0c06")
}

func pciParts(inv *wire.Inventory, counts func(wire.PCIDevice) bool) (parts []part) {
	for _, d := range inv.PCI {
		if counts(d) {
			parts = append(parts, part{d.ID(), "PCI class " + d.Class})
		}
	}
	return parts
}

func gibibytes(n uint64) string {
	return strings.TrimSuffix(fmt.Sprintf("%.1f", float64(n)/(1<<30)), ".0") + " GiB"
}

func words(parts ...string) string { return strings.Join(without(parts, ""), " ") }
