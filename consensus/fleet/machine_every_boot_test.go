package fleet

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
)

// live is a profile that runs from memory.
func live() PutProfile {
	p := installer()
	p.Profile.Name, p.Profile.Erases = "live", false
	p.Profile.Answers = []AnswerFile{{Name: "config", Text: "{{name}} on {{mac}}"}}
	return p
}

func everyTime(profile string) SetEveryBoot {
	return SetEveryBoot{MachineID: "m1", Profile: profile, Token: "every-" + profile}
}

func fromMemory(t *testing.T) *rig {
	t.Helper()
	r := reported(t)
	r.must(live(), RaiseLevel{Level: LevelRacks})
	r.refused(Conflict, everyTime("live"))
	r.must(RaiseLevel{Level: LevelConsent}, everyTime("live"))
	return r
}

func TestAProfileIsBootedEveryTimeUntilThatEnds(t *testing.T) {
	t.Parallel()
	r := fromMemory(t)
	r.bootsAt(BootEveryTime)
	_, token, err := r.s.EveryBootFor(mac1, nil)
	if err != nil {
		t.Fatal(err)
	}
	answer := func(token string) string {
		text, _, _ := r.s.AnswerFor(token, "config", "http://n", "10.0.0.2", r.at.Add(90*24*time.Hour))
		return text
	}
	newer := live()
	newer.Profile.Args = "quiet"
	r.must(newer)
	if got := answer(token); got != "ser1 on "+mac1 {
		t.Errorf("months later, with a newer profile, its answer is %q", got)
	}
	if got := answer("every-live.020000000099") + answer("every-live"); got != "" {
		t.Errorf("without one of its cards the answer is %q", got)
	}
	if _, _, err := r.s.EveryBootFor(mac1, []string{uuid2}); err == nil {
		t.Error("another machine with its MAC gets the profile")
	}
	r.must(ask("rescue"))
	r.bootsAt(BootOnce)
	r.must(TakeBoot{MAC: mac1, ID: "b1"})
	r.bootsAt(BootEveryTime)

	r.must(EndEveryBoot{MachineID: "m1"})
	r.bootsAt(BootLocal)
	if got := answer(token); got != "" {
		t.Errorf("after the end its answer is %q", got)
	}
}

func TestNothingThatErasesIsBootedEveryTime(t *testing.T) {
	t.Parallel()
	r := fromMemory(t)
	r.refused(Conflict, everyTime("d-i"))
	r.refused(Conflict, everyTime("agent"))
	erasing := live()
	erasing.Profile.Erases = true
	r.refused(Conflict, erasing)
	r.refused(Conflict, DeleteProfile{Name: "live"})
}

func TestAnInstallGoesFirstAndEndsIt(t *testing.T) {
	t.Parallel()
	r := fromMemory(t)
	r.must(create("t1"))
	r.bootsAt(BootAgent)
	r.must(CancelTask{TaskID: "t1"})
	r.bootsAt(BootEveryTime)

	r.must(create("t2"), reportOf(func(inv *wire.Inventory) { inv.Version = wire.InventoryVersion }))
	if said := strings.Join(finding.WordedPlan(r.task("t2").Plan).Warnings, "\n"); !strings.Contains(said, "boot profile live every time; this setting is cleared") {
		t.Errorf("the plan warns: %s", said)
	}
	r.install("t2")
	r.bootsAt(BootLocal)

	r = fromMemory(t)
	r.must(r.askErase("ann"), report("boot-2", withDebian(sda())), TakeBoot{MAC: mac1, ID: "b1"})
	r.bootsAt(BootLocal)
	r.refused(Conflict, everyTime("live")) // the installer is running
}

func TestProtectionKeepsWhatIsBootedEveryTime(t *testing.T) {
	t.Parallel()
	r := fromMemory(t)
	r.must(ProtectMachine{MachineID: "m1", Protected: true})
	r.refused(Conflict, everyTime("rescue"))
	r.refused(Conflict, EndEveryBoot{MachineID: "m1"})
	r.bootsAt(BootEveryTime)
}

func TestAnIDConflictSuspendsWhatIsBootedEveryTime(t *testing.T) {
	t.Parallel()
	r := fromMemory(t)
	_, token, _ := r.s.EveryBootFor(mac1, nil)
	_, _ = r.do(seen("m2", uuid2, "SER2", mac1)) // refused, with the conflict on record
	r.bootsAt(BootLocal)
	if m, _ := r.s.BootByToken(token); m != nil {
		t.Error("its answers are still served")
	}
	r.must(ResolveIDConflict{MachineID: "m1"})
	r.bootsAt(BootEveryTime)
}

func TestAnAgentThatDoesNotStartLeavesItToItsProfile(t *testing.T) {
	t.Parallel()
	r := fromMemory(t)
	r.must(ask("agent"))
	for range maxNetboots {
		r.bootsAt(BootAgent)
		r.must(ServeBoot{MAC: mac1})
	}
	r.bootsAt(BootEveryTime)
}

func TestADiskWithoutAWWNIsNamedByItsPlace(t *testing.T) {
	t.Parallel()
	d := withDebian(sda())
	d.WWN, d.Transport, d.Path = "", "nvme", "pci-0000:03:00.0-nvme-1"
	r := reported(t)
	r.must(RaiseLevel{Level: LevelRacks}, report("boot-2", d))
	if _, err := r.s.BootPlan(r.machine("m1"), r.s.Profile("d-i"), &NextBoot{}); err == nil {
		t.Error("there is a plan that older nodes would refuse")
	}
	r.must(RaiseLevel{Level: LevelConsent})
	r.must(r.askErase("ann"), report("boot-3", d), TakeBoot{MAC: mac1, ID: "b1"})
	text, _, err := r.s.AnswerFor("tok1", "preseed.cfg", "http://n", "10.0.0.2", r.at)
	if err != nil || !strings.Contains(text, "string /dev/disk/by-path/pci-0000:03:00.0-nvme-1\n") {
		t.Errorf("its answers are %q, %v", text, err)
	}

	other := d
	other.Name, other.Serial = "sdb", "DISK-B"
	r.must(report("boot-4", d, other))
	if _, err := r.s.BootPlan(r.machine("m1"), r.s.Profile("d-i"), &NextBoot{Disk: "DISK-A"}); err == nil {
		t.Error("a place that two disks claim names one of them")
	}
}

func TestAProgramTakesArguments(t *testing.T) {
	t.Parallel()
	p := Profile{Name: "mt", Kind: ProfileProgram, UEFI: installer().Profile.Kernel, Args: "console=ttyS0,115200"}
	if err := p.check(LevelConsent); err != nil {
		t.Error(err)
	}
	if p.check(LevelRacks) == nil {
		t.Error("it is taken where older nodes refuse it")
	}
	p.Args = "a || shell"
	if p.check(LevelConsent) == nil {
		t.Error("iPXE's syntax is taken")
	}
}
