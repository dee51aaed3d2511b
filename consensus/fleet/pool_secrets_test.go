package fleet

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
)

// heldWithSecrets has red's secrets in packed, unpacked and current tasks of m1. Task t99 installed it.
func heldWithSecrets(t *testing.T, level int) poolRig {
	r := poolRig{newRig(t)}
	r.s.past.unpacked = 2
	admins := create("t00")
	admins.Spec.UserData = "#cloud-config\n# the admin's\n"
	r.must(RaiseLevel{Level: level}, debian(), currentReport("b1"), admins, CancelTask{TaskID: "t00"}, labWith("m1"))
	r.handOut(r.at.Add(time.Hour))
	createAsRed := func(id string) {
		b := create(id)
		b.Spec.UserData = "#cloud-config\n# red-secret\n"
		b.Spec.NetworkConfig = "version: 2\n# red-secret\n"
		b.Spec.SSHKeys = []string{"ssh-ed25519 AAAA red-secret"}
		r.ask(redToken, "", b)
	}
	for i := range packSize + 5 {
		id := fmt.Sprintf("t%02d", i+1)
		createAsRed(id)
		r.must(CancelTask{TaskID: id})
	}
	r.must(RetryTask{TaskID: "t01"}, CancelTask{TaskID: "t01"})
	createAsRed("t99")
	r.install("t99")
	return r
}

func TestAHoldersSecretsEndWithTheAllocation(t *testing.T) {
	giveBack, upgrade := ReturnMachine{MachineID: "m1"}, RaiseLevel{Level: Level}
	expire, deleteTask := ExpireAllocation{MachineID: "m1"}, DeleteTask{TaskID: "t99"}
	for name, c := range map[string]struct {
		level int
		end   []Body
	}{
		"return":             {Level, []Body{giveBack}},
		"expiry":             {Level, []Body{expire, expire}},
		"open task":          {Level, []Body{RetryTask{TaskID: "t02"}, giveBack}},
		"task deleted first": {Level, []Body{deleteTask, giveBack}},
		"task deleted later": {Level, []Body{giveBack, deleteTask}},
		"left the pool":      {LevelPlans, []Body{giveBack, upgrade, labWith()}},
		"pool deleted":       {LevelPlans, []Body{giveBack, upgrade, DeleteMachinePool{Name: "lab"}}},
		"forgotten":          {LevelPlans, []Body{giveBack, labWith(), upgrade, DeleteMachine{MachineID: "m1"}}},
	} {
		t.Run(name, func(t *testing.T) {
			r := heldWithSecrets(t, c.level)
			clone := r.s.Clone()
			before := content(t, clone)
			for _, b := range c.end {
				r.at = r.at.Add(time.Hour)
				r.must(b)
			}
			if content(t, clone) != before {
				t.Error("an earlier copy of the state has changed")
			}
			r.reloadSnapshot()
			stored := string(snapshotOf(t, r.s)) + plain.JSON(r.s.Tasks())
			if n := strings.Count(stored, "red-secret"); n > 0 {
				t.Errorf("the secret is still stored %d times", n)
			}
			if r.task("t00").Spec.UserData == "" {
				t.Error("a task from before the allocation has lost its user data")
			}
			r.wantSettingsEnded()
		})
	}
}

func (r poolRig) wantSettingsEnded() {
	r.t.Helper()
	r.ask(firstAdmin, Conflict, RetryTask{TaskID: "t01"})
	for _, m := range r.s.Machines() {
		if _, known := r.s.InstalledWith(m); known {
			r.t.Error("a reinstall would use the holder's settings")
		}
	}
}

func TestSettingsOfAnAllocationFromBeforeTheUpgradeAreNotUsed(t *testing.T) {
	r := heldWithSecrets(t, LevelPlans)
	r.must(ReturnMachine{MachineID: "m1"}, RaiseLevel{Level: Level})
	r.wantSettingsEnded()
	r.eraseReturned("u1", currentReport("b2"), nil)
	r.ask(blueToken, "", allocation("a2", time.Time{}))
	r.wantSettingsEnded()
}

func TestARedactedTaskIsNotRetriedByItsOwnHolder(t *testing.T) {
	r := heldWithSecrets(t, Level)
	r.must(ReturnMachine{MachineID: "m1"})
	r.eraseReturned("u1", currentReport("b2"), nil)
	r.ask(redToken, "", allocation("a2", time.Time{}))
	r.ask(redToken, Conflict, RetryTask{TaskID: "t01"})
}
