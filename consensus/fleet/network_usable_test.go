package fleet

import "testing"

func TestUnusableNetworkValuesAreRefusedUnlessTheyAreStored(t *testing.T) {
	for _, text := range []string{
		`{"cards": ["1", "01"], "bond": "802.3ad"}`, `{"dns": ["0.0.0.0"]}`, `{"dns": ["10.0.0.1", "255.255.255.255"]}`, `{"static": true, "gateway": "0.0.0.0"}`,
	} {
		r := newRig(t)
		put := func(name, image string) PutPreset {
			return PutPreset{Preset: Preset{Name: name, Settings: Settings{Image: image, Network: formOf(t, text)}}}
		}
		r.must(RaiseLevel{Level: LevelDefaults - 1}, put("old", "debian"), RaiseLevel{Level: Level})
		r.must(put("old", "ubuntu"))
		r.refused(Invalid, put("new", "debian"))
	}
	for _, edit := range []MachineEdit{
		{Address: new("10.0.0.5/24"), Gateway: new("10.0.0.255")}, {Address: new("10.0.0.5/24"), Gateway: new("10.0.0.0")}, {DNS: &[]string{"0.0.0.0"}},
	} {
		for _, level := range []int{LevelDefaults - 1, Level} {
			r := fleetOf(t, 1)
			isAccepted := func(e MachineEdit) bool {
				e.MachineID = "m000"
				results, err := r.do(PutMachines{[]MachineEdit{e}})
				return err == nil && results.([]EditResult)[0].Refusal == nil
			}
			r.must(RaiseLevel{Level: level})
			if got := isAccepted(edit); got != (level < LevelDefaults) {
				t.Errorf("at level %d, accepted is %v for %+v", level, got, edit)
			}
			r.must(RaiseLevel{Level: Level})
			if !isAccepted(MachineEdit{Note: new("spare")}) {
				t.Errorf("after %+v, the note cannot be changed", edit)
			}
		}
	}
}
