package fleet

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

func offlinePower(seq uint64, action, state string, at time.Time) OfflineAction {
	return OfflineAction{ID: fmt.Sprint("e", seq), Seq: seq, Kind: OfflinePower, At: at, By: "local", From: "socket",
		MachineID: "m1", Action: action, Outcome: OfflineDone, State: state, EndedAt: at}
}

func offlineRecord(actions ...OfflineAction) RecordOfflineActions {
	return RecordOfflineActions{NodeID: "n2", Actions: actions}
}

func emergencyRecords(s *State) (records []*audit.Record) {
	for _, r := range s.AuditTrail() {
		if strings.HasPrefix(r.Kind, "emergency.") {
			records = append(records, r)
		}
	}
	return records
}

func anyOfflineBody(t *rapid.T, r *rig, machine string) Body {
	a := offlinePower(rapid.Uint64Range(1, 50).Draw(t, "seq"), oneOf(t, "action", PowerOn, PowerOff, PowerCycle, PowerStatus),
		oneOf(t, "state", "", PowerOn, PowerOff), r.at)
	a.MachineID = machine
	a.Kind = oneOf(t, "kind", OfflinePower, OfflineRescue, OfflineConsole, OfflineSignIn)
	a.Outcome = oneOf(t, "outcome", OfflineDone, OfflineFailed, OfflineUnknown)
	return offlineRecord(a)
}

// offlineInLog adds to a kept log a power request that an emergency action overtakes.
func offlineInLog(do func(Body)) {
	then := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	off, rescue := offlinePower(1, PowerOff, PowerOff, then), offlinePower(2, PowerOn, PowerOn, then)
	off.MachineID = "m-found"
	rescue.MachineID = "m-found"
	rescue.Kind = OfflineRescue
	do(AskPower{MachineID: "m-found", Action: PowerCycle})
	do(offlineRecord(off))
	do(offlineRecord(off, rescue))
}

func TestAnOfflineActionIsRecordedOnceWithItsOwnTimeAndActor(t *testing.T) {
	r := switched(t)
	then := r.at
	off, on := offlinePower(5, PowerOff, PowerOff, then), offlinePower(9, PowerOn, PowerOn, then.Add(time.Hour))
	r.at = r.at.Add(7 * 24 * time.Hour)
	r.must(offlineRecord(off))
	restored, err := Restore(bytes.NewReader(snapshotOf(t, r.s)))
	if err != nil {
		t.Fatal(err)
	}
	r.s = restored
	r.must(offlineRecord(off, on), offlineRecord(off)) // each has a new command ID

	got := emergencyRecords(r.s)
	if len(got) != 2 {
		t.Fatalf("got %d records, want 2", len(got))
	}
	want := "local used emergency access on node n2 to power off: done (machine " + r.machine("m1").Name + ")"
	if first := got[0]; first.Sentence() != want || !first.At.Equal(then) || first.From != "socket" || first.Result != "done" {
		t.Errorf("got %+v (%s), want %q at %s from socket", first, first.Sentence(), want, then)
	}
	if p := r.power(); p.State != PowerOn || p.Request == nil || p.Request.Action != PowerStatus {
		t.Errorf("got state %q and request %+v, want on and a new reading", p.State, p.Request)
	}
}

func TestAnOfflineActionCancelsWhatTheClusterWasAboutToDo(t *testing.T) {
	for _, step := range []PowerStep{PowerCheck, PowerShutDown, PowerQueue} {
		r := switched(t)
		r.must(AskPower{MachineID: "m1", Action: PowerCycle})
		r.must(r.powerStep(step))
		stale := r.powerStep(PowerStart)
		r.must(offlineRecord(offlinePower(1, PowerOff, PowerOff, r.at)))
		if p := r.power(); p.Request.Switches() || p.Failure() == nil {
			t.Errorf("at step %q: got request %+v and failure %+v, want only a failure", step, p.Request, p.Failure())
		}
		r.refused(Conflict, stale)
	}

	r := switched(t)
	r.must(AskPower{MachineID: "m1", Action: PowerCycle}, offlineRecord(offlinePower(1, PowerStatus, PowerOn, r.at)))
	r.wantPower(PowerCycle) // a reading takes nothing over
}

func TestALocalCopyLeavesTheStateAlone(t *testing.T) {
	r := switched(t)
	before := content(t, r.s)
	m, err := r.s.ApplyLocally("m1", r.power(), Command{At: r.at, Body: AskPower{MachineID: "m1", Action: PowerOff}})
	if err != nil {
		t.Fatal(err)
	}
	impostor := UnrecordedMachine(mac1, "10.0.0.8", "dc1", nil, r.at)
	newcomer := UnrecordedMachine("52:54:00:00:00:77", "10.0.0.9", "dc1", r.machine("m1").Inventory, r.at)
	local := r.s.WithLocalChanges("n2", map[string]LocalChange{"m1": {Power: &m.Power}}, []*Machine{impostor, newcomer})

	if got := local.MachineByMAC(mac1); got.ID != "m1" || !got.Power.Request.Switches() {
		t.Errorf("got machine %s with request %+v, want m1 with its local request", got.ID, got.Power.Request)
	}
	if got := local.Machine(newcomer.ID); got == nil || got.Name != "m-525400000077" || got.IDs.Serial != "" {
		t.Errorf("got %+v, want the new machine without the name and serial of m1", got)
	}
	if got, want := len(local.AuditTrail()), len(r.s.AuditTrail()); got != want {
		t.Errorf("the copy has %d audit records, want %d", got, want)
	}
	if content(t, r.s) != before {
		t.Error("the state has changed")
	}
}

func TestAMachineThatMayBeWrittenIsRefusedInAnEmergency(t *testing.T) {
	for status, refused := range map[wire.Status]bool{wire.StatusPendingApproval: false, wire.StatusApproved: true,
		wire.StatusInstalling: true, wire.StatusCompleted: false} {
		r := at(t, status)
		m := r.machine("m1")
		if err := m.CheckNotWritten(r.s.Task(m.TaskID), r.at); (err != nil) != refused {
			t.Errorf("with a task that is %s: got %v, want refused = %v", status, err, refused)
		}
	}
}

func TestAMachineOfAPoolGetsNoRescueSystemInAnEmergency(t *testing.T) {
	r := switched(t)
	for state, refused := range map[PoolState]bool{PoolListed: false, PoolFree: true, PoolHeld: true} {
		m := *r.machine("m1")
		m.Membership = &Membership{Pool: "lab", State: state}
		if err := r.s.CheckEmergencyRescue(&m); (err != nil) != refused {
			t.Errorf("in state %s: got %v, want refused = %v", state, err, refused)
		}
	}
}
