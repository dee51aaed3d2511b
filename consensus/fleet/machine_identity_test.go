package fleet

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"
)

// netbooted is the report of a new boot from the first card.
func (r *rig) netbooted(id, uuid, serial string, macs ...string) ReportMachine {
	b := seen(fmt.Sprint(id, "-", r.made), uuid, serial, macs...)
	b.NewID, b.Claim, b.ClaimMAC, b.ClaimExpires = id, b.BootID, macs[0], r.at.Add(time.Hour)
	return b
}

// asks expects the report to be refused and the machine to have that question, or none for "".
func (r *rig) asks(id, question string, b ReportMachine) {
	r.t.Helper()
	_, err := r.do(b)
	if got := r.machine(id).IDConflict; ErrorCode(err) != Conflict || !strings.Contains(got, question) || question == "" && got != "" {
		r.t.Fatalf("error %v and question %q, want %q", err, got, question)
	}
}

func TestTwoMachinesIsSettledForGood(t *testing.T) {
	t.Parallel()
	own := func(n int) string { return fmt.Sprint(uuid1[:35], n) }
	for name, ids := range map[string]func(n int) IDs{
		"one UUID, no serial": func(int) IDs { return IDs{UUID: uuid1} },
		"one UUID and serial": func(int) IDs { return IDs{UUID: uuid1, Serial: "S"} },
		"a chassis's serial":  func(n int) IDs { return IDs{UUID: own(n), Serial: "S"} },
		"a BMC's USB card":    func(n int) IDs { return IDs{UUID: own(n), MACs: []string{nthMAC(99)}} },
	} {
		t.Run(name, func(t *testing.T) {
			r := recordRig(t)
			board := func(n int) ReportMachine {
				return r.netbooted(fmt.Sprint("m", n), ids(n).UUID, ids(n).Serial, append([]string{nthMAC(n)}, ids(n).MACs...)...)
			}
			r.must(board(1))
			r.asks("m1", "two machines?", board(2))
			r.asks("m1", r.machine("m1").IDConflict, board(3))
			r.must(ResolveIDConflict{MachineID: "m1", NewID: "m2"})
			if !r.machine("m2").IDs.has(mac2) {
				t.Error("the answer was not about the first rival")
			}
			for _, n := range []int{3, 2, 1, 2, 3} {
				r.must(board(n))
			}
			r.must(DeleteMachine{MachineID: "m3"}, board(4))
			for _, m := range r.s.Machines() {
				if len(r.s.machines) != 3 || m.Expected() || m.IDConflict != "" || r.s.only(keyName, m.Name) != m {
					t.Errorf("one of %d machines is %+v", len(r.s.machines), m)
				}
			}
		})
	}
}

func TestReplacedPartsKeepTheMachine(t *testing.T) {
	t.Parallel()
	for question, ids := range map[string]IDs{
		"Was its board replaced":            {uuid2, "SER1", []string{mac1}},
		"Were its cards replaced":           {uuid1, "SER1", []string{mac2}},
		"Were its board and cards replaced": {uuid2, "SER1", []string{mac2}},
	} {
		t.Run(question, func(t *testing.T) {
			r := recordRig(t)
			r.must(PutNode{Node{ID: "n1", Name: "n1"}}, ClaimPool{NodeID: "n1", Network: "10.0.0.0/24", First: "10.0.0.1", Last: "10.0.0.99"})
			r.must(report("b1"), create("t1"))
			r.must(r.approve("t1"))
			repaired := r.netbooted("m2", ids.UUID, ids.Serial, ids.MACs...)
			repaired.IP = cmp.Or(r.machine("m1").AddressOf(ids.MACs[0]), "10.0.0.2")
			r.asks("m1", question, repaired)
			r.must(ResolveIDConflict{MachineID: "m1", Accept: true}, repaired)
			if m := r.machine("m1"); len(r.s.machines) != 1 || m.AddressOf(ids.MACs[0]) != "10.0.0.1" || r.task("t1").TargetMAC != ids.MACs[0] {
				t.Errorf("one of %d machines is %+v", len(r.s.machines), m)
			}
			r.refused(Conflict, r.start("t1")) // the approval was for other parts
		})
	}
}

func TestRivalsWithTheSameBootMACStayOut(t *testing.T) {
	t.Parallel()
	r := recordRig(t)
	r.edit(MachineEdit{NewID: "m1", MACs: []string{mac1}, Serial: "SER1"})
	rivals := []ReportMachine{r.netbooted("m2", uuid2, "SER2", mac1), r.netbooted("m3", "", "", mac1)}
	for _, rival := range rivals {
		r.asks("m1", "Is it this machine, or another?", rival)
		r.must(ResolveIDConflict{MachineID: "m1", NewID: "new"})
	}
	r.must(report("b1"))
	for _, rival := range rivals {
		r.asks("m1", "", rival)
	}
}
