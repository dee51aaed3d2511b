package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/answers"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// checkMirrorBySystem refuses a system that lays out its disks itself, and cannot mirror them.
func checkMirrorBySystem(img *planning.Image) error {
	switch {
	case img.System() == wire.ConfigCoreOS:
		return nil
	case img.System().Talos():
		// No version takes its own disk, or a partition of it, as a member of an array.
		return invalid("mirror", found("talos_cannot_mirror", "image", img.Name))
	}
	// https://github.com/flatcar/Flatcar/issues/798
	return invalid("mirror", found("flatcar_cannot_mirror", "image", img.Name))
}

// mirrorBySystem completes the mirror of Fedora CoreOS, or refuses it. The plan already names both disks.
func mirrorBySystem(p *wire.Plan, m *planning.Machine, img *planning.Image) error {
	mirror := p.Storage.Mirror
	memory := m.Inventory.Memory.TotalBytes
	if memory > 0 && memory < minCoreOSMemory {
		return conflict(found("coreos_lacks_memory", "machine", m.Name, "memory", plain.Bytes(memory)))
	}
	if err := layOutCoreOS(mirror, min(p.Erase.SizeBytes, mirror.Second.SizeBytes), img); err != nil {
		return err
	}
	for _, id := range []wire.DiskID{p.Erase.DiskID, mirror.Second} {
		device, err := stableDevice(m, id)
		if err != nil {
			return err
		}
		mirror.Devices = append(mirror.Devices, device)
	}
	if err := checkCoreOSLabels(p, m); err != nil {
		return err
	}
	if err := checkIgnitionStorage(p, m); err != nil {
		return err
	}
	note(p, found("coreos_mirrors_itself", "device", mirror.Devices[0], "other_device", mirror.Devices[1], "boot_size", plain.Bytes(mirror.Arrays[0].SizeBytes), "root_size", plain.Bytes(mirror.Arrays[1].SizeBytes)))
	return nil
}

// layOutCoreOS sizes the arrays for the smaller disk. No partition may be smaller than the one whose files it
// takes over, and the BIOS boot partition must not move.
func layOutCoreOS(mirror *wire.Mirror, diskBytes uint64, img *planning.Image) error {
	const mib = 1 << 20
	parts := map[string]wire.Partition{}
	for _, part := range img.Facts.Partitions {
		parts[part.Label] = part
	}
	bios, hasBIOS := parts["BIOS-BOOT"]
	esp, root := parts["EFI-SYSTEM"], parts["root"]
	knownBIOS := !hasBIOS || (bios.StartBytes == mib && bios.SizeBytes <= mib)
	if !knownBIOS || esp.Number != 2 || esp.SizeBytes > wire.CoreOSESPBytes || root.Number == 0 || img.Facts.NoSeed != "" {
		return conflict(found("coreos_partitioned_otherwise", "image", img.Name))
	}
	bootBytes := max(coreOSBootBytes, (parts["boot"].SizeBytes+mib-1)/mib*mib)
	rootStart := 2*mib + wire.CoreOSESPBytes + bootBytes
	end := wire.SeedStart(diskBytes, "gpt", 0)
	needed := rootStart + max(root.SizeBytes, minCoreOSRoot) + coreOSArrayRoom
	if end < needed {
		return conflict(found("coreos_disk_too_small", "size", plain.Bytes(diskBytes), "image", img.Name, "needed", plain.Bytes(needed)))
	}
	mirror.BIOSBoot = hasBIOS
	mirror.Arrays = []wire.SystemArray{
		{Name: wire.CoreOSBoot, Partition: 3, Mount: "/boot", SizeBytes: bootBytes},
		{Name: wire.CoreOSRoot, Partition: 4, Mount: "/", SizeBytes: end - rootStart},
	}
	return nil
}

// stableDevice is the name that udev gives this disk and no other. Ignition erases whatever it finds under it.
func stableDevice(m *planning.Machine, id wire.DiskID) (string, error) {
	device := ""
	var others []string
	for _, d := range m.Inventory.Disks {
		if d.ID() == id {
			device = udevName(d)
			continue
		}
		others = append(others, udevName(d), "/dev/disk/by-path/"+d.Path)
	}
	if device == "" || slices.Contains(others, device) {
		return "", conflict(found("no_stable_device", "disk", id, "machine", m.Name))
	}
	return device, nil
}

// udevName is empty for a disk that has no stable name.
func udevName(d wire.Disk) string {
	name, _ := answers.NameOfDisk(d, nil)
	return name.Link
}

// isCoreOSPartition reports whether CoreOS finds a partition of its mirror by this label, such as root-2.
func isCoreOSPartition(label string) bool {
	name, member, _ := strings.Cut(label, "-")
	return (member == "1" || member == "2") && slices.Contains([]string{"bios", "reserved", "esp", "boot", "root"}, name)
}

// isCoreOSFilesystem reports whether CoreOS would take a file system with this label for one of its own.
func isCoreOSFilesystem(label string) bool {
	return label == "root" || label == "boot" || label == "EFI-SYSTEM"
}

// checkCoreOSLabels protects the disks that the plan does not erase: CoreOS formats and fills its partitions by
// label, on whichever disk it finds them.
func checkCoreOSLabels(p *wire.Plan, m *planning.Machine) error {
	for _, d := range m.Inventory.Disks {
		if slices.ContainsFunc(p.Disks(), func(erased wire.PlanDisk) bool { return erased.DiskID == d.ID() }) {
			continue
		}
		for _, part := range d.Contents.Partitions {
			label := ""
			switch {
			case isCoreOSPartition(part.Label), part.Label == "BIOS-BOOT":
				label = part.Label
			case isCoreOSFilesystem(part.FSLabel):
				label = part.FSLabel
			default:
				continue
			}
			return conflict(found("coreos_label_taken", "name", d.Name, "disk", d.ID(), "machine", m.Name, "label", label))
		}
	}
	return nil
}
