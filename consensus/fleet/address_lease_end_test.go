package fleet

import (
	"testing"
	"time"
)

// withLongLease has machine m91 with a lease of leasedAddress until leaseEnd.
func withLongLease(t *testing.T) *rig {
	r := rigAt(t, Level)
	r.must(leaseBeforeForgetting()[:4]...)
	return r
}

func TestOnlyANICsOwnAddressGetsALongLease(t *testing.T) {
	t.Parallel()
	r := withLongLease(t)
	r.refused(Conflict, ExtendLease{nextCard, leasedAddress, leaseEnd})
	r.refused(Conflict, ExtendLease{leasedCard, "10.9.0.6", leaseEnd})
	r.must(report("boot-1"))
	r.refused(Conflict, ExtendLease{mac1, "", leaseEnd})
	r.ignores(EndLease{MAC: leasedCard, Address: "10.9.0.6"})
	later := leaseEnd.Add(time.Hour)
	r.must(ExtendLease{leasedCard, leasedAddress, later})
	r.s.prolongLeases(r.at.Add(-time.Hour))
	wantSame(t, "expiry after a restore with a slow clock", r.s.LongLeases()[0].Until, later)
	wantError(t, r.s.putLease(&LongLease{Address: "nonsense"}), "nonsense")
	wantError(t, r.s.putLease(&LongLease{Address: leasedAddress}), "twice")
	r.s.LongLeases()[0].MAC = nextCard
	r.refused(Conflict, ExtendLease{leasedCard, leasedAddress, later})
}

func TestEndingALeaseLeavesTheNICsOtherAddresses(t *testing.T) {
	t.Parallel()
	for _, byHand := range []bool{false, true} {
		r := withLongLease(t)
		r.must(AssignAddress{MachineID: "m91", Address: "10.9.0.6"}, ExtendLease{leasedCard, "10.9.0.6", leaseEnd},
			AssignAddress{MachineID: "m91", Address: "10.9.0.7"}, EndLease{leasedCard, leasedAddress, byHand})
		wantSame(t, "long leases", len(r.s.LongLeasesOf(leasedCard)), 1)
		wantSame(t, "former addresses", len(r.machine("m91").Left), 1)
		wantSame(t, "audited", len(r.auditOfKind("machine.lease_released")) == 1, byHand)
		r.must(EndLease{leasedCard, "10.9.0.6", byHand})
		wantSame(t, "former addresses", r.machine("m91").Left, nil)
		wantSame(t, "indexed NICs", len(r.s.leasedTo), 0)
	}
}

func TestALongLeaseIsDroppedOnExpiryOrWithItsNIC(t *testing.T) {
	t.Parallel()
	for at, want := range map[time.Time]int{leaseEnd: 1, leaseEnd.Add(leaseGrace): 0} {
		r := withLongLease(t)
		r.at = at
		r.must(claim("n9", "100", "199"))
		wantSame(t, "leases at "+at.String(), len(r.s.LongLeases()), want)
	}
	for mac, want := range map[string]int{leasedCard: 1, nextCard: 0} {
		r := withLongLease(t)
		r.s.dropLeasesOfReplacedCards(r.machine("m91"), IDs{MACs: []string{mac}})
		wantSame(t, "leases with NIC "+mac, len(r.s.LongLeases()), want)
	}
}

func TestALongLeaseBlocksOnlyStaticUseOfItsAddress(t *testing.T) {
	t.Parallel()
	r := withLongLease(t)
	install := &candidate{machine: &Machine{}, network: formOf(t, `{"more": [{"vlan": 7, "label": "san"}]}`)}
	install.machine.Labels = map[string]string{"san": leasedAddress + "/24"}
	wantError(t, labelAddressesAreFree(r.s, install), "choose another address")
	r.must(DeleteMachine{MachineID: "m91"}, withLeasedAddress("m92", nextCard))
	wantError(t, labelAddressesAreFree(r.s, install), "lpmos lease release")
	install.machine = r.machine("m92")
	wantReason(t, "DHCP", staticAddressIsFree(r.s, install), "")
}
