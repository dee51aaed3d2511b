package fleet

import (
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// These tests draw the border of the replicated state machine. Frozen code is everything that applying a log or
// restoring a snapshot can reach. It must give the same result in every build. The wording of findings and of the
// audit is the one exception: rules put it only into texts that the digest leaves out (state_collections.go).

// beforeTheLog lists the code that may change without a log level, because commands carry its results.
var beforeTheLog = []string{
	"agent/quirks/*",
	"consensus/fleet/planner/*",
	"consensus/fleet/hardware_prepare.go",
	"consensus/fleet/offline_local.go",
	"consensus/fleet/plan_keep.go",
	"consensus/fleet/plan_prepare*.go",
	"consensus/fleet/power_identity_match.go",
}

// crossings are the functions that frozen code may refer to although they lead to that code, and why that is safe.
var crossings = map[string]string{
	"fleet.State.planner":         "while a command is applied, it returns the plans that the command carries",
	"fleet.State.askEach":         "only Prepare gets there, because CreateBatch checks its plans in its own rule",
	"fleet.EditResult.warnOfDisk": "it words a warning for the response, which is not stored",
}

func matchesAny(patterns []string, file string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, file) // the patterns are constants
		return matches
	})
}

func isEntryOfTheRules(d *declaration) bool {
	entries := []string{"fleet.NewState", "fleet.State.Apply", "fleet.State.Clone", "fleet.State.Snapshot",
		"fleet.Snapshot.Write", "fleet.Restore", "fleet.DecodeEntry"}
	if strings.HasSuffix(d.name, ".init") { // it may change a table that a rule reads
		return !matchesAny(beforeTheLog, d.file)
	}
	released := []string{"consensus/fleet/level*.go", "consensus/fleet/oldplanner/*"}
	return slices.Contains(entries, d.name) || strings.HasSuffix(d.name, ".apply") || matchesAny(released, d.file)
}

func TestTheBorderOfTheStateMachine(t *testing.T) {
	t.Parallel()
	code := loadProgram(t, "consensus/fleet")
	reached := code.reach(isEntryOfTheRules, func(d *declaration) bool {
		return crossings[d.name] != "" || matchesAny(beforeTheLog, d.file)
	})

	t.Run("frozen code calls nothing that changes without a level", func(t *testing.T) {
		unused := maps.Clone(crossings)
		for _, d := range reached {
			delete(unused, d.name)
			if crossings[d.name] == "" && matchesAny(beforeTheLog, d.file) {
				t.Errorf(`frozen code reaches %s in %s:
	%s
That file changes without a log level, so nodes of two builds would diverge. Call it in State.Prepare
instead, and let the command carry the result (see hardware_prepare.go and hardware_carried.go).`, d.name, d.file, d.trail())
			}
		}
		for name := range unused {
			t.Errorf("frozen code no longer reaches %s: remove it from crossings", name)
		}
	})

	t.Run("no rule imports the vendor lists", func(t *testing.T) {
		for _, file := range code.importers[modulePath+"agent/quirks"] {
			if !matchesAny(beforeTheLog, file) {
				t.Errorf("%s imports agent/quirks, which no rule may know. Move that code to hardware_prepare.go, "+
					"and let the command carry its result.", file)
			}
		}
	})

	t.Run("frozen code does not change by accident", func(t *testing.T) {
		checkPins(t, code, slices.DeleteFunc(slices.Clone(reached), func(d *declaration) bool {
			return matchesAny(beforeTheLog, d.file)
		}))
	})
}
