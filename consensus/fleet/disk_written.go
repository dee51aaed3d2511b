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
	// HeldData says that a report has shown data on the disk. Otherwise, it has only been exposed to writes.
	HeldData bool `json:"held_data,omitempty"`
	// Encrypted is set while the disk holds nothing but that install.
	Encrypted *encryptedInstall `json:"encrypted,omitempty"`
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

// historyOf returns a copy of a disk's entry, or a new one if the disk is not on the list.
func (s *State) historyOf(id wire.DiskID, macs []string) writtenDisk {
	key := diskKey(id, macs)
	if entry := s.writtenDisks[key]; entry != nil {
		return *entry
	}
	return writtenDisk{Key: key}
}

func (s *State) putHistory(entry writtenDisk) {
	hasRoom := s.writtenDisks[entry.Key] != nil || len(s.writtenDisks) < maxWrittenDisks
	if entry.Key != "" && hasRoom {
		s.writtenDisks[entry.Key] = &entry
	}
}

func (s *State) markWritten(id wire.DiskID, macs []string) {
	if s.writtenDisks[diskKey(id, macs)] == nil {
		s.putHistory(s.historyOf(id, macs))
	}
}

// showsData reports whether a disk of m's inventory holds anything but what its last erase has left.
func (s *State) showsData(m *Machine, d wire.Disk) bool {
	if !isRecognised(d.Contents) && len(d.Contents.Signatures) == 0 && d.Residue != wire.ResidueFound {
		return false
	}
	_, erased := s.lastEraseOf(m, d)
	return erased == nil || erased.isContradictedBy(d)
}

// noteContents adds the machines' inventories to the history of their disks.
func (s *State) noteContents(machines ...*Machine) {
	newlyUsed := map[string]bool{}
	for _, m := range machines {
		for _, d := range m.localDisks() {
			was := s.historyOf(d.ID(), m.IDs.MACs)
			now := was
			if d.Contents.Unreadable == "" && !was.Encrypted.isOn(d) {
				now.Encrypted = nil
			}
			if !was.HeldData && s.showsData(m, d) {
				now.HeldData = true
				newlyUsed[now.Key] = true
			}
			if now != was {
				s.putHistory(now)
			}
		}
	}
	if len(newlyUsed) > 0 {
		s.requireEraseOfDisks(newlyUsed)
	}
}

// requireEraseOfDisks calls requireErase for the members that were approved with one of the disks, wherever it is now.
func (s *State) requireEraseOfDisks(keys map[string]bool) {
	for _, p := range s.MachinePools() {
		for _, m := range s.Members(p) {
			isUsed := func(id wire.DiskID) bool { return keys[diskKey(id, m.IDs.MACs)] }
			if slices.ContainsFunc(m.Membership.Disks, isUsed) {
				s.requireErase(m)
			}
		}
	}
}

// forgetSamples follows a restore, since any disk may have been written to after the backup.
func (s *State) forgetSamples() {
	for _, old := range s.Machines() {
		if old.Sampled {
			m := *old
			m.Sampled = false
			s.putMachine(&m, EventMachine)
		}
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
		if s.level >= LevelHistory && ev.Type == EventHardware {
			s.noteContents(m)
			m = s.machines[m.ID]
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
