package planner

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// This file tells a machine's old system from other data. In doubt it is other data.

// Losses sorts the disks that a plan erases by what they hold. Those with nothing to lose are in neither list.
func Losses(m *planning.Machine, p *wire.Plan) (oldSystem, otherData []wire.Disk) {
	erased := erasedBy(p, m)
	return disksWhere(erased, func(d wire.Disk) bool { return holdsOldSystem(m, d) }),
		disksWhere(erased, func(d wire.Disk) bool { return holdsOtherData(m, d) })
}

// ErasesOnlyOwnOS reports whether a plan destroys nothing but an OS that LPMOS has installed. A running
// OS does not count for that reason alone, and neither does a blank disk that an OS may have used since it was read.
func ErasesOnlyOwnOS(m *planning.Machine, p *wire.Plan) bool {
	oldSystem, otherData := Losses(m, p)
	isOwn := func(d wire.Disk) bool { return m.Installed != nil && showsOldSystem(m, d) }
	isUnseen := func(d wire.Disk) bool { return m.DisksUnseen && holdsNothing(m, d) }
	if len(otherData) > 0 || slices.ContainsFunc(erasedBy(p, m), isUnseen) {
		return false
	}
	return len(oldSystem) == 0 || slices.ContainsFunc(oldSystem, isOwn)
}

func erasedBy(p *wire.Plan, m *planning.Machine) []wire.Disk {
	planned := p.Disks()
	return disksWhere(distinctDisks(m.Inventory), func(d wire.Disk) bool {
		return slices.ContainsFunc(planned, func(erased wire.PlanDisk) bool { return erased.DiskID == d.ID() })
	})
}

func holdsOtherData(m *planning.Machine, d wire.Disk) bool {
	return !holdsNothing(m, d) && !holdsOldSystem(m, d)
}

// holdsNothing includes a disk that an unfinished install has wiped, and a data partition that was never used.
func holdsNothing(m *planning.Machine, d wire.Disk) bool {
	c := d.Contents
	isUnused := len(c.Partitions) == 1 && planning.DataSetOn(c) != "" && !m.HoldsDataSet(d)
	isWiped := c.NoHead && (m.HasBegunToErase(d) || m.Unfinished && slices.Contains(recordedSystemDisks(m), d.ID()))
	return c.Blank() || c.Unreadable == "" && (isUnused || isWiped)
}

// holdsOldSystem includes a disk that was added to the system's mirror by hand. A running OS knows best.
func holdsOldSystem(m *planning.Machine, d wire.Disk) bool {
	if storage := m.Inventory.HostStorage(); storage != nil && len(storage.RootDisks) > 0 {
		return slices.Contains(storage.RootDisks, d.ID())
	}
	if showsOldSystem(m, d) {
		return true
	}
	if m.PlannedStorage().Mirror == nil || len(d.Arrays) == 0 || planning.DataSetOn(d.Contents) != "" {
		return false
	}
	return slices.ContainsFunc(m.Inventory.Disks, func(half wire.Disk) bool {
		isElsewhere := func(part wire.ArrayPart) bool {
			return part.Kind != "md" || !planning.ShareArray(wire.Disk{Arrays: []wire.ArrayPart{part}}, half)
		}
		return showsOldSystem(m, half) && !slices.ContainsFunc(d.Arrays, isElsewhere)
	})
}

// showsOldSystem asks the disk's marker before the record, which may be that of a backup.
func showsOldSystem(m *planning.Machine, d wire.Disk) bool {
	c := d.Contents
	isRecorded := slices.Contains(recordedSystemDisks(m), d.ID())
	switch {
	case planning.DataSetOn(c) != "" || m.InstallerChoseDisk:
		return false
	case len(m.ProfileDisks) > 0 && !isRecorded: // an installer retires no earlier OS, whose disk may be in use since
		return false
	case c.Marker == nil && (m.Installed == nil || len(m.ProfileDisks) > 0): // a profile's installer leaves none
		return isRecorded && (holdsSomeSystem(d) || c.Table == "mbr") // an MBR bootloader needs no partition
	case c.Marker == nil:
		return isRecorded && partitionsItself(m, d)
	case c.Marker.MachineID != m.ID:
		return false
	case isRetired(d):
		// A later install has left this disk, and its owner may have put it to use. Or that install has failed.
		return isRecorded && m.Unfinished
	}
	hasLatest := func(d wire.Disk) bool {
		return m.Installed != nil && d.Contents.Marker != nil && d.Contents.Marker.TaskID == m.Installed.TaskID && !isRetired(d)
	}
	return holdsSomeSystem(d) && (hasLatest(d) || !slices.ContainsFunc(m.Inventory.Disks, hasLatest))
}

// partitionsItself reports whether the disk has a system that may have dropped its own marker: Fedora CoreOS on a
// mirror, or Talos. Any other system without one was put there by somebody else.
func partitionsItself(m *planning.Machine, d wire.Disk) bool {
	mirror := m.PlannedStorage().Mirror
	if mirror != nil && mirror.BySystem {
		return holdsSomeSystem(d) && spans(d) == "md"
	}
	return slices.ContainsFunc(d.Contents.Partitions, func(p wire.Partition) bool { return p.Label == "META" })
}

func isRetired(d wire.Disk) bool {
	return slices.ContainsFunc(d.Contents.Partitions, func(p wire.Partition) bool { return strings.EqualFold(p.FSLabel, "cidata-old") })
}

// holdsSomeSystem does not go by the names that the agent gives a disk for its file system alone: "unknown Linux" for
// any of Linux, "Windows" for NTFS, "VMware ESXi" for VMFS and "FreeBSD" for UFS.
func holdsSomeSystem(d wire.Disk) bool {
	c := d.Contents
	isForLoader := func(p wire.Partition) bool {
		return slices.Contains([]string{"EFI system", "BIOS boot", "FreeBSD boot"}, p.Type)
	}
	isNamed := !slices.Contains([]string{"", "unknown Linux", "Windows", "VMware ESXi", "FreeBSD"}, c.OS)
	// Without a seed, the marker is that of the install's journal. That is bound to the first sector, which on
	// a GPT stays the same when somebody makes new partitions.
	isMarked := c.Marker != nil && (len(planning.SeedsOf(d)) > 0 || c.Table == "mbr" || planning.IsEncrypted(c))
	return isMarked || isNamed || slices.ContainsFunc(c.Partitions, isForLoader)
}

func recordedSystemDisks(m *planning.Machine) []wire.DiskID {
	mirror := m.PlannedStorage().Mirror
	switch {
	case m.Installed == nil || len(m.ProfileDisks) > 0 || !m.Installed.Disk.Known():
		return m.ProfileDisks
	case mirror == nil:
		return []wire.DiskID{m.Installed.Disk}
	}
	return []wire.DiskID{m.Installed.Disk, mirror.Second}
}
