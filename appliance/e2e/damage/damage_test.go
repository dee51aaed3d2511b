package damage

import (
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lpmos/lpmos/appliance/cluster"
	"github.com/lpmos/lpmos/appliance/testkit"
	"github.com/lpmos/lpmos/consensus/consensustest"
)

func TestDamageToEachKindOfFile(t *testing.T) {
	testkit.Slow(t)
	playRounds(t, 3)
}

// The state has the old tokens until the new epoch begins, which a slow or failing disk can delay.
func TestNothingIsServedBeforeTheEpochOfARecovery(t *testing.T) {
	consensustest.Bubble(t, func(t *testing.T) {
		h := host{network: newNetwork(), site: 1, dir: t.TempDir()}
		h.mustStart(t, cluster.Invitation{}).stop()
		check(t, os.Mkdir(filepath.Join(h.dir, "raft", "raise-epoch"), 0o700)) // it exists, but cannot be read
		if _, err := h.start(t, cluster.Invitation{}); !errors.Is(err, errNeverReady) {
			t.Errorf("the start gives %v, want it to wait", err)
		}
	})
}

// knownKinds keeps the story from losing kinds unnoticed. New kinds are damaged without being listed here.
var knownKinds = []string{"emergency/*.json", "host-network", "images/chunks/*", "images/manifests/*.json", "joined.json", "leases.db",
	"raft/backups.json", "raft/deferred", "raft/history", "raft/raft.db", "raft/raise-epoch", "raft/snapshots/*/state.bin", "trust/secret"}

// target is a file of a sample.
type target struct {
	sample *sample
	path   string
}

func targetsByKind(samples []*sample) map[string][]target {
	targets := map[string][]target{}
	for _, s := range samples {
		for _, path := range slices.Sorted(maps.Keys(s.files)) {
			if len(s.files[path].data) > 0 {
				targets[kindOf(path)] = append(targets[kindOf(path)], target{s, path})
			}
		}
	}
	return targets
}

func playRounds(t *testing.T, rounds int) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // nearly all of the heap is garbage
	seed := testkit.Seed(t)
	var samples []*sample
	consensustest.Bubble(t, func(t *testing.T) { samples = collectSamples(t, rand.New(rand.NewPCG(seed, 0))) })
	for _, s := range samples {
		consensustest.Bubble(t, func(t *testing.T) { newTrial(t, s).runIntact() })
	}
	targets := targetsByKind(samples)
	kinds := slices.Sorted(maps.Keys(targets))
	if missing := without(knownKinds, kinds); len(missing) > 0 {
		t.Fatalf("the nodes wrote no %q, only %q", missing, kinds)
	}

	var counts tally
	t.Run("damage", func(t *testing.T) {
		for round := range rounds {
			t.Run(fmt.Sprint("round", round), func(t *testing.T) {
				t.Parallel()
				for _, kind := range kinds {
					random := rand.New(rand.NewPCG(seed, uint64(round)<<32|uint64(crc32.ChecksumIEEE([]byte(kind)))))
					t.Run(strings.NewReplacer("/", "-", "*", "X").Replace(kind), func(t *testing.T) {
						counts.add(kind, damageOne(t, targets[kind], random))
					})
				}
			})
		}
	})
	for _, kind := range append(kinds, allKinds) {
		t.Logf("%-28s %v", kind, counts.byKind[kind])
	}
}

func damageOne(t *testing.T, targets []target, random *rand.Rand) (result outcome) {
	chosen := targets[random.IntN(len(targets))]
	d := chosen.sample.files[chosen.path].damaged(random)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the damage: %s %s, in the sample %q", chosen.path, d, chosen.sample.name)
		}
	})
	consensustest.Bubble(t, func(t *testing.T) { result = newTrial(t, chosen.sample).runDamaged(chosen.path, d) })
	return result
}

const allKinds = "total"

// tally counts the outcomes of the trials that pass.
type tally struct {
	mu     sync.Mutex
	byKind map[string]map[outcome]int
}

func (c *tally) add(kind string, o outcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byKind == nil {
		c.byKind = map[string]map[outcome]int{}
	}
	for _, key := range []string{kind, allKinds} {
		if c.byKind[key] == nil {
			c.byKind[key] = map[outcome]int{}
		}
		c.byKind[key][o]++
	}
}
