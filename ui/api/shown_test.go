package api_test

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// rackWithFreeMachine has machine m1 free in pool lab.
func rackWithFreeMachine(t *testing.T) batchRack {
	const mac = "52:54:00:07:00:01"
	r := newBatchRack(t, 0)
	r.propose(fleet.ReportMachine{NewID: "m1", BootID: "boot", SessionHash: "s1", MAC: mac, Inventory: wire.Inventory{
		Version: wire.InventoryVersion, NICs: []wire.NIC{{Name: "eth0", MAC: mac}},
		Disks: []wire.Disk{{Serial: "DISK-1", SizeBytes: 1 << 30}}}})
	r.ask("PUT /pools/lab", `{"machines": ["m1"]}`, 200)
	approval := r.tick(r.ask("GET /pools/lab/review", "", 200))
	approval.Plans[0].Disks = 1
	r.ask("POST /pools/lab/approve", map[string]any{"plans": approval.Plans, "confirm": approval.Confirm}, 200)
	return r
}

func TestARequestAppliesToTheRevisionThatWasShown(t *testing.T) {
	r := rackWithFreeMachine(t)
	post := func(path, shown, body string, want int) (revision string) {
		t.Helper()
		request := httptest.NewRequest("POST", "/api/v1"+path, strings.NewReader(body))
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set(types.ShownHeader, shown)
		w := httptest.NewRecorder()
		serveChecked(auth.As(r.caller, r.server), w, request)
		if w.Code != want {
			t.Fatalf("%s with revision %q: got %d, want %d: %.500s", path, shown, w.Code, want, w.Body)
		}
		return w.Header().Get(types.RevisionHeader)
	}
	const allocate = `{"count": 1, "purpose": "tests", "key": "k"}`
	whileFree := post("/pools/lab/allocate", "", allocate, 200)
	post("/pools/lab/allocate", whileFree, allocate, 200)
	post("/machines/m1/return", "yesterday", "{}", 400)
	post("/machines/m1/return", "0", "{}", 412)
	whileHeld := post("/machines/m1/return", whileFree, "{}", 412)
	post("/machines/m1/return", whileHeld, "{}", 200)
}

func TestReassignAndTheWarningsOfAPendingErase(t *testing.T) {
	r := rackWithFreeMachine(t)
	r.ask("POST /machines/m1/reassign", `{"purpose": "builds"}`, 400, "either a user or a group")
	r.ask("POST /machines/m1/reassign", `{"purpose": "builds", "user": "ci"}`, 400, `user \"ci\" not found`)
	r.ask("POST /users", `{"name": "ada", "role": "admin", "password": "a long enough passphrase"}`, 201)
	r.ask("POST /users", `{"name": "vera", "role": "viewer", "password": "a long enough passphrase"}`, 201)
	r.ask("POST /machines/m1/reassign", `{"purpose": "builds", "user": "vera"}`, 400, "vera is a viewer")
	r.ask("POST /machines/m1/reassign", `{"purpose": "builds", "group": "ci", "seconds": 7200}`, 200, `"state":"held"`, "!ERASED")
	r.ask("POST /machines/m1/release", "", 409, "lpmos machine return")
	r.ask("POST /machines/m1/extend?only_later=true", `{"seconds": 3600}`, 412)
	r.ask("POST /machines/m1/extend", `{"seconds": 3600}`, 200)
	r.ask("POST /machines/m1/protect", "", 200, "ERASED when its allocation to group ci expires")
	r.ask("POST /machines/m1/unprotect", "", 200)
	r.ask("PUT /machines/m1", `{"out_of_service": "fan"}`, 200, "!ERASED")
	r.ask("POST /machines/m1/return", "{}", 200, "pending_erase")
	r.ask("PUT /machines/m1", `{"out_of_service": ""}`, 200, "ERASED", "!pending_erase")
}
