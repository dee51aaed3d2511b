package fleet

import (
	"reflect"
	"slices"
	"testing"
	"time"
)

// lookingNow returns the caller with the current state on their screen.
func (r poolRig) lookingNow(by Origin) Origin {
	by.Shown = r.s.Revision()
	return by
}

// A new command that names a machine or a task fails here until checkActor covers it or it is exempted.
func TestEveryCommandAppliesToWhatWasShown(t *testing.T) {
	exempt := []string{
		// Nodes and agents send these.
		"start_install", "finish_install", "lapse_approval", "lapse_boot", "take_boot", "note_power", "note_turn",
		"note_bmc_account", "lapse_bmc_account", "note_storage", "note_system_boot", "note_fast_boot", "move_bmc",
		"expire_allocation", "erase_returned", "note_lost_cables", "extend_lease", "end_lease",
		"learn_bootloader", "retry_bootloader", "note_disk_loop", "put_recovery_key", "note_raid", "note_bmc_job",
		// These edit records, and neither interrupt a machine nor write to it.
		"assign_address", "put_bmc", "ask_bmc_account", "accept_hardware", "accept_storage", "release_hold", "end_ticket",
		"complete_allocation", "note_recovery_key_read",
	}
	r := newPoolRig(t)
	late := r.lookingNow(firstAdmin)
	r.handOut(time.Time{})
	r.ask(redToken, "", create("t1"))
	for name, zero := range bodies {
		body := reflect.New(reflect.TypeOf(zero)).Elem()
		for field, id := range map[string]string{"MachineID": "m1", "TaskID": "t1"} {
			if f := body.FieldByName(field); f.IsValid() {
				f.SetString(id)
			}
		}
		if body.IsZero() || slices.Contains(exempt, name) {
			continue
		}
		c := Command{Body: body.Interface().(Body)}
		if err := r.s.checkActor(c.AskedBy(late)); ErrorCode(err) != Precondition {
			t.Errorf("%s after the machine was allocated: got %v, want a failed precondition", name, err)
		}
		if err := r.s.checkActor(c.AskedBy(r.lookingNow(firstAdmin))); err != nil {
			t.Errorf("%s with the present allocation: %v", name, err)
		}
	}
}

func TestALateAnswerAboutSeveralMachinesIsRefused(t *testing.T) {
	r := newPoolRig(t)
	late := r.lookingNow(firstAdmin)
	r.handOut(time.Time{})
	current := r.lookingNow(firstAdmin)
	service := func(why string) Body { return PutMachines{[]MachineEdit{{MachineID: "m1", OutOfService: &why}}} }
	batch := CreateBatch{ID: "b1", Settings: Settings{Image: "debian-12"}, Plans: []BatchPlan{{MachineID: "m1", TaskID: "t1"}}}
	r.ask(late, Precondition, AskCheck{MachineIDs: []string{"m1"}})
	r.ask(late, "", service(""))
	r.ask(late, "", service("fan"))
	r.ask(late, "", service("two fans"))
	for _, b := range []Body{service(""), r.approval(true), batch, DecideBatch{ID: "b1", Action: BatchCancel}} {
		r.ask(late, Precondition, b)
		r.ask(current, "", b)
	}
	r.ask(late, "", ProtectMachine{MachineID: "m1", Protected: true})
}

func TestEveryChangeOfAllocationVoidsAConfirmation(t *testing.T) {
	r := newPoolRig(t)
	giveBack := ReturnMachine{MachineID: "m1"}
	sawFree := r.lookingNow(firstAdmin)
	r.handOut(time.Time{})
	sawRed := r.lookingNow(firstAdmin)
	r.ask(redToken, "", ExtendAllocation{MachineID: "m1", Until: r.at.Add(time.Hour)})
	r.ask(sawRed, "", toBlue())
	r.ask(sawRed, Precondition, giveBack)
	sawBlue := r.lookingNow(firstAdmin)
	r.ask(blueToken, "", giveBack)
	r.ask(sawBlue, Precondition, giveBack)
	r.ask(sawFree, Precondition, giveBack)

	r.s.cluster = &Cluster{Epoch: 1}
	beforeRestore := r.lookingNow(firstAdmin)
	r.restoreBackup()
	r.ask(beforeRestore, Precondition, giveBack)
	r.ask(r.lookingNow(firstAdmin), "", giveBack)
	beforeRestore.Shown.Epoch = 0
	r.ask(beforeRestore, "", giveBack)
}

func TestReleasedLevelsIgnoreWhatWasShown(t *testing.T) {
	r := newPoolRig(t)
	r.s.level = LevelPlans
	late := r.lookingNow(firstAdmin)
	late.Shown.Epoch = 7
	r.handOut(time.Time{})
	r.ask(late, "", ReturnMachine{MachineID: "m1"})
	if got := r.machine("m1").AllocationIndex; got != 0 {
		t.Errorf("level 5 stored the allocation index %d", got)
	}
}
