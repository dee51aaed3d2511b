package fleet

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

const (
	leasedCard, nextCard = "52:54:00:09:00:01", "52:54:00:09:00:02"
	leasedAddress        = "10.9.0.5"
)

var leaseEnd = time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)

func withLeasedAddress(id, mac string) PutMachines {
	return PutMachines{[]MachineEdit{{NewID: id, MACs: []string{mac}, Address: new(leasedAddress)}}}
}

// leaseBeforeForgetting gives a machine a long lease, and forgets it.
func leaseBeforeForgetting() []Body {
	return []Body{PutNode{Node: Node{ID: "n9", Name: "n9", Level: Level}}, ClaimPool{NodeID: "n9", Network: "10.9.0.0/24", First: "10.9.0.100", Last: "10.9.0.199"},
		withLeasedAddress("m91", leasedCard), ExtendLease{leasedCard, leasedAddress, leaseEnd}, DeleteMachine{MachineID: "m91"}}
}

func anyLeaseCommand(t *rapid.T) Body {
	return rapid.SampledFrom([]Body{ExtendLease{leasedCard, leasedAddress, leaseEnd}, EndLease{MAC: leasedCard, Address: leasedAddress},
		keepForBMC(leasedCard), keepForBMC("")}).Draw(t, "lease")
}

func leaseInLog(do func(Body)) {
	for _, b := range leaseBeforeForgetting() {
		do(b)
	}
	do(withLeasedAddress("m92", nextCard))
	do(EndLease{leasedCard, leasedAddress, true})
	do(ServeAddresses{"n9", []string{leasedAddress}})
	do(ExtendLease{nextCard, leasedAddress, leaseEnd})
	do(KeepBMCAddresses{map[string]string{"10.9.0.171": "52:54:00:09:01:71", "10.9.0.172": "52:54:00:09:01:72"}})
	do(KeepBMCAddresses{map[string]string{"10.9.0.172": ""}})
}

func keepForBMC(mac string) KeepBMCAddresses {
	return KeepBMCAddresses{map[string]string{leasedAddress: mac}}
}

func TestABMCsAddressIsKeptFromEverybodyElse(t *testing.T) {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level})
	r.must(leaseBeforeForgetting()[:2]...)
	r.must(keepForBMC(leasedCard), keepForBMC(nextCard), KeepBMCAddresses{map[string]string{"10.9.0.6": leasedCard}})
	if got := r.s.LongLeases(); len(got) != 1 || got[0].MAC != leasedCard || r.s.LongLease(leasedAddress, leaseEnd) == nil {
		t.Fatalf("got %+v, want only the first reservation, without an end", got)
	}
	r.must(withLeasedAddress("m92", nextCard))
	if m := r.s.MachineByAddress(leasedAddress); m != nil {
		t.Errorf("machine %s got the BMC's address", m.ID)
	}
	r.refused(Conflict, EndLease{leasedCard, leasedAddress, true})

	r.must(keepForBMC(""), keepForBMC(nextCard))
	if got := r.s.LongLease(leasedAddress, r.at.Add(24*time.Hour)); got == nil || got.MAC != leasedCard || got.BMC {
		t.Errorf("a day after its end: got %+v, want the BMC's ordinary long lease", got)
	}
	if got := r.s.LongLease(leasedAddress, r.at.Add(27*time.Hour)); got != nil {
		t.Errorf("after that: got %+v, want none", got)
	}
}

func TestNoBMCGetsTheAddressOfAMachineOrOfTwoSites(t *testing.T) {
	const subnet = "10.9.0.0/24"
	node := func(id string) Body {
		return PutNode{Node: Node{ID: id, Name: id, Level: Level, Networks: []string{subnet}}}
	}
	for name, before := range map[string][]Body{
		"a machine's address": {withLeasedAddress("m92", nextCard)},
		"a machine's NIC":     {PutMachines{[]MachineEdit{{NewID: "m92", MACs: []string{leasedCard}}}}},
		"two sites":           {node("a"), node("b"), NoteSharing{"a", subnet, "b", subnet, SharingSeparate}},
	} {
		r := newRig(t)
		r.must(RaiseLevel{Level: Level})
		r.must(append(before, keepForBMC(leasedCard))...)
		if got := r.s.LongLeases(); len(got) != 0 {
			t.Errorf("%s: got %+v, want no reservation", name, got[0])
		}
	}
}

func TestALongLeaseKeepsItsAddressFromOthers(t *testing.T) {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level})
	r.must(leaseBeforeForgetting()...)
	serve := ServeAddresses{"n9", []string{leasedAddress}}
	r.must(withLeasedAddress("m92", nextCard), serve, EndLease{MAC: nextCard, Address: leasedAddress})
	r.refused(Conflict, AssignAddress{MachineID: "m92", Address: leasedAddress})
	r.refused(Conflict, ExtendLease{nextCard, leasedAddress, leaseEnd})
	if r.machine("m92").AddressOf(nextCard) != "" || r.s.AwaitingAddress("n9", leaseEnd) != nil {
		t.Error("the address is served while the lease lasts")
	}
	if r.s.AwaitingAddress("n9", leaseEnd.Add(leaseGrace)) == nil {
		t.Error("the address is not served after the lease")
	}
	r.must(EndLease{leasedCard, leasedAddress, true}, serve, ExtendLease{nextCard, leasedAddress, leaseEnd}, ExtendLease{nextCard, leasedAddress, time.Time{}})
	r.refused(Conflict, EndLease{nextCard, leasedAddress, true})
	if r.s.LongLease(leasedAddress, leaseEnd) == nil {
		t.Error("a lease was shortened")
	}
}

func TestAnAdoptedServerIsProtectedAndBootsItsDisk(t *testing.T) {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, PutMachines{[]MachineEdit{
		{NewID: "m1", MACs: []string{leasedCard}, Adopt: true}, {NewID: "m2", MACs: []string{nextCard}}, {NewID: "m3", Serial: "SN3X99", Adopt: true}}})
	if !r.machine("m1").Protected || r.s.Boot(leasedCard).Action != BootLocal || r.s.Boot(nextCard).Action != BootAgent || r.s.Machine("m3") != nil {
		t.Errorf("the machines are %+v", r.s.Machines())
	}
}

func TestARecordWithAnotherMACWaitsForItsAddress(t *testing.T) {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level})
	r.must(leaseBeforeForgetting()[:4]...)
	r.must(PutMachines{[]MachineEdit{{MachineID: "m91", MACs: []string{nextCard}}}})
	install := &candidate{machine: r.machine("m91"), network: &NetworkForm{Static: true}}
	if install.machine.AddressOf(nextCard) != "" || staticAddressIsFree(r.s, install) == nil {
		t.Error("the new card gets the address")
	}
	r.must(EndLease{leasedCard, leasedAddress, true}, ServeAddresses{"n9", []string{leasedAddress}})
	if r.machine("m91").AddressOf(nextCard) != leasedAddress || staticAddressIsFree(r.s, install) != nil {
		t.Error("it still waits")
	}
}

func TestAReleasedLeaseFreesItsAddressAtOnce(t *testing.T) {
	r := newRig(t)
	r.must(RaiseLevel{Level: Level})
	r.must(leaseBeforeForgetting()[:4]...)
	r.s.prolongLeases(leaseEnd)
	if r.s.LongLease(leasedAddress, leaseEnd.Add(2*leaseGrace)) == nil {
		t.Error("a restored lease ends when the backup says")
	}
	r.must(AssignAddress{MachineID: "m91", Address: "10.9.0.6"}, EndLease{leasedCard, leasedAddress, true}, withLeasedAddress("m92", nextCard))
	if r.machine("m92").AddressOf(nextCard) != leasedAddress {
		t.Error("the next machine still waits")
	}
}
