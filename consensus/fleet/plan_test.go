package fleet

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

func disk(serial string, gigabytes uint64, change ...func(*wire.Disk)) wire.Disk {
	d := wire.Disk{Name: "sd-" + serial, Serial: serial, SizeBytes: gigabytes * gb, LogicalSector: 512}
	for _, c := range change {
		c(&d)
	}
	return d
}

func TestAnApprovalHoldsForThePlanThatWasSeen(t *testing.T) {
	changes := map[string]struct {
		report func() ReportMachine
		says   string
	}{
		"another disk": {func() ReportMachine { return report("boot-2", disk("Z", 100)) }, "disk to erase changed from DISK-A (100 GB) to Z"},
		"data where nothing was": {func() ReportMachine { return report("boot-2", withDebian(sda())) },
			"the contents of disk DISK-A changed"},
		"a disk more": {func() ReportMachine { return report("boot-2", sda(), disk("Z", 900)) }, "the other disks changed"},
		"no disk":     {func() ReportMachine { return report("boot-2", disk("Z", 1)) }, "no plan to compare"},
	}
	for name, c := range changes {
		t.Run(name+", before the click arrives", func(t *testing.T) {
			r := at(t, wire.StatusPendingApproval)
			click := r.approve("t1")
			r.must(c.report())
			if r.task("t1").Plan == nil {
				r.refused(Conflict, click)
				return
			}
			err := r.refused(Precondition, click)
			if !strings.Contains(strings.Join(err.Changed, "; "), c.says) {
				t.Errorf("it says %q, want %q", err.Changed, c.says)
			}
			r.must(r.approve("t1"))
		})
		t.Run(name+", after the approval", func(t *testing.T) {
			r := at(t, wire.StatusApproved)
			old := r.start("t1")
			r.must(RaiseLevel{Level: Level}, c.report())
			task := r.task("t1")
			if task.Status != wire.StatusNeedsReview || task.Approval != nil {
				t.Fatalf("the task is %s with approval %+v", task.Status, task.Approval)
			}
			if last := task.Logs[len(task.Logs)-1].Text; !strings.Contains(last, c.says) {
				t.Errorf("the milestone %q does not say %q", last, c.says)
			}
			old.SessionHash = "s-boot-2"
			r.refused(Conflict, old)
		})
	}
	t.Run("the same machine after another boot", func(t *testing.T) {
		r := at(t, wire.StatusApproved)
		r.must(report("boot-2"))
		if got := r.task("t1").Status; got != wire.StatusApproved {
			t.Fatalf("the task is %s", got)
		}
		r.must(r.start("t1"))
	})
	t.Run("no hash", func(t *testing.T) {
		r := at(t, wire.StatusPendingApproval)
		r.refused(Precondition, DecideTask{TaskID: "t1", Approved: true})
	})
	t.Run("a hash nobody saw", func(t *testing.T) {
		r := at(t, wire.StatusPendingApproval)
		r.refused(Precondition, DecideTask{TaskID: "t1", Approved: true, PlanHash: "0123456789abcdef"})
	})
	t.Run("another plan than approved at the start", func(t *testing.T) {
		r := at(t, wire.StatusApproved)
		start := r.start("t1")
		start.PlanHash = "x"
		r.refused(Precondition, start)
	})
}

func TestOneClickMakesAndApprovesOrMakesNothing(t *testing.T) {
	r := newRig(t)
	one := create("t1")
	one.Approve = &Decision{PlanHash: "x", By: "ann"}
	r.must(debian())
	r.refused(Conflict, one) // no machine has reported
	r.must(report("b1"))
	r.refused(Precondition, one)

	probe := newRig(t) // what the dialog shows is the plan the task would have
	probe.must(debian(), report("b1"), create("t1"))
	one.Approve.PlanHash = probe.task("t1").PlanHash
	r.must(one)
	if got := r.task("t1"); got.Status != wire.StatusApproved || got.Approval.By != "ann" || r.machine("m1").TaskID != "t1" {
		t.Errorf("the task is %s, approved %+v", got.Status, got.Approval)
	}
}

func TestPlanChangesNamesEveryDifference(t *testing.T) {
	base := wire.Plan{MachineID: "m1", Erase: wire.PlanDisk{DiskID: wire.DiskID{Serial: "A", SizeBytes: gb}}}
	cases := map[string]func(*wire.Plan){
		"different machine":   func(p *wire.Plan) { p.MachineID = "m2" },
		"hardware":            func(p *wire.Plan) { p.InventoryHash = "x" },
		"disk to erase":       func(p *wire.Plan) { p.Erase.Serial = "B" },
		"contents of disk":    func(p *wire.Plan) { p.Erase.Contents.Table = "gpt" },
		"other disks":         func(p *wire.Plan) { p.Untouched = []wire.PlanDisk{{Name: "sdb"}} },
		"was replaced":        func(p *wire.Plan) { p.Image.Digest = "x" },
		"first-boot settings": func(p *wire.Plan) { p.FirstBoot.Hostname = "x" },
		"IDs":                 func(p *wire.Plan) { p.SystemUUID = "x" },
	}
	for want, change := range cases {
		changed := base
		change(&changed)
		if got := PlanChanges(&base, &changed); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("said %q, want one sentence with %q", got, want)
		}
	}
	same := base
	same.Erase.Name = "elsewhere"
	if got := PlanChanges(&base, &same); len(got) != 0 {
		t.Errorf("a disk under another name is told as %q", got)
	}
}

func TestWhatATaskMayAskFor(t *testing.T) {
	change := func(f func(*CreateTask)) CreateTask {
		b := create("t1")
		f(&b)
		return b
	}
	for field, b := range map[string]CreateTask{
		"id":         change(func(b *CreateTask) { b.ID = "" }),
		"target_mac": change(func(b *CreateTask) { b.TargetMAC = "52-54-00-00-00-01" }),
		"image":      change(func(b *CreateTask) { b.Spec.Image = "plan9-12" }),
		"hostname":   change(func(b *CreateTask) { b.Spec.Hostname = "web 1" }),
		"ssh_keys[1]": change(func(b *CreateTask) {
			b.Spec.SSHKeys = []string{"ssh-ed25519 AAAA ann", "ssh-ed25519 AAAA\nssh-rsa BBBB"}
		}),
		"network_config": change(func(b *CreateTask) { b.Spec.NetworkConfig = strings.Repeat("x", 65537) }),
		"user_data":      change(func(b *CreateTask) { b.Spec.UserData = strings.Repeat("x", 65537) }),
	} {
		r := newRig(t)
		r.must(debian())
		if err := r.refused(Invalid, b); err.Field != field {
			t.Errorf("field %q is at fault, want %q: %v", err.Field, field, err)
		}
	}
	r := newRig(t)
	if err := r.refused(Invalid, create("t1")); !strings.Contains(err.Message, "lpmos image import") {
		t.Errorf("without any image the error does not say what to do: %v", err)
	}
	r.must(debian(), change(func(b *CreateTask) { b.TargetMAC = strings.ToUpper(mac1) }))
	r.refused(Invalid, create("t1")) // the id is taken
}

func TestWhatAnImageMayBe(t *testing.T) {
	for field, change := range map[string]func(*Image){
		"name":       func(i *Image) { i.Name = "../etc" },
		"digest":     func(i *Image) { i.Digest = "abc" },
		"size_bytes": func(i *Image) { i.SizeBytes = 0 },
	} {
		b := debian()
		change(&b.Image)
		if err := newRig(t).refused(Invalid, b); err.Field != field {
			t.Errorf("field %q is at fault, want %q", err.Field, field)
		}
	}
	for name, want := range map[string]bool{"debian-12": true, "0": true, "a.b_c": true, "": false, "-a": false, ".a": false, "A": false,
		"a/b": false, "ä": false, strings.Repeat("a", 64): true, strings.Repeat("a", 65): false} {
		if plain.ValidName(name) != want {
			t.Errorf("ValidName(%q) is %v", name, !want)
		}
	}
}

func TestATaskWithoutItsImageSaysSo(t *testing.T) {
	r := at(t, wire.StatusCancelled)
	r.must(DeleteImage{Name: "debian-12"}, RetryTask{TaskID: "t1", PhoneToken: "2"})
	task := r.task("t1")
	if task.Plan != nil || !strings.Contains(task.Problem, "debian-12") || slices.Contains(task.Actions(), "approve") {
		t.Errorf("plan %v, problem %q, actions %v", task.Plan, task.Problem, task.Actions())
	}
	r.refused(Conflict, DecideTask{TaskID: "t1", Approved: true, PlanHash: "x"})
}

func TestADiskWithoutSerialIsConfirmedByItsPath(t *testing.T) {
	t.Parallel()
	vda := wire.Disk{Name: "vda", Path: "pci-0000:00:04.0", SizeBytes: 50 * gb, LogicalSector: 512, Transport: "virtio"}
	if got := Confirm(&wire.Plan{Erase: wire.PlanDisk{DiskID: vda.ID(), Contents: wire.Contents{Table: "gpt"}}}); got != vda.Path {
		t.Errorf("to confirm it people type %q", got)
	}
}
