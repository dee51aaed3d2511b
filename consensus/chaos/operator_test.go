package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// What people do to a cluster: copy directories, put them back, move nodes and set clocks.

func (w *world) newAddress(s *slot) {
	w.lives++
	s.address = fmt.Sprintf("%s:%d", s.id, w.lives)
}

// copyOf copies the directory of a stopped node and gives it an address of its own.
func (w *world) copyOf(s *slot) *slot {
	c := &slot{id: s.id}
	w.newDir(c)
	w.newAddress(c)
	w.must(os.CopyFS(c.dir, os.DirFS(s.dir)))
	return c
}

// revert puts a copy back as a snapshot of the file system would: the log stays the same file.
func (w *world) revert(s *slot, from string) {
	log, err := os.ReadFile(filepath.Join(from, "raft.db"))
	w.must(err)
	w.must(os.WriteFile(filepath.Join(s.dir, "raft.db"), log, 0o600))
	w.must(os.Rename(filepath.Join(s.dir, "raft.db"), filepath.Join(from, "raft.db")))
	s.dir = from
}

// meddle is one such fault. All nodes vote before a directory is put back: a cluster
// cannot outlive the loss of most of its logs.
func (w *world) meddle(victim, other *slot, while time.Duration, note func(string)) {
	switch w.random.IntN(5) {
	case 0:
		note("clock")
		// Further apart, approvals expire, which the model does not know. TestClocksThatJumpElectNobody has years.
		victim.clock.Store(int64(time.Duration(w.random.IntN(50)-25) * time.Second))
	case 1:
		note("move")
		w.kill(victim)
		w.newAddress(victim)
		w.start(victim)
		w.mend()
	case 2:
		note("swap")
		w.mend()
		w.kill(victim)
		w.kill(other)
		victim.address, other.address = other.address, victim.address
		if w.start(victim); other != victim {
			w.start(other)
		}
	case 3:
		note("put back")
		w.mend()
		w.stop(victim)
		old := w.copyOf(victim)
		w.start(victim)
		time.Sleep(2 * time.Second)
		// Only the victim and the leader get the next writes, and then the leader is away.
		w.cable.split(map[string]bool{other.id: true}, w.ids())
		time.Sleep(while)
		leader := w.leader()
		w.kill(victim)
		if w.random.IntN(2) == 0 {
			w.revert(victim, old.dir)
		} else {
			victim.dir = old.dir
		}
		w.cable.heal()
		w.cable.split(map[string]bool{leader.id: true}, w.ids())
		w.start(victim)
		time.Sleep(while)
		w.mend()
	case 4:
		note("twice")
		w.mend()
		w.stop(victim)
		twin := w.copyOf(victim)
		w.start(victim)
		w.start(twin)
		time.Sleep(while)
		w.stop(twin)
	}
}

func three(t *testing.T, f func(w *world, n1, n2, n3 *slot)) {
	root := shm(t)
	consensustest.Bubble(t, func(t *testing.T) {
		w := newWorld(t, root, 3, rand.New(rand.NewPCG(1, 1)), logOf(t, filepath.Base(t.Name())), nil)
		defer w.close()
		time.Sleep(2 * time.Second)
		f(w, w.slots[0], w.slots[1], w.slots[2])
	})
}

func (w *world) write(s *slot, id string) {
	w.t.Helper()
	w.until(id+" is written", func() bool {
		_, err := s.node.Load().Propose(w.within(time.Second), node(id))
		return err == nil
	})
}

func (w *world) allHave(id string) {
	w.t.Helper()
	w.order()
	for _, s := range w.slots {
		s.node.Load().View(func(state *fleet.State) {
			if state.Node(id) == nil {
				w.t.Errorf("%s has lost %s, which was acknowledged", s.id, id)
			}
		})
	}
}

func (w *world) says(s *slot, parts ...string) {
	w.t.Helper()
	w.until(fmt.Sprintf("%s says %q", s.id, parts), func() bool {
		status := fmt.Sprint(s.node.Load().Status())
		return !slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(status, p) })
	})
}

func TestADirectoryThatIsPutBackLosesNothing(t *testing.T) {
	three(t, func(w *world, n1, n2, n3 *slot) {
		w.stop(n3)
		old := w.copyOf(n3)
		w.start(n3)
		w.order()
		w.stop(n2)
		w.write(n1, "p91")
		w.stop(n3)
		w.stop(n1)
		w.revert(n3, old.dir)
		w.start(n2)
		w.start(n3)
		w.says(n3, "restored from an older copy", "cannot reach n1")
		w.says(n2, "restored from an older copy", "cannot reach n1", "lpmos recover")
		w.start(n1)
		w.allHave("p91")
	})
}

// No running node has seen n3 get further than its copy.
func TestACopyThatNobodyCanJudgeDoesNotVote(t *testing.T) {
	three(t, func(w *world, n1, n2, n3 *slot) {
		w.stop(n2)
		w.stop(n3)
		n4 := w.copyOf(n3)
		w.start(n3)
		w.write(n1, "p52")
		w.stop(n1)
		w.stop(n3)
		n3.dir, n3.address = n4.dir, n4.address
		w.start(n2)
		w.start(n3)
		w.says(n3, "is a copy", "cannot reach n1")
		w.start(n1)
		w.allHave("p52")
	})
}

func TestAllDirectoriesMayMoveToNewDisks(t *testing.T) {
	three(t, func(w *world, n1, _, _ *slot) {
		w.write(n1, "kept")
		for _, s := range w.slots {
			w.stop(s)
		}
		for _, s := range w.slots {
			s.dir = w.copyOf(s).dir
			w.start(s)
		}
		w.allHave("kept")
	})
}

func TestANodeThatIsStartedTwiceStops(t *testing.T) {
	three(t, func(w *world, n1, n2, n3 *slot) {
		w.stop(n3)
		twin := w.copyOf(n3)
		w.start(n3)
		w.start(twin)
		defer w.stop(twin)
		w.until("the copy stops", func() bool { return len(twin.node.Load().Failed()) > 0 })
		if err := <-twin.node.Load().Failed(); !errors.Is(err, consensus.ErrDuplicate) || !strings.Contains(err.Error(), "n3 is already running at "+n3.address) {
			w.t.Errorf("the copy says: %v", err)
		}
		// The copy stops at the first member that tells it to, so the other one may never hear from it.
		w.until("the member that stopped the copy says so", func() bool {
			statuses := fmt.Sprint(n1.node.Load().Status(), n2.node.Load().Status())
			return strings.Contains(statuses, "started from a copy of its data directory at "+twin.address)
		})
		w.write(n3, "after")
		w.allHave("after")
	})
}

func TestNodesThatMoveFindEachOther(t *testing.T) {
	for moved := 1; moved <= 3; moved++ {
		t.Run(fmt.Sprint(moved), func(t *testing.T) {
			three(t, func(w *world, n1, n2, n3 *slot) {
				restart := func(moved int) {
					for i, s := range w.slots {
						if w.kill(s); i < moved {
							w.newAddress(s)
						}
					}
					for _, s := range w.slots {
						w.start(s)
					}
				}
				if restart(moved); moved == 3 {
					w.must(n2.node.Load().Introduce(n1.address))
					w.must(n3.node.Load().Introduce(n1.address))
				}
				w.order()
				time.Sleep(5 * time.Second)
				restart(0) // the addresses are on record
				w.write(n1, "moved")
				w.allHave("moved")
			})
		})
	}
}

func TestARemovedNodeIsTold(t *testing.T) {
	for _, running := range []bool{true, false} {
		t.Run(fmt.Sprint("running=", running), func(t *testing.T) {
			three(t, func(w *world, n1, _, n3 *slot) {
				if !running {
					w.stop(n3)
				}
				w.must(n1.node.Load().Remove(w.within(10*time.Second), "n3", "ann"))
				if !running {
					w.start(n3)
				}
				w.says(n3, "was removed from the cluster", "lpmos node token")
			})
		})
	}
}

func TestANodeWhoseStateDiffersStopsAndIsFilledAgain(t *testing.T) {
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			three(t, func(w *world, n1, _, _ *slot) {
				w.write(n1, "kept")
				w.order()
				odd := w.slots[slices.IndexFunc(w.slots, func(s *slot) bool { return s.node.Load().Status().Role == role })]
				synctest.Wait() // nobody else reads the state now
				odd.node.Load().View(func(s *fleet.State) { s.Node("kept").Name = "flipped" })
				w.until("it stops", func() bool { return len(odd.node.Load().Failed()) > 0 })
				if err := <-odd.node.Load().Failed(); !errors.Is(err, consensus.ErrDiverged) {
					w.t.Error(err)
				}
				w.stop(odd)
				w.start(odd)
				w.allHave("kept")
				if aside, _ := filepath.Glob(filepath.Join(odd.dir, "damaged-*", "raft.db")); len(aside) != 1 || strings.Contains(content(odd.node.Load()), "flipped") {
					w.t.Errorf("it was not filled again; aside: %v", aside)
				}
			})
		})
	}
}

func TestTheOnlyVoterDoesNotSpreadAnOldCopy(t *testing.T) {
	three(t, func(w *world, n1, n2, n3 *slot) {
		w.must(n1.node.Load().Remove(w.within(10*time.Second), "n3", "ann"))
		w.stop(n3)
		time.Sleep(5 * time.Second)
		old := w.copyOf(n1)
		w.write(n2, "kept")
		time.Sleep(2 * time.Second)
		w.kill(n1)
		w.revert(n1, old.dir)
		w.start(n1)
		w.says(n1, "restored from an older copy", "lpmos recover")
		time.Sleep(5 * time.Second)
		w.stop(n2)
		w.start(n2)
		if !strings.Contains(content(n2.node.Load()), "name of kept") {
			w.t.Error("the standby's log was overwritten")
		}
	})
}

func TestANodeMayTakeTheAddressOfADeadOne(t *testing.T) {
	three(t, func(w *world, n1, n2, n3 *slot) {
		w.kill(n2)
		w.write(n1, "longer")
		w.kill(n3)
		n2.address = n3.address
		w.start(n2)
		w.write(n2, "after")
		w.newAddress(n3)
		w.start(n3)
		w.allHave("longer")
	})
}

func TestANodeFollowsALeaderThatJoinedWhileItWasAway(t *testing.T) {
	three(t, func(w *world, n1, _, n3 *slot) {
		w.stop(n3)
		n4 := &slot{id: "n4", fresh: true}
		w.slots = append(w.slots, n4)
		w.newDir(n4)
		w.newAddress(n4)
		w.start(n4)
		w.must(n1.node.Load().Admit(w.within(10*time.Second), n4.id, n4.address))
		w.until("n4 leads", func() bool { return n1.node.Load().TransferLeadership(w.within(time.Second), "n4", "ann") == nil })
		w.write(n4, "new")
		w.start(n3)
		w.allHave("new")
	})
}
