package api_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestOnlyAdminsSeeBMCSettingsAndNobodyTheirPasswords(t *testing.T) {
	t.Parallel()
	node, s := recordGallery(t)
	admin, operator := batchRack{T: t, server: s}.as("ann", people.Admin), batchRack{T: t, server: s}.as("otto", people.Operator)
	const confirm = `{"action":"confirm_bmc","machines":["m-03"],"bmcs":{"m-03":"10.77.1.21"}}`
	for _, route := range []string{"GET /bmc-networks", "PUT /bmc-networks", "DELETE /bmc-networks", "GET /machines/m-03/bmc",
		"PUT /machines/m-03/bmc", "DELETE /machines/m-03/bmc", "POST /machines/actions"} {
		operator.ask(route, confirm, 403)
	}
	operator.ask("POST /machines/m-03/power", `{"action":"on"}`, 409, "has no BMC")
	admin.ask("POST /machines/actions", confirm, 200, "not in any BMC network")
	admin.ask("PUT /bmc-networks", `{"network":"0.0.0.0/0"}`, 400)
	admin.ask("PUT /bmc-networks", `{"network":"10.77.1.1/24","user":"root","password":"hunter2"}`, 200, "10.77.1.0/24", `"has_password":true`, "!hunter2")
	for _, unseen := range []string{strings.Replace(confirm, ".21", ".22", 1), `{"action":"confirm_bmc","machines":["m-03"]}`} {
		admin.ask("POST /machines/actions", unseen, 200, "not the address you confirmed")
	}
	admin.ask("POST /machines/actions", confirm, 200, `"changed"`)
	admin.ask("PUT /machines/m-03/bmc", `{"password":"hunter2"}`, 200, `"address":"10.77.1.21"`, "!hunter2")
	admin.ask("PUT /machines/m-03/bmc", `{"address":"10.77.1.99","password":"hunter2"}`, 200)
	viewer := batchRack{T: t, server: s}.as("vera", people.Viewer)
	viewer.ask("GET /machines/m-03", "", 200, `"ip":"10.77.1.21"`)
	for _, route := range []string{"GET /machines/m-03", "GET /machines", "GET /machines/export"} {
		operator.ask(route, "", 200, "!10.77.1.99")
	}
	admin.ask("GET /audit", "", 200, "set the BMC", "!10.77.1.", "!hunter2")
	var stored bytes.Buffer
	node.Cluster.View(func(st *fleet.State) { _ = st.Snapshot().Write(&stored) })
	if !strings.Contains(stored.String(), "10.77.1.0/24") || strings.Contains(stored.String(), "hunter2") {
		t.Error("the state lacks the network, or holds its password")
	}

	operator.ask("POST /machines/m-03/protect", "", 200)
	operator.ask("POST /machines/m-03/power", `{"action":"off"}`, 409, "protected")
	admin.ask("DELETE /machines/m-03/bmc", "", 204)
	admin.ask("GET /machines/m-03/bmc", "", 200, `"has_password":false`, `"claimed":"10.77.1.21"`)
	admin.ask("DELETE /bmc-networks?network=10.77.1.0/24", "", 204)
}

func TestAMachineSaysWhatItsStartWaitsFor(t *testing.T) {
	t.Parallel()
	node, s := recordGallery(t)
	admin := batchRack{T: t, server: s}.as("ann", people.Admin)
	end := func(b fleet.NotePower) {
		node.Cluster.View(func(st *fleet.State) {
			m := st.MachineByMAC("02:00:00:00:07:01")
			b.MachineID, b.Seq, b.Term, b.Step = m.ID, m.Power.Seq, st.Leader().Term, fleet.PowerDone
		})
		if _, err := node.Cluster.Propose(t.Context(), b); err != nil {
			t.Fatal(err)
		}
	}
	admin.ask("PUT /machines/02:00:00:00:07:01", `{"name":"cold-3","labels":{"rack":"r7","unit":"12"}}`, 200)
	admin.ask("POST /tasks", `{"target_mac":"02:00:00:00:07:01","os_type":"debian","os_version":"12"}`, 201, "press the power button on cold-3 (rack r7, unit 12)")
	admin.ask("PUT /machines/cold-3/bmc", `{"address":"192.0.2.7"}`, 200)
	admin.ask("GET /machines/cold-3", "", 200, `"phase_text":"checking the power state"`)
	end(fleet.NotePower{Problem: &fleet.PowerProblem{Kind: "busy", Text: "the BMC is busy", Hint: "Wait."}})
	admin.ask("GET /machines/cold-3", "", 200, `"phase":"failed"`, `failed while checking the power state: the BMC is busy","hint":"Wait."`)
	admin.ask("POST /machines/cold-3/power", `{"action":"status"}`, 200, `"doing"`)
	end(fleet.NotePower{Reading: fleet.PowerReading{State: fleet.PowerOff, Protocol: "ipmi"}})
	admin.ask("GET /machines/cold-3", "", 200, `"driver":"ipmi","state":"off"`, `"phase":"failed"`, "failed to boot: the BMC is busy", `"power_on"`, "!power_off")
}
