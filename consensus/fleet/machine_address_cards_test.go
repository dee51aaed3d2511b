package fleet

import (
	"maps"
	"testing"
)

const mac3 = "52:54:00:00:00:03" // the second card of m2 in assignRig

// hasAddresses checks a record, and what is served because of it.
func (r *rig) hasAddresses(id, address string, others, served map[string]string) {
	r.t.Helper()
	m := r.machine(id)
	if m.Address != address || !maps.Equal(m.OtherAddresses, others) || m.Assigned != nil {
		r.t.Fatalf("the record has %q and %v, with %v beside it; want %q and %v", m.Address, m.OtherAddresses, m.Assigned, address, others)
	}
	if !maps.Equal(m.AssignedAddresses(), served) {
		r.t.Fatalf("%v are served, want %v", m.AssignedAddresses(), served)
	}
	for mac, ip := range served {
		if m.AddressOf(mac) != ip || r.s.MachineByAddress(ip) != m {
			r.t.Fatalf("card %s gets %q, and %s belongs to %v", mac, m.AddressOf(mac), ip, r.s.MachineByAddress(ip))
		}
	}
}

func TestAssignedAddressesMoveIntoTheRecord(t *testing.T) {
	t.Parallel()
	for _, level := range []int{LevelFirst, LevelRacks} {
		r := assignRig(t)
		r.must(RaiseLevel{Level: level},
			AssignAddress{MachineID: "m2", MAC: mac2, Address: "10.0.0.30"},
			AssignAddress{MachineID: "m2", MAC: mac3, Address: "10.0.0.31"},
			RaiseLevel{Level: LevelConsent})
		r.hasAddresses("m2", "10.0.0.30", map[string]string{mac3: "10.0.0.31"}, map[string]string{mac2: "10.0.0.30", mac3: "10.0.0.31"})
		r.hasAddresses("m1", "", nil, nil)
		if left := r.machine("m2").Left; left != nil {
			t.Errorf("from level %d, it has left %v", level, left)
		}
	}
}

func TestAnAddressThatWaitsGoesOnWaitingAtTheNewLevel(t *testing.T) {
	t.Parallel()
	r := assignRig(t)
	r.must(RaiseLevel{Level: LevelRacks})
	r.edit(MachineEdit{MachineID: "m1", Address: new("10.0.0.150/24")})
	r.must(RaiseLevel{Level: LevelConsent})
	r.hasAddresses("m1", "10.0.0.150/24", nil, nil)
	r.must(ServeAddresses{NodeID: "n1", Addresses: []string{"10.0.0.150"}})
	r.hasAddresses("m1", "10.0.0.150/24", nil, map[string]string{mac1: "10.0.0.150"})
}

func TestAssigningAnAddressEditsTheRecord(t *testing.T) {
	t.Parallel()
	r := assignRig(t)
	r.must(RaiseLevel{Level: LevelConsent})
	r.edit(MachineEdit{MachineID: "m2", Address: new("10.0.0.29/24")})
	r.must(AssignAddress{MachineID: "m2", Address: "10.0.0.30"}, AssignAddress{MachineID: "m2", MAC: mac3, Address: "10.0.0.31"})
	further := map[string]string{mac3: "10.0.0.31"}
	r.hasAddresses("m2", "10.0.0.30/24", further, map[string]string{mac2: "10.0.0.30", mac3: "10.0.0.31"})
	r.refused(Conflict, AssignAddress{MachineID: "m1", Address: "10.0.0.29"}) // m2 may still use it
	r.refused(Conflict, AssignAddress{MachineID: "m1", Address: "10.0.0.31"})

	r.must(AssignAddress{MachineID: "m2", MAC: mac2})
	r.hasAddresses("m2", "", further, further)
	r.refused(Conflict, AssignAddress{MachineID: "m1", Address: "10.0.0.30"})

	r.edit(MachineEdit{MachineID: "m2", MACs: []string{mac3}, Address: new("10.0.0.31/24")})
	r.hasAddresses("m2", "10.0.0.31/24", nil, further)
	r.must(AssignAddress{MachineID: "m2"})
	r.hasAddresses("m2", "", nil, nil)
}

func TestTheRecordsAddressMovesToAReplacedCard(t *testing.T) {
	t.Parallel()
	r := assignRig(t)
	r.must(RaiseLevel{Level: LevelConsent})
	r.edit(MachineEdit{NewID: "d1", MACs: []string{nthMAC(8)}, Address: new("10.0.0.40")})
	r.edit(MachineEdit{MachineID: "d1", MACs: []string{nthMAC(9)}})
	r.hasAddresses("d1", "10.0.0.40", nil, map[string]string{nthMAC(9): "10.0.0.40"})
}
