package cluster

import (
	"context"
	"log/slog"
	"testing"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// A snapshot written by the previous version omits a node's level. The cluster still advances to the
// newest rules.
func TestANodeSaysItsLevelAgain(t *testing.T) {
	t.Parallel()
	node := consensustest.Node(t)
	self := fleet.Node{ID: node.ID(), Name: "n1", Level: fleet.Level}
	lost := self
	lost.Level = 0
	consensustest.Propose[any](t, node, fleet.PutNode{Node: lost})
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
	defer cancel()
	if err := raiseLevel(ctx, node, func() fleet.Node { return self }, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	node.View(func(s *fleet.State) {
		if s.Level() != fleet.Level {
			t.Errorf("the cluster stays at level %d, for %v", s.Level(), s.Behind(fleet.Level))
		}
	})
}
