package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
)

// Nodes reach the same state because they apply the same log with the same rules. A build that
// changed a rule would diverge from nodes that still run the previous build. So each such change
// belongs to a level, and the cluster uses the highest level that all of its nodes support. The
// rules of lower levels stay in the code.

// Level is the highest level that this build supports.
//
//	0  the rules that every log starts with
//	1  images have facts, and plans come from MakePlan; disks can be identified by path and
//	   chosen by a rule; host names can be fully qualified; profile templates can contain other
//	   languages' braces, and a kernel can come with more files; machines with Secure Boot boot
//	   signed profiles; the cluster has a certificate authority for firmware
//	2  the policy says how long approvals last; the audit is reworded (audit_wording.go); checkpoints
//	3  machines are declared and have records; presets, batches and webhooks; open tasks have limits;
//	   a task renames its machine only once it is installed; machines can share a UUID; power control;
//	   progress says where bytes came from, and who is queued; a DHCP range can move down
const Level = 3

// RaiseLevel moves the cluster to a level that all of its nodes support. It does nothing if the
// cluster is already there, so every node may propose it.
type RaiseLevel struct{ Level int }

func (b RaiseLevel) apply(s *State, c Command) (any, error) {
	if b.Level > s.level {
		s.level = b.Level
		s.note(c, AuditRecord{What: s.say("the cluster moved to level %d, which all of its nodes support", b.Level)})
	}
	return nil, nil
}

// LevelOf is the level that a node must support to read a command. An older node would stop at it.
func LevelOf(b Body) int {
	switch b := b.(type) {
	case RaiseLevel:
		return max(b.Level, 1)
	case DescribeImage, PutFirmwareKey:
		return 1
	case Checkpoint:
		return 2
	case PutMachines, ServeAddresses, NotePresence, PutPreset, DeletePreset, CreateBatch, DecideBatch, PutWebhook, DeleteWebhook, NoteDelivery,
		PutBMC, PutBMCNetwork, DeleteBMCNetwork, AskPower, NotePower, OpenConsole:
		return 3
	}
	return 0
}

// errUpgrading refuses a command that every node can read, but whose level the cluster has yet to reach.
func errUpgrading() error {
	return refuse(Conflict, "the cluster is still finishing its upgrade; try again in a moment")
}

// Level returns the cluster's current level.
func (s *State) Level() int { return s.level }

// Behind returns the names of the nodes that do not support the level yet.
func (s *State) Behind(level int) (names []string) {
	for _, n := range s.Nodes() {
		if n.Level < level {
			names = append(names, s.nodeName(n.ID))
		}
	}
	slices.Sort(names)
	return names
}

// inventoryLevel0 removes the inventory fields that nodes at level 0 would drop.
func inventoryLevel0(inv wire.Inventory) wire.Inventory {
	inv.Version, inv.BootKeys = 0, nil
	inv.Disks = slices.Clone(inv.Disks)
	for i := range inv.Disks {
		inv.Disks[i].Path, inv.Disks[i].Contents.Local = "", nil
	}
	return inv
}
