package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Role says what erasing a disk would destroy.
type Role string

// The roles of a disk.
const (
	RoleBlank Role = "blank"
	RoleOS    Role = "os"
	RoleData  Role = "data"
)

// RoleOf classifies one of the machine's disks. In doubt, a disk holds data.
func RoleOf(m *planning.Machine, d wire.Disk) Role {
	switch {
	case holdsNothing(m, d):
		return RoleBlank
	case holdsOldSystem(m, d):
		return RoleOS
	case planning.DataSetOn(d.Contents) != "" || len(dataMounts(m, d)) > 0:
		return RoleData
	case holdsSomeSystem(d) || hasLegacyBootLayout(d) || mirrorsAnOS(m, d):
		return RoleOS
	}
	return RoleData
}

// hasLegacyBootLayout recognizes an OS that boots by BIOS from an MBR disk, and whose root the agent cannot read
// because it is on XFS, LVM, LUKS or NTFS. Such a disk has no partition for its bootloader.
func hasLegacyBootLayout(d wire.Disk) bool {
	const maxBootBytes = 2 << 30
	parts := d.Contents.Partitions
	if d.Contents.Table != "mbr" || len(parts) == 0 {
		return false
	}
	hasOSLabel := func(p wire.Partition) bool {
		return slices.Contains([]string{"/", "/boot", "boot", "root", "rootfs", "system reserved"}, strings.ToLower(p.FSLabel))
	}
	if slices.ContainsFunc(parts, hasOSLabel) {
		return true
	}
	isLinuxBoot := slices.Contains([]string{"ext2", "ext3", "ext4", "xfs"}, parts[0].Filesystem) && parts[0].SizeBytes <= maxBootBytes
	return isLinuxBoot && slices.ContainsFunc(parts[1:], func(p wire.Partition) bool { return p.SizeBytes > maxBootBytes })
}

// mirrorsAnOS recognizes the second half of a mirror whose boot partition is only on the first.
func mirrorsAnOS(m *planning.Machine, d wire.Disk) bool {
	if len(d.Arrays) == 0 {
		return false
	}
	return slices.ContainsFunc(m.Inventory.Disks, func(other wire.Disk) bool {
		return other.ID() != d.ID() && holdsSomeSystem(other) && sharesAllMirrors(d, other)
	})
}

// sharesAllMirrors reports whether d holds nothing but md arrays of two members, of which other has the second.
func sharesAllMirrors(d, other wire.Disk) bool {
	for _, part := range d.Arrays {
		isShared := planning.ShareArray(wire.Disk{Arrays: []wire.ArrayPart{part}}, other)
		if part.Kind != "md" || part.Members != 2 || !isShared {
			return false
		}
	}
	holdsMore := func(p wire.Partition) bool { return !slices.Contains([]string{"", "md", "swap"}, p.Filesystem) }
	return !slices.ContainsFunc(d.Contents.Partitions, holdsMore)
}

// dataMounts returns where the running OS has mounted file systems of the disk, apart from its own directories.
func dataMounts(m *planning.Machine, d wire.Disk) (paths []string) {
	storage := m.Inventory.HostStorage()
	// What somebody has mounted in a rescue system is as likely to be the installed OS.
	if storage == nil || storage.Root == wire.RootOnNoDisk || storage.Root == wire.RootUnknown {
		return nil
	}
	for _, mount := range storage.Mounts {
		if mount.Disk == d.ID() && !isOSDirectory(mount.Path) && !slices.Contains(paths, mount.Path) {
			paths = append(paths, mount.Path)
		}
	}
	return paths
}

func isOSDirectory(path string) bool {
	own := []string{"/", "/boot", "/efi", "/sysroot", "/usr", "/tmp", "/var/tmp", "/var/log", "/var/log/audit"}
	return slices.Contains(own, path) || strings.HasPrefix(path, "/boot/")
}

// MayHoldOS reports whether any disk of the machine might hold an OS, including disks that the agent cannot see.
// Unlike RoleOf, it answers yes when in doubt.
func MayHoldOS(m *planning.Machine) bool {
	if MayHideDisks(m.Inventory) {
		return true
	}
	return slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool {
		isVirtualMedia := d.Removable && planning.OfferOf(d).Remote
		return !isVirtualMedia && diskMayHoldOS(m, d)
	})
}

// HiddenDisks explains each controller that shows no disks, or hides some.
func HiddenDisks(inv *wire.Inventory) []*wire.Finding { return hidingControllers(inv) }

// MayHideDisks reports whether a controller may have disks that are missing from the inventory.
func MayHideDisks(inv *wire.Inventory) bool {
	return len(hidingControllers(inv)) > 0 || slices.ContainsFunc(inv.WithoutDriver(), wire.PCIDevice.Storage)
}

func diskMayHoldOS(m *planning.Machine, d wire.Disk) bool {
	c := d.Contents
	hasMBR := c.Table == "mbr" && len(c.Partitions) > 0 // its bootloader needs no partition
	if hasMBR || c.Unreadable != "" || c.Marker != nil || RoleOf(m, d) == RoleOS {
		return true
	}
	partitionMayHideOS := func(p wire.Partition) bool { return mayHideOS(p.Filesystem) }
	return slices.ContainsFunc(c.Signatures, mayHideOS) || slices.ContainsFunc(c.Partitions, partitionMayHideOS)
}

// mayHideOS is true of containers such as LUKS, LVM and RAID, and of the file systems that firmware boots from.
func mayHideOS(format string) bool {
	return !slices.Contains([]string{"", wire.UnknownData, "ext2", "ext3", "ext4", "xfs", "btrfs", "ntfs", "swap"}, format)
}
