package health

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/sysfs"
	"github.com/lpmos/lpmos/agent/wire"
)

const (
	gib = 1 << 30
	// Some firmware lists its own flash chip among the modules.
	smallestModule = 128 << 20
)

// MemoryErrors is what the memory controllers have counted since the machine started (EDAC).
type MemoryErrors struct {
	Counted                bool // there is a controller that counts
	Corrected, Uncorrected uint64
	Modules                []string // the labels of those with errors, if the driver knows them
}

// CountErrors reads the counters.
func CountErrors(files sysfs.Files) MemoryErrors {
	const dir = "sys/devices/system/edac/mc"
	var e MemoryErrors
	for _, name := range files.List(dir) {
		if !strings.HasPrefix(name, "mc") {
			continue
		}
		controller := folder{files, dir + "/" + name}
		e.Counted = true
		e.Corrected += number(controller, "ce_count")
		e.Uncorrected += number(controller, "ue_count")
		for _, entry := range files.List(controller.path) {
			module := folder{files, controller.path + "/" + entry}
			if number(module, "dimm_ce_count")+number(module, "dimm_ue_count") > 0 {
				e.Modules = append(e.Modules, disk.Clean(text(module, "dimm_label")))
			}
		}
	}
	return e
}

// String is "2 corrected errors in DIMM_A1", or "" if there are none.
func (e MemoryErrors) String() string {
	var counts []string
	if e.Uncorrected > 0 {
		counts = append(counts, plain.Count(e.Uncorrected, "uncorrected error"))
	}
	if e.Corrected > 0 {
		counts = append(counts, plain.Count(e.Corrected, "corrected error"))
	}
	said := strings.Join(counts, " and ")
	if said == "" || len(e.Modules) == 0 {
		return said
	}
	return said + " in " + strings.Join(e.Modules, ", ")
}

func gradeMemory(mem wire.Memory, pci []wire.PCIDevice, errors MemoryErrors) wire.MemoryHealth {
	h := wire.MemoryHealth{Counted: errors.Counted, Corrected: errors.Corrected, Uncorrected: errors.Uncorrected}
	var faults []string
	missing, doubt := missingMemory(mem, pci)
	h.MissingBytes = missing
	if missing > 0 && doubt == "" {
		faults = append(faults, fmt.Sprintf("%d GiB of its modules are not in use", missing/gib))
	}
	if said := errors.String(); said != "" {
		faults = append(faults, "it has had "+said)
	}
	h.Grade, h.Reason = verdict(faults, doubt)
	return h
}

// missingMemory returns how much of the modules the kernel does not have. With a doubt, that may be
// as it should be.
func missingMemory(mem wire.Memory, pci []wire.PCIDevice) (missing uint64, doubt string) {
	var sum, smallest uint64
	allPlain := true
	for _, module := range mem.DIMMs {
		if module.SizeBytes < smallestModule {
			continue
		}
		sum += module.SizeBytes
		smallest = min(cmp.Or(smallest, module.SizeBytes), module.SizeBytes)
		allPlain = allPlain && module.Type != "" && module.Type != "HBM"
	}
	if mem.TotalBytes == 0 || sum < mem.TotalBytes {
		return 0, "the firmware does not list all memory modules"
	}

	// The kernel's tables of pages take a 64th. What the firmware reserves is not known, but a fault
	// takes a whole module away, and the firmware takes less.
	gap := sum - min(sum, mem.TotalBytes+sum/64)
	if gap < max(smallest*3/4, gib) {
		return 0, ""
	}
	missing = (gap + smallest/2) / smallest * smallest
	unused := fmt.Sprintf("%d GiB of installed memory is unavailable", missing/gib)
	several := missing > smallest
	switch {
	case !allPlain:
		return missing, unused + " and may be used as persistent memory or cache"
	case missing <= mostForGraphics(mem, pci):
		return missing, unused + " and may be reserved for integrated graphics; check the firmware settings"
	case several && missing == sum/2:
		return missing, unused + " (exactly half, which suggests memory mirroring or sparing); check the firmware settings"
	case several && missing == sum/4:
		return missing, unused + " (exactly a quarter, which suggests memory sparing); check the firmware settings"
	}
	return missing, ""
}

// mostForGraphics is how much memory the firmware may have given to graphics in the processor. It does
// not tell how much it has.
func mostForGraphics(mem wire.Memory, pci []wire.PCIDevice) uint64 {
	const intel, amd, amdGraphics = "8086", "1022", "1002"
	// Only processors with graphics have LPDDR, but for a few on Arm. It is soldered, so no module comes loose.
	if slices.ContainsFunc(mem.DIMMs, func(m wire.DIMM) bool { return strings.HasPrefix(m.Type, "LPDDR") }) {
		return math.MaxUint64
	}
	for _, d := range pci {
		if !strings.HasPrefix(d.Class, "03") {
			continue
		}
		// A discrete GPU is behind a bridge, and does not share its PCI device address with any part of the CPU.
		device, _, _ := strings.Cut(d.Address, ".")
		onRootBus := strings.HasPrefix(device, "0000:00:")
		besideProcessor := slices.ContainsFunc(pci, func(other wire.PCIDevice) bool {
			return other.Vendor == amd && strings.HasPrefix(other.Address, device+".")
		})
		switch {
		case d.Vendor == amdGraphics && (onRootBus || besideProcessor):
			return math.MaxUint64
		case d.Vendor == intel && onRootBus:
			return 2 * gib // it borrows the rest from the running system
		}
	}
	return 0
}
