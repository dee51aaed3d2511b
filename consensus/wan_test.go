package consensus_test

import (
	"context"
	"encoding/base64"
	"errors"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/roster"
)

// thinLink is 256 kbit/s, in bytes a second.
const thinLink = 32_000

// large is a command of about that size, which compresses to no less than three quarters.
func large(id string, size int) fleet.PutNode {
	var seed [32]byte
	copy(seed[:], id)
	random := make([]byte, size*3/4)
	_, _ = rand.NewChaCha8(seed).Read(random) // it never fails
	return fleet.PutNode{Node: fleet.Node{ID: id, Name: id, Version: base64.StdEncoding.EncodeToString(random)}}
}

func hasNode(n *consensus.Node, id string) (has bool) {
	n.View(func(s *fleet.State) { has = s.Node(id) != nil })
	return has
}

// memberAt is node i as another node sees it.
func memberAt(n *consensus.Node, i int) roster.Member { return n.Status().Members[i] }

// logLines collects what nodes log.
type logLines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logLines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logLines) has(part string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), part)
}

func awaitProblem(t *testing.T, n *consensus.Node, parts ...string) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		problem := n.Status().Problem
		rest, found := problem, true
		for _, part := range parts {
			if found {
				_, rest, found = strings.Cut(rest, part)
			}
		}
		if found {
			return
		}
		if time.Since(began) > time.Minute {
			t.Fatalf("%s says %q, want in this order %q", n.ID(), problem, parts)
		}
	}
}

func TestANodeCatchesUpOverAThinLink(t *testing.T) {
	t.Parallel()
	for name, bySnapshot := range map[string]bool{"entries": false, "snapshot": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			consensustest.Bubble(t, func(t *testing.T) {
				var log logLines
				c := consensustest.NewCluster(t, 3, func(i int, cfg *consensus.Config) {
					if i == 0 {
						cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
					}
					if bySnapshot {
						cfg.TrailingEntries = 1
					}
				})
				leader, thin := c.Nodes[0], c.Nodes[2]
				term := leader.Status().Term
				c.Isolate(2)
				c.Until("n3 is unreachable", func() bool { return !memberAt(leader, 2).Reachable })
				time.Sleep(6 * time.Second) // the calls that were under way have failed
				for _, id := range []string{"a", "b", "c"} {
					consensustest.Propose[*fleet.Node](t, leader, large(id, 300_000)) // ten seconds each
				}
				consensustest.Propose[*fleet.Node](t, leader, putNode("last"))
				if bySnapshot {
					leader.Save()
				}
				c.Net.Throttle("n3", thinLink)
				c.Net.Heal()
				began := time.Now()

				c.Until("the leader shows n3 as lagging", func() bool { return memberAt(leader, 2).Lagging })
				awaitProblem(t, thin, "This node is lagging")
				if m := memberAt(c.Nodes[1], 2); m.InSync() || !strings.Contains(m.Problem, "lagging") {
					t.Errorf("n2 shows n3 as %+v, want it lagging", m)
				}
				if err := leader.TransferLeadership(t.Context(), "n3", "ann"); err == nil || !strings.Contains(err.Error(), "n3 is lagging") {
					t.Errorf("a transfer to n3 gives %v, want a refusal", err)
				}
				// From here on, quorum depends on the thin link.
				if err := c.Stop(1); err != nil {
					t.Fatal(err)
				}
				written := make(chan error, 1)
				go func() {
					_, err := thin.Propose(t.Context(), putNode("meanwhile"))
					written <- err
				}()
				const limit = 900_000 / thinLink * time.Second * 3 / 2
				for !hasNode(thin, "last") {
					if !thin.Status().Quorum || !memberAt(leader, 2).Reachable || time.Since(began) > limit {
						t.Fatalf("after %s, n3 is %+v and the leader sees %+v", time.Since(began), thin.Status(), memberAt(leader, 2))
					}
					time.Sleep(100 * time.Millisecond)
				}
				if err := <-written; err != nil {
					t.Errorf("a command behind the backlog gives %v", err)
				}
				c.Until("n3 is in sync", func() bool { return memberAt(leader, 2).InSync() && thin.Status().Problem == "" })
				if got := leader.Status().Term; got != term {
					t.Errorf("the term is %d, want %d: there was an election", got, term)
				}
				if _, got := thin.Stats()["snapshot_index"]; got != bySnapshot {
					t.Errorf("n3 has a snapshot: %v, want %v", got, bySnapshot)
				}
				if !log.has("a node is lagging") || !log.has("a node has caught up") {
					t.Error("the leader has not logged the lag and its end")
				}
			})
		})
	}
}

func TestALargeCommandIsForwardedOverAThinLink(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, nil)
		c.Net.Throttle("n3", thinLink)
		if _, err := c.Nodes[2].Propose(t.Context(), large("a", 400_000)); err != nil { // 12 s each way
			t.Errorf("got %v, want success", err)
		}
	})
}

func TestAnInterruptedBacklogContinuesWhereItWas(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, nil)
		if err := c.Stop(2); err != nil {
			t.Fatal(err)
		}
		for _, id := range []string{"a", "b", "c", "d"} {
			consensustest.Propose[*fleet.Node](t, c.Nodes[0], large(id, 400_000))
		}
		before := c.Net.Traffic("n3")
		c.Net.Throttle("n3", 200_000)
		c.Start(2)
		c.Until("n3 has three quarters", func() bool { return hasNode(c.Nodes[2], "c") })
		if hasNode(c.Nodes[2], "d") {
			t.Fatal("the backlog was applied all at once")
		}
		if err := c.Stop(2); err != nil {
			t.Fatal(err)
		}
		c.Start(2)
		c.Ready(2)
		if got, want := c.Net.Traffic("n3")-before, int64(2_000_000); got > want {
			t.Errorf("1.6 MB took %d bytes, want at most %d", got, want)
		}
	})
}

func TestAnIdleClusterIsQuietButAlert(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		var news, free atomic.Int64
		c := consensustest.NewCluster(t, 5, func(_ int, cfg *consensus.Config) {
			cfg.Heartbeat = 500 * time.Millisecond
			cfg.News = news.Load
			cfg.Describe = func() roster.Described {
				return roster.Described{FreeBytes: uint64(free.Add(1)), NoNetwork: news.Load() != 0}
			}
		})
		time.Sleep(4 * time.Second)
		before := c.Net.Traffic("n2")
		time.Sleep(6 * time.Second)
		// Heartbeats take about 3,400 bytes of that.
		if got, want := (c.Net.Traffic("n2")-before)/6, int64(5000); got > want {
			t.Errorf("an idle follower sends and receives %d bytes a second, want at most %d", got, want)
		}

		began := time.Now()
		consensustest.Propose[*fleet.Node](t, c.Nodes[1], putNode("a"))
		if got, want := time.Since(began), 70*time.Millisecond; got > want {
			t.Errorf("an idle follower saw its commit after %s, want at most %s", got, want)
		}

		time.Sleep(4 * time.Second)
		news.Store(7)
		time.Sleep(1600 * time.Millisecond)
		if got := memberAt(c.Nodes[1], 2); c.Nodes[1].News("n3") != 7 || !got.Described.NoNetwork {
			t.Errorf("n2 has news %d of n3 and sees %+v, want 7 and no network", c.Nodes[1].News("n3"), got)
		}

		time.Sleep(4 * time.Second)
		c.Isolate(2)
		time.Sleep(4600 * time.Millisecond)
		if memberAt(c.Nodes[1], 2).Reachable {
			t.Error("n3 still counts as reachable")
		}
	})
}

func TestADisconnectedSiteIsToldWhatToDoAndStaysAMember(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		var log logLines
		var later atomic.Int64
		c := consensustest.NewCluster(t, 3, func(_ int, cfg *consensus.Config) {
			cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
			cfg.Now = func() time.Time { return time.Now().Add(time.Duration(later.Load())) }
		})
		c.Isolate(2)
		awaitProblem(t, c.Nodes[2], "This site is disconnected", "cannot reach n1 or n2", "WAN link first", roster.StillWorks, "lpmos recover")
		_, err := c.Nodes[2].Propose(t.Context(), putNode("a"))
		if !errors.Is(err, consensus.ErrCutOff) || !strings.HasPrefix(err.Error(), roster.Disconnected) || !strings.Contains(err.Error(), roster.StillWorks) {
			t.Errorf("a command gives %v, want a refusal that says what still works", err)
		}
		c.Until("n3 is unreachable", func() bool { return !memberAt(c.Nodes[0], 2).Reachable })
		later.Store(int64(7 * 24 * time.Hour))
		c.Until("the leader names the command", func() bool { return log.has("run lpmos node remove n3") })
		c.Net.Heal()
		c.Until("n3 is back", func() bool { return memberAt(c.Nodes[0], 2).InSync() && c.Nodes[2].Status().Problem == "" })
	})
}

func TestAPartialPartitionNamesTheConnection(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		fault func(*consensustest.Network)
		want  string
	}{
		"no route to the leader": {func(w *consensustest.Network) { w.Cut("n1", "n3") }, "This node cannot connect to the leader, n1, at 127."},
		"a closed port":          {func(w *consensustest.Network) { w.Block("n3") }, "The leader, n1, cannot connect to this node at 127."},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			consensustest.Bubble(t, func(t *testing.T) {
				c := consensustest.NewCluster(t, 3, nil)
				tc.fault(c.Net)
				awaitProblem(t, c.Nodes[2], "This site is disconnected", tc.want, roster.StillWorks)
				if _, err := c.Nodes[2].Propose(t.Context(), putNode("a")); err == nil || !strings.Contains(err.Error(), tc.want) {
					t.Errorf("a command gives %v, want %q", err, tc.want)
				}
				c.Until("n2 does not count on n3", func() bool { return !memberAt(c.Nodes[1], 2).InSync() })
			})
		})
	}
}

func TestTwoClustersAfterARecoveryBothSaySo(t *testing.T) {
	t.Parallel()
	for name, both := range map[string]bool{"the others kept their quorum": false, "two sites recovered": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			consensustest.Bubble(t, func(t *testing.T) {
				c := consensustest.NewCluster(t, 3, nil)
				stop := func(i int) {
					if err := c.Stop(i); err != nil {
						t.Fatal(err)
					}
				}
				recoverNode := func(i int) {
					c.Isolate(i)
					stop(i)
					s := survivor(t, c.Dir(i))
					if err := errors.Join(s.Recover("ann", "the WAN link is down"), s.Close()); err != nil {
						t.Fatal(err)
					}
					c.Start(i)
					c.Ready(i)
				}
				recoverNode(2)
				if both {
					stop(0)
					recoverNode(1)
				}
				if st := c.Nodes[2].Status(); st.Split || st.Problem != "" {
					t.Errorf("before the link is back, n3 says %+v", st)
				}
				c.Net.Heal()
				for _, n := range c.Nodes {
					if n != nil {
						awaitProblem(t, n, "Two clusters are running", "Decide which cluster to keep")
					}
				}
				if !c.Nodes[2].Status().Split {
					t.Error("n3 does not report the split to monitoring")
				}
				stop(1)
				stop(0)
				c.Until("the alert ends", func() bool { return c.Nodes[2].Status().Problem == "" })
			})
		})
	}
}

// A node that was merely removed, or a former member without quorum, is no second cluster.
func TestAFormerMemberWithoutQuorumRaisesNoAlert(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, nil)
		if err := errors.Join(c.Stop(2), c.Stop(1)); err != nil {
			t.Fatal(err)
		}
		s := survivor(t, c.Dir(2))
		if err := errors.Join(s.Recover("ann", "a fire"), s.Close()); err != nil {
			t.Fatal(err)
		}
		c.Start(2)
		awaitProblem(t, c.Nodes[0], "This node was removed")
		time.Sleep(6 * time.Second)
		if st := c.Nodes[2].Status(); st.Split || st.Problem != "" {
			t.Errorf("n3 says %+v, want no problem", st)
		}
	})
}

// A new node gets the log from its beginning, in which only nodes that have left are members.
func TestAJoinOverAThinLinkSurvivesAnInterruption(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 1, nil)
		start := func(id, dir, address string) (*consensus.Node, string) {
			port, err := c.Net.Join(id, address)
			if err != nil {
				t.Fatal(err)
			}
			cfg := consensustest.Config(dir)
			cfg.NodeID, cfg.Network, cfg.Join, cfg.Heartbeat = id, port, true, 250*time.Millisecond
			n, err := consensus.Open(cfg)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = n.Close() })
			return n, port.Address()
		}
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, id := range []string{"a", "b"} {
			consensustest.Propose[*fleet.Node](t, c.Nodes[0], large(id, 400_000))
		}
		heir, address := start("heir", t.TempDir(), "")
		must(c.Nodes[0].Admit(ctx, "heir", address))
		must(heir.Ready(ctx))
		c.Until("the heir leads alone", func() bool {
			return heir.Promote(ctx, "heir", "ann") == nil && heir.Remove(ctx, "n1", "ann") == nil
		})
		must(c.Stop(0))

		dir := t.TempDir()
		c.Net.Throttle("new", 4*thinLink)
		joiner, address := start("new", dir, "")
		must(heir.Admit(ctx, "new", address))
		c.Until("the new node has the beginning", func() bool { return hasNode(joiner, "a") })
		if joiner.HasCaughtUp() {
			t.Error("it claims to have caught up")
		}
		must(joiner.Close())
		joiner, _ = start("new", dir, address)
		must(joiner.Ready(ctx))
	})
}

func TestANodeGetsEntriesAsSoonAsItReturns(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, nil)
		if err := c.Stop(2); err != nil {
			t.Fatal(err)
		}
		time.Sleep(12 * time.Second) // by now the library would pause for ten seconds between attempts
		if err := c.Nodes[0].TransferLeadership(t.Context(), "n3", "ann"); err == nil {
			t.Error("a node that is down was made the leader")
		}
		began := time.Now()
		consensustest.Propose[*fleet.Node](t, c.Nodes[0], putNode("a"))
		c.Start(2)
		c.Until("n3 has the entry", func() bool { return hasNode(c.Nodes[2], "a") })
		if got, want := time.Since(began), 2*time.Second; got > want {
			t.Errorf("that took %s, want at most %s", got, want)
		}
	})
}

func TestAFormerLeaderStopsItsTransfer(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := consensustest.NewCluster(t, 3, nil)
		c.Net.Throttle("n3", 4*thinLink)
		before := c.Net.Traffic("n3")
		consensustest.Propose[*fleet.Node](t, c.Nodes[0], large("a", 600_000))
		if err := c.Nodes[0].TransferLeadership(t.Context(), "n2", "ann"); err != nil {
			t.Fatal(err)
		}
		c.Until("n3 has the entry", func() bool { return hasNode(c.Nodes[2], "a") })
		if got, want := c.Net.Traffic("n3")-before, int64(1_000_000); got > want {
			t.Errorf("600 kB took %d bytes, want at most %d", got, want)
		}
	})
}
