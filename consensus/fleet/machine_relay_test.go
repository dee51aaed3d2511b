package fleet

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
)

func relayedReport(i int) ReportMachine {
	report := withTicket(rackReport(i, sda()), fmt.Sprint("relayed-", i), fmt.Sprint("m", i), "k")
	report.Inventory.Version = wire.InventoryVersion
	report.Inventory.Firmware = fastReport("").Inventory.Firmware
	return report
}

// newRelayedRollout has two machines, of which the first is on its way into the agent.
func newRelayedRollout(t *testing.T) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, fastImage())
	batch := CreateBatch{ID: "b", Settings: Settings{Image: "debian-12", FastBoot: true}, Restart: true, OverSSH: true, Confirm: 2,
		Roll: &RollPlan{AtATime: 1, Patience: time.Minute, Life: time.Hour}}
	for i := 1; i <= 2; i++ {
		survey := surveyOf(relayedReport(i))
		survey.Inventory.Uplink.Address = fmt.Sprintf("192.0.2.%d/24", i)
		survey.Inventory.Host = &wire.Host{Relay: fmt.Sprint("host", i)}
		r.must(survey)
		plan := BatchPlan{MachineID: survey.NewID, TaskID: fmt.Sprint("t", i), PhoneToken: fmt.Sprint("token", i)}
		draft, _, err := r.s.Draft(batch, plan, r.at)
		if err != nil {
			t.Fatal(err)
		}
		plan.PlanHash = draft.PlanHash
		batch.Plans = append(batch.Plans, plan)
	}
	r.must(batch, BeginRound{"b"}, IssueTicket{MachineID: "m1", ID: "k", Door: wire.DoorSSH, Life: time.Hour})
	return r
}

func TestARelayedRolloutGoesOnOnlyWhenTheOSIsUp(t *testing.T) {
	for result, want := range map[RelayedBoot]Step{RelayedUp: StepUp, RelayedTimeout: StepSilent, RelayedSkipped: StepSilent} {
		r := newRelayedRollout(t)
		note := NoteRelayedBoot{TaskID: "t1", Result: result, HostKeys: []string{"first"}}
		r.must(relayedReport(1))
		r.refused(Conflict, note)
		r.writeDisk("t1", nil)
		r.reloadSnapshot()
		r.refused(Invalid, NoteRelayedBoot{TaskID: "t1"})
		r.must(note, BeginRound{"b"})
		step, nextWaits := r.s.Batch("b").Steps[0], r.task("t2").WaitsForTurn
		if step != want || nextWaits == (result == RelayedUp) {
			t.Errorf("after %s the step is %c, and the next machine waits: %t", result, step, nextWaits)
		}

		note.Result = RelayedUp
		r.must(note, NoteRelayedBoot{TaskID: "t1", Result: RelayedVerified, HostKeys: []string{"second"}})
		if in := r.machine("m1").Installed; r.s.Batch("b").Steps[0] != StepUp || in.HostKeys[0] != "first" {
			t.Errorf("after %s and two later reports, the OS is %+v", result, in)
		}
	}
}

func TestARelayedAgentStaysReachableIfItsTaskEndsDuringTheKexec(t *testing.T) {
	r := newRelayedRollout(t)
	r.must(CancelTask{TaskID: "t1"}, relayedReport(1))
	if r.machine("m1").RelayTicket() == nil {
		t.Error("the agent has no relay")
	}
}

func TestARelayedFastBootIsNotJudged(t *testing.T) {
	r := newRelayedRollout(t)
	r.must(relayedReport(1))
	plan := finding.WordedPlan(r.task("t1").Plan)
	if notes := strings.Join(plan.Notes, "\n"); plan.FastBoot == nil || !strings.Contains(notes, "if the SSH port") {
		t.Fatalf("the fast boot is %v, with the notes\n%s", plan.FastBoot, notes)
	}
	r.endFastInstall("t1")
	r.staySilent()
	if f := r.machine("m1").FastBoot(); f != nil || len(r.s.UnheardMachines()) > 0 {
		t.Errorf("the fast boot is watched: %+v", f)
	}
}

func startWithRelayedInstall(t *testing.T) *rig {
	r := newRelayedRollout(t)
	r.must(relayedReport(1))
	r.endFastInstall("t1")
	return r
}

func anyRelayedBootBody(t *rapid.T, _ *rig, m *Machine) Body {
	return NoteRelayedBoot{TaskID: m.TaskID, Result: evenly(t, "result", RelayedUp, RelayedVerified, RelayedTimeout, RelayedSkipped)}
}

// relayInLog adds a relayed install to a kept log.
func relayInLog(r *rig, do func(Body)) {
	survey := surveyOf(relayedReport(120))
	survey.Inventory.Uplink.Address = "192.0.2.120/24"
	survey.Inventory.Host = &wire.Host{Relay: "rented:22",
		Storage: &wire.HostStorage{Root: wire.RootOnNoDisk, ConfigDrives: []wire.ConfigDrive{{Name: "sr0", Label: "cidata"}}}}
	do(survey)
	do(PutPolicy{ApprovalCap: 100, ApprovalWindow: time.Hour, SecondApprover: SecondNever})
	batch := CreateBatch{ID: "relayed", Settings: Settings{Image: "debian-12"}, Restart: true, OverSSH: true, Confirm: 1,
		Plans: []BatchPlan{{MachineID: "m120", TaskID: "t120", PhoneToken: "token-120"}}}
	draft, _, err := r.s.Draft(batch, batch.Plans[0], r.at)
	if err != nil {
		r.t.Fatal(err)
	}
	batch.Plans[0].PlanHash = draft.PlanHash
	do(batch)
	do(IssueTicket{MachineID: "m120", ID: "k", Door: wire.DoorSSH, Life: time.Hour})
	do(relayedReport(120))
	do(r.start("t120"))
	do(r.advance("t120", wire.StageConfiguring, 95))
	finish := r.finish("t120", nil)
	finish.HostKey = "ssh-ed25519 installed"
	do(finish)
	do(NoteRelayedBoot{TaskID: "t120", Result: RelayedUp, HostKeys: []string{"key"}})
	if r.task("t120").CameUp == nil {
		r.t.Fatal("the relayed install has not come up")
	}
}

func TestAMachineThatNetbootsIsNotRelayed(t *testing.T) {
	r := newRelayedRollout(t)
	r.must(withTicket(relayedReport(1), "netboot", "", ""))
	if m := r.machine("m1"); m.UsesRelay() || m.RelayTicket() != nil {
		t.Error("the machine still has its relay")
	}
	r.writeDisk("t1", nil)
	r.refused(Conflict, NoteRelayedBoot{TaskID: "t1", Result: RelayedUp})
}

func TestAHalfWrittenMachineKeepsItsRelayUntilItsTaskIsDeleted(t *testing.T) {
	medium := IssueTicket{MachineID: "m1", ID: "iso", Door: wire.DoorMedium, Life: time.Hour}
	for _, drop := range []Body{medium, DeleteMachine{MachineID: "m1"}} {
		r := newRelayedRollout(t)
		r.refused(Conflict, drop)
		r.must(relayedReport(1))
		r.must(r.start("t1"))
		r.refused(Conflict, drop)
		r.must(CancelTask{TaskID: "t1"})
		r.refused(Conflict, drop)
		r.must(DeleteTask{TaskID: "t1"}, DecideBatch{ID: "b", Action: BatchCancel}, drop)

		startWithRelayedInstall(t).must(DecideBatch{ID: "b", Action: BatchCancel}, drop)
	}
}

func TestLevel6StoresNoConfigDrives(t *testing.T) {
	survey := surveyOf(relayedReport(1))
	survey.Inventory.Host = &wire.Host{Storage: &wire.HostStorage{ConfigDrives: []wire.ConfigDrive{{Name: "sr0"}}}}
	report, _ := survey.asReport()
	for level, want := range map[int]int{LevelHosts: 0, LevelVerified: 1} {
		tidied, _ := report.tidied(level)
		if got := len(tidied.Inventory.HostStorage().ConfigDrives); got != want {
			t.Errorf("level %d stores %d drives, want %d", level, got, want)
		}
	}
}
