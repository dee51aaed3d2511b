package fleet

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/lpmos/lpmos/agent/plain"
)

// listRow gives the nth machine a name and the address with this last byte.
func listRow(n int, name string, host int) MachineEdit {
	return MachineEdit{NewID: fmt.Sprint("d", n), MACs: []string{nthMAC(100 + n)}, Name: name, Address: new(fmt.Sprint("10.0.0.", host))}
}

// listRig serves 10.0.0.0/24, in which machine dN is called nN and has 10.0.0.1N.
func listRig(t *testing.T, level, machines int) *rig {
	r := recordRig(t)
	r.must(RaiseLevel{Level: level}, PutNode{Node{ID: "n1", Name: "node"}}, ClaimPool{NodeID: "n1", Network: "10.0.0.0/24", First: "10.0.0.100", Last: "10.0.0.199"})
	for n := range machines {
		r.edit(listRow(n, fmt.Sprint("n", n), 10+n))
	}
	return r
}

// putList plans a list and proposes the rows that pass, so many in each command. It calls check after each.
func (r *rig) putList(edits []MachineEdit, perCommand int, check func()) []EditResult {
	planned, results := r.s.PlanList(edits, r.at, func(MachineEdit, EditResult) *Error { return nil })
	var passed []MachineEdit
	for row, e := range planned {
		if results[row].Refusal == nil {
			passed = append(passed, e)
		}
	}
	for part := range slices.Chunk(passed, perCommand) {
		r.must(PutMachines{part})
		check()
	}
	return results
}

func TestSwappedAddressesWaitForTheirLeases(t *testing.T) {
	t.Parallel()
	r := listRig(t, LevelConsent, 2)
	results := r.putList([]MachineEdit{listRow(0, "n1", 11), listRow(1, "n0", 10)}, MaxEdits, func() {})
	if got := fmt.Sprint(results[1].Changes); got != "[name n1 → n0 address 10.0.0.11 → 10.0.0.10]" || !results[1].Renames {
		t.Errorf("the second row changes %s", got)
	}
	for _, event := range r.events {
		if m := event.Machine; m != nil && m != r.machine(m.ID) {
			t.Errorf("somebody saw a step in between: %s", plain.JSON(m))
		}
	}
	if now, later := r.s.AwaitingAddress("n1", r.at), r.s.AwaitingAddress("n1", r.at.Add(leaseGrace)); len(now) != 0 || len(later) != 2 {
		t.Errorf("%d can be served now and %d later", len(now), len(later))
	}
	if a, b := r.machine("d0").AssignedAddresses(), r.machine("d1").AssignedAddresses(); len(a)+len(b) > 0 {
		t.Errorf("%v and %v are served while the leases run", a, b)
	}
}

func TestAListPassesOnAnAddressThatWasKeptFromALease(t *testing.T) {
	t.Parallel()
	r := listRig(t, LevelConsent, 1)
	r.must(report("b1")) // from 10.0.0.1
	if got := r.putList([]MachineEdit{listRow(0, "", 1), {MACs: []string{mac1}, Note: new("stays")}}, 1, func() {}); got[0].Refusal == nil {
		t.Fatal("the address was taken from a machine that got no other")
	}
	r.putList([]MachineEdit{{MACs: []string{mac1}, Address: new("10.0.0.2")}, listRow(0, "", 1)}, 1, func() {})
	heir, giver := r.machine("d0"), r.machine("m1")
	if heir.Address != "10.0.0.1" || heir.ServedOn != "" || len(giver.Addresses) > 0 || giver.AddressOf(mac1) != "10.0.0.2" {
		t.Errorf("got %s and %s", plain.JSON(heir), plain.JSON(giver))
	}
}

func TestARefusedRowRefusesThoseThatCountOnIt(t *testing.T) {
	t.Parallel()
	r := listRig(t, LevelConsent, 4)
	list := []MachineEdit{listRow(0, "", 11), listRow(1, "n2", 20), listRow(2, "not a name", 12), listRow(3, "", 20), listRow(4, "n4", 30)}
	for row, result := range r.putList(list, 2, func() {}) {
		want := []string{"n1 still has the address 10.0.0.11 because its change depends on machine n2", "n2 still has the name n2 because its row was rejected",
			"invalid hostname", "an earlier row has the same address", "<nil>"}[row]
		if got := fmt.Sprint(result.Refusal); !strings.Contains(got, want) {
			t.Errorf("row %d: got %s, want %s", row, got, want)
		}
	}
}

func TestNothingIsPassedOnBelowLevelConsent(t *testing.T) {
	t.Parallel()
	r := listRig(t, LevelRacks, 2)
	if results := r.putList([]MachineEdit{listRow(0, "", 11), listRow(1, "", 12)}, 1, func() {}); results[0].Refusal == nil || results[1].Refusal != nil {
		t.Errorf("got %+v", results)
	}
	if r.tryEdit(MachineEdit{MachineID: "d0", Name: "n1", NameFrom: "d1"}).Refusal == nil {
		t.Error("the name was taken")
	}
}

func TestAListEndsAsItWasPlanned(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		r := listRig(t, LevelConsent, 5)
		order := rapid.Permutation([]int{0, 1, 2, 3, 4, 5})
		names, hosts, sound := order.Draw(rt, "names"), order.Draw(rt, "hosts"), rapid.Bool().Draw(rt, "sound")
		var list []MachineEdit
		for _, n := range order.Draw(rt, "rows") {
			e := listRow(n, fmt.Sprint("n", names[n]), 10+hosts[n])
			if !sound {
				e.Name = oneOf(rt, "name", e.Name, e.Name, e.Name, "", "n1", "no name")
				e.Address = oneOf(rt, "address", e.Address, e.Address, e.Address, nil, new(""), new("10.0.0.12"))
				e.MACs = oneOf(rt, "macs", e.MACs, e.MACs, e.MACs, nil, []string{nthMAC(100)})
			}
			list = append(list, e)
		}
		want := r.s.Clone().machines
		results := r.putList(list, rapid.IntRange(1, 6).Draw(rt, "per command"), func() {
			checkInvariants(rt, r.s)
			for _, m := range r.s.Machines() {
				if len(r.s.MachinesByName(m.Name)) > 1 || m.ServedOn != "" && r.s.leftBy(m.IP(), m, r.at) != nil {
					rt.Fatalf("another machine has the name or uses the address of %s", plain.JSON(m))
				}
			}
		})
		for _, result := range results {
			if result.Refusal == nil {
				want[result.After.ID] = result.After
			} else if sound {
				rt.Fatal(result.Refusal)
			}
		}
		for id, m := range want {
			if got := r.machine(id); got.Name != m.Name || got.Address != m.Address || got.ServedOn != m.ServedOn {
				rt.Fatalf("got %s\nwant %s", plain.JSON(got), plain.JSON(m))
			}
		}
	})
}
