package api_test

import "testing"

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
