package api_test

import (
	"encoding/json"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

// runningRack has machine m0, which has left the agent for the system on its disk.
func runningRack(t *testing.T) batchRack {
	r := newBatchRack(t, 0)
	r.netboot(0, "gpt")
	r.propose(fleet.LeaveAgent{SessionHash: "s0"})
	return r
}

func (r batchRack) idAndHash(answer []byte) (id, hash string) {
	var v types.Task
	if err := json.Unmarshal(answer, &v); err != nil {
		r.Fatal(err)
	}
	return v.ID, v.PlanHash
}

func TestOneRequestApprovesARunningMachine(t *testing.T) {
	r := runningRack(t)
	r.ask("POST /plan", types.TaskRequest{MachineID: "m0"}, 200, `"restart":true`, "!in_advance")
	_, hash := r.idAndHash(r.ask("POST /plan", types.TaskRequest{MachineID: "m0", Restart: true}, 200, `!"restart":true`, "in_advance", "reported_at"))
	wish := types.TaskRequest{MachineID: "m0", Approve: &types.TaskApproval{PlanHash: hash}}
	r.ask("POST /tasks", wish, 409, "not running the agent")
	wish.Restart = true
	r.ask("POST /tasks", wish, 400, "confirm_serial")
	wish.Approve.ConfirmSerial = "ISK0"
	id, _ := r.idAndHash(r.ask("POST /tasks", wish, 201, `"status":"approved"`, "in_advance"))
	r.ask("POST /tasks/"+id+"/cancel", "", 200, "!in_advance")
	r.ask("POST /tasks/"+id+"/retry?restart=true", "", 200, "pending_approval", "in_advance")
}

func TestAWaitingBatchIsApprovedInAdvance(t *testing.T) {
	r := runningRack(t)
	later := r.tick(r.ask("POST /batches/plan", wholeRack, 200, "in_advance"))
	later.Plans[0].PlanHash, later.Confirm = "", 0
	b := r.create(later)
	r.ask("GET /tasks/"+b.Machines[0].TaskID+"?restart=true", "", 200, `"confirm":"DISK0"`)
	a := r.tick(r.ask("GET /batches/"+b.ID+"/review?restart=true", "", 200, "in_advance"))
	r.ask("POST /batches/"+b.ID+"/approve", a, 409, "not waiting")
	a.Restart = true
	r.ask("POST /batches/"+b.ID+"/approve", a, 200)
	r.netboot(0, "mbr")
	r.ask("GET /batches/"+b.ID, "", 200, "the contents of disk DISK0 changed")
}

func TestPreviewsSayHowAMachineIsStarted(t *testing.T) {
	r := runningRack(t)
	says := func(text string) {
		t.Helper()
		r.ask("POST /plan", types.TaskRequest{MachineID: "m0", Restart: true}, 200, text)
		r.ask("POST /batches/plan", `{"select":"ser","restart":true}`, 200, text)
		r.ask("GET /machines/m0/boot?profile=agent", "", 200, text)
	}
	says("powered on manually")
	r.propose(fleet.PutBMC{MachineID: "m0", Address: new("192.0.2.5")})
	for state, text := range map[string]string{"": "rebooted if it is already running", "on": "is running and will be rebooted", "off": "is off and will be powered on"} {
		reading := fleet.NotePower{MachineID: "m0", Reading: fleet.PowerReading{State: state}}
		r.node.Cluster.View(func(st *fleet.State) { reading.Seq = st.Machine("m0").Power.Seq })
		r.propose(reading)
		says(text)
	}
}
