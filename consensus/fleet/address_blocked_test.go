package fleet

import (
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func setAddressOf(id, address string) PutMachines {
	return PutMachines{[]MachineEdit{{MachineID: id, Address: &address}}}
}

func TestAnInstallWaitsForABlockedAddress(t *testing.T) {
	t.Parallel()
	const advice = "lpmos lease release " + leasedAddress
	moved := setAddressOf("m91", "10.9.0.6")
	for name, block := range map[string][]Body{
		"forgotten":   leaseBeforeForgetting(),
		"moved":       append(leaseBeforeForgetting()[:4], moved),
		"short lease": append(leaseBeforeForgetting()[:3], moved),
	} {
		t.Run(name, func(t *testing.T) {
			r := rigAt(t, Level)
			r.must(block...)
			r.must(debian(), currentReport("boot-1", sda()), create("t1"), setAddressOf("m1", leasedAddress))
			wantError(t, r.refused(Conflict, r.approve("t1")), advice)
			r.must(CancelTask{TaskID: "t1"})
			wantError(t, r.refused(Conflict, create("t2")), advice)
			wantError(t, r.s.CheckJoin(r.machine("m1"), Settings{}, r.at), advice)

			r.must(createErase("e1"))
			r.must(r.approveErase("e1"), CancelTask{TaskID: "e1"})

			r.must(EndLease{leasedCard, leasedAddress, true}, create("t2"))
			r.must(r.approve("t2"))
		})
	}
}

func TestABlockedAddressStopsNoInstallOfAnOldLog(t *testing.T) {
	t.Parallel()
	r := rigAt(t, LevelDefaults)
	r.must(leaseBeforeForgetting()...)
	r.must(debian(), currentReport("boot-1", sda()), setAddressOf("m1", leasedAddress), create("t1"))
	r.must(r.approve("t1"))
}

func TestOnlyAnEraseThatLeavesNoOSEndsLongLeases(t *testing.T) {
	t.Parallel()
	secondOS := withDebian(plainDisk("DATA"))
	for name, c := range map[string]struct {
		level  int
		disks  []wire.Disk
		erased []string
		leases int
	}{
		"all disks":          {Level, usedDisks(), nil, 0},
		"the OS disk":        {Level, usedDisks(), []string{"DISK-A"}, 0},
		"a data disk":        {Level, usedDisks(), []string{"DATA"}, 1},
		"one of two systems": {Level, []wire.Disk{withDebian(sda()), secondOS}, []string{"DISK-A"}, 1},
		"an old log":         {LevelDefaults, usedDisks(), nil, 1},
	} {
		r := rigAt(t, c.level)
		install := create("t1")
		install.Spec.Disk = "DISK-A"
		r.must(leaseBeforeForgetting()[:2]...)
		r.must(debian(), currentReport("boot-1", c.disks...), setAddressOf("m1", leasedAddress),
			ExtendLease{mac1, leasedAddress, leaseEnd}, install)
		r.install("t1")
		r.must(currentReport("boot-2", c.disks...), createErase("e1", c.erased...))
		r.must(r.approveErase("e1"))
		r.must(r.start("e1"))
		wantSame(t, name+": leases after an install, during the erase", len(r.s.LongLeases()), 1)
		r.must(r.finishErase("e1"))
		wantSame(t, name+": leases", len(r.s.LongLeases()), c.leases)
	}
}
