package fleet

import "testing"

func reservationRig(t *testing.T) *rig {
	r := assignRig(t)
	r.must(RaiseLevel{Level: LevelConsent}, PutNode{Node{ID: "n2", Name: "second"}})
	return r
}

// configure lets a node compare its file with the records until they agree.
func (r *rig) configure(node string, file map[string]Reservation) {
	r.t.Helper()
	for range 3 {
		changes := r.s.ReservationChanges(node, file, r.at)
		if len(changes) == 0 {
			return
		}
		r.must(PutReservations{NodeID: node, Changes: changes})
	}
	r.t.Fatalf("node %s would never stop proposing", node)
}

func TestARecordFollowsItsReservation(t *testing.T) {
	t.Parallel()
	r := reservationRig(t)
	r.configure("n1", map[string]Reservation{mac1: {Address: "10.0.0.20", DHCP: map[string]string{"mtu": "9000"}}, nthMAC(9): {Address: "10.0.0.29"}})
	r.hasAddresses("m1", "10.0.0.20", nil, map[string]string{mac1: "10.0.0.20"})
	if got := r.machine("m1").Reserved[mac1]; got.DHCP["mtu"] != "9000" || len(r.s.machines) != 2 {
		t.Errorf("%+v is reserved, and there are %d machines", got, len(r.s.machines))
	}

	r.configure("n2", nil)
	r.configure("n2", map[string]Reservation{mac1: {Address: "10.0.0.22"}})
	r.hasAddresses("m1", "10.0.0.20", nil, map[string]string{mac1: "10.0.0.20"})

	r.configure("n1", map[string]Reservation{mac1: {Address: "10.0.0.21"}})
	r.hasAddresses("m1", "10.0.0.21", nil, map[string]string{mac1: "10.0.0.21"})
	r.refused(Conflict, AssignAddress{MachineID: "m2", Address: "10.0.0.20"}) // its lease may still run

	r.configure("n1", nil)
	r.hasAddresses("m1", "", nil, nil)
	if m := r.machine("m1"); m.Reserved != nil || m.AddressOf(mac1) != "10.0.0.110" {
		t.Errorf("%v is reserved, and it gets %s", m.Reserved, m.AddressOf(mac1))
	}
}

func TestWhatAPersonSetsOutlastsAReservation(t *testing.T) {
	t.Parallel()
	for _, ip := range []string{"10.0.0.20", "10.0.0.25"} {
		for _, person := range []Body{AssignAddress{MachineID: "m1", Address: ip}, PutMachines{[]MachineEdit{{MachineID: "m1", Address: &ip}}}} {
			r := reservationRig(t)
			r.configure("n1", map[string]Reservation{mac1: {Address: "10.0.0.20"}})
			r.must(person)
			for _, file := range []map[string]Reservation{{mac1: {Address: "10.0.0.20"}}, {mac1: {Address: "10.0.0.21"}}, nil} {
				r.configure("n1", file)
				r.hasAddresses("m1", ip, nil, map[string]string{mac1: ip})
			}
		}
	}
}

func TestAReservationTakesNoAddressAwayAndMovesNoPlan(t *testing.T) {
	t.Parallel()
	r := reservationRig(t)
	r.configure("n1", map[string]Reservation{mac1: {Address: "10.0.0.120"}, mac3: {Address: "10.0.0.31"}})
	r.hasAddresses("m1", "", nil, nil) // m2 keeps that address
	further := map[string]string{mac3: "10.0.0.31"}
	r.hasAddresses("m2", "", further, further)

	task := create("t1")
	task.Spec.Network = &NetworkForm{}
	r.must(debian(), task)
	file := map[string]Reservation{mac1: {Address: "10.0.0.20"}}
	r.configure("n1", file)
	r.hasAddresses("m1", "", nil, nil)
	r.must(CancelTask{TaskID: "t1"})
	r.configure("n1", file)
	r.hasAddresses("m1", "10.0.0.20", nil, map[string]string{mac1: "10.0.0.20"})
}

func TestTheReservationsOfARemovedNodeEnd(t *testing.T) {
	t.Parallel()
	r := reservationRig(t)
	r.configure("n2", map[string]Reservation{mac1: {Address: "10.0.0.20"}})
	r.must(RemoveNode{ID: "n2"})
	r.configure("n1", nil)
	r.hasAddresses("m1", "", nil, nil)
}

func TestReservationsWaitForTheLevel(t *testing.T) {
	t.Parallel()
	r := assignRig(t)
	r.must(RaiseLevel{Level: LevelRacks})
	r.configure("n1", map[string]Reservation{mac1: {Address: "10.0.0.20"}})
	r.hasAddresses("m1", "", nil, nil)
}
