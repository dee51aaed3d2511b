package fleet

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Storage is the arrays and data disks of an installed system, and what it has last said of them.
type Storage struct {
	Planned wire.Storage `json:"planned"`
	// Arrays begin as planned, and follow the reports. They include those that the system's owner has added.
	Arrays []Array `json:"arrays,omitempty"`
	// Faults are sentences about what is not as planned, other than an array's members.
	Faults []string `json:"faults,omitempty"`
	// Accepted lists the faults that a user has marked as intended. They are left out of Faults.
	Accepted []string `json:"accepted,omitempty"`
	// ChangedAt is when a report last said something new. It is zero before the first.
	ChangedAt time.Time `json:"changed_at,omitzero"`
	// TroubleSince is when a disk was lost or a fault appeared. It stays until all is whole again.
	TroubleSince time.Time `json:"trouble_since,omitzero"`
	// RestedAt is when the system may again send a whole burst of changes.
	RestedAt time.Time `json:"rested_at,omitzero"`
}

// Array is a Linux RAID of an installed system.
type Array struct {
	Name    string         `json:"name"`
	Level   wire.RAIDLevel `json:"level"`
	Stopped bool           `json:"stopped,omitempty"`
	// Absent says that the system knows nothing of a planned array. It is Stopped too.
	Absent  bool          `json:"absent,omitempty"`
	Members []ArrayMember `json:"members"` // by slot
}

// ArrayMember is the disk in a slot of an array, or the one that was there last.
type ArrayMember struct {
	Disk  wire.DiskID      `json:"disk"`
	State wire.MemberState `json:"state,omitempty"` // empty if no report tells
	// Alias is what the system calls the disk, which need not be what the agent read.
	Alias string `json:"alias,omitempty"`
}

// Lost reports whether the array has to do without the member.
func (m ArrayMember) Lost() bool {
	return m.State == wire.MemberMissing || m.State == wire.MemberFaulty
}

// Rebuilding reports whether the member is there, but does not hold all of its data yet.
func (m ArrayMember) Rebuilding() bool { return m.State == wire.MemberRebuilding }

// StorageKey is what the state keeps of the token with which a system reports its storage.
func StorageKey(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

// MachineByStorageKey finds the machine whose present system reports with the key, or nil.
func (s *State) MachineByStorageKey(key string) *Machine { return s.only(keyStorage, key) }

// Storage returns that of the installed system. It is nil if that has none, or is being overwritten.
func (m *Machine) Storage() *Storage {
	if m.Installed == nil || m.Unfinished {
		return nil
	}
	return m.Installed.Storage
}

// beginStorage gives a machine that has just been installed the storage of the task's plan.
func (m *Machine) beginStorage(t *Task) {
	m.StorageKey = ""
	planned := t.Plan.Storage
	if planned == nil {
		return
	}
	st := &Storage{Planned: *planned}
	if mirror := planned.Mirror; mirror != nil {
		for _, a := range mirror.Arrays {
			members := []ArrayMember{{Disk: t.Plan.Erase.DiskID}, {Disk: mirror.Second}}
			st.Arrays = append(st.Arrays, Array{Name: a.Name, Level: wire.RAID1, Members: members})
		}
	}
	for _, set := range planned.Data {
		if set.RAID == "" {
			continue
		}
		a := Array{Name: set.Name, Level: set.RAID}
		for _, part := range set.Parts {
			a.Members = append(a.Members, ArrayMember{Disk: part.Disk})
		}
		st.Arrays = append(st.Arrays, a)
	}
	m.Installed.Storage = st
	if t.PhoneToken != "" {
		m.StorageKey = StorageKey(t.PhoneToken)
	}
}

// Plans reports whether the install has made or kept the array.
func (st *Storage) Plans(array string) bool {
	isSet := func(set wire.DataSet) bool { return set.RAID != "" && set.Name == array }
	isMirror := func(a wire.SystemArray) bool { return a.Name == array }
	return slices.ContainsFunc(st.Planned.Data, isSet) || slices.ContainsFunc(st.systemArrays(), isMirror)
}

// PlansMount reports whether the install has put something at the path.
func (st *Storage) PlansMount(path string) bool {
	for _, set := range st.Planned.Data {
		if slices.ContainsFunc(set.Volumes, func(v wire.DataVolume) bool { return v.Mount == path }) {
			return true
		}
	}
	return slices.ContainsFunc(st.systemArrays(), func(a wire.SystemArray) bool { return a.Mount == path })
}

func (st *Storage) systemArrays() []wire.SystemArray {
	if st.Planned.Mirror == nil {
		return nil
	}
	return st.Planned.Mirror.Arrays
}

// Array returns the array of that name, or one without a name.
func (st *Storage) Array(name string) Array {
	for _, a := range st.Arrays {
		if a.Name == name {
			return a
		}
	}
	return Array{}
}

// ArrayDisk is a disk with the names of some arrays that it belongs to.
type ArrayDisk struct {
	Disk   wire.DiskID
	Arrays []string
}

// Lost lists each lost disk once, with the arrays that lack it.
func (st *Storage) Lost() []ArrayDisk { return st.disks(ArrayMember.Lost) }

// Rebuilding lists each disk that is being filled once, with the arrays that fill it.
func (st *Storage) Rebuilding() []ArrayDisk { return st.disks(ArrayMember.Rebuilding) }

func (st *Storage) disks(wanted func(ArrayMember) bool) (found []ArrayDisk) {
	for _, a := range st.Arrays {
		for _, m := range a.Members {
			if !wanted(m) {
				continue
			}
			i := slices.IndexFunc(found, func(d ArrayDisk) bool { return d.Disk == m.Disk })
			if i < 0 {
				found = append(found, ArrayDisk{m.Disk, []string{a.Name}})
			} else if !slices.Contains(found[i].Arrays, a.Name) {
				found[i].Arrays = append(found[i].Arrays, a.Name)
			}
		}
	}
	return found
}

// Degraded reports whether a disk is lost or there is a fault. Storage that is nil has neither.
func (st *Storage) Degraded() bool { return st != nil && len(st.Faults)+len(st.Lost()) > 0 }

// Whole reports whether the system has said that all is as it should be.
func (st *Storage) Whole() bool {
	return !st.ChangedAt.IsZero() && !st.Degraded() && len(st.Rebuilding()) == 0
}

// beginToErase remembers the disks of a plan that starts, along with those of attempts before it.
func (m *Machine) beginToErase(p *wire.Plan) {
	if !m.Unfinished {
		m.Begun = nil
	}
	if p.Storage == nil {
		return
	}
	present := func(id wire.DiskID) bool { return m.Inventory != nil && planning.HasDisk(m.Inventory.Disks, id) }
	m.Begun = slices.DeleteFunc(slices.Clone(m.Begun), func(id wire.DiskID) bool { return !present(id) })
	for _, d := range p.Disks() {
		if !slices.Contains(m.Begun, d.DiskID) {
			m.Begun = append(m.Begun, d.DiskID)
		}
	}
}
