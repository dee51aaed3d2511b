package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// Nodes reach the same state because they apply the same log by the same rules. A
// build that changes a rule would reach another state than the nodes that still run
// the one before it. So each such change belongs to a level, and the cluster goes by
// the highest that all of its nodes know: what was decided at a lower level stays as
// it is, and the rules of that level stay in the code.

// Level is the highest level that this build supports.
//
//	0  the rules that every log starts with
//	1  images have facts, and plans come from MakePlan; disks can be identified by path and
//	   chosen by a rule; host names can be fully qualified; profile templates can contain other
//	   languages' braces, and a kernel can come with more files; machines with Secure Boot boot
//	   signed profiles; the cluster has a certificate authority for firmware
//	2  the policy says how long approvals last; the audit is reworded (audit_wording.go)
const Level = 2

// RaiseLevel takes the cluster to a level that all of its nodes know. It does nothing
// when the cluster is there already, so each node may ask for it.
type RaiseLevel struct{ Level int }

func (b RaiseLevel) apply(s *State, c Command) (any, error) {
	if b.Level > s.level {
		s.level = b.Level
		s.note(c, AuditRecord{What: s.say("the cluster moved to level %d, which all of its nodes support", b.Level)})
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
