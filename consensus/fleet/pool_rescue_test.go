package fleet

import (
	"slices"
	"testing"
	"time"
)

func oneTimeBoot(profile string) AskBoot {
	return AskBoot{ID: "boot-" + profile, MachineID: "m1", Profile: profile, Token: "token-" + profile}
}

func TestHolderBootsOnlyRescue(t *testing.T) {
	r := newPoolRig(t)
	cancel := CancelBoot{MachineID: "m1"}
	err := r.s.CheckHolderBoot(r.machine("m1"), "rescue", Command{}.AskedBy(redToken))
	if ErrorCode(err) != Forbidden {
		t.Errorf("before the allocation: got %v, want Forbidden", err)
	}
	r.handOut(time.Time{})
	r.ask(redToken, Forbidden, oneTimeBoot(agentProfile))
	r.ask(redToken, Conflict, cancel)
	r.ask(redToken, "", oneTimeBoot("rescue"))
	r.ask(redToken, "", cancel)

	m := r.s.machines["m1"]
	m.LastBoot = &ProfileBoot{Profile: "installer", Erases: true, At: r.at}
	m.WrittenBy = "installer"
	r.ask(firstAdmin, "", oneTimeBoot(agentProfile))
	r.ask(redToken, "", cancel)
	r.ask(redToken, Forbidden, cancel)
	r.ask(firstAdmin, "", cancel)
}

func TestHolderRescueNeedsApprovedDisks(t *testing.T) {
	r := newPoolRig(t, sda())
	r.handOut(time.Time{})
	added := sda()
	added.Name = "sdb"
	added.Serial = "ADDED"
	added.WWN = ""
	r.must(currentReport("b1", sda(), added))
	r.ask(redToken, Forbidden, oneTimeBoot("rescue"))
	r.ask(firstAdmin, "", oneTimeBoot("rescue"))
}

func TestHolderRescueHasTheHoldersKeys(t *testing.T) {
	r := newPoolRig(t)
	r.handOut(time.Time{})
	m := *r.machine("m1")
	m.Preset = "web"
	r.s.presets["web"] = &Preset{Name: "web", Settings: Settings{SSHKeys: []string{"preset"}}}
	if got, want := r.s.rescueKeys(&m, []string{"own"}), []string{"own", "preset"}; !slices.Equal(got, want) {
		t.Errorf("held: got %q, want %q", got, want)
	}
	m.Membership = nil
	if got, want := r.s.rescueKeys(&m, []string{"own"}), []string{"preset"}; !slices.Equal(got, want) {
		t.Errorf("outside pools: got %q, want %q", got, want)
	}
}
