package fleet

import (
	"cmp"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// A report covers only a few sectors, so a disk that looks blank may have lost nothing but its signatures. The state
// therefore lists every disk that may have been written to since it was last sanitized. The list is kept apart from
// the machines, because machines are forgotten and disks move.

// writtenDisk is an entry of that list.
type writtenDisk struct {
	Key string `json:"key"`
}

// diskKey identifies a disk in any machine. A disk without a serial or WWN is identified by its machine's first MAC.
func diskKey(id wire.DiskID, macs []string) string {
	key := cmp.Or(id.Serial, id.WWN)
	if key == "" && len(macs) > 0 {
		return macs[0] + " " + id.String()
	}
	return key
}

// localDisks are the disks in the machine that can take data.
func (m *Machine) localDisks() (disks []wire.Disk) {
	if m.Inventory == nil {
		return nil
	}
	for _, d := range m.Inventory.Disks {
		if !d.ReadOnly && !planning.Remote(d) {
			disks = append(disks, d)
		}
	}
	return disks
}

func (s *State) isWritten(m *Machine, id wire.DiskID) bool {
	return s.writtenDisks[diskKey(id, m.IDs.MACs)] != nil || s.writtenDisks[id.WWN] != nil
}

// emptyDisks returns the disks that are known to hold no data. Looking blank is not enough: a quick erase does that too.
func (s *State) emptyDisks(m *Machine) (empty []wire.DiskID) {
	// An allocation lists every disk as written in advance, although a pool hands out only clean machines.
	isUnusedAllocation := m.Allocation() != nil && m.Inventory != nil && m.LastBoot == nil && !m.IsUsed()
	for _, d := range m.localDisks() {
		isClean := s.isClean(m, d) || (isUnusedAllocation && s.isCertifiedOrNew(m, d))
		if isClean && d.Contents.Blank() {
			empty = append(empty, d.ID())
		}
	}
	return empty
}

func (s *State) markWritten(id wire.DiskID, macs []string) {
	key := diskKey(id, macs)
	if key != "" && s.writtenDisks[key] == nil && len(s.writtenDisks) < maxWrittenDisks {
		s.writtenDisks[key] = &writtenDisk{Key: key}
	}
}

// markAllWritten is for an OS or a holder, which can write to every disk of the machine.
func (s *State) markAllWritten(m *Machine) {
	for _, d := range m.localDisks() {
		s.markWritten(d.ID(), m.IDs.MACs)
	}
}

// followWrites records which disks a command has exposed to writes, and stops pools from handing them out.
func (s *State) followWrites(c Command, events []Event) {
	if s.level < LevelHosts {
		return
	}
	taken, takesBoot := c.Body.(TakeBoot)
	_, starts := c.Body.(StartInstall)
	_, restores := c.Body.(RaiseEpoch)
	for _, ev := range events {
		m, t := s.machines[ev.MachineID], ev.Task
		if m == nil || ev.Type == EventProgress {
			continue
		}
		startsTask := starts && t != nil && t.Status == wire.StatusInstalling
		bootsProfile := takesBoot && m.LastBoot != nil && m.LastBoot.ID == taken.ID
		switch {
		case startsTask && t.Spec.OnlyErases():
			for _, d := range t.Plan.Disks() {
				s.markWritten(d.DiskID, m.IDs.MACs)
			}
		case startsTask, bootsProfile, m.EveryBoot != nil, m.Allocation() != nil:
			s.markAllWritten(m)
		case restores && m.HoldersData, ev.Type == EventHardware && m.Installed != nil:
			s.markAllWritten(m)
		default:
			continue
		}
		s.requireErase(m)
	}
}

// markSanitized takes the disks that a new certificate vouches for off the list.
func (s *State) markSanitized(e *EraseCertificate, m *Machine) {
	if s.CaveatOf(e) != nil || m.Allocation() != nil {
		return
	}
	for _, d := range e.Erased {
		key := diskKey(d.DiskID, m.IDs.MACs)
		// The namespaces of an NVMe device share their serial.
		sharesKey := func(other CertifiedDisk) bool { return diskKey(other.DiskID, m.IDs.MACs) == key }
		if d.Achieved != wire.EraseQuick && !slices.ContainsFunc(e.NotErased, sharesKey) {
			delete(s.writtenDisks, key)
			delete(s.writtenDisks, d.WWN)
		}
	}
}
