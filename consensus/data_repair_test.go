package consensus_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lpmos/lpmos/agent/plain/service"
	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// openAlone starts a node that has a network but no peers, as in production.
func openAlone(t *testing.T, dir string) (*consensus.Node, error) {
	cfg := consensustest.Config(dir)
	cfg.NodeID = "n1"
	cfg.TrailingEntries = 1
	port, err := consensustest.NewNetwork().Join("n1", "")
	noError(t, err)
	cfg.Network = port
	n, err := consensus.Open(cfg)
	if err != nil {
		return nil, errors.Join(err, port.Close())
	}
	t.Cleanup(func() { noError(t, n.Close()) })
	noError(t, n.Ready(t.Context()))
	return n, nil
}

const storedPresets = 30

// storedAlone returns the directory of a node that stored 30 presets, with a snapshot after the 10th and the 20th.
func storedAlone(t *testing.T, crashed bool) string {
	dir := t.TempDir()
	n, err := openAlone(t, dir)
	noError(t, err)
	consensustest.Propose[*fleet.Cluster](t, n, fleet.PutCluster{Cluster: fleet.Cluster{ID: "c1"}})
	consensustest.Propose[any](t, n, fleet.RaiseLevel{Level: fleet.Level})
	for i := 1; i <= storedPresets; i++ {
		userData := fmt.Sprintf("#cloud-config\n#%s\n# end of %02d\n", strings.Repeat("x", i%3*2000), i) // some take several parts
		preset := fleet.Preset{Name: fmt.Sprintf("p%02d", i), Settings: fleet.Settings{UserData: userData}}
		consensustest.Propose[any](t, n, fleet.PutPreset{Preset: preset})
		if i == 10 || i == 20 {
			n.Save()
		}
	}
	time.Sleep(5 * time.Second) // of the bubble's clock; the node notes its members and the end of its log
	synctest.Wait()
	if !crashed {
		noError(t, n.Close())
		return dir
	}
	image := t.TempDir()
	noError(t, os.CopyFS(image, os.DirFS(dir)))
	noError(t, n.Close())
	return image
}

func edit(t *testing.T, path string, change func([]byte) []byte) {
	b, err := os.ReadFile(path)
	noError(t, err)
	noError(t, os.WriteFile(path, change(b), 0o600))
}

func flipPreset(number int) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		edit(t, dir+"/raft.db", func(b []byte) []byte {
			text := fmt.Appendf(nil, "end of %02d", number)
			if !bytes.Contains(b, text) {
				t.Fatalf("the log does not contain %q", text)
			}
			return bytes.ReplaceAll(b, text, fmt.Appendf(nil, "End of %02d", number))
		})
	}
}

func cutLog(size int) func(*testing.T, string) {
	return func(t *testing.T, dir string) { noError(t, os.Truncate(dir+"/raft.db", int64(size))) }
}

func damageNewestSnapshot(file string) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		found, err := filepath.Glob(dir + "/snapshots/*/" + file)
		if err != nil || len(found) != 2 {
			t.Fatalf("found snapshots %v (%v), want two", found, err)
		}
		edit(t, found[1], func(b []byte) []byte { return b[:len(b)/2] })
	}
}

func TestAnOnlyNodeKeepsEverythingBeforeTheDamage(t *testing.T) {
	t.Parallel()
	removeLog := func(t *testing.T, dir string) { noError(t, os.Remove(dir+"/raft.db")) }
	for name, c := range map[string]struct {
		crashed      bool
		damage       func(*testing.T, string)
		needsRecover bool
		presets      int
	}{
		"the last entry after a stop":      {false, flipPreset(30), false, 30},
		"an empty log after a stop":        {false, cutLog(0), false, 30},
		"no log after a stop":              {false, removeLog, false, 30},
		"the newest snapshot after a stop": {false, damageNewestSnapshot("state.bin"), false, 30},
		"the newest snapshot":              {true, damageNewestSnapshot("state.bin"), false, 30},
		"the newest snapshot's metadata":   {true, damageNewestSnapshot("meta.json"), false, 30},
		"an entry that a snapshot has":     {true, flipPreset(15), false, 30},
		"the last entry":                   {true, flipPreset(30), true, 29},
		"an entry after the snapshot":      {true, flipPreset(26), true, 25},
		"a truncated log":                  {true, cutLog(8192), true, 20},
		"no log":                           {true, removeLog, true, 20},
		"the tree of the log": {true, func(t *testing.T, dir string) {
			edit(t, dir+"/raft.db", func(b []byte) []byte { clear(b[:8192]); return b })
		}, true, 30},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			consensustest.Bubble(t, func(t *testing.T) {
				dir := storedAlone(t, c.crashed)
				c.damage(t, dir)
				hadLog := files(t, dir)[dir+"/raft.db"] != "" || name == "an empty log after a stop"
				repairable, errCheck := consensus.CheckStopped(dir, quiet)
				n, err := openAlone(t, dir)
				_, lost := errors.AsType[*consensus.LostEntriesError](err)
				_, checkSaysLost := errors.AsType[*consensus.LostEntriesError](errCheck)
				if lost != c.needsRecover || checkSaysLost != lost || (len(repairable) > 0) == lost {
					t.Fatalf("the start gives %v, and the check %q, %v; want lost entries: %v", err, repairable, errCheck, c.needsRecover)
				}
				wantEpoch := uint64(0)
				if lost {
					damaged, errOpen := consensus.OpenDamaged(dir, quiet)
					noError(t, errOpen)
					_, errRecover := damaged.Recover("ann")
					noError(t, errors.Join(errRecover, damaged.Close()))
					n, err = openAlone(t, dir)
					wantEpoch++
				}
				noError(t, err)
				n.View(func(s *fleet.State) {
					if got := len(s.Presets()); got != c.presets || s.Cluster().Epoch != firstEpoch+wantEpoch {
						t.Errorf("got %d presets in epoch %d, want %d in epoch %d", got, s.Cluster().Epoch, c.presets, firstEpoch+wantEpoch)
					}
				})
				aside, err := filepath.Glob(dir + "/damaged-*/*")
				if err != nil || (len(aside) == 1) != hadLog {
					t.Fatalf("these files were set aside: %v (%v)", aside, err)
				}
				if hadLog && !lost {
					wantLogHealth(t, n, service.Warning)
					noError(t, os.RemoveAll(filepath.Dir(aside[0])))
				}
				wantLogHealth(t, n, service.OK)
				noError(t, n.Close())
				if _, err := consensus.OpenDamaged(dir, quiet); !errors.Is(err, consensus.ErrNothingLost) {
					t.Errorf("a second recovery gives %v, want ErrNothingLost", err)
				}
			})
		})
	}
}

const firstEpoch = 1

func wantLogHealth(t *testing.T, n *consensus.Node, state string) {
	t.Helper()
	if got := n.LogHealth(); len(got) != 1 || got[0].State != state {
		t.Errorf("the log's health is %+v, want %s", got, state)
	}
}

// bbolt has no checksum for its tree, so a flipped page number can lead to an earlier version of the log.
func TestALogThatEndsTooEarlyIsNoticed(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		dir := storedAlone(t, true)
		noError(t, consensus.DropLastEntry(dir))
		if _, err := openAlone(t, dir); !errors.Is(err, consensus.ErrCorrupt) {
			t.Errorf("the start gives %v, want ErrCorrupt", err)
		}
	})
}

func wantPresets(t *testing.T, n *consensus.Node, want int) {
	t.Helper()
	n.View(func(s *fleet.State) {
		if got := len(s.Presets()); got != want {
			t.Errorf("got %d presets, want %d", got, want)
		}
	})
}

func TestAnEntryThatTheTreeHidesIsKept(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		dir := storedAlone(t, true)
		noError(t, consensus.DropLastEntry(dir))
		noError(t, os.Remove(dir+"/history")) // it knows nothing of the last second before a crash
		stored, err := consensus.StoredState(dir, quiet)
		noError(t, err)
		if got := len(stored.Presets()); got != storedPresets-1 {
			t.Fatalf("the tree leads to %d presets, want all but one", got)
		}
		n, err := openAlone(t, dir)
		noError(t, err)
		wantPresets(t, n, storedPresets)
	})
}

func TestARecoveryThatIsInterruptedWithoutALogIsCompleted(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		dir := storedAlone(t, true)
		flipPreset(26)(t, dir)
		damaged, err := consensus.OpenDamaged(dir, quiet)
		noError(t, err)
		_, err = damaged.Recover("ann")
		noError(t, errors.Join(err, damaged.Close()))
		noError(t, os.Rename(dir+"/raft.db", dir+"/raft.db.new"))
		n, err := openAlone(t, dir)
		noError(t, err)
		wantPresets(t, n, 25)

		time.Sleep(61 * time.Second)
		synctest.Wait()
		if got := n.Stats()["snapshot_index"].(uint64); got < damaged.Kept+damaged.AtLeast+4 {
			t.Errorf("the newest snapshot is still that of the repair, at entry %d", got)
		}
	})
}

// Root runs the check, and the node's user could not use what root creates.
func TestCheckingAStoppedNodeCreatesNothing(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		dir := storedAlone(t, true)
		for _, names := range [][]string{{"lock", "snapshots"}, {"raft.db", "node-id", "members"}} {
			for _, name := range names {
				noError(t, os.RemoveAll(filepath.Join(dir, name)))
			}
			before, err := os.ReadDir(dir)
			noError(t, err)
			_, _ = consensus.CheckStopped(dir, quiet) // whatever it finds
			after, err := os.ReadDir(dir)
			if err != nil || len(after) != len(before) {
				t.Errorf("the check has turned %v into %v (%v)", before, after, err)
			}
		}
	})
}

func TestSnapshotsAreTakenByTimeAndAtAStop(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		cfg := consensustest.Config(t.TempDir())
		cfg.SnapshotInterval = time.Minute
		n := consensustest.Open(t, cfg)
		consensustest.Propose[*fleet.Node](t, n, putNode("a"))
		time.Sleep(5 * cfg.SnapshotInterval)
		synctest.Wait()
		found, err := filepath.Glob(cfg.Dir + "/snapshots/*")
		if stats := n.Stats(); err != nil || len(found) != 1 || stats["snapshot_index"] != stats["index"] {
			t.Errorf("an idle node has the snapshots %v (%v) and %v, want one of its whole state", found, err, stats)
		}
		consensustest.Propose[*fleet.Node](t, n, putNode("b"))
		noError(t, n.Close())
		if s := survivor(t, cfg.Dir); s.Snapshot < s.Last {
			t.Errorf("after a stop, entries %d to %d would be replayed, want none", s.Snapshot+1, s.Last)
		}
	})
}

func TestTheOnlyVoterNeverShowsAHalfReplayedLog(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		cfg := consensustest.Config(storedAlone(t, true))
		n, err := consensus.Open(cfg)
		noError(t, err)
		n.View(func(s *fleet.State) {
			if got := len(s.Presets()); got != storedPresets {
				t.Errorf("before its election the node shows %d presets, want %d", got, storedPresets)
			}
		})
		noError(t, n.Close())
	})
}

// FuzzFindParts: any bytes are searched without a panic.
func FuzzFindParts(f *testing.F) {
	cfg, _ := written(f, false)
	whole, err := os.ReadFile(cfg.Dir + "/raft.db")
	noError(f, err)
	if got := consensus.NewestIntactEntry(whole); got < 60 {
		f.Fatalf("found entries up to %d in an intact log, want at least 60", got)
	}
	for page := range 12 {
		f.Add(whole[page*4096:][:4096])
	}
	f.Fuzz(func(_ *testing.T, file []byte) { consensus.NewestIntactEntry(file) })
}
