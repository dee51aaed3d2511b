package api_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAFirstPresetThatTouchesDataIsNotTheDefault(t *testing.T) {
	t.Parallel()
	for _, settings := range []string{
		`"user_data":"#!/bin/sh\ntrue"`, `"erase_others":"quick"`, `"data":[{"mount":"/srv"}]`, `"old_data":"erase"`, `"mirror":true`,
	} {
		r := adminAt(t, fleet.Level)
		r.ask("PUT /presets/db", "{"+settings+"}", 200, `!"default":true`, "lpmos preset set db --default")
		r.ask("PUT /presets/db", "{"+settings+"}", 200, `!"default":true`)
		adminAt(t, fleet.Level).ask("PUT /presets/db", `{"default":true,`+settings+"}", 200, `"default":true`, "!is not the default")
	}
	r := adminAt(t, fleet.Level)
	r.ask("PUT /presets/base", `{"old_data":"keep"}`, 200, `"default":true`)
	r.ask("PUT /presets/base", `{"mirror":true}`, 200, `"default":true`)

	s := newSiteRig(t)
	s.apply("presets: [{name: db, erase_others: quick}]", "")
	s.node.Cluster.View(func(st *fleet.State) {
		if got := st.DefaultPreset(); got != nil {
			t.Errorf("apply made %v the default, want none", got)
		}
	})
}

func TestAddingABMCNetworkKeepsItsCredentials(t *testing.T) {
	t.Parallel()
	r := adminAt(t, fleet.Level)
	put := func(fields string, status int, want ...string) {
		t.Helper()
		r.ask("PUT /bmc-networks", `{"network":"10.8.0.0/24"`+fields+"}", status, want...)
	}
	put("", 200)
	put(`,"user":"root","password":"first"`, 200)
	put(`,"user":"root","password":"first"`, 200)
	for _, other := range []string{`,"user":"admin"`, `,"user":""`, `,"password":"second"`, `,"password":""`} {
		put(other, 409, "--replace")
	}
	put("", 200, `"user":"root"`, `"has_password":true`)
	put(`,"user":"admin","replace":true`, 200, `"user":"admin"`)
}

func TestDeclaringAMachineTakesOverNoNamedOne(t *testing.T) {
	const mac, other = "52:54:00:0a:00:01", "52:54:00:0a:00:02"
	r := newBatchRack(t, 1)
	r.ask("PUT /machines/"+mac, `{"macs":["`+mac+`"]}`, 200)
	r.ask("PUT /machines/"+mac, `{"name":"web-1","macs":["`+mac+`"],"serial":"WEB1"}`, 200)
	r.ask("PUT /machines/"+mac, `{"name":"web-1","macs":["`+mac+`"],"note":"again"}`, 200)
	r.ask("PUT /machines/"+mac, `{"name":"web-2","macs":["`+mac+`"]}`, 409, "machine web-1")
	r.ask("PUT /machines/"+other, `{"name":"web-2","macs":["`+other+`","`+mac+`"]}`, 409, "machine web-1")
	r.ask("PUT /machines/WEB1", `{"name":"web-2","serial":"WEB1"}`, 409, "machine web-1")
	r.ask("PUT /machines/web-1", `{"name":"web-2","macs":["`+mac+`"]}`, 200, `"name":"web-2"`)
}

func TestShutdownsAreConfirmedUnlessASavedPolicySaysOtherwise(t *testing.T) {
	const others = `"approval_cap":5,"approval_window_minutes":10,"second_approver":"cap"`
	const always, interactive = `"confirm_shutdowns":"always"`, `"confirm_shutdowns":"interactive"`
	r := adminAt(t, fleet.Level)
	r.ask("GET /policy", "", 200, always, "!changed_at")
	r.ask("PUT /policy", "{"+others+"}", 200, always)
	r.ask("PUT /policy", "{"+others+","+interactive+"}", 200, interactive)
	r.ask("PUT /policy", "{"+others+"}", 200, interactive)

	adminAt(t, fleet.Level).ask("PUT /policy", "{"+others+","+interactive+"}", 200, interactive)

	upgraded := newBatchRack(t, 1)
	upgraded.propose(fleet.PutPolicy{ApprovalCap: 5, ApprovalWindow: time.Minute, SecondApprover: fleet.SecondOverCap, ConfirmShutdowns: new(false)})
	upgraded.ask("GET /policy", "", 200, interactive)
}

func TestASiteMarksWhatTheSingleCommandConfirms(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ before, after, want string }{
		{"machines: [{name: a, macs: ['52:54:00:0a:00:01'], address: 192.0.2.5/24}]", "machines: []", "192.0.2.5"},
		{"machines: [{name: a, macs: ['52:54:00:0a:00:01'], address6: '2001:db8::5'}]", "machines: []", "2001:db8::5"},
		{"machines: [{name: a, serial: A1}]", "machines: []", ""},
		{"machines: [{name: a, serial: X1}]", "machines: [{name: b, serial: X1}]", "renames machine a"},
	} {
		r := newSiteRig(t)
		r.apply(c.before, "")
		got := strings.Join(r.cautions(c.after, "prune=true"), "\n")
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("from %q to %q: got %q, want %q", c.before, c.after, got, c.want)
		}
	}
}

func TestAConfirmationCoversOnlyTheRisksThatWereShown(t *testing.T) {
	t.Parallel()
	const unprotected = "machines: [{name: a, serial: A1}, {name: b, serial: B1}]"
	r := newSiteRig(t)
	r.apply("machines: [{name: a, serial: A1, protected: true}, {name: b, serial: B1}]", "")
	_, shown, _ := r.send(unprotected, "dry_run=true")
	r.apply("machines: [{name: b, serial: B1, protected: true}]", "")
	r.refused(unprotected, "risks_hash="+shown.RisksHash, http.StatusConflict, "machine b")
	r.refused(unprotected, "allow_risky=true&refuse_risky=true", http.StatusConflict)

	_, shown, _ = r.send(unprotected, "dry_run=true")
	if status, report, mistakes := r.send(unprotected, "risks_hash="+shown.RisksHash); len(report.Changes) != 2 {
		t.Errorf("got %d %+v %s, want 2 changes", status, report, mistakes)
	}
}
