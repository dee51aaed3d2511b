package api_test

import (
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestForgettingByFilterLeavesOutMachinesThatWereSetAside(t *testing.T) {
	r := newBatchRack(t, 3)
	r.ask("POST /machines/m0/protect", "", 200)
	r.ask("PUT /machines/m1", `{"out_of_service":"bad DIMM"}`, 200)
	const leftOut = `"left_out":"the machine is `
	r.ask("POST /machines/actions", `{"action":"forget","select":"*","dry_run":true}`, 200,
		leftOut+"protected", leftOut+"out of service: bad DIMM", "reappears at once")
	r.ask("POST /machines/actions", `{"action":"forget","select":"*"}`, 200, "!refused")
	r.ask("GET /machines/m2", "", 404)
	r.ask("POST /machines/actions", `{"action":"forget","machines":["m1"]}`, 200, `"result":"changed"`)
}

func TestForgettingNamesTheLeaseThatBlocksAReplacement(t *testing.T) {
	r := newBatchRack(t, 3)
	const address, release = "10.9.0.5", "lpmos lease release 10.9.0.5"
	r.propose(fleet.PutNode{Node: fleet.Node{ID: "n9", Name: "n9", Level: fleet.Level}})
	r.propose(fleet.ClaimPool{NodeID: "n9", Network: "10.9.0.0/24", First: "10.9.0.100", Last: "10.9.0.199"})
	r.ask("PUT /machines/m0", `{"address":"`+address+`"}`, 200)
	r.propose(fleet.ExtendLease{MAC: "52:54:00:07:00:00", Address: address, Until: r.node.Clock.Move(0).AddDate(0, 0, 7)})
	r.ask("POST /machines/actions", `{"action":"forget","machines":["m0"],"dry_run":true}`, 200, release)
	r.ask("DELETE /machines/m0", "", 204)

	for _, id := range []string{"m1", "m2"} { // m2 waits for the short lease of m1
		r.ask("PUT /machines/m1", `{"address":"10.9.0.6"}`, 200)
		r.ask("PUT /machines/"+id, `{"address":"`+address+`"}`, 200)
		install := `{"machines":["` + id + `"]}`
		r.ask("POST /batches/plan", install, 200, release, "!plan_hash")
		r.ask("POST /leases/"+address+"/release", "", 200)
		r.propose(fleet.ServeAddresses{NodeID: "n9", Addresses: []string{address}})
		r.ask("POST /batches/plan", install, 200, "plan_hash", "!"+release)
	}
}
