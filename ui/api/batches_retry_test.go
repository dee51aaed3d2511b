package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
)

func (r batchRack) machine(id string) (m *fleet.Machine) {
	r.node.Cluster.View(func(st *fleet.State) { m = st.Machine(id) })
	return m
}

func TestAFailedStartSaysThatItIsApprovedAndCanBeRepeated(t *testing.T) {
	r := newBatchRack(t, 1)
	answer := func(problem *fleet.PowerProblem) {
		r.propose(fleet.NotePower{MachineID: "m0", Seq: r.machine("m0").Power.Seq, Step: fleet.PowerDone, Problem: problem,
			Reading: fleet.PowerReading{State: fleet.PowerOn, Verified: true}})
	}
	r.propose(fleet.PutBMC{MachineID: "m0", Address: new("192.0.2.1")})
	answer(nil)
	r.propose(fleet.LeaveAgent{SessionHash: "s0"})
	install := func(inReview ...string) types.Batch {
		a := r.tick(r.ask("POST /batches/plan", `{"select":"ser","restart":true}`, 200, inReview...))
		a.Restart, a.Shutdowns = true, new(1)
		return r.create(a)
	}
	first := install("!Replaces")
	task := first.Machines[0].TaskID
	answer(&fleet.PowerProblem{Kind: fleet.ProblemPassword, Text: "the BMC rejected the password"})
	for _, route := range []string{"/machines", "/tasks/" + task, "/batches/" + first.ID, "/stats"} {
		r.ask("GET "+route, nil, 200, "still approved until", "can erase disk DISK0", "lpmos task cancel "+task)
	}
	for _, route := range []string{"/batches", "/audit"} {
		r.ask("GET "+route, nil, 200, "still approved until", "lpmos batch cancel "+first.ID)
	}
	r.ask("GET /batches/"+first.ID, nil, 200,
		"--user USER --ask-password", `"summary":"1 machine: 1 failed"`, `"approved_failures":1`, `"cause":"the BMC rejected the password"`)

	install("Replaces a task that could not start", "!Target disk changed")
	r.ask("GET /batches/"+first.ID, nil, 200, "1 cancelled", "!still approved")
	r.ask("POST /batches/plan", wholeRack, 200, "is already installing")
}

func TestTheReviewOfAnotherAttemptFlagsAChangedDisk(t *testing.T) {
	r := newBatchRack(t, 1)
	b := r.create(r.tick(r.ask("POST /batches/plan", wholeRack, 200)))
	task := b.Machines[0].TaskID
	r.ask("POST /tasks/"+task+"/cancel", nil, 200)
	r.ask("GET /machines?select=image=tiny", nil, 200, "!SER0")
	r.ask("POST /tasks/"+task+"/retry", nil, 200, "!Target disk changed")

	inventory := *r.machine("m0").Inventory
	inventory.Disks = []wire.Disk{
		{Serial: "DISK0", SizeBytes: 1 << 30, Contents: wire.Contents{Unreadable: "I/O error"}},
		{Serial: "DATA", SizeBytes: 1 << 30, Contents: wire.Contents{Signatures: []string{"xfs"}}},
	}
	r.propose(fleet.ReportMachine{BootID: "boot", SessionHash: "s0", MAC: inventory.NICs[0].MAC, Inventory: inventory})
	for _, route := range []string{"/batches/" + b.ID + "/review", "/tasks/" + task} {
		r.ask("GET "+route, nil, 200, "Target disk changed", "used disk DISK0, but this one erases disk DATA")
	}
}
