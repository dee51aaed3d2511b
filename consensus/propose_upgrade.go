package consensus

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// UpgradeError says that the cluster is below fleet.OldestLevel. It is an ErrNotReady and not a refusal, so that
// agents retry and deferred reports are kept.
type UpgradeError struct {
	Nodes []string // the other nodes that have not registered with this release
}

func (e UpgradeError) Unwrap() error { return ErrNotReady }

func (e UpgradeError) Error() string {
	if len(e.Nodes) == 0 {
		return "the cluster is finishing its upgrade; try again in a moment"
	}
	return "this node accepts no changes and gives out no new addresses until these nodes are upgraded: " + strings.Join(e.Nodes, ", ") +
		". The cluster is too old for a rolling upgrade. Stop all nodes, upgrade them and start them, " +
		"or put the old release back on this node. If a node is permanently lost, remove it with lpmos node remove"
}

// CheckUpgraded returns an UpgradeError while the cluster is below fleet.OldestLevel. Propose checks this itself.
func (n *Node) CheckUpgraded() (err error) {
	self := n.nameOf(n.dir.id)
	n.View(func(s *fleet.State) {
		if s.AwaitsUpgrade() {
			err = UpgradeError{slices.DeleteFunc(s.Behind(fleet.Level), func(name string) bool { return name == self })}
		}
	})
	return err
}

// checkOldestLevel lets an old cluster do only what it needs to finish its upgrade. No other code has to know what
// the old levels lack.
func (n *Node) checkOldestLevel(body fleet.Body) error {
	switch body.(type) {
	case fleet.PutCluster, fleet.PutNode, fleet.SeatNode, fleet.RemoveNode, fleet.NoteLeader, fleet.RaiseEpoch,
		fleet.RaiseLevel, fleet.Checkpoint:
		return nil
	}
	return n.CheckUpgraded()
}

// upgradeProblem is the status text for CheckUpgraded, or empty.
func (n *Node) upgradeProblem() string {
	err := n.CheckUpgraded()
	if err == nil {
		return ""
	}
	text := err.Error()
	return strings.ToUpper(text[:1]) + text[1:] + "."
}

func (n *Node) level() (level int) {
	n.View(func(s *fleet.State) { level = s.Level() })
	return level
}
