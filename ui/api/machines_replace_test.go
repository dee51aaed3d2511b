package api_test

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
)

func TestReplacingAMachine(t *testing.T) {
	r := newBatchRack(t, 2)
	const route, preview = "POST /machines/m0/replace", `{"spare":"m1","dry_run":true}`
	r.ask(route, preview, 409, "still responds") // its agent
	r.installWith("0", `{"image":"tiny","user_data":"#cloud-config\n# 52:54:00:07:00:00\n"}`)

	probed := func(answers, isProbed bool) batchRack {
		return r.with(func(cfg *api.Config) {
			cfg.ProbeOS = func(context.Context, *fleet.Machine) (bool, bool) { return answers, isProbed }
		})
	}
	probed(true, true).ask(route, preview, 409, "still responds")
	probed(true, false).ask(route, preview, 409, "no node can probe it now")
	probed(false, true).ask(route, preview, 200, "!no node probes")
	r.as("vic", people.Viewer).ask(route, preview, 403)
	r.ask(route, `{"spare":"m1"}`, 400, "plan_hash")
	var plan types.Replacement
	if err := json.Unmarshal(r.ask(route, preview, 200, "no node probes", "user data refers to old hardware"), &plan); err != nil {
		t.Fatal(err)
	}
	confirmed := types.ReplaceRequest{Spare: "m1", PlanHash: plan.PlanHash}
	probed(true, true).ask(route, confirmed, 409, "still responds")
	r.ask(route, `{"spare":"m1","plan_hash":"other"}`, 412)
	r.as("otto", people.Operator).ask(route, confirmed, 200)
	r.ask("GET /machines/m0", "", 404)

	r.ask("POST /batches/plan", `{"machines":["m1"],"reinstall":true}`, 200, "plan_hash", "user data refers to old hardware")
	r.ask("POST /batches/plan", `{"select":"*","arrivals":1,"settings":{"image":"tiny"}}`, 200, "lpmos reinstall "+plan.Name, "!plan_hash")
}
