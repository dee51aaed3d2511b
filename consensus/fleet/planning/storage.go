package planning

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// What earlier installs have built on a machine's disks, by its record and by its last report.

// PlannedStorage is what the install of the machine's system built. It may be empty.
func (m *Machine) PlannedStorage() wire.Storage {
	if m.Installed == nil {
		return wire.Storage{}
	}
	return m.Installed.Storage
}

// HoldsOwnStorage reports whether LPMOS has built a mirror or data disks here, or has begun to.
func (m *Machine) HoldsOwnStorage() bool {
	if m.Inventory == nil {
		return false
	}
	planned := m.PlannedStorage()
	return planned.Mirror != nil || len(planned.Data) > 0 || m.Unfinished && len(m.Begun) > 0 || slices.ContainsFunc(m.Inventory.Disks, m.InOldMirror)
}

// HoldsDataSets reports whether a reinstall has data disks to keep.
func (m *Machine) HoldsDataSets() bool {
	return len(m.PlannedStorage().Data) > 0 || m.Inventory != nil && slices.ContainsFunc(m.Inventory.Disks, m.HoldsDataSet)
}

// HasBegunToErase reports whether an install that has not finished was allowed to erase the disk.
func (m *Machine) HasBegunToErase(d wire.Disk) bool {
	return m.Unfinished && slices.Contains(m.Begun, d.ID())
}

// InOldMirror reports whether the disk is half of a mirror that LPMOS has installed. Without a record, two
// halves show it: they have one marker and share an array.
func (m *Machine) InOldMirror(d wire.Disk) bool {
	marker := d.Contents.Marker
	if mirror := m.PlannedStorage().Mirror; mirror != nil {
		hasItsMarker := marker != nil && marker.TaskID == m.Installed.TaskID // a replacement gets a copy
		if hasItsMarker || d.ID() == m.Installed.Disk || d.ID() == mirror.Second {
			return true
		}
	}
	return marker != nil && slices.ContainsFunc(m.Inventory.Disks, func(other wire.Disk) bool {
		isTwin := other.Contents.Marker != nil && other.Contents.Marker.TaskID == marker.TaskID
		return isTwin && other.ID() != d.ID() && ShareArray(d, other)
	})
}

// HoldsOldHalf reports whether such a disk may still start the old system.
func (m *Machine) HoldsOldHalf(d wire.Disk) bool {
	c := d.Contents
	looksSo := c.Marker != nil || c.Unreadable != "" || slices.Contains(SpanningKinds(d), "md")
	return looksSo && !c.NoHead && m.InOldMirror(d)
}

// MadeArraysOn reports whether the disk's storage of this kind is what an install on this machine made.
func (m *Machine) MadeArraysOn(d wire.Disk, kind string) bool {
	if ShareOf(d, kind).Members == 0 {
		return false // other machines may depend on it
	}
	if set := DataSetOn(d.Contents); set != "" {
		return len(m.RecordedDisksOf(set)) > 0
	}
	isMarked := d.Contents.Marker != nil && d.Contents.Marker.MachineID == m.ID
	return kind == "md" && (isMarked || m.InOldMirror(d))
}

// DataPartition returns the partition that an install has made for data.
func DataPartition(c wire.Contents) (wire.Partition, bool) {
	for _, part := range c.Partitions {
		isNamedSo := strings.HasPrefix(part.Label, wire.DataPrefix) && part.Label != wire.DataPrefix
		if isNamedSo && part.Number == 1 && part.StartBytes == wire.DataStart {
			return part, true
		}
	}
	return wire.Partition{}, false
}

// DataSetOn is the name of the data set that a disk has a partition for, or "".
func DataSetOn(c wire.Contents) string {
	part, _ := DataPartition(c)
	return strings.TrimPrefix(part.Label, wire.DataPrefix)
}

// HoldsDataSet reports whether the disk has a data partition in which there may be something. There is
// nothing in one that an install has begun to erase, or has made for a system that never started.
func (m *Machine) HoldsDataSet(d wire.Disk) bool {
	part, found := DataPartition(d.Contents)
	switch {
	case !found:
		return false
	case m.HasBegunToErase(d):
		return part.Filesystem != "" && !d.Contents.NoHead
	case part.Filesystem != "" || d.Contents.Unreadable != "":
		return true
	}
	was := m.RecordedSet(DataSetOn(d.Contents), []wire.Disk{d})
	return was == nil || was.Kept || m.Installed.CameUp
}

// HoldsNothingToKeep reports whether an install that keeps data may erase the disk for a new set.
func (m *Machine) HoldsNothingToKeep(d wire.Disk) bool {
	isUnused := len(d.Contents.Partitions) == 1 && DataSetOn(d.Contents) != "" && !m.HoldsDataSet(d)
	return d.Contents.Blank() || isUnused || m.HasBegunToErase(d)
}

// RecordedDisksOf returns the disks that a data set was planned on, and those that its system has reported.
func (m *Machine) RecordedDisksOf(name string) (disks []wire.DiskID) {
	for _, set := range m.PlannedStorage().Data {
		if set.Name != name {
			continue
		}
		for _, part := range set.Parts {
			disks = append(disks, part.Disk)
		}
		disks = append(disks, m.Installed.Members[name]...)
	}
	return disks
}

// RecordedSet returns a data set as the last install had it, if it was on one of these disks. Otherwise it is nil.
func (m *Machine) RecordedSet(name string, disks []wire.Disk) *wire.DataSet {
	if !slices.ContainsFunc(m.RecordedDisksOf(name), func(id wire.DiskID) bool { return HasDisk(disks, id) }) {
		return nil
	}
	sets := m.PlannedStorage().Data
	return &sets[slices.IndexFunc(sets, func(set wire.DataSet) bool { return set.Name == name })]
}

// KeepsSystem reports whether the machine still has a system to boot after a plan that only erases.
func (m *Machine) KeepsSystem(p *wire.Plan) bool {
	stays := func(id wire.DiskID) bool {
		return slices.ContainsFunc(p.Untouched, func(d wire.PlanDisk) bool { return d.DiskID == id })
	}
	switch {
	case m.Unfinished || m.Erased:
		return false
	case m.HasInstalledDisk():
		isOtherHalf := func(d wire.Disk) bool { return m.HoldsOldHalf(d) && stays(d.ID()) }
		return stays(m.Installed.Disk) || slices.ContainsFunc(m.Inventory.Disks, isOtherHalf)
	}
	// Of a system that LPMOS has not written, only the disks tell. A weak sign counts if no erased disk has one.
	takesSystem := slices.ContainsFunc(p.Disks(), func(d wire.PlanDisk) bool { return mightBoot(d.Contents) })
	kept := slices.DeleteFunc(slices.Clone(m.Inventory.Disks), func(d wire.Disk) bool { return !stays(d.ID()) })
	if AllBlank(kept) {
		return false // such a machine is sent to the agent
	}
	return slices.ContainsFunc(kept, func(d wire.Disk) bool {
		if takesSystem {
			return mayBoot(d.Contents) && !d.Removable && !Remote(d)
		}
		isVirtualMedium := Remote(d) && !Networked(d)
		return mightBoot(d.Contents) && !isVirtualMedium
	})
}

// mightBoot extends mayBoot to MBR disks, whose bootloader needs no partition and whose OS the agent cannot read.
func mightBoot(c wire.Contents) bool { return mayBoot(c) || c.Table == "mbr" }

// HasInstalledDisk reports whether the disk of the earlier install is still there.
func (m *Machine) HasInstalledDisk() bool {
	return m.Installed != nil && slices.ContainsFunc(m.Inventory.Disks, func(d wire.Disk) bool { return d.ID() == m.Installed.Disk })
}

func mayBoot(c wire.Contents) bool {
	isForLoader := func(p wire.Partition) bool { return p.Type == "EFI system" || p.Type == "BIOS boot" }
	return c.OS != "" || c.Marker != nil || slices.ContainsFunc(c.Partitions, isForLoader)
}
