package consensus_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAnOldClusterOnlyFinishesItsUpgrade(t *testing.T) {
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 1, nil)
		n := c.Nodes[0]
		do := func(b fleet.Body) { consensustest.Propose[any](t, n, b) }
		do(fleet.PutCluster{Cluster: fleet.Cluster{ID: "c-1"}})
		do(fleet.PutNode{Node: fleet.Node{ID: "id-old", Name: "old"}})

		_, err := n.Propose(t.Context(), consensustest.Image())
		upgrade, _ := errors.AsType[consensus.UpgradeError](err)
		if !errors.Is(err, consensus.ErrNotReady) || !slices.Equal(upgrade.Nodes, []string{"old"}) {
			t.Errorf("got %v, want a retryable error that names the old node", err)
		}
		if problem := n.Status().Problem; !strings.Contains(problem, "upgraded: old.") {
			t.Errorf("the status has %q, want the name of the old node", problem)
		}
		if err := n.Defer(fleet.ReportStarted{PhoneToken: "up"}); err == nil {
			t.Error("a command was stored that would keep the old release from starting")
		}

		if err := n.Defer(fleet.FinishInstall{TaskID: "t"}); err != nil {
			t.Fatal(err)
		}
		isWaiting := func() bool {
			_, waits := n.DeferredFor("t")
			return waits
		}
		time.Sleep(time.Minute) // of the bubble's clock, for many attempts
		if !isWaiting() {
			t.Fatal("the install result was dropped")
		}

		do(fleet.RaiseLevel{Level: fleet.OldestLevel})
		do(consensustest.Image())
		c.Until("the install result is proposed", func() bool { return !isWaiting() })
	})
}
