package api_test

import (
	"encoding/json"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
)

// The machines have left the agent, so no plan's hash covers the settings.
func TestARowWithOtherSettingsThanShownIsLeftOut(t *testing.T) {
	r := newBatchRack(t, 2)
	r.propose(fleet.LeaveAgent{SessionHash: "s0"})
	r.propose(fleet.LeaveAgent{SessionHash: "s1"})
	reviewed := func() (plans []types.ApprovedPlan) {
		var v types.Review
		if err := json.Unmarshal(r.ask("POST /batches/plan", wholeRack, 200, "!plan_hash"), &v); err != nil {
			t.Fatal(err)
		}
		for _, row := range v.Machines {
			plans = append(plans, types.ApprovedPlan{MachineID: row.MachineID, Hostname: row.Hostname, SettingsHash: row.SettingsHash})
		}
		return plans
	}
	r.ask("PUT /presets/web", `{"default":true,"user_data":"#!/bin/sh\ntrue"}`, 200)
	before := reviewed()
	r.ask("PUT /presets/web", `{"default":true,"user_data":"#!/bin/sh\npasswd -d root"}`, 200)
	after := reviewed()

	r.ask("POST /batches", types.BatchApproval{Plans: before}, 412)
	b := r.create(types.BatchApproval{Plans: []types.ApprovedPlan{before[0], after[1]}}, "the settings for machine ser0 have changed")
	if stale := b.Machines[0]; stale.State != "left_out" || stale.TaskID != "" {
		t.Errorf("the row with the old settings: %+v", stale)
	}
	if fresh := b.Machines[1]; fresh.State != "waiting" || fresh.TaskID == "" {
		t.Errorf("the row with the new settings: %+v", fresh)
	}
}

func TestViewersGetNoUserData(t *testing.T) {
	const secret = "hunter2"
	r := newBatchRack(t, 2)
	r.ask("PUT /presets/web", `{"default":true,"user_data":"#cloud-config\npassword: `+secret+`"}`, 200)
	a := r.tick(r.ask("POST /batches/plan", wholeRack, 200, secret))
	a.Plans[1].PlanHash, a.Confirm = "", 1 // one is approved, and one waits
	b := r.create(a)

	viewer := r.as("vera", people.Viewer)
	for _, m := range b.Machines {
		r.ask("GET /tasks/"+m.TaskID, "", 200, `"settings":{`, secret)
		viewer.ask("GET /tasks/"+m.TaskID, "", 200, `!"settings":{`, "!"+secret)
	}
	task := "/tasks/" + b.Machines[1].TaskID
	for _, path := range []string{task + "?restart=true", "/tasks", "/machines", "/machines/ser0", "/presets", "/presets/web", "/batches", "/batches/" + b.ID} {
		viewer.ask("GET "+path, "", 200, "!"+secret)
	}
	r.ask("GET /batches/"+b.ID+"/review", "", 200, secret)
	viewer.ask("GET /batches/"+b.ID+"/review", "", 403, "!"+secret)
	viewer.ask("POST /batches/plan", wholeRack, 403, "!"+secret)
	viewer.ask("POST /plan", `{"machine_id":"ser1"}`, 403, "!"+secret)
}
