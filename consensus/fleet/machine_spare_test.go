package fleet

import "testing"

func TestAMachineIsSparedOnlyFromLevelHistory(t *testing.T) {
	for _, level := range []int{LevelHistory - 1, LevelHistory} {
		r := rigAt(t, level)
		r.must(report("b1"), PutMachines{[]MachineEdit{{MachineID: "m1", OutOfService: new("bad DIMM")}}})
		c := r.command(DeleteMachine{MachineID: "m1"}).AskedBy(Origin{Spare: Spare{MachineID: "m1"}})
		_, _, err := r.apply(throughJSON(c))
		want := level == LevelHistory
		if exists := r.s.Machine("m1") != nil; IsSpared(err) != want || exists != want {
			t.Errorf("at level %d: got error %v, and the machine exists: %t", level, err, exists)
		}
	}
}
