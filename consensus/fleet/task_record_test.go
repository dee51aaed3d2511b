package fleet

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

func TestNoPlanKeepsAnAddressThatItsMachineHasLost(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]Body{
		"edited":     PutMachines{[]MachineEdit{{MachineID: "m1", Address: new("10.0.0.21")}}},
		"assigned":   AssignAddress{MachineID: "m1", Address: "10.0.0.21"},
		"unassigned": AssignAddress{MachineID: "m1"},
	} {
		for _, approved := range []bool{false, true} {
			r, task := newRig(t), create("t1")
			task.Spec.Network = &NetworkForm{Static: true, Prefix: 24}
			r.must(append(rackStart(), AssignAddress{MachineID: "m1", Address: "10.0.0.20"}, task)...)
			if approved {
				r.must(r.approve("t1"))
			}
			if r.edit(MachineEdit{MachineID: "m1", Note: new("harmless")}); r.task("t1").Undecided() == approved {
				t.Errorf("a note left the task %s", r.task("t1").Status)
			}
			r.must(change)
			if got := r.task("t1"); !got.Undecided() || strings.Contains(plain.JSON(got.Plan), "10.0.0.20") {
				t.Errorf("%s: the task is %s with plan %s", name, got.Status, plain.JSON(got.Plan))
			}
		}
	}
}

func TestAnEditSaysThatAnOpenTaskKeepsItsDisk(t *testing.T) {
	t.Parallel()
	r := recordRig(t)
	r.must(report("boot"), create("t1"))
	if got := r.edit(MachineEdit{MachineID: "m1", Disk: new("DISK-B")}).Warnings; len(got) != 2 || !strings.Contains(got[0], "task t1") || !strings.Contains(got[1], "no disk") {
		t.Errorf("the warnings are %q", got)
	}
}

func TestAProtectedMachineKeepsItsDeclaredIDs(t *testing.T) {
	t.Parallel()
	r := recordRig(t)
	r.edit(MachineEdit{NewID: "d1", MACs: []string{mac1}})
	r.must(ProtectMachine{MachineID: "d1", Protected: true})
	r.edit(MachineEdit{MachineID: "d1", MACs: []string{mac1}, Name: "db"})
	r.tryEdit(MachineEdit{MachineID: "d1", MACs: []string{mac2}})
	r.tryEdit(MachineEdit{MachineID: "d1", Serial: "OTHER"})
	r.must(report("boot"))
	r.refused(Conflict, create("t1"))
}

func TestATaskForANewCardWaitsBehindABootRequest(t *testing.T) {
	t.Parallel()
	r := recordRig(t)
	r.edit(MachineEdit{NewID: "m1", MACs: []string{mac2}})
	r.must(ask("rescue"), create("t1"))
	r.edit(MachineEdit{MachineID: "m1", MACs: []string{mac1}})
	if m := r.machine("m1"); m.NextBoot != nil && m.TaskID != "" {
		t.Error("the machine has both a task and a boot request")
	}
	if r.must(report("boot")); r.task("t1").Status != wire.StatusPendingApproval {
		t.Errorf("the task is %s", r.task("t1").Status)
	}
}

func TestATaskStopsWaitingForAMACThatItsMachineHasLost(t *testing.T) {
	t.Parallel()
	r := withDeclaredBMC(t)
	r.must(batchWithRetries(), PutMachines{[]MachineEdit{{MachineID: "m1", MACs: []string{mac2}, OnlyTheseIDs: true}}})
	if task := r.s.TaskForMAC(mac1); task != nil {
		t.Errorf("task %s still waits for the old MAC", task.ID)
	}
}
