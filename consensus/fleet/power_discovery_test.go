package fleet

import (
	"bytes"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// foundBMC is the row of a new machine.
func foundBMC(id string, n int) FoundBMC {
	macs := []string{fmt.Sprintf("52:54:00:07:07:%02x", n)}
	return FoundBMC{MachineID: id, NewName: fmt.Sprint("found-", n), NewMACs: macs, Address: fmt.Sprint("redfish://10.0.7.", n),
		Reading:  PowerReading{State: PowerOff, Protocol: "redfish", Pin: strings.Repeat("ab", 32)},
		Identity: BMCIdentity{Serials: []string{fmt.Sprint("FOUND", n)}, MACs: macs}}
}

func discovered(rows ...FoundBMC) AdoptBMCs {
	return AdoptBMCs{Network: netip.MustParsePrefix("10.0.7.0/24"), User: "root", Password: "sealed", Labels: map[string]string{"rack": "r7"}, BMCs: rows}
}

func TestADiscoveryIsStoredWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	known := FoundBMC{MachineID: "m1", Was: "10.0.9.1", Address: "ipmi://10.0.7.9"}
	for name, meanwhile := range map[string]Body{
		"the name is taken":       PutMachines{[]MachineEdit{{MachineID: "m1", Name: "found-2"}}},
		"the machine is declared": PutMachines{[]MachineEdit{{NewID: "m9", MACs: foundBMC("", 2).NewMACs}}},
		"another BMC is set":      PutBMC{MachineID: "m1", Address: new("10.0.9.2")},
		"the network is added":    PutBMCNetwork{Network: discovered().Network, Password: new(people.Secret("other"))},
	} {
		r := switched(t)
		r.must(meanwhile)
		networks := len(r.s.BMCNetworks())
		r.refused(Precondition, discovered(foundBMC("new1", 1), foundBMC("new2", 2), known))
		if r.s.Machine("new1") != nil || len(r.s.BMCNetworks()) != networks {
			t.Errorf("%s: a part of the table was stored", name)
		}
	}

	r, own := switched(t), foundBMC("new2", 2)
	own.OwnAccount = true
	r.must(discovered(foundBMC("new1", 1), own, known))
	first, second := r.machine("new1"), r.machine("new2")
	if p := first.Power; first.Labels["rack"] != "r7" || p.Pin == "" || p.Identity == nil || !first.IsOff() || first.BMCUnverified() || p.Password != "" {
		t.Errorf("the first machine is %+v", first)
	}
	if second.BMCUser != "root" || second.Power.Password != "sealed" || r.machine("m1").BMC != known.Address || r.machine("m1").Labels != nil {
		t.Errorf("the others are %+v and %+v", second, r.machine("m1"))
	}
}

// moving returns a rig whose machine m1 has a BMC that can be followed, and the command that does it.
func moving(t *testing.T, r *rig) MoveBMC {
	t.Helper()
	m := r.machine("m1")
	identity := BMCIdentity{UUID: m.IDs.UUID}
	r.must(NotePower{MachineID: "m1", Seq: m.Power.Seq, Identity: &identity, Reading: PowerReading{State: PowerOn, Verified: true}})
	return MoveBMC{MachineID: "m1", From: m.BMC, To: "10.0.9.2", Identity: identity}
}

func TestAMoveKeepsEverythingAndResumesAnApprovedStart(t *testing.T) {
	t.Parallel()
	for step, resumed := range map[PowerStep]string{PowerCheck: PowerCycle, PowerQueue: PowerOn} {
		r := reinstalling(t)
		r.must(PutBMC{MachineID: "m1", Password: new(people.Secret("own"))})
		r.must(r.powerStep(PowerDone))
		move := moving(t, r)
		r.must(r.approve("t1"))
		r.must(r.powerStep(step))
		r.failPower(ProblemCertificate)
		r.wantPower("")

		stranger := move
		stranger.Identity = BMCIdentity{UUID: "0b5c1a52-7e0f-4c55-9d3b-000000000009"}
		r.refused(Conflict, stranger)
		r.must(move)
		r.refused(Conflict, move)
		r.wantPower(resumed)
		p, task := r.power(), r.s.Task("t1")
		if r.machine("m1").BMC != move.To || p.Password != "own" || p.Pin != "ab" || p.Identity == nil || !p.Request.Netboot {
			t.Errorf("after step %d the power is %+v", step, p)
		}
		if task.Approval == nil || task.NotStarted {
			t.Errorf("after step %d the task is %+v", step, task)
		}
		if !bytes.Contains(snapshotOf(t, r.s), []byte("bmc.moved")) {
			t.Error("the move is not in the audit")
		}
	}
}

func TestAMoveRepeatsOnlyAPowerOnThatItExplains(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		action, problem string
		later           time.Duration
		want            string
	}{
		{PowerOn, ProblemUnreachable, 0, PowerOn},
		{PowerOn, ProblemUnreachable, 2 * time.Hour, PowerStatus},
		{PowerOn, ProblemRefused, 0, PowerStatus},
		{PowerCycle, ProblemUnreachable, 0, PowerStatus},
		{PowerOff, ProblemIdentity, 0, PowerStatus},
	} {
		r := switched(t)
		move := moving(t, r)
		r.must(AskPower{MachineID: "m1", Action: c.action})
		r.failPower(c.problem)
		r.at = r.at.Add(c.later)
		r.must(move)
		r.wantPower(c.want)
	}
}

// anyDiscoveryBody is anyBody for a machine that has a BMC.
func anyDiscoveryBody(t *rapid.T, r *rig, m *Machine) Body {
	identity, to := BMCIdentity{UUID: m.IDs.UUID}, oneOf(t, "to", "10.0.9.1", "10.0.9.2")
	return oneOf[Body](t, "discovery", AllowBMCLogins{Hosts: 1}, discovered(foundBMC(fmt.Sprint("f", r.index), 1)),
		AdoptBMCs{BMCs: []FoundBMC{{MachineID: m.ID, Was: m.BMC, Address: to, Identity: identity}}},
		BeginBMCSetup{MachineID: m.ID, PasswordChange: "c1", EnableIPMI: true},
		MoveBMC{MachineID: m.ID, From: m.BMC, To: to, Identity: identity})
}
