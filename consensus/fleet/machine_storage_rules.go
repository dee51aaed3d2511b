package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

type (
	// NoteStorage is a report of the installed system that has the key; see StorageKey.
	NoteStorage struct {
		Key    string
		Report wire.StorageReport
	}

	// AcceptStorage says that these faults of a machine's storage are meant. Each counts again once it has
	// gone and come back. The result is a *Machine.
	AcceptStorage struct {
		MachineID string
		Faults    []string
	}
)

// WeighStorage says whether a report would change the machine's storage, which must not be nil, and for how
// long that change has to wait.
func (m *Machine) WeighStorage(r wire.StorageReport, at time.Time) (isNew bool, wait time.Duration) {
	old := m.Storage()
	next := old.after(r, m.Inventory)
	if !old.ChangedAt.IsZero() && plain.JSON(next) == plain.JSON(old) {
		return false, 0
	}
	// The first bad news never waits. It cannot come again before good news has had its turn, so a system
	// that flaps is shown as degraded.
	if next.Degraded() && !old.Degraded() {
		return true, 0
	}
	return true, max(old.owed(at)-(storageBurst-1)*storagePause, 0)
}

// owed is how long it takes until the system has its whole burst again.
func (st *Storage) owed(at time.Time) time.Duration { return max(st.RestedAt.Sub(at), 0) }

func (b NoteStorage) apply(s *State, c Command) (any, error) {
	m := s.MachineByStorageKey(b.Key)
	if m == nil {
		return nil, refuse(NotFound, "unexpected storage report")
	}
	isNew, wait := m.WeighStorage(b.Report, c.At)
	if !isNew {
		return nil, nil
	}
	if wait > 0 {
		return nil, refuse(Conflict, "too many storage changes reported by machine %s; try again later", m.Name)
	}
	next := m.Storage().after(b.Report, m.Inventory)
	owed := min(next.owed(c.At)+storagePause, storageBurst*storagePause)
	next.ChangedAt, next.RestedAt = c.At, c.At.Add(owed)
	s.putStorage(m, next, c)
	return nil, nil
}

func (b AcceptStorage) apply(s *State, c Command) (any, error) {
	m := s.machines[b.MachineID]
	if m == nil {
		return nil, refuse(NotFound, "machine %s not found", b.MachineID)
	}
	old := m.Storage()
	if old == nil || len(old.Faults) == 0 {
		return nil, refuse(Conflict, "machine %s has no storage faults to accept; a failed disk must be replaced or removed from its arrays", m.Name)
	}
	if !slices.Equal(b.Faults, old.Faults) {
		return nil, refuse(Precondition, "storage on machine %s changed since you reviewed it; review it again", m.Name)
	}
	next := *old
	next.Faults, next.Accepted = nil, slices.Concat(old.Accepted, old.Faults)
	s.recordMachine(c, m, audit.Fact{Kind: "machine.storage_accepted", Args: audit.Args{"faults": b.Faults}})
	s.putStorage(m, &next, c)
	return s.machines[m.ID], nil
}

// putStorage replaces a machine's storage, and tells the audit what is new.
func (s *State) putStorage(old *Machine, next *Storage, c Command) {
	was := old.Storage()
	mended := !was.TroubleSince.IsZero() && next.Whole()
	lost := next.lostSince(was)
	switch {
	case mended:
		next.TroubleSince = time.Time{}
	case was.TroubleSince.IsZero() && (next.Degraded() || len(lost) > 0):
		next.TroubleSince = c.At
	}
	m, system := *old, *old.Installed
	system.Storage, m.Installed = next, &system
	s.putMachine(&m, EventMachine)

	if len(lost) > 0 {
		disks, arrays := namesOfDisks(lost)
		s.recordMachine(c, &m, audit.Fact{Kind: "machine.disk_lost", Args: audit.Args{"disks": disks, "arrays": arrays}})
	}
	faults := slices.DeleteFunc(slices.Clone(next.Faults), func(f string) bool { return slices.Contains(was.Faults, f) })
	if len(faults) > 0 {
		s.recordMachine(c, &m, audit.Fact{Kind: "machine.storage_fault", Args: audit.Args{"faults": faults}})
	}
	disks, _ := namesOfDisks(next.addedSince(was))
	if len(disks) > 0 {
		s.recordMachine(c, &m, audit.Fact{Kind: "machine.disk_added", Args: audit.Args{"disks": disks}})
	}
	if mended {
		s.recordMachine(c, &m, audit.Fact{Kind: "machine.storage_whole"})
	}
}

// lostSince lists the disks that no array lacked before. Among them is one whose slot a spare has already
// taken.
func (st *Storage) lostSince(was *Storage) []ArrayDisk {
	lost := st.Lost()
	for _, a := range was.Arrays {
		now := st.Array(a.Name).Members
		for slot, m := range a.Members[:min(len(a.Members), len(now))] {
			if now[slot].Rebuilding() && m.Disk.Known() && !hasMember(now, m.Disk) {
				lost = append(lost, ArrayDisk{m.Disk, []string{a.Name}})
			}
		}
	}
	return withoutDisks(lost, was.Lost())
}

// addedSince lists the disks that were in no array before, and are now in one that was there.
func (st *Storage) addedSince(was *Storage) []ArrayDisk {
	every := func(ArrayMember) bool { return true }
	return slices.DeleteFunc(withoutDisks(st.disks(every), was.disks(every)), func(d ArrayDisk) bool {
		return was.Array(d.Arrays[0]).Name == ""
	})
}

func withoutDisks(list, others []ArrayDisk) []ArrayDisk {
	return slices.DeleteFunc(list, func(d ArrayDisk) bool {
		return slices.ContainsFunc(others, func(other ArrayDisk) bool { return other.Disk == d.Disk })
	})
}

// namesOfDisks names each disk and each array once. It leaves out disks that have no name.
func namesOfDisks(list []ArrayDisk) (disks, arrays []string) {
	for _, d := range list {
		if d.Disk.Known() && !slices.Contains(disks, d.Disk.String()) {
			disks = append(disks, d.Disk.String())
		}
		for _, name := range d.Arrays {
			if !slices.Contains(arrays, name) {
				arrays = append(arrays, name)
			}
		}
	}
	return disks, arrays
}
