package fleet

import (
	"bytes"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

func takeoverRequest(id, purpose string, provisional bool) Allocate {
	b := allocation(id, time.Time{})
	b.Purpose = purpose
	b.TakeOver = true
	b.Provisional = provisional
	return b
}

func newTakeoverRig(t *testing.T, provisional bool) poolRig {
	r := newPoolRig(t)
	r.ask(firstAdmin, "", r.approval(false))
	r.ask(redToken, "", takeoverRequest("a1", "production", provisional))
	return r
}

func (r poolRig) hasAuditedTakeover() bool {
	return bytes.Contains(snapshotOf(r.t, r.s), []byte("allocation.taken_over"))
}

func TestARestoreDoesNotReopenAnAllocationToTakeover(t *testing.T) {
	r := newTakeoverRig(t, true)
	if r.s.Cluster() == nil {
		r.must(PutCluster{Cluster{ID: "c"}})
	}
	r.must(RaiseEpoch{Reason: "restored"})
	r.ask(firstAdmin, "", r.approval(false))
	r.ask(redToken, Precondition, takeoverRequest("a2", "staging", true))
}

func TestTakeoverStopsAtAFinishedMachine(t *testing.T) {
	written := &Installed{}
	booted := &Installed{CameUp: time.Unix(1, 0)}
	running := &Installed{FirstBoot: &FirstBootStatus{Result: UserDataRunning}}
	silent := &Installed{Config: wire.ConfigNone}
	for name, c := range map[string]struct {
		first       Creation
		os          *Installed
		purpose     string
		provisional bool
		want        Code
	}{
		"killed, and booted since":          {CreationProvisional, booted, "staging", true, ""},
		"killed, then an old client":        {CreationProvisional, booted, "production", false, ""},
		"finished":                          {CreationComplete, booted, "production", true, Precondition},
		"finished, and erased by hand":      {CreationComplete, nil, "production", true, Precondition},
		"finished, then an old client":      {CreationComplete, booted, "production", false, Precondition},
		"an old client's, not installed":    {"", nil, "staging", true, ""},
		"an old client's, not booted":       {"", written, "staging", true, ""},
		"an old client's, booted":           {"", booted, "production", true, Precondition},
		"an old client's, unable to report": {"", silent, "production", true, Precondition},
		"an old client's, in user data":     {"", running, "production", true, Precondition},
		"an old client's retry":             {"", booted, "production", false, ""},
		"another old client":                {"", booted, "staging", false, Precondition},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTakeoverRig(t, c.first != "")
			if c.first == CreationComplete {
				r.ask(redToken, "", CompleteAllocation{"m1", "a1"})
			}
			r.machine("m1").Installed = c.os
			want := *r.machine("m1").Allocation()
			r.ask(redToken, "", allocation("a-repeat", time.Time{})) // without TakeOver
			r.ask(redToken, c.want, takeoverRequest("a2", c.purpose, c.provisional))
			if c.want == "" {
				want.ID = "a2"
				want.Purpose = c.purpose
				want.Creation = ""
				if c.provisional {
					want.Creation = CreationProvisional
				}
			}
			if got := *r.machine("m1").Allocation(); got != want {
				t.Errorf("the allocation is %+v, want %+v", got, want)
			}
			if got := r.hasAuditedTakeover(); got != (c.want == "") {
				t.Errorf("a takeover is audited: %v, want the opposite", got)
			}
		})
	}
}

func TestTakeoverLeavesCompletionToTheNewClient(t *testing.T) {
	r := newTakeoverRig(t, true)
	r.ask(redToken, "", takeoverRequest("a2", "production", true))
	r.ask(redToken, NotFound, CompleteAllocation{"m9", "a2"})
	r.ask(redToken, Precondition, CompleteAllocation{"m1", "a1"})
	r.ask(blueToken, Forbidden, CompleteAllocation{"m1", "a2"})
	r.ask(redToken, "", CompleteAllocation{"m1", "a2"})
	before := r.machine("m1")
	r.ask(redToken, "", CompleteAllocation{"m1", "a2"})
	if r.machine("m1") != before {
		t.Error("the repeat stored the machine again")
	}
	r.ask(redToken, "", ReturnMachine{MachineID: "m1"})
	r.ask(redToken, Precondition, CompleteAllocation{"m1", "a2"})
}

func TestTakeoverIsUnconditionalAtLevel5(t *testing.T) {
	r := newTakeoverRig(t, false)
	r.s.level = LevelPlans
	r.machine("m1").Installed = &Installed{CameUp: r.at}
	want := *r.machine("m1").Allocation()
	want.ID = "a2"
	r.ask(redToken, "", takeoverRequest("a2", "staging", true))
	if got := *r.machine("m1").Allocation(); got != want {
		t.Errorf("the allocation is %+v, want %+v", got, want)
	}
	if r.hasAuditedTakeover() {
		t.Error("level 5 has a new audit record")
	}
}
