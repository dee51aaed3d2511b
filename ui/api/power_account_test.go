package api_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestAnAdminHasAnAccountCreatedAndLearnsWhatCameOfIt(t *testing.T) {
	t.Parallel()
	node, s := recordGallery(t)
	admin, operator := batchRack{T: t, server: s}.as("ann", people.Admin), batchRack{T: t, server: s}.as("otto", people.Operator)
	machine := func() (m *fleet.Machine) {
		node.Cluster.View(func(st *fleet.State) { m = st.Machine("m-03") })
		return m
	}
	propose := func(b fleet.Body) {
		t.Helper()
		if _, err := node.Cluster.Propose(t.Context(), b); err != nil {
			t.Fatal(err)
		}
	}
	answer := func(result wire.BMCAccountResult) {
		t.Helper()
		result.ID = machine().BMCAccount.ID
		propose(fleet.NoteBMCAccount{SessionHash: machine().SessionHash, Result: result})
	}
	const (
		act    = "POST /machines/actions"
		create = `{"action":"create_bmc_account","machines":["m-03"],"bmcs":{"m-03":"10.77.1.21"}}`
	)
	with := func(field string) string { return strings.Replace(create, "{", "{"+field+",", 1) }

	operator.ask(act, create, 403)
	admin.ask(act, create, 200, "not in any BMC network")
	admin.ask("PUT /bmc-networks", `{"network":"10.77.1.0/24"}`, 200)
	node.Clock.Move(2 * time.Minute)
	admin.ask(act, create, 200, "is not responding")
	node.Contact.Heard("m-03", node.Clock.Now())
	admin.ask(act, strings.Replace(create, ".21", ".22", 1), 200, "not the address you confirmed")
	admin.ask(act, with(`"dry_run":true`), 200, `"changed"`)
	admin.ask("GET /machines/m-03", "", 200, "create_bmc_account", `!"account"`)

	admin.ask(act, create, 200, `"changed"`)
	operator.ask("GET /machines/m-03", "", 200, `"doing":"creating a BMC account"`, `"status":"creating"`, "!create_bmc_account")
	answer(wire.BMCAccountResult{Code: wire.CodeIPMIOff, Message: "IPMI over LAN is switched off"})
	operator.ask("GET /machines/m-03", "", 200, "failed to create a BMC account: IPMI over LAN is switched off", "--create-account --enable-ipmi", `!"doing"`)

	admin.ask(act, with(`"enable_ipmi":true`), 200, `"changed"`)
	if !machine().BMCAccount.EnableIPMI {
		t.Error("the agent is not allowed to switch on IPMI over LAN")
	}
	answer(wire.BMCAccountResult{Slot: 4, EnabledIPMI: true})
	admin.ask("GET /machines/m-03/bmc", "", 200, `"address":"ipmi://10.77.1.21"`, `"user":"lpmos0a1b2c3d"`, `"has_password":true`, "!sealed")
	operator.ask("GET /machines/m-03", "", 200, `"status":"created"`, `"doing":"checking the power state"`, "!sealed", "!lpmos0a1b2c3d")
	admin.ask("GET /audit", "", 200, "ann authorized the agent to create a BMC account", "slot 4 and enabled IPMI over LAN", "!sealed", "!lpmos0a1b2c3d")

	propose(fleet.NotePower{MachineID: "m-03", Seq: machine().Power.Seq, Reading: fleet.PowerReading{State: fleet.PowerOn}})
	admin.ask(act, create, 200, `"unchanged"`, "already has working credentials")
}
