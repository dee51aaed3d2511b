package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// FailedDisk is a disk that has failed a write or a verification. Such a disk often calls itself healthy, and
// passes a test that only reads, so neither clears it.
type FailedDisk struct {
	Disk wire.DiskID `json:"disk"`
	At   time.Time   `json:"at"` // of its last failure
}

// is leaves the size aside where a serial or WWN tells, since a dying disk may report another.
func (f FailedDisk) is(id wire.DiskID) bool {
	if id.Serial != "" || id.WWN != "" {
		id.SizeBytes = f.Disk.SizeBytes
	}
	return id == f.Disk
}

// noteFailedDisk changes a copy of a machine.
func (m *Machine) noteFailedDisk(failed FailedDisk) {
	all := slices.DeleteFunc(slices.Clone(m.FailedDisks), func(f FailedDisk) bool { return f.is(failed.Disk) })
	all = append(all, failed)
	m.FailedDisks = all[max(0, len(all)-maxFailedDisks):]
}

// failureOf returns the disk's last failure, or nil.
func (m *Machine) failureOf(id wire.DiskID) *FailedDisk {
	for i, f := range m.FailedDisks {
		if f.is(id) {
			return &m.FailedDisks[i]
		}
	}
	return nil
}

// inheritFailedDisks tells a copy of a machine which of its disks have failed in another. That takes a WWN: the
// disks of virtual machines often share a serial.
func (s *State) inheritFailedDisks(m *Machine) {
	for _, d := range m.Inventory.Disks {
		for _, other := range s.lookUp(keyFailedDisk, d.ID().WWN) {
			failed := other.failureOf(d.ID())
			if failed != nil && m.failureOf(d.ID()) == nil {
				m.noteFailedDisk(*failed)
			}
		}
	}
}

// taskErrorAtLevel drops what the nodes of a lower level do not read. e may be nil.
func taskErrorAtLevel(e *wire.TaskError, level int) *wire.TaskError {
	if e == nil || level >= LevelPlans {
		return e
	}
	known := *e
	known.Failing, known.Trace = nil, nil
	return &known
}
