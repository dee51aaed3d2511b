// Package inventory finds out what a machine is: processor, memory modules,
// disks and what is on them, network cards, firmware, management controller.
//
// It reads /proc, /sys, the SMBIOS tables, the first and last sectors of disks, their
// bootloaders and samples of blank ones, with no help from other programs, and writes nothing. Every string
// comes from firmware and is cleaned and capped before it is passed on.
package inventory

import (
	"path/filepath"
	"strconv"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/quirks"
	"github.com/lpmos/lpmos/agent/sysfs"
	"github.com/lpmos/lpmos/agent/wire"
)

// Limits of what is reported. A list that is longer is cut and the inventory
// marked as truncated.
const (
	maxDisks      = 256
	maxNICs       = 64
	fewestPCI     = 64 // however large the rest of a report is
	maxPCI        = 512
	maxDIMMs      = 256
	maxPartitions = 128
	maxFlags      = 256
)

// Options say where to look.
type Options struct {
	// Root is prefixed to every path: "" on a machine, a directory in tests. With a Root no ioctl is
	// made, and disks are the files under Root/dev.
	Root string
	// BootMAC marks the interface the agent talks through.
	BootMAC string
	// Drives asks the disks how they can erase themselves. If it is nil, they are sent no commands.
	Drives *Drives
	// Probe takes the place of what is below Root, if it is not nil.
	Probe Probe
	// OnlyDisks skips the BMC, the NICs and the samples, which can take seconds. The rest is still read, because its
	// size decides how much of the disks' contents is reported.
	OnlyDisks bool
}

// Collect looks at the machine. What cannot be read is left empty.
func Collect(o Options) wire.Inventory {
	m := machineAt(o.Root)
	if o.Probe != nil {
		m.probe = o.Probe
	}
	m.level = m.sbatLevel()
	tables := parseSMBIOS(m.bytes("sys/firmware/dmi/tables/DMI", 1<<20))
	inv := wire.Inventory{
		Version:  wire.InventoryVersion,
		System:   m.system(tables),
		Firmware: m.firmware(tables),
		BootKeys: m.bootKeys(),
		CPU:      m.cpu(tables),
		Memory:   m.memory(tables),
		PCI:      m.pci(),
		TPM:      m.tpm(),
	}
	if !o.OnlyDisks {
		inv.NICs = m.nics(o.BootMAC)
		inv.BMC = m.bmc(tables)
	}
	disks, answers := m.disks(o.Drives)
	if !o.OnlyDisks {
		m.sampleBlank(disks)
	}
	inv.Disks, inv.Detached = disks, m.detached(answers)
	inv.SBATLevel = m.level
	inv.SecureBootKeys = m.secureBootKeys()
	inv.Unusable = m.unusable(inv.Disks)
	inv.Hidden = m.hidden(&inv, tables, answers)
	inv.RepeatHidden()
	inv.SeedDrives = m.seedDrives()
	inv.Virtualization = m.virtualization(inv.System, inv.CPU.Model)
	clip(&inv.Disks, maxDisks, &inv.Truncated)
	clip(&inv.Detached, maxDisks, &inv.Truncated)
	clip(&inv.Unusable, maxDisks, &inv.Truncated)
	clip(&inv.Hidden, maxDisks, &inv.Truncated)
	clip(&inv.NICs, maxNICs, &inv.Truncated)
	inv.TrimPCI(maxPCI, quirks.IsGPU)
	inv.LimitSBAT()
	clip(&inv.Memory.DIMMs, maxDIMMs, &inv.Truncated)
	fit(&inv)
	return inv
}

// fit drops the least useful details when a very large machine would make a report larger than a
// node accepts: UUIDs, PCI devices, then the partitions of disks that have the most. The disks themselves
// always stay, and so do their controllers and the GPUs.
func fit(inv *wire.Inventory) {
	keys := 0
	for _, list := range inv.SecureBootKeys.Lists() {
		keys += keyCost*len(list.Keys) + len(list.Hashes)*4/3 // in base64
	}
	size := keys
	for _, d := range inv.Disks {
		size += diskCost + partitionCost*(len(d.Contents.Partitions)+len(d.Arrays)+len(d.Groups))
	}
	if size+pciCost*len(inv.PCI) > maxReport {
		inv.TrimPCI(max(fewestPCI, (maxReport-size)/pciCost), quirks.IsGPU)
	}
	for most := maxPartitions; size > maxReport && most > 4; most /= 2 {
		size = keys
		for i := range inv.Disks {
			clip(&inv.Disks[i].Contents.Partitions, most, &inv.Truncated)
			size += diskCost + partitionCost*(len(inv.Disks[i].Contents.Partitions)+len(inv.Disks[i].Arrays)+len(inv.Disks[i].Groups))
		}
	}
	fitUUIDs(inv.Disks, maxReport-size-pciCost*len(inv.PCI))
}

// Typical bytes of JSON, and how many a report may have: a node takes 256 KiB.
const (
	diskCost      = 650
	partitionCost = 180
	uuidsCost     = 120
	keyCost       = 500
	pciCost       = 110
	maxReport     = 200 << 10
)

// clip shortens a list to n entries and says so.
func clip[T any](list *[]T, n int, truncated *bool) {
	if len(*list) > n {
		*list, *truncated = (*list)[:n], true
	}
}

// machine reads files of one machine.
type machine struct {
	root  string
	probe Probe
	level *wire.SBATLevel // that bootloaders are compared with, or nil
}

func machineAt(root string) machine { return machine{root: root, probe: Linux{sysfs.Dir(root)}} }

// path is where Drives opens a device. Files are read through the probe only.
func (m machine) path(name string) string { return sysfs.Dir(m.root).Path(name) }

// bytes returns at most limit bytes of a file, nothing when it cannot be read.
func (m machine) bytes(name string, limit int) []byte { return m.probe.Bytes(name, limit) }

// text returns a file of one value, cleaned.
func (m machine) text(name string) string { return clean(string(m.bytes(name, 4096))) }

// number returns a file of one decimal number, 0 when there is none.
func (m machine) number(name string) int {
	n, err := strconv.Atoi(m.text(name))
	if err != nil {
		return 0
	}
	return n
}

// exists reports whether a path is there.
func (m machine) exists(name string) bool { return m.probe.Exists(name) }

// list returns the names in a directory, sorted.
func (m machine) list(name string) []string { return m.probe.List(name) }

// link returns the last element a symbolic link points to.
func (m machine) link(name string) string {
	target := m.target(name)
	if target == "" {
		return ""
	}
	return clean(filepath.Base(target))
}

// target returns all that a symbolic link points to.
func (m machine) target(name string) string { return m.probe.Link(name) }

// resolve returns a path with all its links followed, from the root: "sys/devices/pci0000:00/0000:00:03.0".
func (m machine) resolve(name string) string { return m.probe.Resolve(name) }

// clean sanitises a string from firmware.
func clean(s string) string { return disk.Clean(s) }

// Identity reads only the machine's identifiers.
func Identity(root string) wire.System {
	m := machineAt(root)
	return m.system(parseSMBIOS(m.bytes("sys/firmware/dmi/tables/DMI", 1<<20)))
}
