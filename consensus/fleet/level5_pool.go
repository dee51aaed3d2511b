package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// needsEraseAtLevel5 judges a listed member by its own record alone. pool_free.go has the current rule.
func (m *Machine) needsEraseAtLevel5() bool {
	if m.Expected() || m.HoldersData || m.IsUsed() || m.hasNewDisk() || (!m.RunsAgent() && !m.IsOff()) {
		return true
	}
	if m.Erased != nil {
		isLeft := func(d ErasedDisk) bool { return d.Method == "" || d.Method == wire.EraseQuick }
		return slices.ContainsFunc(m.Erased.Each, isLeft)
	}
	return !planning.AllBlank(m.Inventory.Disks)
}

// hasNewDisk reports whether a disk has been put in since the machine was last erased.
func (m *Machine) hasNewDisk() bool {
	return slices.ContainsFunc(m.History, func(h HardwareChange) bool {
		return h.Part == PartDisk && h.Was == "" && (m.Erased == nil || h.At.After(m.Erased.At))
	})
}

// adoptWritesOfLevel5 fills the list of written disks from what machines and tasks still show. It changes no machine,
// so free machines stay free.
func (s *State) adoptWritesOfLevel5() {
	inUse := map[string]bool{}
	for _, m := range s.Machines() {
		inUse[m.ID] = m.HoldersData || m.Installed != nil || m.Unfinished || m.LastBoot != nil || m.EveryBoot != nil
		if inUse[m.ID] {
			s.markAllWritten(m)
		}
		for _, h := range m.History {
			if h.HadData {
				s.adoptWrite(h.Disk, m.IDs.MACs)
			}
		}
	}
	s.adoptWritesOf(s.RecentTasks())
	for _, k := range s.past.all() {
		if !inUse[k.MachineID] { // unpacking is slow, and would add nothing
			s.adoptWritesOf(unpack(k.Tasks))
		}
	}
	for _, e := range s.evidence {
		for _, name := range e.Disks {
			s.adoptWrite(wire.DiskID{Serial: name}, nil)
		}
	}
}

func (s *State) adoptWritesOf(tasks []*Task) {
	for _, t := range tasks {
		if t.Plan == nil || t.StartedAt.IsZero() {
			continue
		}
		for _, d := range slices.Concat(t.Plan.Disks(), t.Plan.Untouched) {
			s.adoptWrite(d.DiskID, t.Plan.MACs)
		}
	}
}

// adoptWrite skips a disk that was sanitized afterwards: an earlier certificate would have a warning.
func (s *State) adoptWrite(id wire.DiskID, macs []string) {
	for _, e := range s.byCertified[diskKey(id, macs)] {
		if s.vouchesFor(e, findCertified(e.Erased, id, false)) {
			return
		}
	}
	s.markWritten(id, macs)
}
