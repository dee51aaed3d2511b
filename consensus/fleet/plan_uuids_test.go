package fleet

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
)

func imageUUIDs() []wire.VolumeUUIDs {
	return []wire.VolumeUUIDs{{Partition: 1, UUID: "e5b0", PartUUID: "aa-01"}, {Partition: 2, UUID: "f007", PartUUID: "aa-02"}}
}

func imageWithUUIDs() PutImage {
	put := imageWithFacts()
	put.Image.Facts.Version, put.Image.Facts.UUIDs = wire.FactsVersion, imageUUIDs()
	put.Image.Facts.BootChain = &wire.BootChain{}
	put.Image.Facts.Network = &wire.ImageNetwork{}
	return put
}

// withClone is a report of m1 with a blank first disk, and the image's UUIDs on the second.
func withClone(boot string) ReportMachine {
	b := holding(boot, wire.Contents{})
	b.Inventory.Disks[1].Contents = wire.Contents{Table: "gpt", OS: imageWithFacts().Image.Facts.OS}
	b.Inventory.Disks[1].UUIDs = imageUUIDs()
	return b
}

func TestAnApprovalWithAHarmlessCloneOutlastsAReboot(t *testing.T) {
	t.Parallel()
	type given struct {
		*wire.Disk
		facts *wire.ImageFacts
		spec  *Spec
	}
	onlyPartUUID := []wire.VolumeUUIDs{{Partition: 7, PartUUID: "aa-02"}}
	for name, change := range map[string]func(given){
		"an unused PARTUUID": func(g given) { g.UUIDs, g.facts.MirrorReady = onlyPartUUID, true },
		"other UUIDs":        func(g given) { g.UUIDs, g.facts.UUIDs[0].UUID = []wire.VolumeUUIDs{{PartUUID: "bb-01"}}, "" },
		"erased as well":     func(g given) { g.spec.EraseOthers = wire.EraseQuick },
		"read-only":          func(g given) { g.ReadOnly = true },
		"failing":            func(g given) { g.Contents.Unreadable = "sector 9" },
		"on a SAN":           func(g given) { g.Transport = "fc" },
		"not reported":       func(g given) { g.UUIDs = nil },
	} {
		t.Run(name, func(t *testing.T) {
			r, img, ask, b := newRig(t), imageWithUUIDs(), create("t1"), withClone("boot-1")
			change(given{&b.Inventory.Disks[1], img.Image.Facts, &ask.Spec})
			r.must(RaiseLevel{Level: Level}, img, ask, b)
			task := r.task("t1")
			if task.Plan == nil {
				t.Fatalf("there is no plan: %s", task.Problem)
			}
			approval := r.approve("t1")
			approval.Disks = len(task.Plan.Disks())
			r.must(approval)
			b.BootID = "boot-2"
			r.must(b)
			r.must(r.start("t1"))
		})
	}
}

func TestTheRecordOfAnInstallShowsAClashInAdvance(t *testing.T) {
	t.Parallel()
	r := plannedAt(t, Level, imageWithUUIDs(), holding("boot-0", wire.Contents{}))
	r.install("t1")
	prepared := imageWithUUIDs().Image
	prepared.Digest = newerImage().Image.Digest
	m, move := *r.machine("m1"), reinstall().Spec
	move.Disk = "DATA"
	_, err := r.s.MakePlan(&m, move, &prepared)
	if err == nil || !strings.Contains(err.Error(), "disk DISK-A has UUID=f007") {
		t.Errorf("a move to the other disk: %v", err)
	}
	if left := withContents(m.Inventory, sda().ID(), wire.Contents{}).Disks[0].UUIDs; left != nil {
		t.Errorf("an emptied disk has %v", left)
	}
}

func TestAClashThatOnlyTheNewReportShowsEndsTheApproval(t *testing.T) {
	t.Parallel()
	for _, readOnly := range []bool{false, true} {
		r := newRig(t)
		r.must(RaiseLevel{Level: Level}, imageWithUUIDs(), create("t0"), holding("boot-0", wire.Contents{}))
		r.install("t0")
		r.approveInAdvance()
		b := holding("boot-1", afterRunning())
		b.Inventory.Disks[1].UUIDs, b.Inventory.Disks[1].ReadOnly = imageUUIDs(), readOnly
		r.must(b)
		r.wantStopped("disk DATA has UUID=f007")
	}
}

func TestUUIDsAreStoredOnlyOnceAllNodesKnowThem(t *testing.T) {
	t.Parallel()
	img := imageWithUUIDs().Image
	r := plannedAt(t, LevelConsent, imageWithUUIDs(), withClone("boot-1"))
	stored := r.s.Image(img.Name)
	if strings.Contains(content(t, r.s), "f007") || stored.Facts.Version != wire.FactsVersion || r.s.LacksFacts(stored) {
		t.Fatalf("the state is not that of a released node:\n%s", content(t, r.s))
	}
	r.must(RaiseLevel{Level: Level})
	if !r.s.LacksFacts(stored) {
		t.Error("the image is not looked at again")
	}
	r.must(DescribeImage{Name: img.Name, Digest: img.Digest, Facts: *img.Facts})
	stored = r.s.Image(img.Name)
	if !slices.Equal(stored.Facts.UUIDs, imageUUIDs()) || r.s.LacksFacts(stored) {
		t.Errorf("after a second look: %+v", stored.Facts)
	}
}
