package fleet

import (
	"maps"
	"slices"
	"testing"
)

func TestTheRecordHoldsDHCPOptions(t *testing.T) {
	t.Parallel()
	r := recordRig(t)
	first := MachineEdit{NewID: "d1", MACs: []string{mac1}, DHCP: map[string]string{"mtu": "9000", "domain": "lab.example"}}
	if got := r.edit(first).After.DHCP; got != nil {
		t.Fatalf("older nodes would not store %v", got)
	}
	r.must(RaiseLevel{Level: LevelConsent})
	r.edit(first)
	result := r.edit(MachineEdit{MachineID: "d1", DHCP: map[string]string{"mtu": "", "option.43": "text:Boot  "}})
	if want := map[string]string{"domain": "lab.example", "option.43": "text:Boot  "}; !maps.Equal(r.machine("d1").DHCP, want) {
		t.Errorf("the record has %q", r.machine("d1").DHCP)
	}
	if !slices.Contains(result.Changes, "DHCP mtu 9000 → none") {
		t.Errorf("the changes are %q", result.Changes)
	}
	if r.tryEdit(MachineEdit{MachineID: "d1", DHCP: map[string]string{"option.224": "text:\x1b[2J"}}).Refusal == nil {
		t.Error("a control character was accepted")
	}
}
