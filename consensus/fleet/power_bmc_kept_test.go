package fleet

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// withOwnLogin has a BMC at 10.0.9.1 that has answered, with its own user and password.
func withOwnLogin(t *testing.T) *rig {
	r := switched(t)
	r.must(PutBMC{MachineID: "m1", User: new("root"), Password: new(people.Secret("sealed"))})
	r.must(r.powerStep(PowerDone))
	return r
}

func TestKeptBMCSettingsSurviveRepeatedSlips(t *testing.T) {
	t.Parallel()
	for name, set := range map[string]func(r *rig, address string, user *string, password *people.Secret){
		"BMC command": func(r *rig, address string, user *string, password *people.Secret) {
			r.must(PutBMC{MachineID: "m1", Address: &address, User: user, Password: password})
		},
		"edit": func(r *rig, address string, user *string, password *people.Secret) {
			r.edit(MachineEdit{MachineID: "m1", BMC: &address, BMCUser: user, BMCPassword: password})
		},
	} {
		r := withOwnLogin(t)
		for _, address := range []string{"web-2", "redfish://10.0.9.1", WakeOnLAN} {
			set(r, address, nil, nil)
			if p := r.power(); p.Password != "" || p.Pin != "" {
				t.Errorf("%s: the password or the pin went to %s", name, address)
			}
		}
		for i := range 2 * maxKeptBMCs {
			set(r, fmt.Sprint("10.0.8.", i), new("other"), new(people.Secret("other")))
		}
		set(r, "10.0.9.1", nil, nil)
		m := r.machine("m1")
		if m.BMCUser != "root" || m.Power.Password != "sealed" || m.Power.Pin != "ab" || len(m.KeptBMCs) > maxKeptBMCs {
			t.Errorf("%s: got user %q, pin %q and %d kept addresses, want the first settings back", name, m.BMCUser, m.Power.Pin, len(m.KeptBMCs))
		}
	}
}

func TestKeptBMCSettingsIncludeWhatWasVerified(t *testing.T) {
	t.Parallel()
	old := &Machine{BMC: "a", BMCUser: "root", Power: Power{Password: "sealed", Accepted: "SER9", Identity: &BMCIdentity{UUID: "u"}, Trusted: true,
		Route: &BMCRoute{NodeID: "n1"}, PowerReading: PowerReading{Protocol: "redfish", Pin: "ab", Verified: true}}}
	m := Machine{BMC: "b"}
	m.keepBMC(old)
	if got := WithBMCAddress(&m, "a"); !reflect.DeepEqual(got, old) {
		t.Errorf("got %+v, want %+v", got.Power, old.Power)
	}
}

func TestKeptBMCSettingsYieldToANewLogin(t *testing.T) {
	t.Parallel()
	r := withOwnLogin(t)
	r.must(PutBMC{MachineID: "m1", Address: new("web-2")},
		PutBMC{MachineID: "m1", Address: new("10.0.9.1"), User: new("new"), Password: new(people.Secret("new"))})
	if m := r.machine("m1"); m.BMCUser != "new" || m.Power.Password != "new" || m.Power.Pin != "ab" || m.KeptBMCs != nil {
		t.Errorf("got user %q, pin %q and kept settings %v, want the new login with the old pin", m.BMCUser, m.Power.Pin, m.KeptBMCs)
	}
}

func TestKeptBMCSettingsAreRemovedOnRequest(t *testing.T) {
	t.Parallel()
	for name, remove := range map[string]PutBMC{
		"delete":      {MachineID: "m1", Address: new(""), User: new("")},
		"no password": {MachineID: "m1", Password: new(people.Secret(""))},
	} {
		r := withOwnLogin(t)
		r.must(PutBMC{MachineID: "m1", Address: new("web-2")}, remove, PutBMC{MachineID: "m1", Address: new("10.0.9.1")})
		if m := r.machine("m1"); m.Power.Password != "" || m.KeptBMCs != nil {
			t.Errorf("%s: a password is still stored", name)
		}
	}
}

func TestKeptBMCSettingsNeedTheirLevel(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{Level: LevelObserved}, report("boot-1"),
		PutBMC{MachineID: "m1", Address: new("10.0.9.1"), Password: new(people.Secret("sealed"))}, PutBMC{MachineID: "m1", Address: new("web-2")})
	if kept := r.machine("m1").KeptBMCs; kept != nil {
		t.Errorf("got %v, which a node of the previous release would not store", kept)
	}
}

// keptInLog leaves a BMC password and an SSO client secret that are kept but not in use.
func keptInLog(r *rig, do func(Body)) {
	id := r.s.Machines()[0].ID
	do(PutBMC{MachineID: id, Address: new("10.0.9.201"), User: new("root"), Password: new(people.Secret("first"))})
	do(PutBMC{MachineID: id, Address: new("10.0.9.202"), Password: new(people.Secret("second"))})
	do(PutBMC{MachineID: id, Address: new("10.0.9.201")})
	typo := company()
	typo.SSO.ClientID, typo.SSO.ClientSecret, typo.KeepSecret = "typo", "", true
	do(typo)
}
