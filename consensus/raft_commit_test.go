package consensus_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/consensustest"
)

// medianTime measures simulated time, in which only timers and network hops count.
func medianTime(t *testing.T, do func() error) time.Duration {
	t.Helper()
	var times []time.Duration
	for range 11 {
		began := time.Now()
		if err := do(); err != nil {
			t.Fatal(err)
		}
		times = append(times, time.Since(began))
	}
	slices.Sort(times)
	return times[len(times)/2]
}

func TestAFollowerWaitsForNoTimer(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, 4, 5} { // the fourth of four does not vote
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			consensustest.Bubble(t, func(t *testing.T) {
				c := consensustest.NewCluster(t, size, nil)
				leader := c.Leader()
				var reads sync.WaitGroup
				defer reads.Wait()
				writeAt := func(i int) error {
					_, err := c.Nodes[i].Propose(t.Context(), consensustest.OneWord())
					return err
				}
				atLeader := medianTime(t, func() error { return writeAt(leader) })
				for _, i := range c.Others(leader) {
					write := medianTime(t, func() error { return writeAt(i) })
					read := medianTime(t, func() error {
						if err := writeAt(leader); err != nil {
							return err
						}
						// A read counts only heartbeats that are sent after it began, and in simulated time its own leave
						// at that very instant. A second read triggers more.
						reads.Go(func() {
							time.Sleep(atLeader)
							_ = c.Nodes[leader].Verify(t.Context())
						})
						return c.Nodes[i].Verify(t.Context())
					}) - atLeader
					t.Logf("a write takes %v at the leader and %v at %s", atLeader, write, consensustest.Name(i))
					if limit := atLeader * 5 / 2; write > limit {
						t.Errorf("a write at a follower takes %v, want at most %v", write, limit)
					}
					if limit := atLeader * 4; read > limit {
						t.Errorf("reading the leader's last write takes %v, want at most %v", read, limit)
					}
				}
			})
		})
	}
}
