package journey

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/appliance/lab"
	"github.com/lpmos/lpmos/ui/api/types"
)

// bmcFaults maps a BMC's fault to the kind of problem that the API reports.
var bmcFaults = map[string]string{"wrong-password": "password", "silent": "unreachable", "new-certificate": "certificate", "ignores-override": "override"}

// fleetWithBMCs starts simulated machines. The first ones end up running a system, and the others off.
// Even numbers are switched over IPMI, odd ones over Redfish.
func (r *rack) fleetWithBMCs(machines, running int) []lab.BMCState {
	r.startFleet("--machines", fmt.Sprint(machines), "--install", fmt.Sprint(running), "--image", "tiny="+tinyImage(r.t))
	r.await("all BMCs are there", func() bool {
		all, _ := r.c.BMCs(r.ctx)
		return len(all) == machines
	})
	all := r.bmcs()
	for _, b := range all[running:] {
		r.awaitPower(b, "on")
		r.askPower(b, types.PowerRequest{Action: "off", Hard: true})
	}
	for _, b := range all[running:] {
		r.awaitPower(b, "off")
	}
	for _, b := range all[:running] {
		r.await(b.Machine+" has a task", func() bool { return r.behind(b).TaskID != "" })
		r.until(r.behind(b).TaskID, "comes up", cameUp)
	}
	return r.bmcs()
}

func (r *rack) bmcs() []lab.BMCState {
	all, err := r.c.BMCs(r.ctx)
	r.do(err)
	return all
}

// behind returns the machine of a BMC as a node sees it.
func (r *rack) behind(b lab.BMCState) (m types.Machine) {
	r.call("GET", "/api/v1/machines/"+b.MAC, nil, &m)
	return m
}

func (r *rack) askPower(b lab.BMCState, request types.PowerRequest) {
	if request.Action == "off" || request.Action == "cycle" {
		request.Shutdowns = new(1)
	}
	if status, text := r.call("POST", "/api/v1/machines/"+b.MAC+"/power", request, nil); status/100 != 2 {
		r.t.Fatalf("power %s %s: %d %s", request.Action, b.Machine, status, text)
	}
}

func (r *rack) awaitPower(b lab.BMCState, state string) {
	r.await(b.Machine+" is "+state, func() bool {
		m := r.behind(b)
		if m.Power.Problem != "" {
			r.t.Fatalf("%s: %s", b.Machine, m.Power.Problem)
		}
		return m.BMC != "" && m.Power.Doing == "" && m.Power.State == state
	})
}

// checkNamed checks that a machine shows its BMC's fault, with advice.
func checkNamed(t *testing.T, m types.Machine, fault string) {
	t.Helper()
	t.Logf("%s: %s | %s", fault, m.PhaseText, m.Power.Hint)
	if p := m.Power; p.Kind != bmcFaults[fault] || p.Hint == "" || p.Problem == "" || !strings.Contains(m.PhaseText, p.Problem) {
		t.Errorf("%s is shown as %q with %+v", fault, m.PhaseText, p)
	}
}

func TestARackWithFaultyBMCsLosesItsLeader(t *testing.T) { faultyBMCsLoseTheirLeader(t, oneNetwork) }

// One approval installs LPMOS_MACHINES machines, or 6, of which a third run a system and the rest are off.
func faultyBMCsLoseTheirLeader(t *testing.T, layout lab.Options) {
	t.Parallel()
	n, err := strconv.Atoi(cmp.Or(os.Getenv("LPMOS_MACHINES"), "6"))
	if err != nil {
		t.Fatal(err)
	}
	n = max(n, 6)
	layout.Simulated = true
	r := newRack(t, layout)
	r.everyNodeHolds("tiny")
	before := r.fleetWithBMCs(n, n/3)
	redfish := n/3 | 1 // the first such machine that is off
	faults := map[int]string{redfish: "new-certificate", redfish + 1: "wrong-password", redfish + 2: "ignores-override"}
	for i, fault := range faults {
		r.run(r.lpmos("lab", "bmc", "--dir", r.dir, before[i].Machine, "--fault", fault))
	}

	began := time.Now()
	r.run(r.lpmos("install", "--select", "*", "--erase-data", "--restart", "--confirm", fmt.Sprint(n)))
	var batches types.BatchList
	r.call("GET", "/api/v1/batches", nil, &batches)
	leader, started := r.leader(), 0
	r.await("half of the machines are powered on", func() bool {
		started = len(slices.DeleteFunc(r.bmcs(), func(b lab.BMCState) bool { return b.PowerOns == 0 }))
		return started >= (n-len(faults))/2
	})
	r.do(r.c.KillNode(r.ctx, leader, false))
	t.Logf("killed the leader after %d power-ons", started)
	r.leadElsewhere()

	var batch types.Batch
	r.await("every machine is up or has a problem", func() bool {
		var list types.MachineList
		r.call("GET", "/api/v1/machines", nil, &list)
		troubled := slices.DeleteFunc(list.Machines, func(m types.Machine) bool { return m.Power.Problem == "" || m.Power.Doing != "" })
		r.call("GET", "/api/v1/batches/"+batches.Batches[0].ID, nil, &batch)
		return batch.Up+len(troubled) >= n
	})
	t.Logf("after %.1f s: %s", time.Since(began).Seconds(), batch.Text)
	if batch.State == "running" || batch.Waiting+batch.Failed != len(faults) {
		t.Errorf("the batch is %s and does not ask for a person: %s", batch.State, batch.Text)
	}
	for i, b := range r.bmcs() {
		m := r.behind(b)
		item := batch.Machines[slices.IndexFunc(batch.Machines, func(it types.BatchItem) bool { return it.MachineID == m.ID })]
		wantOns, wantOffs := 1, 0
		if before[i].Power {
			wantOffs = 1
		}
		switch {
		case faults[i] != "":
			wantOns = 0
			checkNamed(t, m, faults[i])
			if !strings.Contains(item.Reason, m.Power.Problem) {
				t.Errorf("the batch says of %s: %q", b.Machine, item.Reason)
			}
		case item.State != "up":
			t.Errorf("%s is %s: %s", b.Machine, item.State, m.PhaseText)
		default:
			sameAsImage(t, filepath.Join(r.dir, "machines", b.Machine+".raw"), tinyImage(t))
		}
		if offs := b.PowerOffs + b.Shutdowns - before[i].PowerOffs; b.PowerOns != wantOns || offs != wantOffs {
			t.Errorf("%s was switched off %d and on %d times, want %d and %d", b.Machine, offs, b.PowerOns, wantOffs, wantOns)
		}
	}
}

// Each fault becomes a sentence, over each protocol that can have it. The log has the times.
func TestARackNamesWhatIsWrongWithABMC(t *testing.T) {
	t.Parallel()
	r := newRack(t, lab.Options{Simulated: true})
	faults := map[int]string{0: "wrong-password", 1: "wrong-password", 2: "silent", 3: "silent", 4: "ignores-override", 5: "ignores-override", 7: "new-certificate"}
	all := r.fleetWithBMCs(8, 0)
	began := time.Now()
	for i, fault := range faults {
		r.do(r.c.SetBMCFaults(r.ctx, all[i].Machine, fault))
		r.askPower(all[i], types.PowerRequest{Action: "on", Netboot: true})
	}
	r.await("every request has ended", func() bool {
		for i, fault := range faults {
			if m := r.behind(all[i]); m.Power.Doing == "" {
				t.Logf("%s over %s took %.1f s", fault, m.Power.Driver, time.Since(began).Seconds())
				checkNamed(t, m, fault)
				delete(faults, i)
			}
		}
		return len(faults) == 0
	})
}
