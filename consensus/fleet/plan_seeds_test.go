package fleet

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// withOldSeed is a report of m1 with a blank first disk, and somebody's seed on the second.
func withOldSeed(boot string) ReportMachine {
	b := holding(boot, wire.Contents{})
	b.Inventory.Disks[1].Contents = wire.Contents{Table: "gpt", Partitions: []wire.Partition{{Number: 5, Filesystem: "vfat", FSLabel: "cidata"}}}
	b.Inventory.Disks[1].Seeds = []int{5}
	return b
}

func plannedAt(t *testing.T, level int, img PutImage, b ReportMachine) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: level}, img, create("t1"), b)
	return r
}

func said(p *wire.Plan) string {
	p = finding.WordedPlan(p)
	return strings.Join(slices.Concat(p.Notes, p.Warnings), "\n")
}

func TestARelabelledDiskNeedsNoConfirmation(t *testing.T) {
	t.Parallel()
	p := plannedAt(t, Level, imageWithFacts(), withOldSeed("boot-1")).task("t1").Plan
	if len(p.Relabel) != 1 || Confirm(p) != "" {
		t.Errorf("the plan relabels %d disks and asks to confirm %q, want 1 and nothing", len(p.Relabel), Confirm(p))
	}
}

func TestOldLogsHaveNoSeedsInTheirPlans(t *testing.T) {
	t.Parallel()
	img := imageWithFacts()
	img.Image.Facts.Partitions[1].Filesystem = "lvm2"
	b := withOldSeed("boot-1")
	b.Inventory.SeedDrives = []string{"sr0"}
	released := plannedAt(t, LevelRacks, img, b)
	if text := content(t, released.s); strings.Contains(text, `"seed`) || strings.Contains(text, "relabel") || strings.Contains(text, "volumes") {
		t.Errorf("below LevelConsent the state holds\n%s", text)
	}
}

func TestTheApprovalBindsTheRelabelling(t *testing.T) {
	t.Parallel()
	r := plannedAt(t, Level, imageWithFacts(), withOldSeed("boot-1"))
	r.must(r.approve("t1"))
	b := withOldSeed("boot-2")
	b.Inventory.Disks[0].Name, b.Inventory.Disks[1].Name = "sdb", "sda"
	r.must(b)
	if got := r.task("t1").Status; got != wire.StatusApproved {
		t.Fatalf("after the disks have swapped names the task is %s", got)
	}
	b.Inventory.Disks[1].Seeds = []int{0, 5}
	r.must(b)
	r.wantStopped("old first-boot data")

	r.install("t1")
	after := r.machine("m1").Inventory.Disks[1]
	if len(planning.SeedsOf(after)) > 0 || !strings.Contains(content(t, r.s), "task.relabelled") {
		t.Errorf("after the install the disk is %+v, or the audit does not say so", after)
	}
}

func TestARunningSystemMovesToAnotherDiskInAdvance(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change  func(*wire.Inventory)
		refused bool
	}{
		"as installed":     {func(*wire.Inventory) {}, false},
		"the seed is gone": {func(inv *wire.Inventory) { inv.Disks[0].Contents = wire.Contents{} }, false},
		"another install":  {func(inv *wire.Inventory) { inv.Disks[0].Contents.Marker.TaskID = "t9" }, true},
		"a CD":             {func(inv *wire.Inventory) { inv.SeedDrives = []string{"sr0"} }, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := installedAt(t, Level)
			move := reinstall()
			move.Spec.Disk = "DATA"
			r.must(move)
			if p := finding.WordedPlan(r.task("t1").Plan); len(p.Relabel) != 1 || p.Relabel[0].Serial != "DISK-A" {
				t.Fatalf("the plan in advance is %s", plain.JSON(p))
			}
			r.must(r.approve("t1"))
			b := holding("boot-1", afterRunning())
			c.change(&b.Inventory)
			r.must(b)
			if c.refused {
				r.wantStopped("old first-boot data")
				return
			}
			r.must(r.start("t1"))
		})
	}
}

func TestTheSeedOnADiskOfAProtectedMachineStays(t *testing.T) {
	t.Parallel()
	b := withOldSeed("boot-1")
	lun := &b.Inventory.Disks[1]
	lun.Transport, lun.WWN, lun.Contents.Marker = "fc", "naa.6001", &wire.Marker{MachineID: "m1", Issued: 1}
	r := plannedAt(t, Level, imageWithFacts(), b)
	r.must(ReportMachine{NewID: "m2", RegionID: "dc1", BootID: "b", SessionHash: "s", MAC: mac2, Inventory: inventory(uuid2, "SER2", []string{mac2}, *lun)},
		ProtectMachine{MachineID: "m2", Protected: true})
	if err := r.refused(Conflict, r.approve("t1")); !strings.Contains(err.Message, "protected machine ser2") {
		t.Errorf("the refusal is %q", err.Message)
	}
}
