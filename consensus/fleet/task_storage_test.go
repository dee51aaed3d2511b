package fleet

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

func createWith(id string, set Settings) CreateTask {
	b := create(id)
	set.Image = "debian-12"
	b.Spec.Settings = set
	return b
}

// installWith takes a waiting task with several disks to its end, and has its system come up.
func (r *rig) installWith(id string) {
	r.t.Helper()
	r.must(r.approveErase(id))
	r.must(r.start(id))
	r.must(r.advance(id, wire.StageConfiguring, 95))
	r.must(r.finish(id, nil), ReportUp{PhoneToken: r.task(id).PhoneToken})
}

// asInstalled returns the disks as an agent finds them once the task's system has run.
func asInstalled(t *Task, disks []wire.Disk) []wire.Disk {
	disks = slices.Clone(disks)
	at := func(id wire.DiskID) *wire.Disk {
		return &disks[slices.IndexFunc(disks, func(d wire.Disk) bool { return d.ID() == id })]
	}
	member := func(kind, name string, slot, members int) wire.ArrayPart {
		return wire.ArrayPart{Kind: kind, Array: "uuid-" + t.ID + name, Member: fmt.Sprint(slot), Members: members}
	}
	for slot, planned := range planning.SystemDisksOf(t.Plan) {
		d, c := at(planned.DiskID), afterRunning()
		c.Marker.MachineID, c.Marker.TaskID, c.Marker.Generation = t.MachineID, t.ID, t.Generation
		c.Partitions[1].SizeBytes, c.Partitions[2].StartBytes = t.Plan.Layout.Grow.ToBytes, wire.SeedStart(d.SizeBytes, "gpt", 512)
		d.Contents, d.Seeds, d.Arrays = c, []int{3}, nil
		if planning.PlannedMirror(t.Plan) != nil {
			c.Partitions[0].Filesystem = "md"
			c.Partitions[1].Filesystem, c.Partitions[1].FSLabel, c.Partitions[1].Type = "md", "", "Linux RAID"
			d.Arrays = []wire.ArrayPart{member("md", "esp", slot, 2), member("md", "root", slot, 2)}
		}
	}
	if t.Plan.Storage == nil {
		return disks
	}
	for _, set := range t.Plan.Storage.Data {
		for slot, part := range set.Parts {
			if set.Kept {
				continue
			}
			d := at(part.Disk)
			p := wire.Partition{Number: 1, StartBytes: 1 << 20, SizeBytes: part.SizeBytes, Label: "lpmos-" + set.Name}
			d.Contents, d.Seeds, d.Arrays = wire.Contents{Table: "gpt", OS: "unknown Linux"}, nil, nil
			switch {
			case set.RAID != "":
				p.Type, p.Filesystem, d.Contents.OS = "Linux RAID", "md", ""
				d.Arrays = []wire.ArrayPart{member("md", set.Name, slot, len(set.Parts))}
			case set.UsesLVM():
				p.Type, p.Filesystem = "Linux LVM", "lvm2"
				d.Arrays = []wire.ArrayPart{member("lvm2", set.Name, 100+slot, len(set.Parts))}
				if len(set.Parts) == 1 {
					d.Contents.Local = []string{"lvm2"}
				}
			default:
				p.Type, p.Filesystem, p.FSLabel = "Linux", set.Volumes[0].Filesystem, set.Name
			}
			d.Contents.Partitions = []wire.Partition{p}
		}
	}
	return disks
}

// runningWith returns a rig whose machine m1 runs what task t0 has installed, and its disks as they are now.
func runningWith(t *testing.T, set Settings, disks []wire.Disk) (*rig, []wire.Disk) {
	t.Helper()
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, readyImage(), currentReport("boot-0", disks...), createWith("t0", set))
	if problem := r.task("t0").Problem; problem != "" {
		t.Fatal(problem)
	}
	r.installWith("t0")
	return r, asInstalled(r.task("t0"), disks)
}

// reinstallWith drafts a reinstall of m1, and returns the batch that approves it.
func (r *rig) reinstallWith(id string, set Settings) (*Task, CreateBatch) {
	r.t.Helper()
	b := CreateBatch{ID: "b" + id, Reinstall: true, Restart: true, Settings: set}
	row := BatchPlan{MachineID: "m1", TaskID: id, PhoneToken: "token-" + id, HasData: true}
	task, _, err := r.s.Draft(b, row, r.at)
	if err != nil {
		r.t.Fatal(err)
	}
	if task.Plan != nil {
		checkStoragePlan(r.t, task.Plan, task.Spec.Settings)
		row.PlanHash, row.Disks = task.PlanHash, len(task.Plan.Disks())
	}
	b.Plans, b.Confirm = []BatchPlan{row}, row.Disks
	return task, b
}

func wantPlanned(t *testing.T, task *Task, want, warns string) {
	t.Helper()
	if task.Plan == nil {
		wantLayout(t, wire.Plan{}, fmt.Errorf("%s", task.Problem), want, warns)
		return
	}
	wantLayout(t, *task.Plan, nil, want, warns)
}

// changedDisks returns the disks with a change to the one that has this serial, or to several whose serials are letters.
func changedDisks(disks []wire.Disk, serials string, change func(*wire.Disk)) []wire.Disk {
	disks = slices.Clone(disks)
	for i := range disks {
		if serials == disks[i].Serial || !strings.HasPrefix(serials, "new") && strings.Contains(serials, disks[i].Serial) {
			disks[i].Contents.Partitions = slices.Clone(disks[i].Contents.Partitions)
			change(&disks[i])
		}
	}
	return disks
}

func wiped(d *wire.Disk) { d.Contents, d.Arrays, d.Seeds = wire.Contents{}, nil, nil }

func swapped(d *wire.Disk) {
	wiped(d)
	d.Serial = "new" + d.Serial
}

func TestAnApprovalCoversEveryDiskOfALayout(t *testing.T) {
	t.Parallel()
	used := changedDisks(append(fourDisks(), disk("E", 9000)), "BDE", func(d *wire.Disk) { d.Contents.Signatures = []string{"ext4"} })
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, readyImage(), currentReport("boot-1", used...),
		createWith("t1", Settings{Mirror: true, Data: dataOf(t, `{"disks":"hdd","raid":"1","mount":"/srv"}`), EraseOthers: wire.EraseQuick}))
	wantPlanned(t, r.task("t1"), "A+B srv=C+D -E", "")
	approval := r.approveErase("t1")
	approval.CheckSerial, approval.ConfirmSerial = true, "B"
	wantError(t, r.refused(Invalid, approval), "the data on disk D would be lost")
	approval.ConfirmSerial = Confirm(r.task("t1").Plan)
	r.must(approval)
	if log := plain.JSON(r.task("t1").Logs); !strings.Contains(log, "erase A (480 GB), B (480 GB), C (4 TB), D (4 TB) and write debian-12, and erase 1 other disk") {
		t.Errorf("the log is %s", log)
	}

	r.must(CancelTask{TaskID: "t1"}, createWith("t2", Settings{Mirror: true, Disk: "A,B"}))
	wantError(t, r.refused(Conflict, r.approve("t2")), "erases 2 disks, and the approval must confirm that number")
	r.installWith("t2")
	if disks := r.s.Evidence("m1")[0].Disks; !slices.Equal(disks, []string{"A", "B"}) {
		t.Errorf("the evidence names %v", disks)
	}
}

func TestAnApprovalInAdvanceMovesToTheRealLayout(t *testing.T) {
	t.Parallel()
	six := append(fourDisks(), disk("E", 4000, spinning), disk("F", 4000, spinning))
	for _, data := range []string{``, `{"raid":"10","mount":"/srv"}`, `{"mount":"/disk{n}","filesystem":"xfs"}`,
		`{"count":1,"volumes":[{"mount":"/a"}]},{"volumes":[{"mount":"/b","size":"10%"},{"mount":"/c"}]}`} {
		for _, old := range []OldData{"", EraseData} {
			t.Run(data+string(old), func(t *testing.T) {
				r, disks := runningWith(t, Settings{Mirror: true, Data: dataOf(t, data)}, six)
				for _, id := range []string{"t1", "t2"} { // the second rests on the first's record and on a real report
					task, b := r.reinstallWith(id, Settings{OldData: old})
					if erased := task.Plan != nil && len(task.Plan.Disks()) == 6; !task.InAdvance || erased != (data != "" && old == EraseData) {
						t.Fatalf("%s: %s", id, plain.JSON(task))
					}
					r.must(b, currentReport("boot-"+id, disks...))
					if got := r.task(id); got.Status != wire.StatusApproved || got.InAdvance {
						t.Fatalf("%s is %s: %s", id, got.Status, got.Review)
					}
					r.must(r.start(id), r.advance(id, wire.StageConfiguring, 95))
					r.must(r.finish(id, nil))
					disks = asInstalled(r.task(id), disks)
				}
			})
		}
	}
}

func TestWhatEndsAnApprovalOfALayoutInAdvance(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		old     OldData
		serials string
		change  func(*wire.Disk)
	}{
		"a half is replaced":        {KeepData, "B", swapped},
		"a half is wiped":           {KeepData, "B", wiped},
		"a half is another install": {KeepData, "B", func(d *wire.Disk) { d.Contents.Marker = nil }},
		"a kept disk is replaced":   {KeepData, "D", swapped},
		"a kept disk is wiped":      {KeepData, "D", wiped},
		"a data disk is reused":     {EraseData, "CD", func(d *wire.Disk) { d.Contents.Partitions[0].Filesystem = "ntfs" }},
		"a data disk has a system":  {EraseData, "D", func(d *wire.Disk) { d.Contents.OS = "Debian" }},
	} {
		t.Run(name, func(t *testing.T) {
			r, disks := runningWith(t, Settings{Mirror: true, Data: srvMirror}, fourDisks())
			_, b := r.reinstallWith("t1", Settings{OldData: c.old})
			r.must(b, currentReport("boot-1", changedDisks(disks, c.serials, c.change)...))
			r.wantStopped("advance approval was cancelled")
		})
	}
}

func TestAReinstallKeepsData(t *testing.T) {
	t.Parallel()
	// The data disks are the smallest, so a rule would take them for the system.
	six := []wire.Disk{disk("A", 900), disk("B", 900), disk("C", 100), disk("D", 100), disk("E", 100), disk("F", 100)}
	const raid10, each = `{"raid":"10","mount":"/srv"}`, `{"mount":"/disk{n}"}`
	const keptSrv, keptEach = "A+B kept srv=C+D+E+F", "A+B kept disk1=C kept disk2=D kept disk3=E kept disk4=F"
	stranger := func(d *wire.Disk) { d.Contents, d.Arrays = wire.Contents{Signatures: []string{"ntfs"}}, nil }
	foreign := func(d *wire.Disk) { d.Arrays = []wire.ArrayPart{{Kind: "md", Array: "other", Member: "3", Members: 4}} }
	for name, c := range map[string]struct {
		was         string
		now         Settings
		serials     string
		change      func(*wire.Disk)
		want, warns string
	}{
		"by default":             {was: raid10, want: keptSrv},
		"by any rule":            {was: raid10, now: Settings{Disk: "smallest"}, want: keptSrv},
		"from erase-others":      {was: raid10, now: Settings{EraseOthers: wire.EraseQuick}, want: keptSrv},
		"from a name":            {was: raid10, now: Settings{Disk: "A,C"}, want: "!contains data set srv, which is being kept"},
		"not if told to erase":   {was: raid10, now: Settings{OldData: EraseData}, want: "A+B srv=C+D+E+F", warns: "erases data from an earlier install (srv) on disks C, D, E and F; to keep it, use --old-data keep"},
		"a half is replaced":     {was: raid10, serials: "A", change: swapped, now: Settings{Disk: "smallest"}, want: "B+newA kept srv=C+D+E+F"},
		"a member is missing":    {was: raid10, serials: "D", change: swapped, want: "A+B kept srv=C+E+F", warns: "degraded, with 3 of 4 disks"},
		"one of each pair":       {was: raid10, serials: "DE", change: swapped, want: "A+B kept srv=C+F", warns: "degraded, with 2 of 4 disks"},
		"both of a pair":         {was: raid10, serials: "EF", change: swapped, want: "!disks are present (2 of 4)"},
		"RAID 0 lacks one":       {was: `{"raid":"0","mount":"/srv"}`, serials: "F", change: swapped, want: "!disks are present (3 of 4)"},
		"LVM lacks one":          {was: `{"volumes":[{"mount":"/srv"}]}`, serials: "F", change: swapped, want: "!disks are present (3 of 4)"},
		"all are new":            {was: raid10, serials: "CDEF", change: swapped, want: "A+B srv=newC+newD+newE+newF", warns: "recreated empty"},
		"all hold other things":  {was: raid10, serials: "CDEF", change: stranger, want: "!C: it is preserved because it is recorded"},
		"another machine's disk": {was: raid10, serials: "F", change: foreign, want: "!different data sets with the same name"},
		"another level":          {was: raid10, now: Settings{Data: dataOf(t, `{"raid":"6","mount":"/srv"}`)}, want: "!layout is RAID 10 with ext4 at /srv, but the settings specify RAID 6"},
		"another file system":    {was: raid10, now: Settings{Data: dataOf(t, `{"raid":"10","filesystem":"xfs","mount":"/srv"}`)}, want: "!the settings specify RAID 10 with xfs"},
		"another count":          {was: raid10, now: Settings{Data: dataOf(t, `{"raid":"10","count":6,"mount":"/srv"}`)}, want: "!the settings specify 6"},
		"no RAID":                {was: raid10, now: Settings{Data: dataOf(t, `{"mount":"/srv"}`)}, want: "!disk C contains md"},
		"another mount point":    {was: raid10, now: Settings{Data: dataOf(t, `{"raid":"10","mount":"/data"}`)}, want: "!contains data set srv, which is being kept"},
		"single disks":           {was: each, want: keptEach},
		"one of those is new":    {was: each, serials: "D", change: swapped, want: "A+B kept disk1=C disk2=newD kept disk3=E kept disk4=F", warns: "disk2 from the earlier install was not found"},
		"some are not described": {was: each, now: Settings{Data: dataOf(t, `{"count":2,"mount":"/disk{n}"}`)}, want: keptEach},
	} {
		t.Run(name, func(t *testing.T) {
			r, disks := runningWith(t, Settings{Mirror: true, Disk: "largest", Data: dataOf(t, c.was), OldData: EraseData}, six)
			r.must(currentReport("boot-1", changedDisks(disks, c.serials, c.change)...))
			task, _ := r.reinstallWith("t1", c.now)
			wantPlanned(t, task, c.want, c.warns)
		})
	}
}

func TestARuleDoesNotCompleteAMirrorWithADiskThatHoldsData(t *testing.T) {
	t.Parallel()
	inUse := func(d *wire.Disk) { d.Contents.Signatures = []string{"ext4"} }
	for name, c := range map[string]struct {
		now    Settings
		others []wire.Disk
		want   string
	}{
		"none is blank":  {Settings{}, []wire.Disk{disk("X", 480, inUse), disk("Y", 480, inUse)}, "!X: it contains data; to use it, specify both disks"},
		"a blank one":    {Settings{}, []wire.Disk{disk("X", 480, inUse), disk("Y", 960)}, "A+Y"},
		"A is named":     {Settings{Disk: "A"}, []wire.Disk{disk("X", 480, inUse), disk("Y", 960)}, "A+Y"},
		"both are named": {Settings{Disk: "A,X"}, []wire.Disk{disk("X", 480, inUse)}, "A+X"},
		"all are to go":  {Settings{EraseOthers: wire.EraseQuick}, []wire.Disk{disk("X", 480, inUse)}, "A+X"},
	} {
		t.Run(name, func(t *testing.T) {
			r, disks := runningWith(t, Settings{Mirror: true}, []wire.Disk{disk("A", 480), disk("B", 480)})
			r.must(currentReport("boot-1", append(c.others, disks[0])...))
			task, _ := r.reinstallWith("t1", c.now)
			wantPlanned(t, task, c.want, "")
		})
	}
}

func TestAnApprovalInAdvanceHoldsForAMirrorWhoseSystemTheAgentCannotName(t *testing.T) {
	t.Parallel()
	r, disks := runningWith(t, Settings{Mirror: true}, fourDisks())
	_, b := r.reinstallWith("t1", Settings{})
	r.must(b, currentReport("boot-1", changedDisks(disks, "AB", func(d *wire.Disk) { d.Contents.OS = "unknown Linux" })...))
	if task := r.task("t1"); task.Status != wire.StatusApproved {
		t.Errorf("%s: %s", task.Status, task.Review)
	}
}

func TestAPresetCannotHaveAReinstallEraseData(t *testing.T) {
	t.Parallel()
	r, _ := runningWith(t, Settings{Mirror: true, Data: srvMirror}, fourDisks())
	r.must(PutPreset{Preset: Preset{Name: "db", Settings: Settings{Mirror: true, OldData: EraseData, EraseOthers: wire.EraseQuick}}},
		PutMachines{[]MachineEdit{{MachineID: "m1", Preset: new("db")}}})
	task, _ := r.reinstallWith("t1", Settings{})
	wantPlanned(t, task, "A+B kept srv=C+D", "")
}

func TestAReinstallDoesNotTakeOverATaskThatErasesData(t *testing.T) {
	t.Parallel()
	r, _ := runningWith(t, Settings{Mirror: true, Data: srvMirror}, fourDisks())
	r.must(createWith("t1", Settings{Mirror: true, Data: srvMirror, OldData: EraseData}))
	_, _, err := r.s.Draft(CreateBatch{Reinstall: true}, BatchPlan{MachineID: "m1"}, r.at)
	wantError(t, err, "does not keep its data disks")
	if task, _ := r.reinstallWith("t2", Settings{OldData: EraseData}); task.ID != "t1" {
		t.Errorf("the batch has task %s", task.ID)
	}
}

func TestAMirrorThatItsSystemHasMadeIsNotPlannedInAdvance(t *testing.T) {
	t.Parallel()
	r, disks := runningWith(t, Settings{Mirror: true}, fourDisks())
	r.machine("m1").Installed.Storage.Planned.Mirror.BySystem = true
	if why := r.s.NotInAdvance(r.machine("m1")); !strings.Contains(why, "repartitioned the mirrored disks") {
		t.Errorf("before a report: %q", why)
	}
	r.must(currentReport("boot-1", disks...))
	if why := r.s.NotInAdvance(r.machine("m1")); why != "" {
		t.Errorf("after a report: %q", why)
	}
}

func TestAnInstallOnAMachineWithOldStorage(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		set         Settings
		forgotten   bool
		want, warns string
	}{
		"plain":                    {Settings{}, false, "!disk B on machine web1 would keep half of the old mirror", ""},
		"plain, by name":           {Settings{Disk: "B"}, false, "!add --mirror to use both", ""},
		"plain, without a record":  {Settings{}, true, "!would keep half of the old mirror", ""},
		"plain, with erase-others": {Settings{EraseOthers: wire.EraseQuick, OldData: KeepData}, false, "A kept srv=C+D -B", ""},
		"beside the old mirror":    {Settings{Mirror: true, Disk: "hdd", OldData: EraseData}, false, "C+D", "a mirror from an earlier install remains on disks A and B"},
		"across the old mirror":    {Settings{Mirror: true, Disk: "A,C", OldData: EraseData}, false, "!disk B on machine web1 would keep half", ""},
		"data is not touched":      {Settings{Mirror: true}, false, "A+B kept srv=C+D", ""},
		"data is kept":             {Settings{Mirror: true, Data: srvMirror}, false, "A+B kept srv=C+D", ""},
		"data is erased":           {Settings{Mirror: true, Data: srvMirror, OldData: EraseData}, false, "A+B srv=C+D", "to keep it, use --old-data keep"},
		"keep without a record":    {Settings{Mirror: true, OldData: KeepData}, true, "A+B", "not be mounted: its layout was not recorded; specify the layout with --data"},
		"keep as it is described":  {Settings{Mirror: true, OldData: KeepData, Data: srvMirror}, true, "A+B kept srv=C+D", "was not recorded"},
	} {
		t.Run(name, func(t *testing.T) {
			r, disks := runningWith(t, Settings{Mirror: true, Data: srvMirror}, fourDisks())
			if c.forgotten {
				r.must(DeleteMachine{MachineID: "m1"})
			}
			r.must(currentReport("boot-1", disks...), createWith("t1", c.set))
			wantPlanned(t, r.task("t1"), c.want, c.warns)
		})
	}
}

func TestAnInstallThatWasCutIsRetriedOnTheSameDisks(t *testing.T) {
	t.Parallel()
	old := changedDisks(changedDisks(fourDisks(), "AB", inArray("x", 2)), "CD", inArray("y", 2))
	for name, c := range map[string]struct {
		disks []wire.Disk
		old   OldData
		left  func(t *Task) []wire.Disk
	}{
		"half of each old array is wiped": {old, EraseData, func(*Task) []wire.Disk { return changedDisks(old, "BC", wiped) }},
		"the new data partitions are empty": {fourDisks(), KeepData, func(t *Task) []wire.Disk {
			empty := func(d *wire.Disk) { d.Contents.Partitions[0].Filesystem, d.Arrays = "", nil }
			return changedDisks(changedDisks(asInstalled(t, fourDisks()), "CD", empty), "AB", wiped)
		}},
		"only the first half is complete": {fourDisks(), EraseData, func(t *Task) []wire.Disk {
			return changedDisks(asInstalled(t, fourDisks()), "B", func(d *wire.Disk) { d.Contents.NoHead = true })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.must(RaiseLevel{Level: Level}, readyImage(), currentReport("boot-1", c.disks...), createWith("t1", Settings{Mirror: true, Data: srvMirror, OldData: c.old}))
			r.must(r.approveErase("t1"))
			r.must(r.start("t1"))
			r.must(currentReport("boot-2", c.left(r.task("t1"))...))
			if r.task("t1").Status != wire.StatusInterrupted || !r.machine("m1").Unfinished {
				t.Fatalf("the task is %s", r.task("t1").Status)
			}
			r.must(RetryTask{TaskID: "t1", PhoneToken: "again"})
			wantPlanned(t, r.task("t1"), "A+B srv=C+D", "")
			r.installWith("t1")
			if begun := r.machine("m1").Begun; begun != nil {
				t.Errorf("%v still count as half erased", begun)
			}
		})
	}
}

func TestOneUnchangedDiskDoesNotShowThatAMirrorWasSpared(t *testing.T) {
	t.Parallel()
	r, disks := runningWith(t, Settings{Mirror: true}, fourDisks())
	r.must(currentReport("boot-1", disks...), createWith("t1", Settings{Mirror: true}))
	r.must(r.approveErase("t1"))
	r.must(r.start("t1"), currentReport("boot-2", changedDisks(disks, "B", wiped)...))
	if !r.machine("m1").Unfinished {
		t.Error("the machine would be sent to its disks")
	}
}

func TestErasingHalfOfAMirrorLeavesTheSystem(t *testing.T) {
	t.Parallel()
	r, disks := runningWith(t, Settings{Mirror: true}, fourDisks())
	r.must(currentReport("boot-1", disks...))
	for half, keeps := range map[string]bool{"A": true, "B": true, "ssd": false} {
		p, err := r.s.MakePlan(r.machine("m1"), SpecOf(Settings{Erase: wire.EraseQuick, EraseDisks: []string{half}}), nil)
		if err != nil || r.machine("m1").ForPlanner().KeepsSystem(&p) != keeps {
			t.Errorf("erasing %s: %v, %q", half, err, p.Notes)
		}
	}
}

func TestALayoutThatDoesNotFitLeavesItsMachineOut(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, readyImage())
	b := CreateBatch{ID: "b", Confirm: 5, Settings: Settings{Image: "debian-12", Mirror: true, Data: srvMirror}}
	for n, disks := range [][]wire.Disk{fourDisks(), fourDisks()[1:]} {
		reported := rackReport(n, sda())
		reported.Inventory.Version, reported.Inventory.Disks = wire.InventoryVersion, disks
		r.must(reported)
		row := BatchPlan{MachineID: reported.NewID, TaskID: fmt.Sprint("t", n), PhoneToken: fmt.Sprint("token", n), PlanHash: "none"}
		if task, _, _ := r.s.Draft(b, row, r.at); task.Plan != nil {
			row.PlanHash, row.Disks = task.PlanHash, 4
		}
		b.Plans = append(b.Plans, row)
	}
	r.must(b)
	items := r.s.Batch("b").Items
	if r.task("t0").Status != wire.StatusApproved || items[1].TaskID != "" || !strings.Contains(items[1].Reason, "RAID 1 at /srv requires 2 disks") {
		t.Errorf("the batch has %s", plain.JSON(items))
	}
}

// layoutInLog installs two mirrors, and reinstalls the machine from its record.
func layoutInLog(r *rig, do func(Body)) {
	put := readyImage()
	put.Image.Name = "ready"
	reported := func(boot string, disks []wire.Disk) ReportMachine {
		b := rackReport(90, sda())
		b.BootID, b.SessionHash, b.Inventory.Version, b.Inventory.Disks = boot, "s-"+boot, wire.InventoryVersion, disks
		return b
	}
	do(put)
	do(PutPolicy{ApprovalCap: 10, ApprovalWindow: maxWindow, SecondApprover: SecondNever})
	do(reported("mirror-1", fourDisks()))
	data := []DataDisks{{RAID: "1", Volumes: []DataVolume{{Mount: "/srv", Size: "30%"}, {Mount: "/srv/db", Filesystem: "xfs"}}}}
	do(CreateTask{ID: "mirror", MachineID: "m90", PhoneToken: "token-mirror", Spec: SpecOf(Settings{Image: "ready", Mirror: true, Data: data})})
	do(r.approveErase("mirror"))
	do(r.start("mirror"))
	do(r.advance("mirror", wire.StageConfiguring, 95))
	do(r.finish("mirror", nil))
	b, row := CreateBatch{ID: "keep", Reinstall: true, Restart: true, Confirm: 2}, BatchPlan{MachineID: "m90", TaskID: "keep", PhoneToken: "token-keep", HasData: true, Disks: 2}
	task, _, _ := r.s.Draft(b, row, r.at)
	row.PlanHash = task.PlanHash
	b.Plans = []BatchPlan{row}
	do(b)
	do(reported("mirror-2", asInstalled(r.task("mirror"), fourDisks())))
	do(r.start("keep"))
}
