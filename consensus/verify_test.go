package consensus_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// A node that caught up by snapshot has a gap between its old and new log entries. That is not damage.
func TestANodeFilledByASnapshotStartsAgain(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	consensustest.Bubble(t, func(t *testing.T) {
		at := -1
		c := consensustest.NewCluster(t, 3, func(i int, cfg *consensus.Config) {
			if i != at { // its own snapshots would hide the hole
				cfg.SnapshotBytes, cfg.TrailingEntries = 8<<10, 8
			}
		})
		at = c.Others(c.Leader())[0]
		consensustest.Propose[*fleet.Node](t, c.Nodes[at], putNode("before"))
		if err := c.Stop(at); err != nil {
			t.Fatal(err)
		}
		other := c.Others(at)[0]
		for i := range 300 {
			consensustest.Propose[*fleet.Node](t, c.Nodes[other], putNode(fmt.Sprint(i)))
		}
		c.Until("the others have shortened their logs", func() bool {
			for _, i := range c.Others(at) {
				if c.Nodes[i].Stats()["snapshot_index"] == nil {
					return false
				}
			}
			return true
		})
		c.Start(at)
		c.Ready(at)
		consensustest.Propose[*fleet.Node](t, c.Nodes[at], putNode("after"))
		if err := c.Stop(at); err != nil {
			t.Fatal(err)
		}
		c.Isolate(at) // nobody can fill it again
		c.Start(at)
		c.Nodes[at].View(func(s *fleet.State) {
			for _, id := range []string{"before", "0", "299", "after"} {
				if s.Node(id) == nil {
					t.Errorf("the node lacks %s", id)
				}
			}
		})
	})
}

// leavePhantoms stops the leader with uncommitted entries in its log, the
// newest at last, and leaves it cut off.
func leavePhantoms(t *testing.T, c *consensustest.Cluster) (was int, last uint64) {
	t.Helper()
	was = c.Leader()
	c.Isolate(was)
	// More entries than the next leader begins with.
	var writers sync.WaitGroup
	had := c.Nodes[was].Stats()["log_index"].(uint64)
	for i := range 8 {
		raw, err := fleet.Command{ID: fmt.Sprint("c", i), At: time.Now(), Body: putNode(fmt.Sprint("phantom-", i))}.Encode()
		if err != nil {
			t.Fatal(err)
		}
		writers.Go(func() {
			if c.Nodes[was].ApplyRaw(raw) == nil {
				t.Error("a node that is alone has agreed with itself")
			}
		})
	}
	c.Until("they are in the log of the one node", func() bool { return c.Nodes[was].Stats()["log_index"].(uint64) >= had+8 })
	writers.Wait()
	if err := c.Stop(was); err != nil {
		t.Fatal(err)
	}
	return was, had + 8
}

// A dead leader's uncommitted entries are invisible after verifying the state.
func TestWhoVerifiesSeesNothingThatWasNotAgreedOn(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, nil)
		was, _ := leavePhantoms(t, c)
		c.Leader()
		c.Net.Heal()
		c.Start(was)
		if err := c.Nodes[was].Verify(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Nodes[was].View(func(s *fleet.State) {
			for _, n := range s.Nodes() {
				if strings.HasPrefix(n.ID, "phantom") {
					t.Errorf("the verified state holds %s, which was never agreed on", n.ID)
				}
			}
		})
	})
}

// A viewer that saw uncommitted entries may not resume after them: they have been replaced.
func TestWhoSawWhatWasNotAgreedOnLooksAnew(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, nil)
		was, last := leavePhantoms(t, c)
		c.Start(was)
		var shown uint64
		c.Nodes[was].View(func(s *fleet.State) { shown = s.Index() })
		if shown < last {
			t.Fatalf("it shows its log up to %d of %d", shown, last)
		}
		c.Net.Heal()
		if err := c.Nodes[was].Verify(t.Context()); err != nil {
			t.Fatal(err)
		}
		for i := 0; ; i++ {
			var now uint64
			c.Nodes[was].View(func(s *fleet.State) { now = s.Index() })
			if w, err := c.Nodes[was].Watch(shown); err == nil {
				w.Close()
				t.Fatalf("at %d it lets somebody go on from %d", now, shown)
			}
			if now > shown {
				break
			}
			consensustest.Propose[*fleet.Node](t, c.Nodes[was], putNode(fmt.Sprint("real-", i)))
		}
		var now uint64
		c.Nodes[was].View(func(s *fleet.State) { now = s.Index() })
		w, err := c.Nodes[was].Watch(now)
		if err != nil {
			t.Fatalf("who has seen all that was agreed on cannot go on: %v", err)
		}
		w.Close()
	})
}

// The index given to a verifying node covers what a snapshot holds: that node may not have got that
// far.
func TestTheVerifiedIndexCoversWhatIsBehindASnapshot(t *testing.T) {
	t.Parallel()
	cfg := consensustest.Config(t.TempDir())
	cfg.TrailingEntries = 1
	n := consensustest.Open(t, cfg)
	consensustest.Propose[*fleet.Node](t, n, putNode("a"))
	var want uint64
	n.View(func(s *fleet.State) { want = s.Index() })
	for range 3 {
		if err := n.Barrier(); err != nil {
			t.Fatal(err)
		}
	}
	n.Save()
	got, err := n.Verified()
	if err != nil || got < want {
		t.Errorf("it names %d (%v), the newest command is %d", got, err, want)
	}
}

// A node may stop after it has stored a snapshot from the leader and before it has restored it.
func TestASnapshotThatCameJustBeforeAStopIsRestored(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, nil)
		lead := c.Leader()
		at := c.Others(lead)[0]
		if err := c.Nodes[at].Verify(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Isolate(at)
		for i := range 30 {
			consensustest.Propose[*fleet.Node](t, c.Nodes[lead], putNode(fmt.Sprint(i)))
		}
		c.Nodes[lead].Save()
		if err := os.CopyFS(filepath.Join(c.Dir(at), "snapshots"), os.DirFS(filepath.Join(c.Dir(lead), "snapshots"))); err != nil {
			t.Fatal(err)
		}
		if err := c.Stop(at); err != nil {
			t.Fatal(err)
		}
		c.Start(at)
		c.Net.Heal()
		c.Until("the node verifies its state", func() bool { return c.Nodes[at].Verify(t.Context()) == nil })
		c.Nodes[at].View(func(s *fleet.State) {
			for i := range 30 {
				if s.Node(fmt.Sprint(i)) == nil {
					t.Fatalf("the node has verified its state and lacks %d", i)
				}
			}
		})
	})
}

// The voters on the other side may have elected another leader already.
func TestAStandbyDoesNotConfirmALeaderThatIsCutOff(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 4, nil)
		leader := c.Nodes[c.Leader()]
		if err := leader.Verify(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, m := range leader.Status().Members {
			if m.Voter && m.ID != leader.ID() {
				c.Net.Isolate(m.ID)
			}
		}
		if _, err := leader.Verified(); err == nil {
			t.Error("a leader that reaches only a standby has confirmed a read")
		}
	})
}
