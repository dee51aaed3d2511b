package fleet

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// restartBatch is the batch of a command that reboots and installs m1. Its task is ID-0.
func (r *rig) restartBatch(id string) CreateBatch {
	r.t.Helper()
	b := CreateBatch{ID: id, Settings: Settings{Image: "debian-12"}, Restart: true, Confirm: 1}
	p := BatchPlan{MachineID: "m1", TaskID: id + "-0", PhoneToken: "token-" + id, Power: ChangeRestart, HasData: true}
	if t, _, err := r.s.Draft(b, p, r.at); err == nil {
		p.PlanHash = t.PlanHash
	} else {
		p.PlanHash = "refused"
	}
	b.Plans = []BatchPlan{p}
	return b
}

// runningAt has m1 running an OS that LPMOS did not install, with a BMC.
func runningAt(t *testing.T, level int) *rig {
	r := newRig(t)
	r.must(debian(), RaiseLevel{Level: level}, PutCluster{Cluster{ID: "c"}}, report("boot-1", withDebian(sda())))
	r.must(PutBMC{MachineID: "m1", Address: new("10.0.9.1")})
	r.must(r.powerStep(PowerDone), LeaveAgent{SessionHash: "s-boot-1"})
	return r
}

func TestRepeatingABatchReplacesOnlyAFailedStart(t *testing.T) {
	t.Parallel()
	r := runningAt(t, Level)
	r.must(r.restartBatch("a"))
	r.refused(Conflict, r.restartBatch("busy"))

	r.failPower(ProblemPassword)
	said := r.s.Audit(1)[0].What
	for _, want := range []string{"could not start", r.task("a-0").Approval.ExpiresAt.Format(time.RFC3339), "lpmos batch cancel a"} {
		if !strings.Contains(said, want) {
			t.Errorf("the audit says %q, want %q in it", said, want)
		}
	}
	stale := r.restartBatch("stale")
	stale.Plans[0].PlanHash = "another"
	r.refused(Precondition, stale)

	r.must(r.restartBatch("b"))
	wantSame(t, "the old task", r.task("a-0").Status, wire.StatusCancelled)
	wantSame(t, "the new task", r.task("b-0").Status, wire.StatusApproved)
	wantSame(t, "the problem that would keep the BMC from being tried", r.power().Problem, nil)
	r.wantPower(PowerCycle)

	r.failPower(ProblemPassword)
	reviewed := r.restartBatch("late")
	r.must(ServeBoot{MAC: mac1})
	r.refused(Conflict, reviewed)
}

func TestAnOlderLevelPointsFromAFailedStartToRetry(t *testing.T) {
	t.Parallel()
	r := runningAt(t, LevelHosts)
	r.must(r.restartBatch("a"))
	r.failPower(ProblemPassword)
	wantReason(t, "repeating", r.refused(Conflict, r.restartBatch("b")), "lpmos task retry a-0")
}

func TestAnExpiredApprovalLetsAMachineBootItsOS(t *testing.T) {
	t.Parallel()
	r := runningAt(t, Level)
	r.must(r.restartBatch("a"))
	r.failPower(ProblemPassword)
	wantSame(t, "boot while approved", r.s.BootAt(mac1, r.at).Action, BootAgent)
	r.at = r.at.Add(time.Hour)
	wantSame(t, "boot before the expiry is in the log", r.s.BootAt(mac1, r.at).Action, BootLocal)
	r.must(LapseApproval{TaskID: "a-0"})
	wantSame(t, "boot after the expiry", r.s.Boot(mac1).Action, BootLocal)

	again := r.approve("a-0")
	again.ConfirmSerial = "DISK-A"
	r.must(again)
	wantSame(t, "boot after a new approval", r.s.BootAt(mac1, r.at).Action, BootAgent)
}

func TestARetryRemembersItsFormerDisks(t *testing.T) {
	t.Parallel()
	r := switched(t)
	r.must(create("t1"), CancelTask{TaskID: "t1"}, RetryTask{TaskID: "t1", PhoneToken: "token-2"})
	wantSame(t, "former disks", r.task("t1").FormerDisks, []string{"DISK-A"})
}

func TestASilentBMCDoesNotForgetThatItsMachineWasOff(t *testing.T) {
	t.Parallel()
	r := switched(t)
	for _, poll := range []struct {
		state  string
		wasOff bool
	}{{"", false}, {PowerOff, false}, {"", true}, {"", true}, {PowerOn, false}} {
		r.must(NotePower{MachineID: "m1", Seq: r.power().Seq, Reading: PowerReading{State: poll.state}})
		wantSame(t, "WasOff after state "+poll.state, r.power().WasOff, poll.wasOff)
	}
}
