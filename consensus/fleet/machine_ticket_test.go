package fleet

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

func ticket(machine, id string) IssueTicket {
	return IssueTicket{MachineID: machine, ID: id, Door: wire.DoorMedium, Arch: "amd64", Life: time.Hour}
}

// withTicket is the report in a boot of its own.
func withTicket(b ReportMachine, boot, machine, id string) ReportMachine {
	b.BootID, b.SessionHash, b.TicketOf, b.Ticket = boot, "s-"+boot, machine, id
	return b
}

func surveyOf(b ReportMachine) SurveyMachine {
	b.Inventory.Uplink = &wire.Uplink{Cards: []string{b.MAC}, Address: "192.0.2.9/24"}
	return SurveyMachine{NewID: b.NewID, Hostname: "rented.example.org", IP: "192.0.2.9", Inventory: b.Inventory}
}

func TestATicketLetsOneAgentOfItsMachineIn(t *testing.T) {
	r, own, other := newRig(t), rackReport(1, sda()), rackReport(2, sda())
	refuses := func(words string, b ReportMachine) {
		t.Helper()
		if err := r.refused(Precondition, b); !strings.Contains(err.Message, words) {
			t.Errorf("got %q, want %q", err.Message, words)
		}
	}
	r.must(RaiseLevel{Level: Level}, own, other, ticket("m1", "old"), ticket("m1", "new"))
	refuses("replaced", withTicket(own, "a", "m1", "old"))
	refuses("is for machine", withTicket(other, "b", "m1", "new"))
	refuses("is for machine", withTicket(rackReport(3, sda()), "c", "m1", "new"))
	r.must(withTicket(own, "d", "m1", "new"), withTicket(own, "d", "m1", "new")) // an answer may be lost
	r.reloadSnapshot()
	refuses("already used", withTicket(own, "e", "m1", "new"))
	r.must(ticket("m1", "late"))
	r.at = r.at.Add(2 * time.Hour)
	refuses("expired", withTicket(own, "f", "m1", "late"))
	if m := r.machine("m1"); m.BootID != "d" || r.alarms() > 0 {
		t.Errorf("the session is that of boot %s, after %d alarms", m.BootID, r.alarms())
	}
}

func TestATicketDoesNotOutlastARestore(t *testing.T) {
	r, own := newRig(t), rackReport(1, sda())
	r.s.putCluster(&Cluster{ID: "c"})
	r.must(RaiseLevel{Level: Level}, own, ticket("m1", "k"), RaiseEpoch{Reason: "restored"})
	r.refused(Precondition, withTicket(own, "a", "m1", "k"))
	r.must(ticket("m1", "new"), withTicket(own, "b", "m1", "new"))
}

func TestATicketDoesNotOutlastItsHolder(t *testing.T) {
	returned := Machine{Ticket: &Ticket{ID: "k", Allocation: "a1", Expires: time.Unix(9, 0)}}
	if returned.CheckTicket("k", time.Unix(1, 0)) == nil {
		t.Error("the former holder's medium still works")
	}
}

func TestASurveyAllowsNothing(t *testing.T) {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, surveyOf(rackReport(1, sda())), surveyOf(rackReport(2, sda())))
	if m := r.machine("m1"); m.RunsAgent() || m.Name != "rented" || r.machine("m2").Name == "rented" {
		t.Errorf("the machine is %+v", m)
	}
	shutdown := ticket("m1", "k")
	shutdown.Door = wire.DoorSSH
	r.refused(Conflict, shutdown)
}

// ticketInLog adds to a kept log a machine that is read over SSH, and then boots a medium.
func ticketInLog(do func(Body)) {
	do(surveyOf(rackReport(95, sda())))
	do(ticket("m95", "k"))
	do(withTicket(rackReport(95, sda()), "medium", "m95", "k"))
	do(EndTicket{"m95", "k"})
	leaseInLog(do)
}

func TestAnApprovalForSSHKeepsItsNetworkAndStartsNoBMC(t *testing.T) {
	for _, overSSH := range []bool{false, true} {
		r, reported := newRig(t), rackReport(1, sda())
		reported.Inventory.Version = wire.InventoryVersion
		r.must(RaiseLevel{Level: Level}, debian(), surveyOf(reported))
		batch := CreateBatch{ID: "b", Settings: Settings{Image: "debian-12"}, Restart: true, OverSSH: overSSH, Confirm: 1,
			Plans: []BatchPlan{{MachineID: "m1", TaskID: "t1", PhoneToken: "token", Power: ChangeRestart}}}
		draft, _, err := r.s.Draft(batch, batch.Plans[0], r.at)
		if err != nil {
			t.Fatal(err)
		}
		batch.Plans[0].PlanHash = draft.PlanHash
		r.must(batch)
		if allows := r.s.needOf(r.machine("m1")).allows; (allows == ChangeNone) != overSSH {
			t.Errorf("over SSH is %v, and the BMC may do %q", overSSH, allows)
		}
		r.must(reported, reported) // by a netboot
		if task := r.task("t1"); task.Status != wire.StatusApproved || !strings.Contains(task.Plan.FirstBoot.NetworkConfig, "192.0.2.9/24") {
			t.Errorf("the task is %s (%s), with the network %q", task.Status, task.Review, task.Plan.FirstBoot.NetworkConfig)
		}
	}
}
