package api_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
)

// latestTask returns that of machine m0.
func (r batchRack) latestTask() (t *fleet.Task) {
	r.node.Cluster.View(func(s *fleet.State) { t = s.Task(s.Machine("m0").TaskID) })
	return t
}

// approvalOf approves a review as it is, without a restart.
func (r batchRack) approvalOf(answer []byte) types.BatchApproval {
	r.Helper()
	var review types.Review
	if err := json.Unmarshal(answer, &review); err != nil {
		r.Fatal(err)
	}
	a := types.ApprovalOf(review.Machines)
	a.Restart = false
	return a
}

func (r batchRack) createUnapproved() *fleet.Task {
	r.ask("POST /tasks", `{"machine_id":"m0","network_config":{"hostname":"db"}}`, 201)
	return r.latestTask()
}

func (r batchRack) requireTwoApprovers() {
	r.ask("PUT /policy", `{"approval_cap":10,"approval_window_minutes":10,"second_approver":"always"}`, 200)
}

func TestANewBatchReplacesAnUnapprovedTask(t *testing.T) {
	r := newBatchRack(t, 1)
	old := r.createUnapproved()
	a := r.approvalOf(r.ask("POST /batches/plan", wholeRack, 200, "this replaces task "+old.ID))
	if r.latestTask() != old {
		t.Fatal("the review changed the task")
	}
	r.create(a, "1 installing")
	r.ask("GET /tasks/"+old.ID, "", 200, `"status":"cancelled"`)
	if now := r.latestTask(); now.ID == old.ID || now.Spec.Hostname != "" {
		t.Errorf("got task %s with hostname %q, want a new task without the old settings", now.ID, now.Spec.Hostname)
	}
}

func TestATaskIsReplacedOnlyAsReviewed(t *testing.T) {
	approve := func(r batchRack) {
		task := r.latestTask()
		r.ask("PUT /tasks/"+task.ID+"/approve", types.Decision{Approved: true, PlanHash: task.PlanHash}, 200)
	}
	for name, meanwhile := range map[string]func(batchRack){
		"approved":       approve,
		"first approval": func(r batchRack) { r.requireTwoApprovers(); approve(r.as("carl", people.Admin)) },
		"another task": func(r batchRack) {
			r.ask("POST /tasks/"+r.latestTask().ID+"/cancel", "", 200)
			r.createUnapproved()
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newBatchRack(t, 1)
			r.createUnapproved()
			a := r.approvalOf(r.ask("POST /batches/plan", wholeRack, 200))
			meanwhile(r)
			before := r.latestTask()
			r.ask("POST /batches", types.NewBatch{BatchApproval: a}, 409)
			if r.latestTask() != before {
				t.Error("the task was changed")
			}
		})
	}
}

func TestATaskThatNoReviewShowedIsNotReplaced(t *testing.T) {
	r := newBatchRack(t, 1)
	a := r.approvalOf(r.ask("POST /batches/plan", wholeRack, 200))
	before := r.createUnapproved()
	r.ask("POST /batches", types.NewBatch{BatchApproval: a}, 412)
	a.Plans[0].Replaces = &before.ID
	r.ask("POST /batches", types.NewBatch{BatchApproval: a, OnlyArrivals: true}, 412)
	if r.latestTask() != before {
		t.Error("the task was changed")
	}
}

// newRunningRack has one machine that has left the agent, and can be powered on.
func newRunningRack(t *testing.T) batchRack {
	r := newBatchRack(t, 1)
	r.propose(fleet.LeaveAgent{SessionHash: "s0"})
	r.ask("PUT /machines/m0", `{"bmc":"wol"}`, 200)
	return r
}

const forEightHours = `{"select":"ser","next_boot":true,"within_seconds":28800}`

func (r batchRack) wantArmed(life time.Duration) {
	r.Helper()
	task := r.latestTask()
	if !task.AwaitsNextBoot() || task.Approval.ExpiresAt.Sub(task.Approval.At) != life {
		r.Fatalf("got %s with approval %+v, want one for the next boot that lasts %s", task.Status, task.Approval, life)
	}
	r.node.Cluster.View(func(s *fleet.State) {
		if request := s.Machine("m0").Power.Request; request.Switches() {
			r.Errorf("got power request %+v, want none", request)
		}
	})
	r.ask("GET /machines/m0", "", 200, `"next_boot":true`, "starts at the next network boot")
}

func TestNextBootApprovesWithoutAPowerAction(t *testing.T) {
	r := newRunningRack(t)
	r.ask("POST /batches/plan", wholeRack, 200, "!plan_hash")
	a := r.approvalOf(r.ask("POST /batches/plan", forEightHours, 200, "within 8 hours"))
	a.Plans[0].Power = fleet.ChangePowerOn // which the rule must not allow
	r.ask("POST /batches", types.NewBatch{NextBoot: true, WithinSeconds: 28800, BatchApproval: a}, 201, "1 waiting for network boot", "!installing")
	r.wantArmed(8 * time.Hour)
	r.ask("POST /batches/plan", `{"select":"ser","restart":true}`, 200, "lpmos task cancel "+r.latestTask().ID)

	r.netboot(0, "gpt")
	if task := r.latestTask(); task.Status != wire.StatusNeedsReview || task.NextBootLife != 0 {
		t.Errorf("after a boot with other disk contents: got %s, want a review", task.Status)
	}
}

func TestNextBootNeedsTheSecondApprover(t *testing.T) {
	r := newRunningRack(t)
	r.requireTwoApprovers()
	a := r.approvalOf(r.ask("POST /batches/plan", forEightHours, 200))
	r.as("carl", people.Admin).ask("POST /batches", types.NewBatch{NextBoot: true, WithinSeconds: 28800, BatchApproval: a}, 201, `"state":"waiting"`)
	r.ask("POST /batches/plan", wholeRack, 200, "is waiting in batch")

	bert, batch := r.as("bert", people.Admin), "/batches/"+r.latestTask().BatchID
	bert.ask("POST "+batch+"/approve", r.approvalOf(bert.ask("GET "+batch+"/review", "", 200, "within 8 hours")), 200)
	r.wantArmed(8 * time.Hour)
}

func TestNextBootRefusals(t *testing.T) {
	r := newRunningRack(t)
	for _, more := range []string{`"restart":true`, `"roll":{"at_a_time":1}`, `"arrivals":1`, `"within_seconds":604801`} {
		r.ask("POST /batches/plan", fmt.Sprintf(`{"select":"ser","next_boot":true,%s}`, more), 400)
	}
	r.ask("POST /batches/plan", `{"select":"ser","within_seconds":60}`, 400)
	r.ask("PUT /machines/ser1", `{"serial":"SER1"}`, 200)
	r.ask("POST /batches/plan", forEightHours, 200, "ser1 cannot be approved for its next boot")
	r.ask("POST /machines/actions", `{"machines":["m0"],"action":"protect"}`, 200)
	r.ask("POST /batches/plan", forEightHours, 200, "is protected", "!plan_hash")
}
