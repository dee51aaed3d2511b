package fleet

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/appliance/testkit"
)

// exemptCommands are those that no random sequence has to apply successfully, with the reason for each.
var exemptCommands = map[string]string{
	"checkpoint": "it never changes the state; it only marks the entry at which nodes compare their digests",
}

// The search stops when it has seen every command. The minimum gives a stale exemption the chance to show.
const (
	minCoverageSeeds = 200
	maxCoverageSeeds = 5000
)

// A command counts only if it changes the state, since many succeed without effect when they are not due.
// Checking invariants is slow, so it is done only for the seeds that are the first to apply some command.
func TestRandomSequencesApplyEveryCommand(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	applied := map[string]bool{}
	missing := func() []string {
		return slices.DeleteFunc(slices.Sorted(maps.Keys(bodies)), func(name string) bool {
			return applied[name] || exemptCommands[name] != ""
		})
	}
	for seed := range maxCoverageSeeds {
		if seed >= minCoverageSeeds && len(missing()) == 0 {
			break
		}
		var added []string
		withSeed(t, seed, func(t *testing.T, rt *rapid.T) { added = addAppliedCommands(t, rt, applied) })
		if len(added) > 0 {
			t.Logf("seed %d is the first to apply %v", seed, added)
			withSeed(t, seed, checkAnySequence)
		}
	}
	for _, name := range missing() {
		t.Errorf("no random sequence applies %s successfully; generate it in anyBody or in one of the topics", name)
	}
	for name := range exemptCommands {
		if applied[name] || bodies[name] == nil {
			t.Errorf("the exemption of %s is stale; remove it from exemptCommands", name)
		}
	}
}

// addAppliedCommands runs one sequence, and returns the commands that it has added to applied.
func addAppliedCommands(t *testing.T, rt *rapid.T, applied map[string]bool) (added []string) {
	r, commands := anySequence(t, rt)
	for c := range commands {
		name := commandType(c.Body)
		if applied[name] {
			_, _, _ = r.apply(c)
			continue
		}
		// Applying any command may expire old records, which is not this command's effect.
		idle := r.s.Clone()
		_, _, _ = idle.Apply(r.index, Command{ID: c.ID, At: c.At, Body: Checkpoint{}})
		_, _, err := r.apply(c)
		if err == nil && !c.Retry && content(t, r.s) != content(t, idle) {
			applied[name] = true
			added = append(added, name)
		}
	}
	return added
}

// withSeed runs a property once. Its draws depend only on the seed, and not on rapid's flags.
func withSeed(t *testing.T, seed int, property func(*testing.T, *rapid.T)) {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], uint64(seed))
	input := make([]byte, 64<<10)
	_, _ = rand.NewChaCha8(key).Read(input) // it never fails
	t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
		rapid.MakeFuzz(func(rt *rapid.T) { property(t, rt) })(t, input)
	})
}
