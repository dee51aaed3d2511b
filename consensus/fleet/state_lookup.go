package fleet

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
)

// lookupKey finds machines by something that several of them can have.
type lookupKey struct {
	kind  keyKind
	value string // lower case
}

type keyKind int

const (
	keyName keyKind = iota
	keySerial
	keyShared     // an entry of Machine.Shared
	keyLeft       // an address in Machine.Left
	keyStorage    // Machine.StorageKey, while its system is there
	keyFastBoot   // Machine.FastBootKey
	keyUnheard    // without a value; see Machine.isUnheard
	keyHung       // the model in Machine.Hung
	keyFailedDisk // a WWN in Machine.FailedDisks
	keySwitched   // without a value: it has a BMC or Wake-on-LAN
	keyBatchLabel // without a value: it has a label named batch
)

func keyOf(kind keyKind, value string) lookupKey { return lookupKey{kind, plain.ToLower(value)} }

func (m *Machine) lookupKeys() []lookupKey {
	keys := []lookupKey{keyOf(keyName, m.Name)}
	if m.IDs.Serial != "" {
		keys = append(keys, keyOf(keySerial, m.IDs.Serial))
	}
	for _, id := range m.Shared {
		keys = append(keys, keyOf(keyShared, id))
	}
	for ip := range m.Left {
		keys = append(keys, keyOf(keyLeft, ip))
	}
	if m.StorageKey != "" && m.Storage() != nil {
		keys = append(keys, keyOf(keyStorage, m.StorageKey))
	}
	if m.FastBootKey != "" {
		keys = append(keys, keyOf(keyFastBoot, m.FastBootKey))
	}
	if m.isUnheard() {
		keys = append(keys, keyOf(keyUnheard, ""))
	}
	if m.BMC != "" {
		keys = append(keys, keyOf(keySwitched, ""))
	}
	for name := range m.Labels {
		if plain.EqualFold(name, "batch") {
			keys = append(keys, keyOf(keyBatchLabel, ""))
		}
	}
	if m.Hung != nil {
		keys = append(keys, keyOf(keyHung, m.Hung.key()))
	}
	for _, f := range m.FailedDisks {
		if f.Disk.WWN != "" {
			keys = append(keys, keyOf(keyFailedDisk, f.Disk.WWN))
		}
	}
	return keys
}

func (s *State) indexKeys(m *Machine) {
	for _, key := range m.lookupKeys() {
		if i, found := slices.BinarySearch(s.byKey[key], m.ID); !found {
			s.byKey[key] = slices.Insert(s.byKey[key], i, m.ID)
		}
	}
}

func (s *State) unindexKeys(m *Machine) {
	for _, key := range m.lookupKeys() {
		if i, found := slices.BinarySearch(s.byKey[key], m.ID); found {
			s.byKey[key] = slices.Delete(s.byKey[key], i, i+1)
		}
		if len(s.byKey[key]) == 0 {
			delete(s.byKey, key)
		}
	}
}

func (s *State) placeInOrder(id string) (int, bool) {
	return slices.BinarySearchFunc(s.ordered, id, func(m *Machine, id string) int { return strings.Compare(m.ID, id) })
}

// putInOrder adds a machine to the ordered list, or replaces its previous version there.
func (s *State) putInOrder(m *Machine) {
	i, found := s.placeInOrder(m.ID)
	if found {
		s.ordered[i] = m
		return
	}
	s.ordered = slices.Insert(s.ordered, i, m)
}

func (s *State) removeFromOrder(id string) {
	if i, found := s.placeInOrder(id); found {
		s.ordered = slices.Delete(s.ordered, i, i+1)
	}
}

// BatchCandidates returns, sorted by ID, all machines that the filter batch=ID can match: those that have or had a
// task of the batch, and those with a label named batch.
func (s *State) BatchCandidates(b *Batch) []*Machine {
	found := s.lookUp(keyBatchLabel, "")
	for _, item := range b.Items {
		found = append(found, s.machines[item.MachineID])
		if t := s.tasks[item.TaskID]; t != nil { // a retry may have moved it to another machine
			found = append(found, s.machines[t.MachineID])
		}
	}
	found = slices.DeleteFunc(found, func(m *Machine) bool { return m == nil })
	slices.SortFunc(found, func(a, b *Machine) int { return strings.Compare(a.ID, b.ID) })
	return slices.Compact(found)
}

func (s *State) lookUp(kind keyKind, value string) (found []*Machine) {
	for _, id := range s.byKey[keyOf(kind, value)] {
		found = append(found, s.machines[id])
	}
	return found
}

// only returns the machine that has the value, or nil if none or several have it.
func (s *State) only(kind keyKind, value string) *Machine {
	if ids := s.byKey[keyOf(kind, value)]; len(ids) == 1 {
		return s.machines[ids[0]]
	}
	return nil
}

// MachinesByName ignores case. Only machines that were named below LevelRacks can share a name.
func (s *State) MachinesByName(name string) []*Machine { return s.lookUp(keyName, name) }

// MachinesBySerial ignores case.
func (s *State) MachinesBySerial(serial string) []*Machine { return s.lookUp(keySerial, serial) }

// named is the oldest machine with that name, or nil.
func (s *State) named(name string) *Machine {
	if ids := s.byKey[keyOf(keyName, name)]; len(ids) > 0 {
		return s.machines[ids[0]]
	}
	return nil
}
