package fleet

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

const (
	bondPort1, bondPort2, loneNIC = "52:54:00:0b:00:01", "52:54:00:0b:00:02", "52:54:00:0b:00:03"
	bothPorts                     = bondPort1 + " " + bondPort2
)

// bondRig has the machine kvm, with a bond at 10.9.0.5, and a third NIC whose address lies in the range.
func bondRig(t *testing.T, level int) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: level})
	r.must(leaseBeforeForgetting()[:2]...)
	r.must(PutMachines{[]MachineEdit{{NewID: "kvm", Name: "kvm", MACs: []string{bondPort1, bondPort2, loneNIC},
		Address: new(leasedAddress), BondMACs: new(bothPorts), OtherAddresses: map[string]string{loneNIC: "10.9.0.150"}}}})
	return r
}

// bondInLog uses the network of leaseInLog.
func bondInLog(do func(Body)) {
	do(PutMachines{[]MachineEdit{{NewID: "kvm", MACs: []string{bondPort1, bondPort2, loneNIC},
		Address: new("10.9.0.20"), BondMACs: new(bothPorts), OtherAddresses: map[string]string{loneNIC: "10.9.0.150"}}}})
	do(ExtendLease{bondPort2, "10.9.0.20", leaseEnd})
	do(ServeAddresses{"n9", []string{"10.9.0.150"}})
	do(PutMachines{[]MachineEdit{{MachineID: "kvm", OtherAddresses: map[string]string{loneNIC: "10.9.0.151"}}}})
}

func wantServed(t *testing.T, r *rig, want ...string) {
	t.Helper()
	m := r.machine("kvm")
	if got := []string{m.AddressOf(bondPort1), m.AddressOf(bondPort2), m.AddressOf(loneNIC)}; !reflect.DeepEqual(got, want) {
		t.Fatalf("its NICs get %q, want %q", got, want)
	}
}

func TestABondSharesItsAddress(t *testing.T) {
	t.Parallel()
	r := bondRig(t, Level)
	wantServed(t, r, leasedAddress, leasedAddress, "")
	r.must(ExtendLease{bondPort1, leasedAddress, leaseEnd}, ExtendLease{bondPort2, leasedAddress, leaseEnd})
	r.refused(Conflict, ExtendLease{loneNIC, leasedAddress, leaseEnd})
	r.must(AssignAddress{MachineID: "kvm", MAC: bondPort2, Address: "10.9.0.6"})
	wantServed(t, r, "10.9.0.6", "10.9.0.6", "")
	r.edit(MachineEdit{MachineID: "kvm", BondMACs: new("")})
	wantServed(t, r, "10.9.0.6", "", "")
}

func TestABondKeepsOneAddressFromTheRange(t *testing.T) {
	t.Parallel()
	r := bondRig(t, Level)
	r.must(AssignAddress{MachineID: "kvm"})
	m := *r.machine("kvm")
	for i, port := range []string{bondPort2, bondPort1} {
		ip := fmt.Sprint("10.9.0.", 110+i)
		m.Addresses = r.s.keepAddress(&m, port, ip, r.at)
		if len(m.Addresses) != 1 || m.AddressOf(bondPort1) != ip || m.AddressOf(bondPort2) != ip {
			t.Errorf("after a report from %s, it keeps %v", ip, m.Addresses)
		}
	}
}

func TestAFurtherAddressWaitsForTheNodeThatMayHaveLeasedIt(t *testing.T) {
	t.Parallel()
	r := bondRig(t, Level)
	r.must(ServeAddresses{"n2", []string{"10.9.0.150"}})
	wantServed(t, r, leasedAddress, leasedAddress, "")
	if r.s.MachineByAddress("10.9.0.150") == nil || len(r.s.AwaitingAddress("n9", r.at)) != 1 {
		t.Error("it is not reserved, or its node is not asked")
	}
	r.must(ServeAddresses{"n9", []string{"10.9.0.150"}})
	wantServed(t, r, leasedAddress, leasedAddress, "10.9.0.150")
	r.edit(MachineEdit{MachineID: "kvm", Address: new("10.9.0.6"), OtherAddresses: map[string]string{loneNIC: leasedAddress}})
	wantServed(t, r, "10.9.0.6", "10.9.0.6", leasedAddress)
	if r.machine("kvm").Left["10.9.0.150"].IsZero() {
		t.Error("its former address is free while its lease may run")
	}
}

func TestBadBondsAndAddressesAreRefused(t *testing.T) {
	t.Parallel()
	r := bondRig(t, Level)
	r.edit(MachineEdit{NewID: "other", MACs: []string{nextCard}, Address: new("10.9.0.9")})
	for want, e := range map[string]MachineEdit{
		"needs a second MAC":      {BondMACs: new(bondPort1)},
		"listed twice":            {BondMACs: new(bothPorts + ";" + bondPort1 + "," + loneNIC)},
		"has no NIC":              {BondMACs: new(bondPort1 + " " + nextCard)},
		"only one IP address":     {OtherAddresses: map[string]string{bondPort2: "10.9.0.7"}},
		"has the primary address": {OtherAddresses: map[string]string{bondPort1: "10.9.0.7"}},
		"if the NICs are bonded":  {OtherAddresses: map[string]string{loneNIC: leasedAddress}},
		"in use by machine":       {OtherAddresses: map[string]string{loneNIC: "10.9.0.9"}},
		"invalid IPv4 host":       {OtherAddresses: map[string]string{loneNIC: "::1"}},
	} {
		e.MachineID = "kvm"
		if got := r.s.PlanEdit(e, r.at).Refusal; got == nil || !strings.Contains(got.Message, want) {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

func TestReleasedLevelsKnowNoBonds(t *testing.T) {
	t.Parallel()
	r := bondRig(t, LevelPlans)
	if m := r.machine("kvm"); m.BondMACs != "" || m.FurtherAddresses() != nil {
		t.Errorf("%s has %+v", m.Name, m.Record)
	}
}

func TestAnAddressInALabelWaitsForALongLease(t *testing.T) {
	t.Parallel()
	r := bondRig(t, Level)
	r.must(ExtendLease{bondPort2, leasedAddress, leaseEnd})
	labels := map[string]string{"storage": leasedAddress + "/24"}
	r.edit(MachineEdit{MachineID: "kvm", Labels: labels})
	r.edit(MachineEdit{NewID: "other", MACs: []string{nextCard}, Labels: labels})
	form := &NetworkForm{More: []FormNetwork{{Label: "storage"}}}
	for id, isFree := range map[string]bool{"kvm": true, "other": false} {
		if err := labelAddressesAreFree(r.s, &candidate{machine: r.machine(id), network: form}); (err == nil) != isFree {
			t.Errorf("machine %s: %v", id, err)
		}
	}
}

func TestAnotherServersDynamicAddressIsNotServed(t *testing.T) {
	t.Parallel()
	r := bondRig(t, Level)
	r.must(ClaimPool{NodeID: "n9", Network: "10.8.0.0/24"})
	for kept, want := range map[string]string{"10.8.0.7": "", "10.9.0.7": "10.9.0.7"} {
		if got := r.s.ServedAddress(&Machine{Addresses: map[string]string{loneNIC: kept}}, loneNIC); got != want {
			t.Errorf("a NIC that reported from %s gets %q", kept, got)
		}
	}
}

func TestOnlyABondsPortsEverShareAnAddress(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		r := bondRig(t, Level)
		for range 12 {
			mac := oneOf(rt, "mac", bondPort1, bondPort2, loneNIC)
			ip := oneOf(rt, "ip", "", leasedAddress, "10.9.0.6", "10.9.0.150", "10.9.0.151")
			edit := oneOf(rt, "edit", MachineEdit{Address: &ip}, MachineEdit{OtherAddresses: map[string]string{mac: ip}},
				MachineEdit{BondMACs: new("")}, MachineEdit{BondMACs: new(bothPorts)},
				MachineEdit{MACs: []string{mac, bondPort2}}, MachineEdit{MACs: []string{mac, bondPort1, bondPort2, loneNIC}, Address: &ip})
			edit.MachineID = "kvm"
			put := PutMachines{[]MachineEdit{edit}}
			body := oneOf[Body](rt, "command", put, put, ServeAddresses{"n9", []string{ip}}, AssignAddress{MachineID: "kvm", MAC: mac, Address: ip})
			_, _ = body.apply(r.s, Command{At: r.at}) // many are refused
			m, holders := r.machine("kvm"), map[string]string{}
			for _, nic := range m.IDs.MACs {
				first, served := m.BondOf(nic)[0], m.AddressOf(nic)
				isShared := served != "" && holders[served] != "" && holders[served] != first
				if isShared || served != m.AddressOf(first) {
					rt.Fatalf("%s gets %q with %+v on %s", nic, served, m.Record, m.ServedOn)
				}
				holders[served] = first
			}
		}
	})
}

func FuzzSplitBonds(f *testing.F) {
	f.Add(bothPorts + ";; a,b+c ;")
	f.Fuzz(func(t *testing.T, text string) {
		bonds := SplitBonds(text)
		if again := SplitBonds(JoinBonds(bonds)); !reflect.DeepEqual(again, bonds) {
			t.Errorf("%q becomes %q", bonds, again)
		}
	})
}
