package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// A LUKS header says nothing about the rest of a disk. An encrypted install may skip its clear only if the disk's
// history shows that it holds no unencrypted data.

// encryptedInstall is an install that cleared its disk, or did not need to.
type encryptedInstall struct {
	TaskID     string           `json:"task_id"`
	Generation uint64           `json:"generation"`
	Partitions []wire.Partition `json:"partitions,omitempty"`
}

// isOn reports whether the disk still holds the install, which may be nil. The marker is written last, so it also
// shows that the clear was finished.
func (in *encryptedInstall) isOn(d wire.Disk) bool {
	marker := d.Contents.Marker
	if in == nil || marker == nil || marker.TaskID != in.TaskID || marker.Generation != in.Generation {
		return false
	}
	return hasTable(d.Contents) && slices.EqualFunc(in.Partitions, imagePartitions(d.Contents), sameOrGrown)
}

func imagePartitions(c wire.Contents) []wire.Partition {
	return systemPartitions(withoutEncryptedSeed(c.Partitions))
}

// disksNeedingNoClear returns the disks that are known to hold no unencrypted data.
func (s *State) disksNeedingNoClear(m *Machine) (ids []wire.DiskID) {
	for _, d := range m.localDisks() {
		if s.isEmpty(m, d) || s.historyOf(d.ID(), m.IDs.MACs).Encrypted.isOn(d) {
			ids = append(ids, d.ID())
		}
	}
	return ids
}

// UsedBlankDisks returns the disks that look blank, but may still hold data.
func (s *State) UsedBlankDisks(m *Machine) (ids []wire.DiskID) {
	for _, d := range m.localDisks() {
		if d.Contents.Blank() && !s.isEmpty(m, d) {
			ids = append(ids, d.ID())
		}
	}
	return ids
}

// isEmpty reports whether a disk is known to hold no data at all.
func (s *State) isEmpty(m *Machine, d wire.Disk) bool {
	if !d.Contents.Blank() || (s.level < LevelHistory && s.wasNeverErased(m, d)) {
		return false
	}
	// An allocation lists every disk as written in advance, although a pool hands out only clean machines.
	isUnusedAllocation := m.Allocation() != nil && m.LastBoot == nil && !m.IsUsed()
	if isUnusedAllocation {
		return !s.historyOf(d.ID(), m.IDs.MACs).HeldData && s.isCertifiedOrNew(m, d)
	}
	return s.isClean(m, d)
}

// noteEncryption updates the history of the disks that a task is about to write. m is as it was before the start.
func (s *State) noteEncryption(t *Task, m *Machine) {
	if s.level < LevelHistory {
		return
	}
	installs := map[wire.DiskID]*encryptedInstall{}
	if t.Plan.Encryption != nil && m.Inventory != nil {
		safe := slices.Concat(t.Plan.Cleared(), s.disksNeedingNoClear(m))
		osDisks := diskIDsOf(planning.SystemDisksOf(t.Plan))
		for _, d := range s.withInstalledContents(m.Inventory, t).Disks {
			if slices.Contains(osDisks, d.ID()) && slices.Contains(safe, d.ID()) {
				installs[d.ID()] = &encryptedInstall{TaskID: t.ID, Generation: t.Generation, Partitions: imagePartitions(d.Contents)}
			}
		}
	}
	for _, d := range m.localDisks() {
		if slices.Contains(diskIDsOf(t.Plan.Disks()), d.ID()) {
			entry := s.historyOf(d.ID(), m.IDs.MACs)
			entry.Encrypted = installs[d.ID()]
			s.putHistory(entry)
		}
	}
}
