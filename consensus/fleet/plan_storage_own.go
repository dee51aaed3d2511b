package fleet

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// What earlier installs have built on a machine's disks, by its record and by its last report.

// plannedStorage is what the install of the machine's system built. It may be empty.
func (m *Machine) plannedStorage() wire.Storage {
	if m.Installed == nil || m.Installed.Storage == nil {
		return wire.Storage{}
	}
	return m.Installed.Storage.Planned
}

// holdsOwnStorage reports whether LPMOS has built a mirror or data disks here, or has begun to.
func (m *Machine) holdsOwnStorage() bool {
	if m.Inventory == nil {
		return false
	}
	planned := m.plannedStorage()
	return planned.Mirror != nil || len(planned.Data) > 0 || m.Unfinished && len(m.Begun) > 0 || slices.ContainsFunc(m.Inventory.Disks, m.inOldMirror)
}

// holdsDataSets reports whether a reinstall has data disks to keep.
func (m *Machine) holdsDataSets() bool {
	return len(m.plannedStorage().Data) > 0 || m.Inventory != nil && slices.ContainsFunc(m.Inventory.Disks, m.holdsDataSet)
}

// hasBegunToErase reports whether an install that has not finished was allowed to erase the disk.
func (m *Machine) hasBegunToErase(d wire.Disk) bool {
	return m.Unfinished && slices.Contains(m.Begun, d.ID())
}

// beginToErase remembers the disks of a plan that starts, along with those of attempts before it.
func (m *Machine) beginToErase(p *wire.Plan) {
	if !m.Unfinished {
		m.Begun = nil
	}
	if p.Storage == nil {
		return
	}
	present := func(id wire.DiskID) bool { return m.Inventory != nil && hasDisk(m.Inventory.Disks, id) }
	m.Begun = slices.DeleteFunc(slices.Clone(m.Begun), func(id wire.DiskID) bool { return !present(id) })
	for _, d := range p.Disks() {
		if !slices.Contains(m.Begun, d.DiskID) {
			m.Begun = append(m.Begun, d.DiskID)
		}
	}
}

// inOldMirror reports whether the disk is half of a mirror that LPMOS has installed. Without a record, two
// halves show it: they have one marker and share an array.
func (m *Machine) inOldMirror(d wire.Disk) bool {
	marker := d.Contents.Marker
	if mirror := m.plannedStorage().Mirror; mirror != nil {
		hasItsMarker := marker != nil && marker.TaskID == m.Installed.TaskID // a replacement gets a copy
		if hasItsMarker || d.ID() == m.Installed.Disk || d.ID() == mirror.Second {
			return true
		}
	}
	return marker != nil && slices.ContainsFunc(m.Inventory.Disks, func(other wire.Disk) bool {
		isTwin := other.Contents.Marker != nil && other.Contents.Marker.TaskID == marker.TaskID
		return isTwin && other.ID() != d.ID() && shareArray(d, other)
	})
}

// holdsOldHalf reports whether such a disk may still start the old system.
func (m *Machine) holdsOldHalf(d wire.Disk) bool {
	c := d.Contents
	looksSo := c.Marker != nil || c.Unreadable != "" || slices.Contains(spanningKinds(d), "md")
	return looksSo && !c.NoHead && m.inOldMirror(d)
}

// madeArraysOn reports whether the disk's storage of this kind is what an install on this machine made.
func (m *Machine) madeArraysOn(d wire.Disk, kind string) bool {
	if shareOf(d, kind).Members == 0 {
		return false // other machines may depend on it
	}
	if set := dataSetOn(d.Contents); set != "" {
		return len(m.recordedDisksOf(set)) > 0
	}
	isMarked := d.Contents.Marker != nil && d.Contents.Marker.MachineID == m.ID
	return kind == "md" && (isMarked || m.inOldMirror(d))
}

// dataPartition returns the partition that an install has made for data.
func dataPartition(c wire.Contents) (wire.Partition, bool) {
	for _, part := range c.Partitions {
		isNamedSo := strings.HasPrefix(part.Label, wire.DataPrefix) && part.Label != wire.DataPrefix
		if isNamedSo && part.Number == 1 && part.StartBytes == wire.DataStart {
			return part, true
		}
	}
	return wire.Partition{}, false
}

// dataSetOn is the name of the data set that a disk has a partition for, or "".
func dataSetOn(c wire.Contents) string {
	part, _ := dataPartition(c)
	return strings.TrimPrefix(part.Label, wire.DataPrefix)
}

// holdsDataSet reports whether the disk has a data partition in which there may be something. There is
// nothing in one that an install has begun to erase, or has made for a system that never started.
func (m *Machine) holdsDataSet(d wire.Disk) bool {
	part, found := dataPartition(d.Contents)
	switch {
	case !found:
		return false
	case m.hasBegunToErase(d):
		return part.Filesystem != "" && !d.Contents.NoHead
	case part.Filesystem != "" || d.Contents.Unreadable != "":
		return true
	}
	was := m.recordedSet(dataSetOn(d.Contents), []wire.Disk{d})
	return was == nil || was.Kept || !m.Installed.CameUp.IsZero()
}

// holdsNothingToKeep reports whether an install that keeps data may erase the disk for a new set.
func (m *Machine) holdsNothingToKeep(d wire.Disk) bool {
	isUnused := len(d.Contents.Partitions) == 1 && dataSetOn(d.Contents) != "" && !m.holdsDataSet(d)
	return d.Contents.Blank() || isUnused || m.hasBegunToErase(d)
}

// recordedDisksOf returns the disks that a data set was planned on, and those that its system has reported.
func (m *Machine) recordedDisksOf(name string) (disks []wire.DiskID) {
	for _, set := range m.plannedStorage().Data {
		if set.Name != name {
			continue
		}
		for _, part := range set.Parts {
			disks = append(disks, part.Disk)
		}
		for _, array := range m.Installed.Storage.Arrays {
			for _, member := range array.Members {
				if array.Name == name {
					disks = append(disks, member.Disk)
				}
			}
		}
	}
	return disks
}

// recordedSet returns a data set as the last install had it, if it was on one of these disks. Otherwise it is nil.
func (m *Machine) recordedSet(name string, disks []wire.Disk) *wire.DataSet {
	if !slices.ContainsFunc(m.recordedDisksOf(name), func(id wire.DiskID) bool { return hasDisk(disks, id) }) {
		return nil
	}
	sets := m.plannedStorage().Data
	return &sets[slices.IndexFunc(sets, func(set wire.DataSet) bool { return set.Name == name })]
}
