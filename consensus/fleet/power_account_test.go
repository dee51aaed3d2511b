package fleet

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

const claimedBMC = "10.0.9.21"

func reportWithBMC(boot string) ReportMachine {
	b := report(boot)
	b.Inventory.BMC = &wire.BMC{IP: claimedBMC}
	return b
}

func askAccount(id string) AskBMCAccount {
	return AskBMCAccount{MachineID: "m1", ID: id, Address: claimedBMC, User: "lpmos01", Password: people.Secret("sealed-" + id)}
}

func accountMade(boot, id string) NoteBMCAccount {
	return NoteBMCAccount{SessionHash: "s-" + boot, Result: wire.BMCAccountResult{ID: id, Slot: 3}}
}

func anyAccountBody(t *rapid.T, r *rig, m *Machine) Body {
	ask := askAccount(fmt.Sprint("a", r.index))
	ask.MachineID = m.ID
	a := m.BMCAccount
	if m.ClaimedBMC() == "" {
		return reportWithBMC("b1")
	}
	if !a.IsOpen() {
		return ask
	}
	result := wire.BMCAccountResult{ID: a.ID, Code: oneOf(t, "code", "", wire.CodeIPMIOff)}
	return oneOf[Body](t, "account", ask, NoteBMCAccount{SessionHash: m.SessionHash, Result: result}, LapseBMCAccount{MachineID: m.ID, ID: a.ID})
}

// claiming returns a rig whose machine m1 runs the agent, and reports a BMC that is not set up.
func claiming(t *testing.T) *rig {
	r := newRig(t)
	r.must(debian(), RaiseLevel{Level: Level}, PutCluster{Cluster{ID: "c"}}, reportWithBMC("boot-1"))
	return r
}

func (r *rig) wantAccount(status AccountStatus, problem string) *BMCAccount {
	r.t.Helper()
	a := r.machine("m1").BMCAccount
	if a == nil || a.Status != status || !strings.Contains(a.Problem, problem) {
		r.t.Fatalf("the account is %+v, want %s with %q", a, status, problem)
	}
	return a
}

func TestACreatedAccountBecomesTheLoginAndIsTried(t *testing.T) {
	t.Parallel()
	for before, after := range map[string]string{"": "ipmi://10.0.9.21", "10.0.9.21": "ipmi://10.0.9.21", "ipmi://10.0.9.21:6230": "ipmi://10.0.9.21:6230"} {
		r := claiming(t)
		if before != "" {
			r.must(PutBMC{MachineID: "m1", Address: &before})
			r.failPower(ProblemPassword)
		}
		r.must(askAccount("a1"), askAccount("a2"))
		if a := r.wantAccount(AccountCreating, ""); a.ID != "a1" || r.machine("m1").BMC != before {
			t.Errorf("a second approval made %+v, and the address is %q", a, r.machine("m1").BMC)
		}
		r.refused(Conflict, accountMade("boot-1", "a2"))
		r.refused(Conflict, accountMade("boot-0", "a1"))
		r.must(accountMade("boot-1", "a1"))
		if m := r.machine("m1"); m.BMC != after || m.BMCUser != "lpmos01" || m.Power.Password != "sealed-a1" || m.Power.Problem != nil {
			t.Errorf("after %q the BMC is %q with user %q and %+v", before, m.BMC, m.BMCUser, m.Power)
		}
		r.wantPower(PowerStatus)
		r.must(r.powerStep(PowerDone), accountMade("boot-1", "a1"))
		r.wantPower("")
		r.refused(Conflict, askAccount("a3"))
		for _, record := range r.s.audit {
			if text := plain.JSON(record); strings.Contains(text, "sealed") || strings.Contains(text, "lpmos01") || strings.Contains(text, claimedBMC) {
				t.Errorf("viewers can read %s", text)
			}
		}
		r.must(PutBMC{MachineID: "m1", Address: new("")})
		if strings.Contains(plain.JSON(r.machine("m1")), "sealed") {
			t.Error("the password outlives the BMC")
		}
	}
}

func TestWhatEndsARequestForAnAccount(t *testing.T) {
	t.Parallel()
	rival := reportWithBMC("rival")
	rival.NewID, rival.Inventory.System.UUID = "m2", "8f4d6d1e-1111-4222-8333-00000000beef"
	refusal := accountMade("boot-1", "a1")
	refusal.Result.Code, refusal.Result.Message = wire.CodeNoFreeSlot, "no {free} [slot]"
	for _, c := range []struct {
		end  Body
		says string
	}{
		{refusal, "no {free} [slot]"},
		{RaiseEpoch{Reason: "restored"}, "new epoch"},
		{rival, "another machine has reported with its ids"},
		{NoteDisplaced{SessionHash: "s-boot-0"}, "second agent"},
		{reportWithBMC("boot-2"), "restarted"},
		{LeaveAgent{SessionHash: "s-boot-1"}, "left the agent"},
		{PutBMC{MachineID: "m1", Address: new("")}, "changed the BMC's settings"},
		{PutMachines{[]MachineEdit{{MachineID: "m1", BMC: new("10.0.9.99")}}}, "changed the BMC's settings"},
	} {
		r := claiming(t)
		r.must(reportWithBMC("boot-0"), reportWithBMC("boot-1"), askAccount("a1"), reportWithBMC("boot-1"))
		r.wantAccount(AccountCreating, "")
		_, _ = r.do(c.end) // the rival is refused
		_, _ = r.do(accountMade("boot-1", "a1"))
		if a := r.wantAccount(AccountFailed, c.says); a.Password != "sealed-a1" || r.power().Password != "" {
			t.Errorf("%T: the password is not kept, or is in use", c.end)
		}
	}
}

func TestARequestForAnAccountWaitsForTheNextReportAndExpires(t *testing.T) {
	t.Parallel()
	away := func() *rig {
		r := claiming(t)
		r.must(LeaveAgent{SessionHash: "s-boot-1"}, askAccount("a1"), LapseBMCAccount{MachineID: "m1", ID: "a1"})
		r.wantAccount(AccountWaiting, "")
		r.refused(Conflict, accountMade("boot-1", "a1"))
		return r
	}
	r := away()
	r.must(reportWithBMC("boot-2"))
	if !r.machine("m1").BMCAccount.IsFor("s-boot-2") || len(r.s.LapsedBMCAccounts(r.at)) > 0 {
		t.Fatalf("the account is %+v", r.machine("m1").BMCAccount)
	}
	r.at = r.at.Add(accountLife)
	r.must(r.s.LapsedBMCAccounts(r.at)...)
	r.wantAccount(AccountFailed, "expired")

	r = away()
	r.at = r.at.Add(accountWait)
	r.must(reportWithBMC("boot-2"))
	r.wantAccount(AccountFailed, "expired")
}

func TestAnAccountIsRefused(t *testing.T) {
	t.Parallel()
	elsewhere := askAccount("a1")
	elsewhere.Address = "10.0.9.22"
	claiming(t).refused(Conflict, elsewhere)
	for _, address := range []string{"10.0.9.2", "ipmi://10.0.9.210", "bmc-1.example.com", WakeOnLAN} {
		r := claiming(t)
		r.must(PutBMC{MachineID: "m1", Address: &address})
		r.refused(Conflict, askAccount("a1"))
	}

	r := claiming(t)
	r.must(create("t1"))
	r.must(r.approve("t1"))
	r.must(r.start("t1"))
	r.refused(Conflict, askAccount("a1"))

	r = newRig(t)
	r.must(RaiseLevel{Level: LevelRacks}, reportWithBMC("boot-1"))
	r.refused(Conflict, askAccount("a1"))
}
