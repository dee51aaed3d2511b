package ignition

import (
	"fmt"

	"github.com/lpmos/lpmos/agent/disk"
	"github.com/lpmos/lpmos/agent/wire"
)

// The layout matches Butane's boot_device.mirror. CoreOS detects that its root, /boot, ESP and BIOS boot partitions are
// being recreated, saves their contents in memory, and copies them to the new partitions.

const mib = 1 << 20

// describeMirror adds the mirror that Fedora CoreOS makes at its first boot to the section "storage" of a file.
func (s Setup) describeMirror(section object) {
	var disks, filesystems []object
	for i, device := range s.Storage.Mirror.Devices {
		disks = append(disks, object{"device": device, "wipeTable": true, "partitions": s.partitions(i)})
		esp := member("esp", i)
		filesystems = append(filesystems, filesystem(byLabel+esp, "vfat", esp))
	}
	array := func(name, label string) object {
		return object{"name": name, "level": "raid1", "devices": []string{byLabel + member(label, 0), byLabel + member(label, 1)}}
	}
	boot := array(wire.CoreOSBoot, "boot")
	boot["options"] = []string{"--metadata=1.0"} // GRUB for BIOS reads one half as a plain file system
	arrays := []object{boot, array(wire.CoreOSRoot, "root")}
	filesystems = append(filesystems, filesystem("/dev/md/"+wire.CoreOSBoot, "ext4", "boot"), filesystem("/dev/md/"+wire.CoreOSRoot, "xfs", "root"))
	section["disks"], section["raid"], section["filesystems"] = disks, arrays, filesystems
}

// partitions are those of disk i. Unlike Butane's, the root has a size: it is the same on both disks, and
// leaves their ends to the marker and the install's journal.
func (s Setup) partitions(i int) []object {
	m := s.Storage.Mirror
	const typeReserved, typeBasicData = "8da63339-0007-60c0-c436-083ac8230908", "ebd0a0a2-b9e5-4433-87c0-68b6b72699c7"
	first := object{"label": member("reserved", i), "sizeMiB": 1, "typeGuid": typeReserved}
	if m.BIOSBoot {
		first = object{"label": member("bios", i), "sizeMiB": 1, "typeGuid": disk.TypeBIOSBoot.String()}
	}
	parts := []object{
		first,
		{"label": member("esp", i), "sizeMiB": wire.CoreOSESPBytes / mib, "typeGuid": disk.TypeESP.String(), "guid": s.ESPs[i].String()},
		{"label": member("boot", i), "sizeMiB": m.Arrays[0].SizeBytes / mib},
		{"label": member("root", i), "sizeMiB": m.Arrays[1].SizeBytes / mib},
	}
	if i == 0 {
		// Only the table is wiped, so an entry for the same place brings the partition back.
		parts = append(parts, object{"label": disk.SeedName, "number": 128, "startMiB": s.SeedStart / mib, "sizeMiB": disk.SeedBytes / mib, "typeGuid": typeBasicData})
	}
	return parts
}

const byLabel = "/dev/disk/by-partlabel/"

// member is the label of a partition on disk i.
func member(label string, i int) string { return fmt.Sprintf("%s-%d", label, i+1) }

func filesystem(device, format, label string) object {
	return object{"device": device, "format": format, "label": label, "wipeFilesystem": true}
}
