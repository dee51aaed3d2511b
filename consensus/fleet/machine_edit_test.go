package fleet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

func nthMAC(n int) string { return fmt.Sprintf("52:54:00:00:%02x:%02x", n>>8, n&255) }

// recordRig is at level 3, and at the end compares its indexes with those of a restored snapshot.
func recordRig(t *testing.T) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: LevelRacks}, debian())
	t.Cleanup(func() {
		back, err := Restore(bytes.NewReader(snapshotOf(t, r.s)))
		if err != nil {
			t.Fatal(err)
		}
		indexes := func(s *State) []any { return []any{s.byKey, s.byMAC, s.byUUID, s.byAddress, s.byTarget} }
		if !reflect.DeepEqual(indexes(r.s), indexes(back)) {
			t.Errorf("the indexes are\n%v\nand after a restore\n%v", indexes(r.s), indexes(back))
		}
	})
	return r
}

func (r *rig) tryEdit(e MachineEdit) EditResult {
	r.t.Helper()
	results, err := r.do(PutMachines{[]MachineEdit{e}})
	if err != nil {
		r.t.Fatal(err)
	}
	return results.([]EditResult)[0]
}

func (r *rig) edit(e MachineEdit) EditResult {
	r.t.Helper()
	result := r.tryEdit(e)
	if result.Refusal != nil {
		r.t.Fatal(result.Refusal)
	}
	return result
}

func TestADeclaredMachineIsFilledInByItsFirstReport(t *testing.T) {
	t.Parallel()
	for name, e := range map[string]MachineEdit{
		"by MAC":          {MACs: []string{mac1}},
		"by another card": {MACs: []string{mac2}},
		"by serial":       {Serial: "ser1"},
	} {
		t.Run(name, func(t *testing.T) {
			r := recordRig(t)
			e.NewID, e.Name, e.Labels = "d1", "web-1", map[string]string{"rack": "r7"}
			r.edit(e)
			if d := r.s.Boot(mac1); d.Action != BootAgent {
				t.Errorf("it boots %+v", d)
			}
			r.must(r.netbooted("m1", uuid1, "SER1", mac1, mac2))
			if m := r.machine("d1"); len(r.s.machines) != 1 || m.Expected() || m.Name != "web-1" || m.Labels["rack"] != "r7" || m.FirstSeen != r.at {
				t.Errorf("%d machines; the declared one is %+v", len(r.s.machines), m)
			}
			if r.edit(e); len(r.events) > 0 {
				t.Errorf("the same row again caused %v", r.events)
			}
			r.asks("d1", "two machines?", r.netbooted("m2", uuid1, "SER1", nthMAC(3), mac1))
		})
	}
}

func TestEditsThatAreRefused(t *testing.T) {
	t.Parallel()
	newRig(t).refused(Conflict, PutMachines{})
	r := recordRig(t)
	r.must(report("b1"))
	r.edit(MachineEdit{NewID: "d2", Name: "web-2", MACs: []string{mac2}, Address: new("10.0.0.2/24")})
	other := []string{nthMAC(3)}
	for want, e := range map[string]MachineEdit{
		"already named web-2":     {Name: "WEB-2", MACs: other},
		"web-2, not ser1":         {MACs: []string{mac1, mac2}},
		"reported serial":         {MACs: []string{mac1}, Serial: "X"},
		"did not report NIC":      {MachineID: "m1", MACs: other},
		"number is required":      {Name: "web-3", Serial: "Default string"},
		"for example db-01":       {Name: "db_01", MACs: other},
		"in use by machine web-2": {MACs: other, Address: new("10.0.0.2")},
		"in use by machine ser1":  {MACs: other, Address: new("10.0.0.1")},
		"invalid IPv4 host":       {MACs: other, Address: new("10.0.0.3/33")},
		"broadcast":               {MACs: other, Address: new("10.0.0.255/24")},
		"U+001B":                  {MACs: other, Note: new("\x1b[2J")},
		"invalid label name":      {MACs: other, Labels: map[string]string{"a=b": "c"}},
		"username or password":    {MACs: other, BMC: new("https://root:secret@bmc.example")},
	} {
		e.NewID = "d3"
		if got := r.tryEdit(e).Refusal; got == nil || !strings.Contains(got.Message, want) || got.Field == "" || len(r.events) > 0 {
			t.Errorf("got %#v and %d events, want %q", got, len(r.events), want)
		}
	}
}

func TestADeclaredAddressIsServedOnceNobodyElseCanHaveIt(t *testing.T) {
	t.Parallel()
	r := recordRig(t)
	serves := func(id, mac, want string) {
		t.Helper()
		if got := r.machine(id).AddressOf(mac); got != want {
			t.Fatalf("%s gets %q, want %q", id, got, want)
		}
	}
	r.edit(MachineEdit{NewID: "d1", MACs: []string{mac1}, Address: new("10.0.0.5/24")})
	serves("d1", mac1, "") // another server leases addresses
	if changes := r.edit(MachineEdit{MACs: []string{mac1}, Address: new("10.0.0.5")}).Changes; changes != nil {
		t.Errorf("a list without prefix lengths changes %q", changes)
	}
	r.must(PutNode{Node{ID: "n1", Name: "n1"}}, ClaimPool{NodeID: "n1", Network: "10.0.0.0/24", First: "10.0.0.100", Last: "10.0.0.199"})
	r.must(ServeAddresses{"n1", []string{"10.0.0.5"}})
	serves("d1", mac1, "10.0.0.5")

	r.edit(MachineEdit{MachineID: "d1", Address: new("10.0.0.120/24")})
	r.must(ServeAddresses{"n2", []string{"10.0.0.120"}})
	serves("d1", mac1, "") // n1 may have leased it
	r.must(ServeAddresses{"n1", []string{"10.0.0.120"}})
	serves("d1", mac1, "10.0.0.120")

	if w := r.edit(MachineEdit{NewID: "d2", MACs: []string{mac2}, Address: new("10.0.0.5")}).Warnings; len(w) != 1 {
		t.Errorf("warnings %q", w)
	}
	serves("d2", mac2, "") // d1's lease still runs
	if now, later := r.s.AwaitingAddress("n1", r.at), r.s.AwaitingAddress("n1", r.at.Add(leaseGrace)); len(now) != 0 || len(later) != 1 {
		t.Errorf("%d can be served now and %d later", len(now), len(later))
	}

	r.edit(MachineEdit{NewID: "d3", Serial: "S3", Address: new("10.0.0.7")})
	r.must(r.netbooted("m3", uuid1, "S3", nthMAC(4), nthMAC(3)))
	serves("d3", nthMAC(4), "10.0.0.7")

	r.edit(MachineEdit{MachineID: "d1", MACs: []string{nthMAC(9)}})
	serves("d1", nthMAC(9), "10.0.0.120")
	for given, want := range map[string]string{"10.0.0.8": "10.0.0.8/24", "": ""} {
		r.edit(MachineEdit{MachineID: "d1", Address: new("10.0.0.9/24")})
		r.must(AssignAddress{MachineID: "d1", Address: given})
		if serves("d1", nthMAC(9), given); r.machine("d1").Address != want {
			t.Errorf("the record says %q, want %q", r.machine("d1").Address, want)
		}
	}
}

func TestATaskFollowsItsMachinesRecord(t *testing.T) {
	t.Parallel()
	r := recordRig(t)
	task := create("t1")
	task.Spec.Hostname = ""
	r.must(task)
	if r.edit(MachineEdit{NewID: "m1", MACs: []string{mac1}}); r.task("t1").MachineID != "m1" {
		t.Error("the task still waits for an unknown machine")
	}
	r.must(report("b1"))
	stale := r.approve("t1")
	r.edit(MachineEdit{MachineID: "m1", Name: "db-1"})
	r.refused(Precondition, stale)
	r.must(r.approve("t1"))
	r.edit(MachineEdit{MachineID: "m1", OutOfService: new("fan")})
	r.refused(Conflict, r.start("t1"))
	r.edit(MachineEdit{MachineID: "m1", OutOfService: new("")})
	r.must(r.approve("t1"), r.start("t1"))
	r.edit(MachineEdit{MachineID: "m1", Name: "db-2"})
	r.must(r.advance("t1", wire.StageConfiguring, 95), r.finish("t1", nil))
	if m := r.machine("m1"); m.Name != "db-2" || m.Installed.Hostname != "db-1" {
		t.Errorf("it is called %s and runs as %s", m.Name, m.Installed.Hostname)
	}
}

func FuzzAnEditTwiceChangesNothingMore(f *testing.F) {
	f.Add(`{"Name":"a","MACs":["52:54:00:00:00:02"],"Address":"10.0.0.5/24","DNS":["::1"],"Labels":{"a":" b"}}`)
	f.Add(`{"Serial":"ser1","Address":"10.0.0.1","Gateway":"10.0.0.2","Disk":"ssd <1TB","Note":"x\n"}`)
	f.Fuzz(func(t *testing.T, text string) {
		var e MachineEdit
		if json.Unmarshal([]byte(text), &e) != nil {
			return
		}
		r := recordRig(t)
		r.must(report("b1"))
		for _, e.NewID = range []string{"d1", "d2"} {
			r.tryEdit(e)
		}
		if len(r.events) > 0 {
			t.Errorf("the repeat caused %v", r.events)
		}
	})
}

// A node of the release before would ignore the field, so the others have to.
func TestAFieldOfARecordIsStoredOnlyFromItsLevel(t *testing.T) {
	t.Parallel()
	for _, f := range RecordFields {
		if f.Level == 0 {
			continue
		}
		text := slices.Concat(f.Choices, []string{"web"})[0]
		if strings.HasSuffix(f.Key, "6") {
			text = "2001:db8::5"
		}
		if f.Key == "bond_macs" {
			text = mac1 + " " + mac2
		}
		e := MachineEdit{NewID: "m-1", MACs: []string{mac1, mac2}}
		f.Give(&e, &text)
		for level, want := range map[int]string{f.Level - 1: "", f.Level: text} {
			s := NewState()
			s.level = level
			r := s.PlanEdit(e, time.Time{})
			if r.Refusal != nil || f.Get(r.After) != want {
				t.Errorf("%s at level %d: %+v, refusal %v", f.Key, level, r.After, r.Refusal)
			}
		}
	}
}
