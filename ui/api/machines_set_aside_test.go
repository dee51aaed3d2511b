package api_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestBulkActionsAndTheirDryRunsLeaveOutTheSameMachines(t *testing.T) {
	for name, c := range map[string]struct {
		action types.MachinesAction
		want   []string // for a protected, an out-of-service and an ordinary machine
	}{
		"boot":            {types.MachinesAction{Action: "boot", Profile: "agent"}, []string{"left out", "left out", "changed"}},
		"boot every time": {types.MachinesAction{Action: "boot_every_time", Profile: "rescue"}, []string{"left out", "left out", "changed"}},
		"forget selected": {types.MachinesAction{Action: "forget", Selected: true}, []string{"left out", "left out", "changed"}},
		"forget by name":  {types.MachinesAction{Action: "forget"}, []string{"refused", "changed", "changed"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newBatchRack(t, 3)
			r.ask("POST /machines/m0/protect", "", 200)
			r.ask("PUT /machines/m1", `{"out_of_service":"bad DIMM"}`, 200)
			c.action.Machines = []string{"m0", "m1", "m2"}
			for _, c.action.DryRun = range []bool{true, false} {
				var answer types.Outcomes
				if err := json.Unmarshal(r.ask("POST /machines/actions", c.action, 200), &answer); err != nil {
					t.Fatal(err)
				}
				var got []string
				for _, o := range answer.Machines {
					if o.LeftOut != "" {
						o.Result = "left out"
					}
					got = append(got, o.Result)
				}
				if !slices.Equal(got, c.want) {
					t.Errorf("with dry_run %t: got %+v, want %v", c.action.DryRun, answer.Machines, c.want)
				}
			}
		})
	}
}

func TestAPoolLeavesOutSelectedMachinesThatAreSetAside(t *testing.T) {
	r := newBatchRack(t, 3)
	const preview = `{"action":"add_to_pool","machines":["m1","m2"],"dry_run":true}`
	r.ask("POST /machines/actions", preview, 200, "!left_out")
	r.ask("PUT /machines/m0", `{"out_of_service":"bad fan"}`, 200)
	r.ask("PUT /machines/m1", `{"out_of_service":"bad DIMM"}`, 200)
	r.ask("POST /machines/actions", preview, 200, "bad DIMM")
	r.ask("PUT /pools/lab", `{"machines":["m0"],"selected":["m1","m2"]}`, 200, `"m0"`, `!"m1"`, `"m2"`)
}

func TestANodeThatIsBehindLeavesOutAMachineThatWasJustSetAside(t *testing.T) {
	for name, action := range map[string]types.MachinesAction{
		"power off":       {Action: "power_off", Shutdowns: new(3)},
		"boot":            {Action: "boot", Profile: "agent"},
		"boot every time": {Action: "boot_every_time", Profile: "rescue"},
		"forget":          {Action: "forget", Selected: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newBatchRack(t, 3)
			action.Machines = []string{"m0", "m1", "m2"}
			for i, id := range action.Machines {
				r.propose(fleet.PutBMC{MachineID: id, Address: new(fmt.Sprintf("10.0.9.%d", i+1))})
			}
			lagging := r.behindFromNow()
			r.ask("POST /machines/m0/protect", "", 200)
			r.ask("PUT /machines/m1", `{"out_of_service":"bad DIMM"}`, 200)
			var answer types.Outcomes
			if err := json.Unmarshal(lagging.ask("POST /machines/actions", action, 200), &answer); err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, o := range answer.Machines {
				got = append(got, cmp.Or(o.LeftOut, o.Problem, o.Result))
			}
			want := []string{"the machine is protected", "the machine is out of service: bad DIMM", "changed"}
			if !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
