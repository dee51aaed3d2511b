package fleet

import (
	"fmt"
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// Nodes reach the same state because they apply the same log by the same rules. A
// build that changes a rule would reach another state than the nodes that still run
// the one before it. So each such change belongs to a level, and the cluster goes by
// the highest that all of its nodes know: what was decided at a lower level stays as
// it is, and the rules of that level stay in the code.

// Level is the highest that this build knows.
//
//	0  what the log of a cluster begins with
//	1  images have facts, and plans are made by MakePlan; disks may be known by their path
//	   and chosen by a rule; host names may be fully qualified; templates of profiles may
//	   hold the braces of others, and a kernel may come with more files; machines with
//	   Secure Boot boot profiles that are signed; the cluster has an authority for firmware
const Level = 1

// RaiseLevel takes the cluster to a level that all of its nodes know. It does nothing
// when the cluster is there already, so each node may ask for it.
type RaiseLevel struct{ Level int }

func (b RaiseLevel) apply(s *State, c Command) (any, error) {
	if b.Level > s.level {
		s.level = b.Level
		s.note(c, AuditRecord{What: fmt.Sprintf("the cluster went to level %d, which all of its nodes know", b.Level)})
	}
	return nil, nil
}

// Level is the one that the cluster goes by.
func (s *State) Level() int { return s.level }

// Behind are the nodes on record that do not know the level yet, by name.
func (s *State) Behind(level int) (names []string) {
	for _, n := range s.Nodes() {
		if n.Level < level {
			names = append(names, s.nodeName(n.ID))
		}
	}
	slices.Sort(names)
	return names
}

// before takes out of an inventory what nodes at level 0 do not know, for they would
// not keep it either.
func before(inv wire.Inventory) wire.Inventory {
	inv.Version, inv.BootKeys = 0, nil
	inv.Disks = slices.Clone(inv.Disks)
	for i := range inv.Disks {
		inv.Disks[i].Path, inv.Disks[i].Contents.Local = "", nil
	}
	return inv
}
