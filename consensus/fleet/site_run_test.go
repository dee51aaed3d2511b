package fleet

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

// anySiteBody is anyBody for the runs of sites.
func anySiteBody(t *rapid.T) Body {
	number := rapid.Uint64Range(0, 2).Draw(t, "run")
	return rapid.SampledFrom([]Body{BeginSite{After: number, NodeID: "n1", Steps: 2}, StopSite{Number: number}}).Draw(t, "command")
}

func TestOnlyTheLatestRunOfASiteTakesSteps(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	step := func(run uint64, name string, want Code) Command {
		t.Helper()
		c := r.command(PutExpectation{Expectation{Name: name}}).AskedBy(Origin{SiteRun: run})
		_, _, err := r.apply(asLogged(c))
		if ErrorCode(err) != want || (r.s.Expectation(name) != nil) != (want == "") {
			t.Fatalf("step %s of run %d: %v, want %q", name, run, err, want)
		}
		return c
	}
	r.refused(Conflict, BeginSite{Steps: 3})
	r.must(RaiseLevel{Level: Level}, BeginSite{Steps: 3})
	r.refused(Precondition, BeginSite{Steps: 1})
	first := step(1, "first", "")
	step(1, "no name", Invalid)

	// A new leader begins with a snapshot, and is sent the step again.
	restored, err := Restore(bytes.NewReader(snapshotOf(t, r.s)))
	if err != nil {
		t.Fatal(err)
	}
	r.s = restored
	_, _, err = r.apply(first)
	if run := r.s.SiteRun(); err != nil || run.Done != 1 || !run.Open() {
		t.Fatalf("after a refusal and a repeat, the run is %+v (%v)", run, err)
	}

	r.refused(Precondition, BeginSite{After: 1, Steps: 2})
	r.must(BeginSite{After: 1, AfterDone: 1, Steps: 2}, StopSite{Number: 1})
	step(1, "late", Conflict)
	step(2, "second", "")
	step(0, "by-hand", "")
	r.must(StopSite{Number: 2})
	step(2, "stopped", Conflict)
}
