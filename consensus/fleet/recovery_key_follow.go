package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// followRecoveryKeys keeps track of the disks that each key opens. In doubt, a disk stays on a key's list.
func (s *State) followRecoveryKeys(c Command, events []Event) {
	if len(s.keyRings) == 0 { // as always below LevelVerified
		return
	}
	_, reportsStorage := c.Body.(NoteStorage)
	_, surveys := c.Body.(SurveyMachine)
	for _, ev := range events {
		m := ev.Machine
		switch {
		case m == nil:
		case reportsStorage:
			s.addMirrorDisks(m)
		case surveys || ev.Type == EventHardware:
			s.addMarkedDisks(m)
		}
	}
}

// addMirrorDisks notices a replacement disk, to which the array has copied the encrypted volumes.
func (s *State) addMirrorDisks(m *Machine) {
	storage := m.Storage()
	if storage == nil {
		return
	}
	for _, planned := range storage.systemArrays() {
		for _, member := range storage.Array(planned.Name).Members {
			if member.Disk.Known() && !member.Lost() {
				s.addKeyDisk(m.ID, m.Installed.TaskID, member.Disk)
			}
		}
	}
}

// addMarkedDisks notices the replacements and copies that no OS has reported.
func (s *State) addMarkedDisks(m *Machine) {
	for _, d := range m.localDisks() {
		if marker := d.Contents.Marker; marker != nil && planning.IsEncrypted(d.Contents) {
			s.addKeyDisk(marker.MachineID, marker.TaskID, d.ID())
		}
	}
}

func (s *State) addKeyDisk(machineID, taskID string, disk wire.DiskID) {
	keys := s.ownKeys(machineID)
	for i, key := range keys {
		if key.TaskID == taskID && !slices.Contains(key.Disks, disk) && len(key.Disks) < maxKeyDisks {
			keys[i].Disks = append(slices.Clip(key.Disks), disk)
			s.putKeys(machineID, keys)
		}
	}
}

// putKeys replaces the keys of a machine that has some.
func (s *State) putKeys(machineID string, keys []RecoveryKey) {
	if len(keys) == 0 {
		delete(s.keyRings, machineID)
		return
	}
	ring := *s.keyRings[machineID]
	ring.Keys = keys
	s.keyRings[machineID] = &ring
}

// retireRecoveryKeys takes the disks of a task that has just completed off the lists of the earlier keys.
func (s *State) retireRecoveryKeys(t *Task, c Command) {
	if t.Plan.Encryption != nil && s.RecoveryKeyOf(t) == nil {
		return // the agent has found the install on the disk, and it is not known which key that has
	}
	owners := []string{t.MachineID}
	for _, d := range t.Plan.Disks() {
		if marker := d.Contents.Marker; marker != nil && !slices.Contains(owners, marker.MachineID) {
			owners = append(owners, marker.MachineID)
		}
	}
	for _, owner := range owners {
		var kept []RecoveryKey
		for _, key := range s.ownKeys(owner) {
			if key.isOf(t) {
				key.Completed = true
			} else {
				key.Disks = s.disksLeft(key, t)
			}
			if len(key.Disks) == 0 {
				s.recordDroppedKey(c, s.keyRings[owner], key, false)
				continue
			}
			kept = append(kept, key)
		}
		s.putKeys(owner, kept)
	}
}

// disksLeft returns the key's disks without those that the task has certainly overwritten.
func (s *State) disksLeft(key RecoveryKey, t *Task) []wire.DiskID {
	left := slices.Clone(key.Disks)
	for _, d := range t.Plan.Disks() {
		if s.isDiskOfKey(d, key, t.MachineID) {
			left = slices.DeleteFunc(left, func(id wire.DiskID) bool { return id == d.DiskID })
		}
	}
	return left
}

// isDiskOfKey reports whether the ID of a machine's disk means the same disk as it does on the key's list. A slot may
// have got another disk, and virtual machines and their clones share serials.
func (s *State) isDiskOfKey(d wire.PlanDisk, key RecoveryKey, machineID string) bool {
	if key.MachineID == machineID {
		return d.Path == "" || key.isMarkedOn(d.Contents)
	}
	owner := s.machines[key.MachineID]
	ownerHasIt := owner != nil && planning.HasDisk(owner.localDisks(), d.DiskID)
	return key.isMarkedOn(d.Contents) && !ownerHasIt
}
