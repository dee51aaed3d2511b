package fleet

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

// withDeclaredBMC has m1, which has never booted.
func withDeclaredBMC(t *testing.T) *rig {
	r := newRig(t)
	r.must(debian(), RaiseLevel{Level: Level}, PutCluster{Cluster{ID: "c"}},
		PutMachines{[]MachineEdit{{NewID: "m1", Name: "new", MACs: []string{mac1}}}}, PutBMC{MachineID: "m1", Address: new("10.0.9.1")})
	r.must(r.powerStep(PowerDone))
	return r
}

func batchWithRetries() CreateBatch {
	return CreateBatch{ID: "b", Settings: Settings{Image: "debian-12"}, Restart: true,
		Plans: []BatchPlan{{MachineID: "m1", TaskID: "t1", PhoneToken: "token-1", Power: ChangePowerOn, Retries: true}}}
}

func (r *rig) powerOnAndNetboot() {
	r.must(r.powerStep(PowerStart))
	r.must(r.powerStep(PowerDone))
}

func startWithFailedBootloader(t *testing.T) *rig {
	r := withDeclaredBMC(t)
	r.must(batchWithRetries())
	r.powerOnAndNetboot()
	return r
}

func anyBootloaderBody(t *rapid.T, r *rig, m *Machine) Body {
	learned := LearnedBootloader{Seq: evenly[uint64](t, "seq", 0, 1, 2), Use: BootloaderShim}
	return evenly[Body](t, "kind", LearnBootloader{MachineID: m.ID, Learned: learned}, RetryBootloader{MachineID: m.ID, Since: r.at},
		PutMachines{[]MachineEdit{{MachineID: m.ID, Bootloader: new("ipxe-2019")}}}, NoteDiskLoop{MachineID: m.ID},
		RequestAgent{MachineIDs: []string{m.ID}}, RequestAgent{MachineIDs: []string{m.ID}, Withdraw: true},
		KeepInAgent{MachineIDs: []string{m.ID}}, DismissPowerFailure{MachineID: m.ID})
}

func bootloaderInLog(r *rig, do func(Body)) {
	do(PutMachines{[]MachineEdit{{NewID: "m130", MACs: []string{nthMAC(130)}, Bootloader: new("auto")}}})
	do(PutBMC{MachineID: "m130", Address: new("10.0.9.130")})
	step := func(step PowerStep) {
		note := r.powerStep(step)
		note.MachineID, note.Seq = "m130", r.machine("m130").Power.Seq
		do(note)
	}
	step(PowerDone)
	batch := batchWithRetries()
	batch.ID, batch.Plans[0].MachineID, batch.Plans[0].TaskID, batch.Plans[0].PhoneToken = "retries", "m130", "t130", "token-130"
	do(batch)
	step(PowerStart)
	step(PowerDone)
	do(RetryBootloader{MachineID: "m130", Since: r.at})
	do(LearnBootloader{MachineID: "m130", Learned: LearnedBootloader{Seq: 2, Use: BootloaderShim, Failed: "ipxe", Misses: 1}})
	if r.machine("m130").Power.Request == nil {
		r.t.Fatal("the machine is not rebooted")
	}
}

func TestAnApprovalAllowsTwoGracefulRebootsForTheBootloader(t *testing.T) {
	t.Parallel()
	r := startWithFailedBootloader(t)
	retry := RetryBootloader{MachineID: "m1", Since: r.at}
	for range 2 {
		r.must(retry)
		if got := r.power().Request; got.Action != PowerCycle || got.Hard || !got.Netboot {
			t.Fatalf("the request is %+v", got)
		}
		r.refused(Conflict, retry)
		r.powerOnAndNetboot()
	}
	r.refused(Conflict, retry)
}

func TestWhatRulesOutARebootForTheBootloader(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		batch func(*CreateBatch)
		then  func(*rig)
	}{
		"not announced":  {batch: func(b *CreateBatch) { b.Plans[0].Retries = false }},
		"no restart":     {batch: func(b *CreateBatch) { b.Restart = false }},
		"canceled":       {then: func(r *rig) { r.must(CancelTask{TaskID: "t1"}) }},
		"expired":        {then: func(r *rig) { r.at = r.at.Add(24 * time.Hour) }},
		"holds an OS":    {then: func(r *rig) { r.must(PutMachines{[]MachineEdit{{MachineID: "m1", BootsBy: new("disk")}}}) }},
		"out of service": {then: func(r *rig) { r.must(PutMachines{[]MachineEdit{{MachineID: "m1", OutOfService: new("fan")}}}) }},
	} {
		t.Run(name, func(t *testing.T) {
			r, batch := withDeclaredBMC(t), batchWithRetries()
			if c.batch != nil {
				c.batch(&batch)
			}
			r.must(batch)
			r.powerOnAndNetboot()
			if c.then != nil {
				c.then(r)
			}
			r.refused(Conflict, RetryBootloader{MachineID: "m1", Since: r.at})
		})
	}
	r := withDeclaredBMC(t)
	r.must(batchWithRetries())
	r.must(r.powerStep(PowerDone)) // it was running already, and nobody has allowed a reboot
	r.refused(Conflict, RetryBootloader{MachineID: "m1", Since: r.at})
}

func TestOnlyMachinesFromBeforeTheUpgradeKeepThe2019IPXE(t *testing.T) {
	t.Parallel()
	adopt := func(id string, n int) Body {
		return PutMachines{[]MachineEdit{{NewID: id, MACs: []string{nthMAC(n)}, Adopt: true}}}
	}
	r := newRig(t)
	r.must(RaiseLevel{Level: LevelHosts}, adopt("old", 1), PutMachines{[]MachineEdit{{NewID: "declared", MACs: []string{nthMAC(2)}}}})
	if !r.s.Keeps2019(r.machine("old")) {
		t.Error("during the upgrade, an adopted machine gets the current iPXE")
	}
	r.must(RaiseLevel{Level: LevelVerified}, adopt("new", 3))
	r.reloadSnapshot()
	for id, want := range map[string]bool{"old": true, "declared": false, "new": false} {
		if got := r.s.Keeps2019(r.machine(id)); got != want {
			t.Errorf("machine %s keeps it: %t", id, got)
		}
	}

	stale := LearnBootloader{MachineID: "old", Learned: LearnedBootloader{Seq: 1, Use: BootloaderShim}}
	r.must(stale, PutMachines{[]MachineEdit{{MachineID: "old", Bootloader: new("auto")}}}, stale)
	if m := r.machine("old"); m.Keeps2019 || m.Learned.Use != "" {
		t.Errorf("setting auto leaves %+v, and the 2019 build: %t", m.Learned, m.Keeps2019)
	}
}
