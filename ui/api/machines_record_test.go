package api_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/apitest"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

const machinesURL = "/api/v1/machines/"

func recordGallery(t *testing.T) (*apitest.Node, *api.Server) {
	t.Helper()
	node, s := newGallery(t)
	if _, err := node.Cluster.Propose(t.Context(), fleet.RaiseLevel{Level: fleet.Level}); err != nil {
		t.Fatal(err)
	}
	return node, s
}

func TestAMachineIsDeclaredAndFoundByAnyKey(t *testing.T) {
	t.Parallel()
	node, s := recordGallery(t)
	const body = `{"name":"rack-1","serial":"SN-1","labels":{"Role":"db"},"bmc":"192.0.2.77"}`
	id := answer(t, s, "PUT", machinesURL+"02-00-00-00-07-01", body, 200)["id"].(string)
	for _, key := range []string{id, "RACK-1", "sn-1", "0200.0000.0701"} {
		if m := answer(t, s, "PUT", machinesURL+key, body, 200); m["id"] != id || m["phase"] != "expected" || m["bmc"] != "192.0.2.77" {
			t.Errorf("%s is %v", key, m)
		}
		answer(t, s, "POST", machinesURL+key+"/release", "", 200)
	}
	answer(t, s, "PUT", machinesURL+"rakc-1", `{"note":"x"}`, 404)
	answer(t, s, "PUT", machinesURL+"02:00:00:00:07:0O", `{}`, 400)
	answer(t, s, "PUT", machinesURL+"02:00:00:00:07:02", `{"name":"rack-1"}`, 409)
	node.Leases.Lend(types.Lease{Address: "10.9.0.5", MAC: "02:00:00:00:09:09", State: shared.LeaseLent})
	answer(t, s, "PUT", machinesURL+id, `{"address":"10.9.0.5/24"}`, 409)

	answer(t, s, "PUT", machinesURL+"SN-2", `{"serial":"SN-2"}`, 200)
	answer(t, s, "POST", machinesURL+"SN-2/boot", `{"profile":"agent"}`, 409)
	answer(t, s, "PUT", machinesURL+"SN-2/address", `{"address":"10.9.0.6"}`, 409)
	answer(t, s, "DELETE", machinesURL+"SN-2", "", 204)

	operator := auth.As(auth.Caller{Name: "otto", Role: people.Operator}, s)
	answer(t, operator, "PUT", machinesURL+id, body, 403)
	for path, by := range map[string]http.Handler{"machines/rack-1": operator, "machines?select=role%3Ddb": operator, "audit": s} {
		if got := call(by, "GET", "/api/v1/"+path, "").Body.String(); !strings.Contains(got, "rack-1") || strings.Contains(got, "192.0.2.77") {
			t.Errorf("%s lacks the machine or shows its BMC: %s", path, got)
		}
	}
}

func TestActionsOnASelection(t *testing.T) {
	t.Parallel()
	_, s := recordGallery(t)
	for _, n := range []int{10, 2} {
		answer(t, s, "PUT", fmt.Sprint(machinesURL, "r-", n), fmt.Sprintf(`{"macs":["02:00:00:00:07:%02d"],"labels":{"rack":"r7"}}`, n), 200)
	}
	answer(t, s, "POST", "/api/v1/tasks", `{"target_mac":"02:00:00:00:07:02","os_type":"debian","os_version":"12"}`, 201)
	operator := auth.As(auth.Caller{Name: "otto", Role: people.Operator}, s)
	for body, status := range map[string]int{
		`{"action":"forget"}`:                                   400,
		`{"action":"forget","select":"-rakc=r7"}`:               400,
		`{"action":"forget","machines":["r-10","none"]}`:        404,
		`{"action":"unprotect","select":"*"}`:                   403,
		`{"action":"edit","select":"*","record":{"bmc":"x"}}`:   403,
		`{"action":"edit","select":"*","record":{"name":"x"}}`:  400,
		`{"action":"boot","select":"*","profile":"no-profile"}`: 400,
	} {
		answer(t, operator, "POST", machinesURL+"actions", body, status)
	}
	for _, step := range [][2]string{
		{`"boot","profile":"agent"`, "r-2 refused r-10 changed"},
		{`"cancel"`, "r-2 changed r-10 changed"},
		{`"retry"`, "r-2 changed r-10 unchanged"},
		{`"edit","record":{"note":"new"}`, "r-2 changed r-10 changed"},
		{`"forget"`, "r-2 refused r-10 changed"},
		{`"protect"`, "r-2 changed"},
		{`"protect"`, "r-2 unchanged"},
	} {
		var got []string
		for _, o := range answer(t, operator, "POST", machinesURL+"actions", `{"select":"rack=r7","action":`+step[0]+`}`, 200)["machines"].([]any) {
			got = append(got, fmt.Sprint(o.(map[string]any)["name"], " ", o.(map[string]any)["result"]))
		}
		if strings.Join(got, " ") != step[1] {
			t.Errorf("%s: %q, want %s", step[0], got, step[1])
		}
	}
}

func TestAnInstalledMachineInWords(t *testing.T) {
	t.Parallel()
	node, s := recordGallery(t)
	m := answer(t, s, "GET", machinesURL+"web-1", "", 200)
	if m["phase_text"] != "booted as web-1" || !strings.Contains(fmt.Sprint(m["summary"]), "debian-12, installed by LPMOS") {
		t.Errorf("%s: %v", m["phase_text"], m["summary"])
	}
	gone := fleet.Presence{MachineID: m["id"].(string), TaskID: m["task_id"].(string), UnseenSince: node.Clock.Now()}
	if _, err := node.Cluster.Propose(t.Context(), fleet.NotePresence{Systems: []fleet.Presence{gone}}); err != nil {
		t.Fatal(err)
	}
	if text := answer(t, s, "GET", machinesURL+"web-1", "", 200)["phase_text"]; text != "not seen on the network" {
		t.Errorf("switched off, it says %q", text)
	}
}
