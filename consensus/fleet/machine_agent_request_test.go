package fleet

import (
	"testing"
	"time"
)

// withUsedPC has machine m1, which has an OS and has left the agent.
func withUsedPC(t *testing.T) *rig {
	r := rigAt(t, Level)
	r.must(debian(), currentReport("boot-1", withDebian(sda())))
	r.must(LeaveAgent{SessionHash: r.machine("m1").SessionHash})
	return r
}

var requestM1 = RequestAgent{MachineIDs: []string{"m1", "forgotten"}}

func TestAnAgentRequestLapsesOrIsWithdrawn(t *testing.T) {
	t.Parallel()
	r := withUsedPC(t)
	wantSame(t, "before", r.s.NetbootAt(mac1, r.at).Action, BootLocal)
	r.must(requestM1)
	wantSame(t, "requested", r.s.NetbootAt(mac1, r.at).Action, BootAgent)
	wantSame(t, "an idle agent", r.s.BootAt(mac1, r.at).Action, BootLocal)
	wantSame(t, "lapsed", r.s.NetbootAt(mac1, r.at.Add(AgentRequestLife)).Action, BootLocal)
	wantSame(t, "from a wrong clock", r.s.NetbootAt(mac1, r.at.Add(-time.Hour)).Action, BootLocal)
	wantSame(t, "power request", r.machine("m1").Power.Request == nil, true)
	r.must(RequestAgent{MachineIDs: []string{"m1"}, Withdraw: true})
	wantSame(t, "withdrawn", r.s.NetbootAt(mac1, r.at).Action, BootLocal)
}

func TestARenewedAgentRequestMakesNoBootLoop(t *testing.T) {
	t.Parallel()
	r := withUsedPC(t)
	r.must(requestM1, currentReport("boot-2", withDebian(sda())))
	wantSame(t, "restarted by hand", r.s.NetbootAt(mac1, r.at).Action, BootAgent)
	r.must(LeaveAgent{SessionHash: r.machine("m1").SessionHash}, requestM1)
	wantSame(t, "sent to its disk", r.s.NetbootAt(mac1, r.at).Action, BootLocal)
	r.at = r.at.Add(AgentRequestLife)
	r.must(requestM1)
	wantSame(t, "a later request", r.s.NetbootAt(mac1, r.at).Action, BootAgent)
}

func TestAnAgentRequestSparesMachinesInUse(t *testing.T) {
	t.Parallel()
	for name, claim := range map[string]func(*rig){
		"protected":      func(r *rig) { r.must(ProtectMachine{MachineID: "m1", Protected: true}) },
		"adopted":        func(r *rig) { r.must(PutMachines{[]MachineEdit{{MachineID: "m1", BootsBy: new(bootsByDisk)}}}) },
		"out of service": func(r *rig) { r.must(PutMachines{[]MachineEdit{{MachineID: "m1", OutOfService: new("fan")}}}) },
		"installed": func(r *rig) {
			r.must(currentReport("boot-2", withDebian(sda())), create("t1"))
			r.install("t1")
		},
		"installed by a profile, and rescanned": func(r *rig) {
			r.machine("m1").LastBoot = &ProfileBoot{Profile: "rocky", Erases: true}
		},
		"installed by a profile, and tested by another": func(r *rig) {
			r.machine("m1").WrittenBy = "rocky"
			r.machine("m1").LastBoot = &ProfileBoot{Profile: "memtest"}
		},
	} {
		r := withUsedPC(t)
		r.must(requestM1)
		claim(r)
		wantSame(t, name+" after the request", r.s.NetbootAt(mac1, r.at).Action, BootLocal)
		r.must(requestM1)
		wantSame(t, name+" before the request", r.s.NetbootAt(mac1, r.at).Action, BootLocal)
	}
}

// An install approves a machine that has left the agent in advance, with neither --restart nor --next-boot.
func TestAServerInUseDoesNotCountAsHavingLeftTheAgent(t *testing.T) {
	t.Parallel()
	for name, claim := range map[string]func(*Machine){
		"adopted":                func(m *Machine) { m.BootsBy = bootsByDisk },
		"installed by a profile": func(m *Machine) { m.LastBoot = &ProfileBoot{Profile: "rocky", Erases: true} },
	} {
		r := withUsedPC(t)
		m := *r.machine("m1")
		wantSame(t, "a used PC", r.s.HasLeftAgent(&m, r.at), true)
		claim(&m)
		wantSame(t, name, r.s.HasLeftAgent(&m, r.at), false)
	}
}
