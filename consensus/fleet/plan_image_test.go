package fleet

import (
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
)

func imageConfiguredBy(config wire.Configurer, note string) PutImage {
	put := imageWithFacts()
	f := put.Image.Facts
	f.Version, f.Config, f.ConfigNote, f.User, f.BIOS, f.UEFI = wire.FactsVersion, config, note, "debian", true, true
	return put
}

func planned(t *testing.T, level int, img PutImage) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: level}, img, create("t0"), holding("boot-0", wire.Contents{}))
	return r
}

func TestAnInstallRecordsWhatConfiguresItsSystem(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		config wire.Configurer
		why    string
		silent bool
	}{
		{wire.ConfigCloudInit, "", false},
		{wire.ConfigCloudInit, "it ignores the network", false},
		{wire.ConfigNone, "it has no cloud-init", true},
		{wire.ConfigWindows, "", true},
		{wire.ConfigTalos, "its platform is not known", false},
		{"", "it is encrypted", false},
	} {
		r := planned(t, Level, imageConfiguredBy(c.config, c.why))
		r.install("t0")
		if in := r.machine("m1").Installed; r.task("t0").Silent != c.silent || in.Config != c.config || in.User != "debian" {
			t.Errorf("%q: silent %v, installed %+v", c.config, r.task("t0").Silent, in)
		}
	}
}

// describeAsFixed corrects the image so that its last partition no longer grows.
func describeAsFixed() DescribeImage {
	img := imageConfiguredBy(wire.ConfigNone, "it has no cloud-init").Image
	img.Facts.Root, img.Facts.Fixed = 0, "the system needs the room"
	img.Facts.UUIDs = imageUUIDs()
	img.Facts.BootChain = &wire.BootChain{}
	img.Facts.Network = &wire.ImageNetwork{}
	return DescribeImage{Name: img.Name, Digest: img.Digest, Facts: *img.Facts, Arch: "amd64"}
}

func TestAnImageOfAReleaseGetsTheNewFactsAfterTheUpgrade(t *testing.T) {
	t.Parallel()
	r := planned(t, LevelRacks, imageConfiguredBy(wire.ConfigNone, "it has no cloud-init"))
	r.must(describeAsFixed())
	if img := r.s.Image("debian-12"); img.Facts.Version != 0 || img.Facts.Config != "" || img.Facts.Root != 2 || r.s.LacksFacts(img) {
		t.Fatalf("before the upgrade: %+v", img.Facts)
	}
	r.must(RaiseLevel{Level: Level})
	if !r.s.LacksFacts(r.s.Image("debian-12")) {
		t.Error("it is not looked at again")
	}
	r.must(describeAsFixed())
	if img := r.s.Image("debian-12"); img.Arch != "amd64" || img.Facts.Config != wire.ConfigNone || r.s.LacksFacts(img) {
		t.Errorf("after it: %+v", img)
	}
	if p := finding.WordedPlan(r.task("t0").Plan); p.Layout.Grow != nil || !strings.Contains(strings.Join(p.Warnings, "\n"), "no cloud-init") {
		t.Errorf("the plan that waits for approval: %+v", p)
	}
}

func TestNewFactsWaitOnlyIfTheyWouldChangeAnApprovedPlan(t *testing.T) {
	t.Parallel()
	r := planned(t, Level, imageWithFacts())
	r.must(r.approve("t0"))
	approved := r.task("t0").PlanHash
	r.must(describeAsFixed(), holding("boot-0", wire.Contents{}))
	if task := r.task("t0"); task.PlanHash != approved || task.Status != wire.StatusApproved {
		t.Fatalf("the approved task is %s with plan %+v", task.Status, task.Plan)
	}
	harmless := describeAsFixed()
	harmless.Facts.Root = 2
	if !r.s.CanDescribe(harmless) {
		t.Error("facts that leave the plan alone have to wait")
	}
	r.must(r.start("t0"), describeAsFixed())
	if r.s.Image("debian-12").Facts.Root != 0 || r.task("t0").Plan.Hash() != approved {
		t.Error("once the install runs, the image should change and its plan should not")
	}
}

func TestAnApprovalInAdvanceHoldsWhereTheAgentCannotReadTheSystemsName(t *testing.T) {
	t.Parallel()
	img := imageWithFacts()
	img.Image.Facts.Partitions[1].Filesystem = "xfs"
	r := planned(t, Level, img)
	r.install("t0")
	found := afterRunning()
	found.OS, found.Partitions[1].Filesystem = "unknown Linux", "xfs"
	r.approveInAdvance().must(holding("boot-1", found))
	if task := r.task("t1"); task.Status != wire.StatusApproved {
		t.Errorf("%s: %s", task.Status, task.Review)
	}
}
