package inventory

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// hidden lists where the machine may hold data besides its disks. It starts from the controllers: that Linux
// shows no other disk does not mean that there is none. answers is nil if no commands are sent.
func (m machine) hidden(inv *wire.Inventory, tables []structure, answers map[string]answer) (list []wire.HiddenStorage) {
	for _, d := range inv.PCI {
		switch {
		case !d.Storage():
		case m.hidesDisks(d):
			list = append(list, wire.HiddenStorage{Kind: wire.HiddenRAID, Name: d.Name(), Driver: d.Driver})
		case m.number("sys/bus/pci/devices/"+d.Address+"/remapped_nvme") > 0:
			list = append(list, wire.HiddenStorage{Kind: wire.HiddenRemappedNVMe, Name: d.Name()})
		}
	}
	if m.hasPersistentMemory(tables) {
		list = append(list, wire.HiddenStorage{Kind: wire.HiddenPersistentMemory})
	}
	if answers == nil {
		return list
	}
	var inDevices []wire.HiddenStorage
	for _, name := range m.list("sys/class/nvme") {
		inDevices = append(inDevices, m.hiddenInNVMe(name, answers[name])...)
	}
	for _, d := range inv.Disks {
		inDevices = append(inDevices, m.hiddenInSATA(d, answers[d.Name])...)
	}
	for _, h := range inDevices {
		if !slices.Contains(list, h) { // a device may have several controllers or paths
			list = append(list, h)
		}
	}
	return list
}

func (m machine) hiddenInNVMe(controller string, said answer) []wire.HiddenStorage {
	dir := "sys/class/nvme/" + controller + "/"
	if transport := m.text(dir + "transport"); transport != "" && transport != "pcie" {
		return nil // it is not in the machine
	}
	serial := m.text(dir + "serial")
	h := wire.HiddenStorage{Name: strings.TrimSpace(m.text(dir+"model") + " " + serial), Device: said.nvme.Device}
	// Linux makes no disk of a namespace whose format or command set it does not know.
	hasDisk := slices.ContainsFunc(m.list("sys/block"), func(name string) bool {
		return m.transport(name) == "nvme" && m.isDisk(name) && m.serial("sys/block/"+name+"/") == serial
	})
	switch {
	case !hasDisk, said.answered && len(said.nvme.Namespaces) == 0:
		h.Kind, h.Device = wire.HiddenNoNamespace, ""
	case !said.answered:
		h.Kind = wire.HiddenNamespacesUnknown
	case said.nvme.UnallocatedBytes > 0:
		h.Kind, h.SizeBytes = wire.HiddenUnallocated, said.nvme.UnallocatedBytes
	default:
		return nil
	}
	return []wire.HiddenStorage{h}
}

func (m machine) hiddenInSATA(d wire.Disk, said answer) (list []wire.HiddenStorage) {
	if !m.isATA(d.Name) || !m.takesCommands(d.Name) {
		return nil
	}
	add := func(kind wire.HiddenKind, sectors uint64) {
		list = append(list, wire.HiddenStorage{Kind: kind, Name: d.ID().String(), Disk: d.ID(), SizeBytes: sectors * uint64(max(d.LogicalSector, 512))})
	}
	if said.hidden.HPA > 0 {
		add(wire.HiddenHPA, said.hidden.HPA)
	}
	if said.hidden.DCO > 0 {
		add(wire.HiddenDCO, said.hidden.DCO)
	}
	if said.hidden.Unknown || !said.answered {
		add(wire.HiddenSectorsUnknown, 0)
	}
	return list
}

// hasPersistentMemory asks the firmware, since the agent has no driver for such modules.
func (m machine) hasPersistentMemory(tables []structure) bool {
	// Boards without a module may have an NFIT too, but no range of addresses in it (ACPI 6.5, section 5.2.26).
	const headerBytes, rangeBytes = 40, 56
	head := m.bytes("sys/firmware/acpi/tables/NFIT", 8)
	if len(head) == 8 && binary.LittleEndian.Uint32(head[4:]) >= headerBytes+rangeBytes {
		return true
	}
	isModule := func(name string) bool { return strings.HasPrefix(name, "nmem") || strings.HasPrefix(name, "region") }
	return slices.ContainsFunc(tables, isPersistentModule) || slices.ContainsFunc(m.list("sys/bus/nd/devices"), isModule)
}

// isPersistentModule reads a memory device's type, detail and technology (DSP0134, sections 7.18.2, 3 and 6).
func isPersistentModule(s structure) bool {
	const logicalNonVolatile, nonVolatile, firstNVDIMM, optane = 0x1f, 1 << 12, 0x04, 0x07
	// The firmware's own flash chip is listed as non-volatile too, with some megabytes.
	if s.kind != smbiosMemory || dimmBytes(s) < 1<<30 {
		return false
	}
	technology := s.byteAt(0x28)
	return s.byteAt(0x12) == logicalNonVolatile || s.word(0x13)&nonVolatile != 0 || (technology >= firstNVDIMM && technology <= optane)
}
