package fleet

import (
	"hash/maphash"
	"reflect"
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

// shared interns what values have in common. Models, flags and bus addresses make up most of an
// inventory; without this, a node would hold a copy of them for each of thousands of machines.
type shared struct {
	words map[string]string
	flags map[uint64][]string
	pci   map[uint64][]wire.PCIDevice
	args  map[string]map[string]string

	partitions map[uint64][]wire.Partition
}

// maxShared bounds each table, since unknown clients can make up strings. A full table is cleared.
const maxShared = 16_384

// machine interns all of a machine that was read from a snapshot.
func (s *shared) machine(m *Machine) {
	inv := m.Inventory
	m.Inventory = nil
	s.value(reflect.ValueOf(m).Elem())
	m.Inventory = inv
	s.inventory(inv)
	s.spec(m.KeptSpec)
	if m.Inherited != nil {
		s.spec(m.Inherited.Spec)
	}
	if inv != nil {
		for i := range inv.Disks {
			s.contents(&inv.Disks[i].Contents)
		}
	}
}

// task interns all of a task that was read from a snapshot.
func (s *shared) task(t *Task) {
	s.value(reflect.ValueOf(t).Elem())
	s.firstBoot(t)
	t.Spec.Tags = known(&s.args, plain.JSON(t.Spec.Tags), t.Spec.Tags)
	if t.Plan != nil {
		s.contents(&t.Plan.Erase.Contents)
	}
}

// contents interns a partition table, which is the same on all disks of one size that got the same image.
func (s *shared) contents(c *wire.Contents) {
	if len(c.Partitions) > 0 {
		c.Partitions = knownList(&s.partitions, c.Partitions)
	}
}

// inventory interns an inventory that no reader has seen yet.
func (s *shared) inventory(inv *wire.Inventory) {
	if inv == nil {
		return
	}
	if len(inv.CPU.Flags) > 0 {
		inv.CPU.Flags = knownList(&s.flags, inv.CPU.Flags)
	}
	if len(inv.PCI) > 0 {
		inv.PCI = knownList(&s.pci, inv.PCI)
	}
	pci, flags := inv.PCI, inv.CPU.Flags
	inv.PCI, inv.CPU.Flags = nil, nil
	s.value(reflect.ValueOf(inv).Elem())
	inv.PCI, inv.CPU.Flags = pci, flags
}

// firstBoot interns only the long texts of a task, of which a rack has one each.
func (s *shared) firstBoot(t *Task) {
	s.spec(&t.Spec)
	if t.Plan != nil {
		t.Plan.FirstBoot.UserData = s.word(t.Plan.FirstBoot.UserData)
		s.findings(t.Plan.Findings)
	}
}

// findings interns the arguments of findings that no reader has seen yet. Most are the same in a whole rack.
func (s *shared) findings(all []wire.Finding) {
	for i, f := range all {
		all[i].Args = known(&s.args, plain.JSON(f.Args), f.Args)
		all[i].Because = slices.Clone(f.Because) // another plan may share the list
		s.findings(all[i].Because)
	}
}

// value interns all strings in a value and trims the capacity of its slices.
func (s *shared) value(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		if v.Len() > 0 {
			v.SetString(s.word(v.String()))
		}
	case reflect.Pointer:
		if !v.IsNil() {
			s.value(v.Elem())
		}
	case reflect.Slice:
		if v.Cap() > v.Len() {
			exact := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
			reflect.Copy(exact, v)
			v.Set(exact)
		}
		for i := range v.Len() {
			s.value(v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); f.CanSet() { // a time's own fields are not ours
				s.value(f)
			}
		}
	}
}

func (s *shared) word(w string) string { return known(&s.words, w, w) }

// known returns the first value seen with the key.
func known[K comparable, T any](all *map[K]T, key K, v T) T {
	if old, ok := (*all)[key]; ok {
		return old
	}
	if *all == nil {
		*all = map[K]T{}
	}
	if len(*all) >= maxShared {
		clear(*all)
	}
	(*all)[key] = v
	return v
}

// listSeed differs between nodes, which changes only what they share.
var listSeed = maphash.MakeSeed()

// knownList returns the first list seen that equals this one.
func knownList[T comparable](all *map[uint64][]T, list []T) []T {
	key := uint64(0)
	for _, element := range list {
		key = 31*key + maphash.Comparable(listSeed, element)
	}
	first := known(all, key, list)
	if !slices.Equal(first, list) {
		return list
	}
	return first
}
