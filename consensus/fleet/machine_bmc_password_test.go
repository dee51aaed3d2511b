package fleet

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

func TestOnlyAnotherPasswordInAnEditRetriesTheBMC(t *testing.T) {
	t.Parallel()
	r := switched(t)
	first := MachineEdit{MachineID: "m1", BMCPassword: new(people.Secret("first"))}
	if got := r.edit(first).Changes; !slices.Equal(got, []string{"BMC password"}) {
		t.Errorf("the changes are %q", got)
	}
	r.wantPower(PowerStatus)
	r.failPower(ProblemPassword)

	seq := r.power().Seq
	first.Note = new("something else changes")
	r.edit(first)
	r.wantPower("")
	if p := r.power(); p.Seq != seq || !p.Problem.Is(ProblemPassword) {
		t.Errorf("the refused password is tried again: %+v", p)
	}

	r.edit(MachineEdit{MachineID: "m1", BMCPassword: new(people.Secret("second"))})
	r.wantPower(PowerStatus)
	if p := r.power(); p.Password != "second" || p.Problem != nil {
		t.Errorf("the new password is not tried: %+v", p)
	}
}

func TestAPasswordInAnEditBelongsToItsAddress(t *testing.T) {
	t.Parallel()
	r := switched(t)
	password := new(people.Secret("sealed"))
	for _, address := range []string{"10.0.9.1", "10.0.9.2"} {
		r.edit(MachineEdit{MachineID: "m1", BMC: &address, BMCPassword: password})
		if r.power().Password != *password {
			t.Errorf("the password for %s is lost", address)
		}
	}
	moved := r.edit(MachineEdit{MachineID: "m1", BMC: new("10.0.9.3")})
	if r.power().Password != "" || !strings.Contains(strings.Join(moved.Warnings, " "), "previous BMC address") {
		t.Errorf("the password went to a new address, or was dropped in silence: %q", moved.Warnings)
	}
	for _, address := range []string{"", WakeOnLAN} {
		warnings := r.edit(MachineEdit{MachineID: "m1", BMC: &address, BMCPassword: password}).Warnings
		if r.power().Password != "" || !strings.Contains(strings.Join(warnings, " "), "was not stored") {
			t.Errorf("a password for the BMC %q was stored, or dropped in silence: %q", address, warnings)
		}
	}
}

func TestAPasswordInAnEditIsIgnoredBelowItsLevel(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{Level: LevelRacks}, report("boot-1"))
	r.edit(MachineEdit{MachineID: "m1", BMC: new("10.0.9.1"), BMCPassword: new(people.Secret("sealed"))})
	r.wantPower("")
	if r.power().Password != "" {
		t.Error("a node of the previous release would reach another state")
	}
}
