package fleet

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// RecoveryKeysOf returns the keys of a machine, and those that its disks have from another machine's record, as after
// a new mainboard. current says that the first is the key of the machine's OS. The others follow, newest first.
func (s *State) RecoveryKeysOf(m *Machine) (keys []RecoveryKey, current bool) {
	keys = s.ownKeys(m.ID)
	for _, d := range m.localDisks() {
		marker := d.Contents.Marker
		if marker == nil || marker.MachineID == m.ID {
			continue
		}
		for _, key := range s.ownKeys(marker.MachineID) {
			isListed := func(other RecoveryKey) bool { return other.TaskID == key.TaskID && other.Generation == key.Generation }
			if key.isMarkedOn(d.Contents) && !slices.ContainsFunc(keys, isListed) {
				keys = append(keys, key)
			}
		}
	}
	system := observeOS(m)
	if s.awaitsReport(m) { // the install may have finished while this node was disconnected
		system = observedOS{encrypted: true, taskID: m.TaskID}
	}
	sortNewestFirst(keys)
	at := slices.IndexFunc(keys, system.isOpenedBy)
	if at < 0 {
		return keys, false
	}
	return slices.Concat(keys[at:at+1], keys[:at], keys[at+1:]), true
}

// NeededRecoveryKey reports whether a machine has an encrypted OS, and returns its key, or nil if that is missing.
func (s *State) NeededRecoveryKey(machineID string) (key *RecoveryKey, isNeeded bool) {
	m := s.machines[machineID]
	if m == nil || s.awaitsReport(m) || !AppearsEncrypted(m) {
		return nil, false
	}
	keys, hasCurrent := s.RecoveryKeysOf(m)
	if !hasCurrent {
		return nil, true
	}
	return &keys[0], true
}

// FindRecoveryKeys returns the keys of the forgotten machines with this ID, name or serial, and the keys of the disk
// with this serial or WWN. Those of completed installs come first, and otherwise the newest.
func (s *State) FindRecoveryKeys(word string) []RecoveryKey {
	isMeant := func(name string) bool { return name != "" && strings.EqualFold(name, word) }
	isDiskMeant := func(d wire.DiskID) bool { return isMeant(d.Serial) || isMeant(d.WWN) }
	var completed, others []RecoveryKey
	for _, ring := range s.KeyRings() {
		isNamed := isMeant(ring.MachineID) || isMeant(ring.Name) || isMeant(ring.Serial)
		isMachineMeant := isNamed && s.machines[ring.MachineID] == nil
		for _, key := range ring.Keys {
			switch {
			case !isMachineMeant && !slices.ContainsFunc(key.Disks, isDiskMeant):
			case key.Completed:
				completed = append(completed, key)
			default:
				others = append(others, key)
			}
		}
	}
	sortNewestFirst(completed)
	sortNewestFirst(others)
	return append(completed, others...)
}

// sortNewestFirst expects keys of equal time in the order in which they were stored.
func sortNewestFirst(keys []RecoveryKey) {
	slices.Reverse(keys)
	slices.SortStableFunc(keys, func(a, b RecoveryKey) int { return b.CreatedAt.Compare(a.CreatedAt) })
}
