package appliance

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/consensus/consensustest"
	"github.com/lpmos/lpmos/consensus/fleet"
)

func TestAMachineThatRunsFromMemoryIsNeverHeld(t *testing.T) {
	t.Parallel()
	node := consensustest.Node(t)
	if _, err := node.Propose(t.Context(), fleet.RaiseLevel{Level: fleet.Level}); err != nil {
		t.Fatal(err)
	}
	profileMachine(t, node)
	consensustest.Propose[*fleet.Profile](t, node, fleet.PutProfile{Profile: fleet.Profile{Name: "live", Kind: fleet.ProfileKernel,
		Kernel: &fleet.ProfileFile{Name: "linux", Digest: strings.Repeat("aa", 32), SizeBytes: 9},
		Args:   "config={{answers}}c.yaml", Answers: []fleet.AnswerFile{{Name: "c.yaml", Text: "card: {{mac}}"}}}})
	consensustest.Propose[*fleet.Machine](t, node, fleet.SetEveryBoot{MachineID: "m1", Profile: "live", Token: "tok1"})
	b := asFirmwareWith(t, node, profileMAC, profileStore{})
	for range 8 {
		script := b.script()
		path := regexp.MustCompile(`/boot/answer/\S+`).FindString(script)
		if !strings.Contains(script, "booting profile live, on every boot") || path == "" {
			t.Fatalf("it is told\n%s", script)
		}
		if got := b.get(path); got != "card: "+profileMAC {
			t.Fatalf("its answer file is %q", got)
		}
	}
	consensustest.Propose[*fleet.Machine](t, node, fleet.EndEveryBoot{MachineID: "m1"})
	b.times(1, "local", "after the end")
}

func TestStallDetectionIsToldOfAnInstaller(t *testing.T) {
	t.Parallel()
	node := consensustest.Node(t)
	consensustest.Propose[*fleet.Profile](t, node, fleet.PutProfile{Profile: fleet.Profile{Name: "d-i", Kind: fleet.ProfileScript, Erases: true,
		Script: "#!ipxe\nchain {{answers}}preseed.cfg\n", Answers: []fleet.AnswerFile{{Name: "preseed.cfg", Text: "{{up}}"}}}})
	m := &fleet.Machine{WrittenBy: "d-i", LastBoot: &fleet.ProfileBoot{Profile: "d-i", Erases: true, MAC: profileMAC}}
	node.View(func(s *fleet.State) {
		got := installerOf(s, m, profileMAC)
		if got == nil || !got.Reports || !slices.Equal(got.Answers, []string{"preseed.cfg"}) {
			t.Errorf("the installer is %+v", got)
		}
		if installerOf(s, m, "52:54:00:00:00:0b") != nil {
			t.Error("it is expected on another card, too")
		}
		m.LastBoot.CameUp = &fleet.CameUp{}
		if installerOf(s, m, profileMAC) != nil {
			t.Error("it is expected after its system has reported")
		}
	})
}
