package regions

import (
	"context"
	"maps"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/consensustest"
)

// milestone is something that has to happen, or else the invariants would hold for lack of events.
type milestone string

const (
	siteCut               milestone = "a WAN link was cut"
	throttled             milestone = "a WAN link was throttled"
	crashed               milestone = "a node crashed and stayed down"
	restarted             milestone = "a node was restarted"
	restartedDisconnected milestone = "a node was restarted while disconnected"
	replaced              milestone = "a node was replaced"
	removedRunning        milestone = "a removed node ran beside its successor"
	secondNodeJoined      milestone = "a second node joined while the first was disconnected"
	skewed                milestone = "a clock was wrong"
	leaderSkewed          milestone = "the leader's clock was wrong"
	timePassed            milestone = "hours or days passed"

	leasedBySoleNode    milestone = "the only node of a LAN gave a new client an address"
	renewedDisconnected milestone = "a disconnected node renewed a lease"
	leaseAdopted        milestone = "a node renewed its predecessor's lease"
	powerWorked         milestone = "a machine was switched at a connected site"
	powerForLostSite    milestone = "power was requested for a site without a node"
	emergencyUsed       milestone = "a machine was switched by emergency access"
	decoyIdentified     milestone = "a decoy was asked for its identity, where nothing else tells the sites apart"
	woken               milestone = "a machine was woken over the LAN"
	probed              milestone = "a health check reached its machine"
	installed           milestone = "an OS was installed"
	erased              milestone = "a pool's machine was erased"
	allocated           milestone = "a pool's machine was allocated"
	leftUnapproved      milestone = "a machine waited with a plan that was not approved"
	converged           milestone = "the nodes converged"
)

// inEverySeed is what a single seed reaches, however its goroutines are scheduled.
var inEverySeed = []milestone{siteCut, throttled, crashed, restarted, restartedDisconnected, replaced, removedRunning, secondNodeJoined,
	skewed, leaderSkewed, timePassed, leasedBySoleNode, renewedDisconnected, leaseAdopted, powerWorked, powerForLostSite, emergencyUsed,
	woken, probed, installed, erased, allocated, converged}

func TestRandomFaultsAtThreeSites(t *testing.T) {
	testkit.Slow(t)
	playSeeds(t, 1, (*world).survive, inEverySeed...)
}

func (w *world) survive() {
	w.setUp()
	w.playFaults()
	w.endFaults()
	w.checkEverythingWorks()
}

func playSeeds(t *testing.T, seeds int, story func(*world), wanted ...milestone) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // nearly all of the heap is garbage
	// The first seed has the hardest layout in any tier: one region, and one subnet at two sites. See layoutOf.
	first := setting(t, "LPMOS_SEED", 2+8*int(testkit.DefaultSeed()-1))
	seeds = setting(t, "LPMOS_SEQUENCES", seeds)
	counts := map[milestone]int{}
	for seed := first; seed < first+seeds; seed++ {
		w := play(t, seed, story)
		switch {
		case w.failure != "" && t.Failed(): // one story is enough to read
			t.Errorf("seed %d: %s", seed, w.failure)
		case w.failure != "":
			t.Errorf("seed %d: %s\n%s\nTo repeat: LPMOS_SEED=%[1]d LPMOS_SEQUENCES=1 go test -tags soak -run '^%[4]s$' ./appliance/e2e/regions",
				seed, w.failure, strings.Join(w.story, "\n"), t.Name())
		}
		for m, n := range w.counts {
			counts[m] += n
		}
	}
	for _, m := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%6d times, %s", counts[m], m)
	}
	for _, m := range wanted {
		if counts[m] == 0 && !t.Failed() {
			t.Errorf("it never happened in %d seeds that %s", seeds, m)
		}
	}
}

func setting(t *testing.T, name string, usual int) int {
	text := os.Getenv(name)
	if text == "" {
		return usual
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

func play(t *testing.T, seed int, story func(*world)) (w *world) {
	consensustest.Bubble(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		w = &world{t: t, ctx: ctx, tempDir: t.TempDir, began: time.Now(), random: rand.New(rand.NewPCG(uint64(seed), 0)),
			emergencies: map[emergency]int{}, conns: map[*conn][]*process{}, jumped: make(chan struct{})}
		w.counts = map[milestone]int{}
		w.layout = w.layoutOf(seed)
		defer w.tearDown(stop)
		defer func() {
			if r := recover(); r != nil && r != (storyEnded{}) {
				panic(r)
			}
		}()
		story(w)
		t.Logf("seed %d: %+v; the timers ran for %s, and %s were skipped", seed, w.layout, time.Since(w.began).Round(time.Second), time.Duration(w.skipped.Load()))
	})
	return w
}

func (w *world) tearDown(stop context.CancelFunc) {
	stop()
	for _, n := range w.nodesWhere(func(n *node) bool { return n.process != nil }) {
		n.crash()
	}
	w.resetConns(func(*conn, []*process) bool { return true })
}
