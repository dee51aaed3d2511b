package api_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
)

const provisionalRequest = `{"key": "db", "count": 1, "purpose": "live", "take_over": true, "provisional": true,
	"install": {"settings": {"names": "db"}}}`

// newFullPool has the pool lab, whose only machine the caller holds under the name db. Machine ser1 is in no pool.
func newFullPool(t *testing.T) (holder batchRack, allocationID string) {
	admin := newBatchRack(t, 0).as("ann", people.Admin)
	const mac = "52:54:00:07:00:00"
	admin.propose(fleet.ReportMachine{NewID: "m0", BootID: "boot", SessionHash: "s0", MAC: mac, Inventory: wire.Inventory{
		Version: wire.InventoryVersion, System: wire.System{Serial: "SER0"}, NICs: []wire.NIC{{Name: "eth0", MAC: mac}},
		Disks: []wire.Disk{{Serial: "DISK0", SizeBytes: 1 << 30}}}})
	admin.netboot(1, "")
	admin.ask("PUT /pools/lab", `{"machines": ["m0"], "longest_hours": 1}`, 200)
	approval := admin.tick(admin.ask("GET /pools/lab/review", "", 200))
	approval.Plans[0].Disks = 1
	admin.ask("POST /pools/lab/approve", approval, 200)
	holder = admin.as("hana", people.Holder)
	var got types.Allocated
	err := json.Unmarshal(holder.ask("POST /pools/lab/allocate", provisionalRequest, 200, `"creation":"provisional"`), &got)
	if err != nil {
		t.Fatal(err)
	}
	return holder, got.Machines[0].Pool.Held().ID
}

func TestAnAllocationIsCheckedAsIfThePoolWereFree(t *testing.T) {
	r, _ := newFullPool(t)
	for _, c := range []struct {
		fields string
		status int
		text   string
	}{
		{`"install": {}, "select": "name=ser0 is:free"`, 200, `"matching":["m0"]`},
		{`"select": "name=ser1"`, 400, "0 of the 1 machines"},
		{`"seconds": 7200`, 400, "limits allocations to 1 hour"},
		{`"group": "blue"`, 403, "not in group"},
		{`"install": {"preset": "wbe"}, "partial": true`, 400, "preset wbe not found"},
		{`"install": {"without": ["image"]}`, 400, "cannot be disabled"},
		{`"install": {"settings": {"disk": "DISK1"}}`, 400, "work on 0 of the 1"},
		{`"install": {"settings": {"disk": "DISK1"}}, "partial": true`, 200, "m0"},
		{`"install": {"settings": {"names": "ser1"}}`, 400, "already named ser1"},
	} {
		r.ask("POST /pools/lab/check", `{"count": 1, "purpose": "x", `+c.fields+`}`, c.status, c.text)
	}
	r.ask("POST /pools/lba/check", provisionalRequest, 400, "pool lba not found")
}

func TestAnAllocationIsNotTakenOverOnceComplete(t *testing.T) {
	r, id := newFullPool(t)
	const complete = "POST /machines/m0/complete-allocation"
	r.as("olga", people.Operator).ask(complete, types.AllocationCompletion{AllocationID: id}, 403)
	r.ask(complete, types.AllocationCompletion{AllocationID: id}, 200, `"creation":"complete"`)
	r.ask("POST /pools/lab/allocate", provisionalRequest, 412, "already in use")
}

func TestOnlyTheSameKeyReturnsTheSameMachine(t *testing.T) {
	admin := newBatchRack(t, 0).as("ann", people.Admin)
	for i := range 2 {
		mac := fmt.Sprint("52:54:00:07:00:0", i)
		admin.propose(fleet.ReportMachine{NewID: fmt.Sprint("m", i), BootID: "boot", SessionHash: fmt.Sprint("s", i), MAC: mac, Inventory: wire.Inventory{
			Version: wire.InventoryVersion, NICs: []wire.NIC{{Name: "eth0", MAC: mac}}, Disks: []wire.Disk{{Serial: fmt.Sprint("DISK", i), SizeBytes: 1 << 30}}}})
	}
	admin.ask("PUT /pools/lab", `{"machines": ["m0", "m1"]}`, 200)
	approval := admin.tick(admin.ask("GET /pools/lab/review", "", 200))
	for i := range approval.Plans {
		approval.Plans[i].Disks = 1
	}
	admin.ask("POST /pools/lab/approve", approval, 200)
	const allocate, plain, keyed = "POST /pools/lab/allocate", `{"count": 1, "purpose": "2h tests"}`, `{"count": 1, "purpose": "2h tests", "key": "k"}`
	for _, purpose := range []string{"2h", "1d12h", "1.5h", " 3 Days"} {
		admin.ask(allocate, types.AllocationRequest{Count: 1, Purpose: purpose}, 400, "is a duration")
	}
	admin.ask(allocate, plain, 200)
	admin.ask(allocate, keyed, 200, `!"earlier"`)
	admin.ask(allocate, keyed, 200, `"earlier":1`)
	admin.ask(allocate, plain, 409)
}

func TestPoolIsBusyOnlyIfWaitingCanHelp(t *testing.T) {
	r, _ := newFullPool(t)
	admin := r.as("ann", people.Admin)
	const allocate = "POST /pools/lab/allocate"
	const one = `{"count": 1, "purpose": "ci"}`
	r.ask(allocate, one, 409, types.ErrorPoolBusy)

	admin.ask("PUT /pools/lab", `{"machines": ["m0", "m1"], "longest_hours": 1}`, 200) // m1 is not approved
	r.ask(allocate, `{"count": 2, "purpose": "ci"}`, 409, types.ErrorPoolTooSmall)

	admin.ask("POST /machines/actions", `{"machines": ["m0"], "action": "protect"}`, 200)
	r.ask(allocate, one, 409, types.ErrorPoolTooSmall)
}
