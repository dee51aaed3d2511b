package agents

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

const (
	bmcPassword = "hunter2"
	resultPath  = "/api/v1/agent/bmc-account"
)

// accountRig has a machine whose agent is to create an account.
type accountRig struct {
	*rig
	session, machine string
}

func reportWithBMC() wire.ReportRequest {
	req := machineReport()
	req.Inventory.BMC = &wire.BMC{IP: "10.0.9.21"}
	return req
}

func newAccountRig(t *testing.T) *accountRig {
	r := &accountRig{rig: newRig(t)}
	r.s.cfg.Unseal = func(people.Secret) (string, error) { return bmcPassword, nil }
	r.propose(fleet.RaiseLevel{Level: fleet.Level})
	r.session = r.report(reportWithBMC())
	r.c.View(func(s *fleet.State) { r.machine = s.MachineBySession(r.session).ID })
	r.propose(fleet.AskBMCAccount{MachineID: r.machine, ID: "a1", Address: "10.0.9.21", User: "lpmos01", Password: "sealed"})
	return r
}

// pollAsNewAgent returns the answer as it is sent.
func (r *accountRig) pollAsNewAgent(session string) string {
	_, body := r.raw("GET", session, "/api/v1/agent/approval/"+mac, nil)
	return body
}

func (r *accountRig) account() (a *fleet.BMCAccount) {
	r.c.View(func(s *fleet.State) { a = s.Machine(r.machine).BMCAccount })
	return a
}

func TestAnAccountIsOrderedUntilItsAgentAnswers(t *testing.T) {
	t.Parallel()
	r := newAccountRig(t)
	for range 2 { // the first answer is lost
		var res wire.ApprovalResponse
		if err := json.Unmarshal([]byte(r.pollAsNewAgent(r.session)), &res); err != nil {
			t.Fatal(err)
		}
		want := wire.BMCAccount{ID: "a1", Address: "10.0.9.21", User: "lpmos01", Password: bmcPassword}
		if res.Verdict != wire.VerdictBMCAccount || *res.BMCAccount != want {
			t.Fatalf("the answer is %+v", res)
		}
	}
	made := wire.BMCAccountResult{ID: "a1", Slot: 3}
	if code, _ := r.post("", resultPath, made); code != 401 {
		t.Errorf("a stranger's result was answered with %d", code)
	}
	r.c.cut = true
	if code, _ := r.post(r.session, resultPath, made); code != 503 {
		t.Errorf("a node that is cut off answered %d", code)
	}
	r.c.cut = false
	entries := r.c.index
	for _, result := range []wire.BMCAccountResult{{ID: "a0", Code: "late"}, made, made} {
		if code, body := r.post(r.session, resultPath, result); code != 204 {
			t.Fatalf("%d %s", code, body)
		}
	}
	if r.account().Status != fleet.AccountCreated || r.c.index != entries+1 {
		t.Errorf("%d entries made %+v", r.c.index-entries, r.account())
	}
	if body := r.pollAsNewAgent(r.session); strings.Contains(body, bmcPassword) {
		t.Errorf("it is ordered again: %s", body)
	}
}

func TestThePasswordGoesOnlyToTheApprovedAgent(t *testing.T) {
	t.Parallel()
	another := reportWithBMC()
	another.BootID = "boot-0002"
	for name, prepare := range map[string]func(*accountRig) (session string){
		"a stranger":          func(*accountRig) string { return "" },
		"a later agent":       func(r *accountRig) string { return r.report(another) },
		"one that it ousted":  func(r *accountRig) string { r.report(another); return r.session },
		"after the expiry":    func(r *accountRig) string { r.c.now = r.c.now.Add(time.Hour); return r.session },
		"at a node cut off":   func(r *accountRig) string { r.c.cut = true; return r.session },
		"at a node that lags": withdrawnElsewhere,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newAccountRig(t)
			if body := r.pollAsNewAgent(prepare(r)); strings.Contains(body, bmcPassword) || !strings.Contains(body, "verdict") {
				t.Errorf("the answer is %s", body)
			}
		})
	}
}

func withdrawnElsewhere(r *accountRig) string {
	r.c.behind = func() { r.propose(fleet.PutBMC{MachineID: r.machine, Address: new("")}) }
	return r.session
}
