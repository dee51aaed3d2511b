package consensustest

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// SteadyHeartbeat is for several voters on the real clock: the longest election timeout that a node can be
// given, so that a busy host starts no election.
const SteadyHeartbeat = 4 * time.Second

// Bubble runs f on the simulated clock of testing/synctest, which stands still while anything computes. So
// a busy host changes nothing, and timeouts cost no time. f can use neither sockets nor t.Run.
//
// A call to Raft during shutdown may never be answered (see await in consensus/raft.go), which leaks a
// goroutine. Only that leak is tolerated.
func Bubble(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	label := regexp.MustCompile(`synctest bubble \d+`)
	own := make(chan string, 1) // other tests have bubbles too
	defer func() {
		r := recover()
		if r == nil || t.Failed() { // a failed test ends in the middle
			return
		}
		if !strings.Contains(fmt.Sprint(r), "blocked goroutines remain") {
			panic(r)
		}
		name, stacks := <-own, make([]byte, 16<<20)
		stacks = stacks[:runtime.Stack(stacks, true)]
		for one := range strings.SplitSeq(string(stacks), "\n\n") {
			if label.FindString(one) == name && !strings.Contains(one, "consensus.(*Node).await.func1") {
				t.Errorf("a goroutine is left over:\n%s", one)
				break
			}
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		stack := make([]byte, 256)
		own <- string(label.Find(stack[:runtime.Stack(stack, false)]))
		// The clock stops with the test, so what only waits for a timeout has to end before.
		t.Cleanup(func() { time.Sleep(time.Minute) })
		f(t)
	})
}

// inBubble knows a bubble by its clock, which starts in the year 2000.
func inBubble() bool { return time.Now().Year() == 2000 }
