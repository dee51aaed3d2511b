package consensus_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

const wholeDay = 24 * time.Hour

// skewed is a cluster whose clocks can be set.
type skewed struct {
	*consensustest.Cluster
	t      *testing.T
	off    []atomic.Int64
	passed atomic.Int64 // on all nodes
	tokens int
}

func newSkewed(t *testing.T, nodes int) *skewed {
	t.Helper()
	c := &skewed{t: t, off: make([]atomic.Int64, nodes)}
	c.Cluster = consensustest.NewCluster(t, nodes, func(i int, cfg *consensus.Config) {
		cfg.Monotonic = c.now
		cfg.Now = func() time.Time { return c.now().Add(time.Duration(c.off[i].Load())) }
	})
	return c
}

func (c *skewed) now() time.Time               { return time.Now().Add(time.Duration(c.passed.Load())) }
func (c *skewed) set(i int, off time.Duration) { c.off[i].Store(int64(off)) }

func (c *skewed) restart(i int, off time.Duration) {
	c.t.Helper()
	if err := c.Stop(i); err != nil {
		c.t.Fatal(err)
	}
	c.set(i, off)
	c.Start(i)
}

// token has a time in its body, and drops the tokens that have expired by its own time.
func (c *skewed) token(by time.Time) fleet.CreateToken {
	c.tokens++
	return fleet.CreateToken{ID: fmt.Sprint("token-", c.tokens), SecretHash: "ab", ExpiresAt: by.Add(time.Hour)}
}

func (c *skewed) propose(i int) error {
	_, err := c.Nodes[i].Propose(c.t.Context(), c.token(c.now().Add(time.Duration(c.off[i].Load()))))
	return err
}

func (c *skewed) wantAccepted(i int) {
	c.t.Helper()
	if err := c.propose(i); err != nil {
		c.t.Fatalf("a command at %s: got %v, want no error", consensustest.Name(i), err)
	}
}

func (c *skewed) wantRefused(i int, offset string) {
	c.t.Helper()
	err := c.propose(i)
	if !errors.As(err, new(consensus.ClockError)) || !errors.Is(err, consensus.ErrNotReady) {
		c.t.Fatalf("a command at %s: got %v, want a ClockError", consensustest.Name(i), err)
	}
	for _, want := range []string{"node " + consensustest.Name(i), offset, "timedatectl"} {
		if problem := c.Nodes[i].Status().Problem; !strings.Contains(err.Error(), want) || !strings.Contains(problem, want) {
			c.t.Errorf("got error %q and problem %q, want %q in both", err, problem, want)
		}
	}
}

func (c *skewed) wantRightTime(what string, got time.Time) {
	c.t.Helper()
	if got.Sub(c.now()).Abs() > 30*time.Second {
		c.t.Errorf("%s: got %s, want %s", what, got, c.now())
	}
}

func (c *skewed) wantRegisters(i int) {
	c.t.Helper()
	self := fleet.Node{ID: consensustest.Name(i), Name: consensustest.Name(i), RegionID: "dc2", Level: fleet.Level}
	c.wantRightTime("the registration", consensustest.Propose[*fleet.Node](c.t, c.Nodes[i], fleet.PutNode{Node: self}).SeenAt)
}

func TestOneWrongClockChangesNothing(t *testing.T) {
	t.Parallel()
	offsets := map[string]time.Duration{"400 days ahead": 400 * wholeDay, "1095 days behind": -1095 * wholeDay}
	for _, nodes := range []int{2, 3} {
		for _, role := range []string{"leader", "follower"} {
			t.Run(fmt.Sprintf("%s of %d", role, nodes), func(t *testing.T) {
				t.Parallel()
				consensustest.Bubble(t, func(t *testing.T) {
					c := newSkewed(t, nodes)
					c.wantAccepted(0)
					for text, off := range offsets {
						for _, restarts := range []bool{false, true} {
							wrong := c.Leader()
							if role == "follower" {
								wrong = c.Others(wrong)[0]
							}
							if restarts {
								c.restart(wrong, off)
							}
							c.set(wrong, off)
							c.wantRefused(wrong, text) // before any poll
							c.wantRightTime("the wrong node's Now", c.Nodes[wrong].Now())
							c.wantRegisters(wrong)
							for _, i := range c.Others(wrong) {
								c.wantAccepted(i)
							}
							c.set(wrong, 0)
							c.wantAccepted(wrong)
							time.Sleep(3 * time.Second) // so that the others sample the corrected clock
						}
					}
					c.Nodes[0].View(func(s *fleet.State) {
						if got := s.Tokens(); len(got) == 0 || got[0].ID != "token-1" {
							t.Errorf("got tokens %v, want token-1 still among them", got)
						}
					})
				})
			})
		}
	}
}

func TestClocksThatAreSetTogetherAreRight(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		consensustest.Bubble(t, func(t *testing.T) {
			c := newSkewed(t, nodes)
			for _, off := range []time.Duration{9 * wholeDay, -9 * wholeDay} {
				for i := range nodes {
					c.set(i, off)
				}
				for i := range nodes {
					c.wantAccepted(i)
				}
			}
		})
	}
}

func TestADisconnectedNodeKeepsTheClustersTime(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := newSkewed(t, 3)
		away := c.Others(c.Leader())[0]
		c.wantAccepted(away)
		c.Isolate(away)
		c.Until("it has lost the leader", func() bool { return !c.Nodes[away].Status().Quorum })
		late := fleet.Node{ID: consensustest.Name(away), Name: consensustest.Name(away), RegionID: "late", Level: fleet.Level}
		if err := c.Nodes[away].Defer(fleet.PutNode{Node: late}); err != nil {
			t.Fatal(err)
		}
		c.restart(away, -1095*wholeDay)
		c.wantRightTime("after a power cut has reset its clock", c.Nodes[away].Now())

		c.passed.Store(int64(7 * wholeDay))
		c.Net.Heal()
		var recorded fleet.Node
		c.Until("the report from a week ago is recorded", func() bool {
			c.Nodes[away].View(func(s *fleet.State) { recorded = *s.Node(late.ID) })
			return recorded.RegionID == "late"
		})
		c.wantRightTime("the deferred report", recorded.SeenAt)

		c.set(away, 0)
		c.wantAccepted(away)
		c.Isolate(away)
		c.passed.Store(int64(14 * wholeDay))
		c.set(away, 400*wholeDay)
		c.wantRightTime("after a jump in a week without contact", c.Nodes[away].Now())
	})
}

// An older version sends its entries without checking its clock.
func TestTheLeaderChecksTheTimeOfEachEntry(t *testing.T) {
	t.Parallel()
	consensustest.Bubble(t, func(t *testing.T) {
		c := newSkewed(t, 3)
		leader := c.Leader()
		sender := c.Others(leader)[0]
		client, base, err := c.Nodes[sender].Call(consensustest.Name(leader))
		if err != nil {
			t.Fatal(err)
		}
		for _, tc := range []struct {
			name         string
			clock, stamp time.Duration
			want         int
		}{
			{"a clock that is ahead", 9 * wholeDay, 9 * wholeDay, http.StatusPreconditionFailed},
			{"a clock that was ahead a moment ago", 0, 9 * wholeDay, http.StatusPreconditionFailed},
			{"a clock that is behind", -5 * time.Minute, -5 * time.Minute, http.StatusPreconditionFailed},
			{"a clock that was behind a moment ago", 0, -wholeDay, http.StatusPreconditionFailed},
			{"a slow link", 0, -5 * time.Minute, http.StatusOK},
		} {
			c.set(sender, tc.clock)
			at := c.now().Add(tc.stamp)
			entry, err := fleet.EncodeEntry([]fleet.Command{{ID: tc.name, At: at, Body: c.token(at)}})
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Millisecond)
			resp, err := client.Post(base+"/propose", "application/json", bytes.NewReader(entry))
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			if resp.StatusCode != tc.want {
				t.Errorf("%s: got %d %s, want %d", tc.name, resp.StatusCode, body, tc.want)
			}
		}
	})
}
