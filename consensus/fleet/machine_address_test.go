package fleet

import (
	"fmt"
	"strings"
	"testing"
)

// assignRig has node n1 leasing 10.0.0.100-199, machine m1, and m2 with two cards.
func assignRig(t *testing.T) *rig {
	r := newRig(t)
	two := seen("m2", uuid2, "SER2", mac2, "52:54:00:00:00:03")
	two.IP = "10.0.0.120"
	one := report("boot-1")
	one.IP = "10.0.0.110"
	r.must(PutNode{Node{ID: "n1", Name: "first", BootURLs: []string{"http://10.0.0.1:8081"}, Networks: []string{lan}}}, claim("n1", "100", "199"), one, two)
	return r
}

func TestAPersonGivesAMachineAnAddress(t *testing.T) {
	r := assignRig(t)
	give := func(address string) AssignAddress {
		return AssignAddress{MachineID: "m1", Address: address, By: "ann"}
	}
	r.must(give("10.0.0.20"))
	if m := r.machine("m1"); m.AddressOf(mac1) != "10.0.0.20" || m.Addresses[mac1] != "10.0.0.110" || r.s.MachineByAddress("10.0.0.20").ID != "m1" {
		t.Errorf("it has %v and keeps %v", m.Assigned, m.Addresses)
	}
	if all := r.s.audit; !strings.Contains(all[len(all)-1].What, "ann gave machine ser1 the address 10.0.0.20 on card "+mac1) || all[len(all)-1].Machine != "m1" {
		t.Errorf("the audit says %+v", all[len(all)-1])
	}
	n := len(r.s.audit)
	r.must(give("10.0.0.20"))
	if len(r.s.audit) != n || len(r.events) != 0 {
		t.Error("the same again is told again")
	}
	// Whether it boots with it or from elsewhere, it has the assigned address, and keeps its old one for
	// nodes that have not heard yet.
	for i, ip := range []string{"10.0.0.20", "10.0.0.130"} {
		again := report(fmt.Sprintf("boot-%d", i+2))
		again.IP = ip
		r.must(again)
		if m := r.machine("m1"); m.AddressOf(mac1) != "10.0.0.20" || r.s.MachineByAddress("10.0.0.110") == nil || r.s.MachineByAddress("10.0.0.130") != nil {
			t.Errorf("seen with %s it has %v and keeps %v", ip, m.Assigned, m.Addresses)
		}
	}
	// It may use a withdrawn address until its lease ends; only then can others get it.
	r.must(give("10.0.0.21"), give(""))
	if m := r.machine("m1"); m.Assigned != nil || m.AddressOf(mac1) != "10.0.0.110" || r.s.MachineByAddress("10.0.0.21") != nil {
		t.Errorf("what was taken back is still there: %v, %v", m.Assigned, m.Addresses)
	}
	take := AssignAddress{MachineID: "m2", MAC: mac2, Address: "10.0.0.21"}
	if err := r.refused(Conflict, take); !strings.Contains(err.Message, "was unassigned from machine ser1, which may still use it until 14:00 UTC") {
		t.Error(err)
	}
	r.refused(Conflict, AssignAddress{MachineID: "m2", MAC: mac2, Address: "10.0.0.20"})
	r.must(give("10.0.0.21"), give(""), give("")) // the machine itself may have it back
	r.at = r.at.Add(leaseGrace)
	r.must(take, AssignAddress{MachineID: "m2"}, give("10.0.0.22"))
	if left := r.machine("m1").Left; left != nil {
		t.Errorf("what is over is remembered: %v", left)
	}
	r.refused(Conflict, AssignAddress{MachineID: "m1", Address: "10.0.0.21"})
	r.must(DeleteMachine{MachineID: "m2"}, AssignAddress{MachineID: "m1", Address: "10.0.0.21"}) // it is gone
}

// An agent still using a withdrawn address does not reclaim it for its machine.
func TestAnAddressThatWasTakenBackDoesNotComeBack(t *testing.T) {
	r := assignRig(t)
	kept := r.machine("m1").AddressOf(mac1)
	r.must(AssignAddress{MachineID: "m1", Address: "10.0.0.20"})
	still := report("boot-2")
	still.IP = "10.0.0.20"
	r.must(still, AssignAddress{MachineID: "m1"}, still)
	if got := r.machine("m1").AddressOf(mac1); got != kept || kept == "10.0.0.20" {
		t.Errorf("it has %s, and kept %s before", got, kept)
	}
	r.at = r.at.Add(leaseGrace)
	r.must(still) // by now it is leased or configured
	if got := r.machine("m1").AddressOf(mac1); got != "10.0.0.20" {
		t.Errorf("it has %s", got)
	}
}

// A card's pool address can be assigned to it, and remains when that is withdrawn.
func TestAnAddressThatACardKeepsMayBeGivenToIt(t *testing.T) {
	r := assignRig(t)
	r.must(AssignAddress{MachineID: "m1", Address: "10.0.0.110"})
	moved := report("boot-2")
	moved.IP = "10.0.0.111"
	r.must(moved)
	if m := r.machine("m1"); m.AddressOf(mac1) != "10.0.0.110" || r.s.MachineByAddress("10.0.0.110") == nil {
		t.Errorf("it has %s", m.AddressOf(mac1))
	}
	r.must(AssignAddress{MachineID: "m1"})
	if m := r.machine("m1"); m.AddressOf(mac1) != "10.0.0.110" {
		t.Errorf("it has %q", m.AddressOf(mac1))
	}
}

func TestWhichAddressesCannotBeGiven(t *testing.T) {
	for _, c := range []struct {
		name string
		b    AssignAddress
		code Code
		says string
	}{
		{"to nobody", AssignAddress{MachineID: "m9", Address: "10.0.0.20"}, NotFound, "machine m9 not found"},
		{"to another's card", AssignAddress{MachineID: "m1", MAC: mac2, Address: "10.0.0.20"}, Invalid, "has no NIC " + mac2},
		{"a word", AssignAddress{MachineID: "m1", Address: "ten"}, Invalid, `"ten" is not an IPv4 address`},
		{"of IPv6", AssignAddress{MachineID: "m1", Address: "::ffff:10.0.0.20"}, Invalid, "is not an IPv4 address"},
		{"written in another way", AssignAddress{MachineID: "m1", Address: "10.0.0.020"}, Invalid, "is not an IPv4 address"},
		{"of no network", AssignAddress{MachineID: "m1", Address: "10.9.0.20"}, Invalid, "10.9.0.20 is not in a subnet where LPMOS serves DHCP (10.0.0.0/24)"},
		{"the network", AssignAddress{MachineID: "m1", Address: "10.0.0.0"}, Invalid, "network or broadcast address"},
		{"everybody", AssignAddress{MachineID: "m1", Address: "10.0.0.255"}, Invalid, "network or broadcast address"},
		{"a node's", AssignAddress{MachineID: "m1", Address: "10.0.0.1"}, Conflict, "10.0.0.1 belongs to node first"},
		{"out of the pool", AssignAddress{MachineID: "m1", Address: "10.0.0.150"}, Conflict, "range 10.0.0.100-10.0.0.199 and may be leased to another machine"},
		{"that another keeps", AssignAddress{MachineID: "m1", Address: "10.0.0.120"}, Conflict, "10.0.0.120 belongs to machine ser2"},
		{"that another was given", AssignAddress{MachineID: "m1", Address: "10.0.0.30"}, Conflict, "10.0.0.30 belongs to machine ser2"},
		{"that another card was given", AssignAddress{MachineID: "m2", MAC: "52:54:00:00:00:03", Address: "10.0.0.30"}, Conflict, "is assigned to another NIC on this machine (" + mac2},
	} {
		r := assignRig(t)
		r.must(AssignAddress{MachineID: "m2", MAC: mac2, Address: "10.0.0.30"})
		if err := r.refused(c.code, c.b); !strings.Contains(err.Message, c.says) {
			t.Errorf("%s: %s, want %q", c.name, err.Message, c.says)
		}
	}
	r := newRig(t)
	r.must(report("boot-1"))
	if err := r.refused(Conflict, AssignAddress{MachineID: "m1", Address: "10.0.0.20"}); !strings.Contains(err.Message, "requires a node in dhcp mode") {
		t.Error(err)
	}
}

// Without a MAC it is the card that the agent speaks from.
func TestAnAddressIsForTheCardThatBoots(t *testing.T) {
	r := assignRig(t)
	r.must(AssignAddress{MachineID: "m2", Address: "10.0.0.30"})
	if got := r.machine("m2").Assigned; got[mac2] != "10.0.0.30" {
		t.Errorf("it is %v", got)
	}
	r.must(AssignAddress{MachineID: "m2", MAC: "52:54:00:00:00:03", Address: "10.0.0.31"}, AssignAddress{MachineID: "m2", MAC: mac2})
	if got := r.machine("m2").Assigned; len(got) != 1 || got["52:54:00:00:00:03"] != "10.0.0.31" {
		t.Errorf("one was taken back and %v is left", got)
	}
}
