package api

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/view"
)

// stateAfter returns a state with one machine and the image debian-12, after some more commands.
func stateAfter(t *testing.T, level int, commands ...fleet.Body) *fleet.State {
	t.Helper()
	st := consensustest.Fleet(t, 1, 1)
	for _, b := range append([]fleet.Body{fleet.RaiseLevel{Level: level}}, commands...) {
		_, _, err := st.Apply(st.Index()+1, st.Prepare(fleet.Command{At: time.Now(), Body: b}, fleet.CurrentPlanner{}))
		if err != nil {
			t.Fatalf("%T: %v", b, err)
		}
	}
	return st
}

func TestOverridesOfAnInstall(t *testing.T) {
	t.Parallel()
	preset := fleet.Settings{Image: "debian", UserData: "new", Network: &fleet.NetworkForm{VLAN: 10}}
	st := stateAfter(t, fleet.Level, fleet.PutPreset{Preset: fleet.Preset{Name: "web", Settings: preset}})
	saved := fleet.Settings{Image: "debian-12", UserData: "old", Network: &fleet.NetworkForm{VLAN: 20}}
	m := *st.Machines()[0]
	m.KeptSpec = &fleet.Spec{Settings: saved, Preset: "web", Overrides: []string{"network.vlan"}}
	preset.Image = "debian-12"
	for name, c := range map[string]struct {
		settings fleet.Settings
		own      bool
		want     []string
	}{
		"short image name":        {preset, false, nil},
		"network file":            {fleet.Settings{NetworkConfig: "version: 2"}.Over(preset), false, []string{"network"}},
		"disabled":                {preset.Without([]string{"user_data", "network"}), false, []string{"user_data", "network"}},
		"reinstall keeps drift":   {saved, true, []string{"network.vlan"}},
		"reinstall with a flag":   {fleet.Settings{UserData: "own"}.Over(saved), true, []string{"user_data", "network.vlan"}},
		"reinstall to the preset": {preset, true, nil},
	} {
		got := overridesOf(st, &m, fleet.Spec{Settings: c.settings, Preset: "web"}, c.own)
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestAnInstallKeepsTheEncryptionOfTheAssignedPreset(t *testing.T) {
	t.Parallel()
	facts := &wire.ImageFacts{Partitions: []wire.Partition{{Number: 128, Label: wire.HeaderLabel}}}
	st := stateAfter(t, fleet.Level,
		fleet.PutImage{Image: fleet.Image{Name: "secure", Digest: strings.Repeat("e", 64), SizeBytes: 1 << 30, Facts: facts}},
		fleet.PutPreset{Preset: fleet.Preset{Name: "vault", Settings: fleet.Settings{Image: "secure"}}})
	m := &fleet.Machine{Record: fleet.Record{Preset: "vault"}}
	for _, c := range []struct {
		set       fleet.Settings
		isRefused bool
	}{
		{fleet.Settings{Image: "debian-12"}, true},
		{fleet.Settings{Image: "debian-12", AllowUnencrypted: true}, false},
		{fleet.Settings{Image: "secure"}, false},
		{fleet.Settings{Erase: wire.EraseClear}, false},
	} {
		if err := checkAgainstPreset(st, m, fleet.SpecOf(c.set), c.set); (err != nil) != c.isRefused {
			t.Errorf("%+v: got %v, want a refusal: %t", c.set, err, c.isRefused)
		}
	}
}

func TestObservationsNeedTheirLogLevel(t *testing.T) {
	t.Parallel()
	m := consensustest.Fleet(t, 1, 1).Machines()[0]
	spec := fleet.Spec{Settings: fleet.Settings{Image: "debian-12"}, Overrides: []string{"image"}}
	for level, want := range map[int]bool{fleet.LevelVerified: false, fleet.LevelObserved: true} {
		st := stateAfter(t, level, fleet.CreateTask{ID: "t", TargetMAC: m.TargetMAC(), PhoneToken: "up", Spec: spec},
			fleet.NotePresence{Systems: []fleet.Presence{{MachineID: m.ID, TaskID: m.Installed.TaskID, Address: new("10.1.0.9")}}})
		address, overrides := st.Machine(m.ID).Installed.Address, st.Task("t").Spec.Overrides
		if (address != "") != want || (overrides != nil) != want {
			t.Errorf("level %d: got %q and %v, want them stored: %t", level, address, overrides, want)
		}
	}
}

func TestAnAssignedAddressIsNotCurrentOnceDHCPHasStopped(t *testing.T) {
	t.Parallel()
	const network, assigned, reported = "10.1.0.0/16", "10.1.5.5", "10.1.0.1"
	serve := []fleet.Body{
		fleet.PutNode{Node: fleet.Node{ID: "n1", Name: "n1", Level: fleet.Level}},
		fleet.ClaimPool{NodeID: "n1", Network: network, First: "10.1.9.1", Last: "10.1.9.99"},
		fleet.AssignAddress{MachineID: consensustest.MachineID(0), Address: assigned},
	}
	stop := append(slices.Clone(serve), fleet.LeavePool{NodeID: "n1", Network: network})
	for want, commands := range map[string][]fleet.Body{assigned: serve, reported: stop} {
		st := stateAfter(t, fleet.Level, commands...)
		m := st.Machines()[0]
		if got := view.CurrentAddress(m, st.Task(m.Installed.TaskID), fleet.DHCPStopped(st, assigned)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
