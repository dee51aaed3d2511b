package fleet

import (
	"strings"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
)

func imageWithFacts() PutImage {
	put := debian()
	put.Image.Facts = &wire.ImageFacts{Table: "gpt", Root: 2, OS: "Debian GNU/Linux 12", Partitions: []wire.Partition{
		{Number: 1, StartBytes: 1 << 20, SizeBytes: 99 << 20, Type: "EFI system", Filesystem: "vfat"},
		{Number: 2, StartBytes: 100 << 20, SizeBytes: gb, Type: "Linux", Filesystem: "ext4", FSLabel: "root"}}}
	return put
}

func newerImage() PutImage {
	put := imageWithFacts()
	put.Image.Digest = strings.Repeat("cd", 32)
	return put
}

// holding is a report of m1 with these contents on its system disk, and a blank second disk.
func holding(boot string, c wire.Contents) ReportMachine {
	b := report(boot, sda(), wire.Disk{Name: "sdb", Serial: "DATA", SizeBytes: 900 * gb, LogicalSector: 512})
	b.Inventory.Version, b.Inventory.Disks[0].Contents = wire.InventoryVersion, c
	return b
}

// afterRunning is what an agent finds of the install of task t0.
func afterRunning() wire.Contents {
	img, seed := imageWithFacts().Image, wire.SeedStart(sda().SizeBytes, "gpt", 512)
	parts := append(img.Facts.Partitions, wire.Partition{Number: 3, StartBytes: seed, SizeBytes: 4 << 20, Filesystem: "vfat", FSLabel: "cidata"})
	parts[1].SizeBytes = seed - parts[1].StartBytes
	return wire.Contents{Table: "gpt", OS: img.Facts.OS, Partitions: parts,
		Marker: &wire.Marker{MachineID: "m1", TaskID: "t0", Generation: 1, Image: img.Digest, Issued: 1772366400}}
}

// installedAt has m1 running the system that task t0 installed at that level.
func installedAt(t *testing.T, level int) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: level}, imageWithFacts(), create("t0"), holding("boot-0", wire.Contents{}))
	r.install("t0")
	img := imageWithFacts().Image
	r.must(RaiseLevel{Level: Level}, DescribeImage{Name: img.Name, Digest: img.Digest, Facts: *img.Facts})
	return r
}

func reinstall() CreateTask {
	b := create("t1")
	b.Restart, b.Spec.Hostname = true, ""
	return b
}

func (r *rig) approveInAdvance() *rig {
	r.t.Helper()
	r.must(reinstall())
	r.must(r.approve("t1"))
	return r
}

// wantStopped checks that t1 waits for a person for that reason, and can neither restart nor erase.
func (r *rig) wantStopped(why string) {
	r.t.Helper()
	if t := r.task("t1"); !t.Undecided() || t.Approval != nil || t.WantsBoot() || !strings.Contains(plain.JSON(t.Logs), why) {
		r.t.Fatalf("the task is %s, want it stopped by %q: %s", t.Status, why, plain.JSON(t.Logs))
	}
	r.refused(Conflict, r.start("t1"))
}

func TestWhatMayChangeAfterAnApprovalInAdvance(t *testing.T) {
	t.Parallel()
	type found struct {
		*wire.Inventory
		*wire.Contents
	}
	const contents, hardware = "contents of disk DISK-A", "hardware changed"
	for name, c := range map[string]struct {
		change  func(found)
		refusal string
	}{
		"nothing":              {func(found) {}, ""},
		"device names":         {func(f found) { f.Disks[0].Name, f.Disks[1].Name = "sdb", "sda" }, ""},
		"an update":            {func(f found) { f.OS = "Debian GNU/Linux 13" }, ""},
		"a larger root":        {func(f found) { f.Partitions[1].SizeBytes += 512 }, ""},
		"no seed":              {func(f found) { f.Partitions = f.Partitions[:2] }, ""},
		"data on another disk": {func(f found) { f.Disks[1].Contents.Signatures = []string{"xfs"} }, ""},
		"virtual media":        {func(f found) { f.Disks = append(f.Disks, wire.Disk{Serial: "USB", Removable: true}) }, ""},

		"a clone on another disk":     {func(f found) { f.Disks[0].Serial = "CLONE" }, "from DISK-A (100 GB) to CLONE"},
		"the rule picks another disk": {func(f found) { f.Disks[0].ReadOnly = true }, "from DISK-A (100 GB) to DATA"},
		"no disk":                     {func(f found) { f.Disks = nil }, "no suitable disk"},
		"the other disk is gone":      {func(f found) { f.Disks = f.Disks[:1] }, hardware},
		"another board":               {func(f found) { f.System.BoardSerial = "B2" }, hardware},
		"no marker":                   {func(f found) { f.Marker = nil }, contents},
		"another task":                {func(f found) { f.Marker.TaskID = "t9" }, contents},
		"another generation":          {func(f found) { f.Marker.Generation++ }, contents},
		"another machine's install":   {func(f found) { f.Marker.MachineID = "m9" }, contents},
		"another image's install":     {func(f found) { f.Marker.Image = "ef" }, contents},
		"another system":              {func(f found) { f.OS = "Ubuntu 24.04" }, contents},
		"another file system":         {func(f found) { f.Partitions[1].Filesystem = "ntfs" }, contents},
		"formatted again":             {func(f found) { f.Partitions[1].FSLabel = "" }, contents},
		"a smaller root":              {func(f found) { f.Partitions[1].SizeBytes /= 2 }, contents},
		"one more partition":          {func(f found) { f.Partitions = append(f.Partitions, wire.Partition{Number: 4}) }, contents},
		"a large cidata":              {func(f found) { f.Partitions[2].SizeBytes = gb }, contents},
		"a signature":                 {func(f found) { f.Signatures = []string{"ext4"} }, contents},
		"wiped":                       {func(f found) { *f.Contents = wire.Contents{} }, contents},
	} {
		t.Run(name, func(t *testing.T) {
			r := installedAt(t, LevelRacks).approveInAdvance()
			shown := r.task("t1").PlanHash
			r.refused(Conflict, r.start("t1")) // the former agent's session is still valid
			b := holding("boot-1", afterRunning())
			c.change(found{&b.Inventory, &b.Inventory.Disks[0].Contents})
			r.must(ServeBoot{MAC: mac1}, b)
			if c.refusal != "" {
				r.wantStopped(c.refusal)
				return
			}
			r.writeDisk("t1", nil)
			if got := r.task("t1").Approval.Shown; got != shown {
				t.Errorf("the approval names plan %q as shown, want %s", got, shown)
			}
		})
	}
}

func TestOtherContentsHaveToBeExactlyAsShown(t *testing.T) {
	t.Parallel()
	foreign, updated := afterRunning(), afterRunning()
	foreign.Marker, updated.Marker, updated.OS = nil, nil, "Debian GNU/Linux 13"
	all := []wire.Contents{{}, {Signatures: []string{"unknown data"}}, foreign, updated, afterRunning()}
	for i, shown := range all {
		for j, found := range all {
			r := newRig(t)
			r.must(RaiseLevel{Level: Level}, imageWithFacts(), holding("boot-0", shown), LeaveAgent{SessionHash: "s-boot-0"})
			r.approveInAdvance().must(holding("boot-1", found))
			if _, err := r.do(r.start("t1")); (err == nil) != (i == j) {
				t.Errorf("shown %s, found %s: %v", plain.JSON(shown), plain.JSON(found), err)
			}
		}
	}
}

func TestWhatEndsAnApprovalInAdvance(t *testing.T) {
	t.Parallel()
	for why, happen := range map[string]func(*rig){
		"was replaced":        func(r *rig) { r.must(newerImage()) },
		"expired":             func(r *rig) { r.at = r.at.Add(time.Hour) },
		"protected":           func(r *rig) { r.must(ProtectMachine{MachineID: "m1", Protected: true}) },
		"a second agent":      func(r *rig) { r.must(holding("twin", afterRunning()), NoteDisplaced{SessionHash: "s-boot-0"}) },
		"first-boot settings": func(r *rig) { r.machine("m1").Name = "renamed" },
		"machine record": func(r *rig) {
			r.machine("m1").Name = "renamed"
			r.s.followRecord(r.machine("m1"), Command{At: r.at})
		},
		"another machine reported": func(r *rig) {
			rival := holding("rival", afterRunning())
			rival.Inventory.System.UUID = uuid2
			if _, err := r.do(rival); err == nil {
				r.t.Fatal("another machine's report was taken")
			}
		},
		"contents of disk": func(r *rig) { // only the first report may differ
			first := afterRunning()
			first.OS += ".1"
			r.must(holding("first", first))
		},
	} {
		t.Run(why, func(t *testing.T) {
			r := installedAt(t, LevelRacks).approveInAdvance()
			happen(r)
			r.must(holding("boot-1", afterRunning()))
			r.wantStopped(why)
		})
	}
}

func TestTwoPeopleApproveInAdvance(t *testing.T) {
	t.Parallel()
	for _, both := range []bool{false, true} {
		r := installedAt(t, LevelRacks)
		r.must(PutPolicy{ApprovalCap: 10, ApprovalWindow: time.Hour, SecondApprover: SecondAlways})
		r.approveInAdvance().wantStopped("a second approver")
		if both {
			second := r.approve("t1")
			second.By = "bob"
			r.must(second)
		}
		r.must(holding("boot-1", afterRunning()))
		if _, err := r.do(r.start("t1")); (err == nil) != both {
			t.Errorf("approved by both: %v, start: %v", both, err)
		}
	}
}

func TestAnInstallIsRecognisedByItsRecordOrItsImage(t *testing.T) {
	t.Parallel()
	recorded := installedAt(t, LevelRacks)
	recorded.must(newerImage())
	for _, r := range []*rig{recorded, installedAt(t, LevelFirst)} {
		r.approveInAdvance().must(holding("boot-1", afterRunning()))
		r.writeDisk("t1", nil)
	}
	neither := installedAt(t, LevelFirst)
	neither.must(newerImage(), reinstall())
	if got := neither.task("t1"); got.Plan != nil || !got.WantsBoot() {
		t.Errorf("the task is %s, want it to netboot first", got.Status)
	}
}

func TestNoApprovalInAdvanceUnlessAskedFor(t *testing.T) {
	t.Parallel()
	r := installedAt(t, LevelRacks)
	r.must(create("t1"))
	decide := DecideTask{TaskID: "t1", Approved: true, PlanHash: r.s.WithRestart(r.task("t1")).PlanHash, CheckSerial: true}
	r.refused(Conflict, decide)
	decide.Restart = true
	r.refused(Invalid, decide)
	decide.ConfirmSerial = "SK-A"
	r.must(decide, CancelTask{TaskID: "t1"}, RetryTask{TaskID: "t1", PhoneToken: "again"})

	upgrading := newRig(t)
	upgrading.must(debian(), report("boot-0"), LeaveAgent{SessionHash: "s-boot-0"}, reinstall())
	for _, got := range []*Task{r.task("t1"), upgrading.task("t1")} {
		if got.Restart || got.InAdvance || got.Status != wire.StatusReady {
			t.Errorf("want a task without a restart: %s", plain.JSON(got))
		}
	}
}

func TestAProfileIsApprovedInAdvanceAndNothingAfterIt(t *testing.T) {
	t.Parallel()
	boot := func(restart bool, found wire.Contents) (*rig, error) {
		r := installedAt(t, LevelRacks)
		r.must(PutProfile{Profile: Profile{Name: "setup", Kind: ProfileScript, Script: "#!ipxe\nexit\n", Erases: true}})
		plan, err := r.s.BootPlan(r.machine("m1"), r.s.Profile("setup"), &NextBoot{})
		if err != nil {
			t.Fatal(err)
		}
		r.must(AskBoot{ID: "b", MachineID: "m1", Profile: "setup", Token: "k", Restart: restart, Approve: &Decision{PlanHash: plan.Hash(), ConfirmSerial: "SK-A"}})
		r.refused(Precondition, TakeBoot{MAC: mac1, ID: "b"})
		r.must(holding("boot-1", found))
		_, err = r.do(TakeBoot{MAC: mac1, ID: "b"})
		return r, err
	}
	if _, err := boot(false, afterRunning()); err == nil {
		t.Error("an ordinary approval covered another plan")
	}
	if _, err := boot(true, wire.Contents{Table: "gpt", OS: "Windows"}); err == nil {
		t.Error("the profile may erase somebody else's system")
	}
	r, err := boot(true, afterRunning())
	if err != nil {
		t.Fatal(err)
	}
	b := reinstall()
	b.Approve = &Decision{PlanHash: "any"}
	if got := r.refused(Conflict, b); !strings.Contains(got.Message, "profile setup may have written") {
		t.Error(got)
	}
}

func TestABatchIsApprovedInAdvance(t *testing.T) {
	t.Parallel()
	r := installedAt(t, LevelRacks)
	b := CreateBatch{ID: "b", Settings: Settings{Image: "debian-12"}, Restart: true, Confirm: 1, Plans: []BatchPlan{{MachineID: "m1", TaskID: "t1", PhoneToken: "k"}}}
	draft, _, err := r.s.Draft(b, b.Plans[0], r.at)
	if err != nil {
		t.Fatal(err)
	}
	b.Plans[0].PlanHash = draft.PlanHash
	r.refused(Precondition, b)
	b.Plans[0].HasData = true
	r.must(b, holding("boot-1", afterRunning()))
	r.writeDisk("t1", nil)
	r.wantSummary("1 machine: 1 starting")
}
