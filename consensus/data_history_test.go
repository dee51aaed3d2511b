package consensus_test

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/consensustest"
)

func TestANodeReportsItsStartAfterACleanStop(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 1, nil)
		time.Sleep(time.Minute)
		if err := c.Stop(0); err != nil {
			t.Fatal(err)
		}
		stopped := time.Now()
		c.Start(0)
		c.Ready(0)
		ready := time.Now()
		time.Sleep(time.Minute)
		got := c.Nodes[0].Status().Members[0].Described.UncleanStart
		if got.Before(stopped) || got.After(ready) {
			t.Errorf("got a start at %s, want one from %s to %s", got, stopped, ready)
		}
	})
}
