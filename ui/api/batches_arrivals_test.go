package api_test

import (
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAUsedPCThatHasLeftTheAgentCanBeRequested(t *testing.T) {
	r := newBatchRack(t, 3)
	for i, session := range []string{"s0", "s1", "s2"} {
		r.netboot(i, "gpt")
		r.propose(fleet.LeaveAgent{SessionHash: session})
	}
	r.ask("PUT /machines/m1", `{"out_of_service":"bad DIMM"}`, 200)
	r.ask("POST /machines/m2/protect", "", 200)
	wantRequested := func(when string, want ...string) {
		t.Helper()
		r.node.Cluster.View(func(st *fleet.State) {
			for _, m := range st.Machines() {
				got := st.NetbootAt(m.TargetMAC(), r.node.Clock.Move(0)).Action == fleet.BootAgent
				if got != (len(want) > 0 && want[0] == m.ID) {
					t.Errorf("%s: %s boots the agent: %t; want only %v", when, m.ID, got, want)
				}
			}
		})
	}
	r.ask("POST /batches/plan", `{"select":"state=discovered","arrivals":2}`, 200,
		`"absent":[{"machine_id":"m0"`, "out of service (bad DIMM)", `!"m2"`, "!filter_hint")
	wantRequested("after a review")

	const all = `"machine_ids":["m0","m1","m2"]`
	for range 3 {
		r.ask("POST /agent-requests", "{"+all+"}", 204)
		r.node.Clock.Move(fleet.AgentRequestLife - 10*time.Second)
		wantRequested("while it is renewed", "m0")
	}
	r.ask("POST /agent-requests", "{"+all+`,"withdraw":true}`, 204)
	wantRequested("withdrawn")
	r.ask("POST /agent-requests", "{"+all+"}", 204)
	r.node.Clock.Move(fleet.AgentRequestLife)
	wantRequested("after the client was killed")
}

func TestAReviewOfArrivalsNamesAMistypedKeyBeforeAnyMachineExists(t *testing.T) {
	r := newBatchRack(t, 0)
	r.ask("POST /batches/plan", `{"select":"stat=discovered","arrivals":1}`, 200, "did you mean state=discovered?")
	r.ask("POST /batches/plan", `{"select":"state=discovered memory>8G -is:protected pc","arrivals":1}`, 200, "!filter_hint")
}
