package fleet

import (
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/finding"
)

func ownersFiles(d *wire.Disk) {
	d.Contents, d.Arrays = wire.Contents{Signatures: []string{"ext4"}, OS: "unknown Linux"}, nil
}

func cannotBeRead(d *wire.Disk) {
	d.Contents, d.Arrays = wire.Contents{Unreadable: "sector 0 cannot be read"}, nil
}

type diskChange func([]wire.Disk) []wire.Disk

func plugged(more ...wire.Disk) diskChange {
	return func(disks []wire.Disk) []wire.Disk { return slices.Concat(disks, more) }
}

func pulled(serial string) diskChange {
	return func(disks []wire.Disk) []wire.Disk {
		return slices.DeleteFunc(slices.Clone(disks), func(d wire.Disk) bool { return d.Serial == serial })
	}
}

func altered(serial string, change func(*wire.Disk)) diskChange {
	return func(disks []wire.Disk) []wire.Disk { return changedDisks(disks, serial, change) }
}

// erasedAndSaid returns the serials that a task erases, in order, and all that its plan or refusal says.
func erasedAndSaid(task *Task) (erased, said string) {
	if task.Plan == nil {
		return "", task.Problem
	}
	worded := finding.WordedPlan(task.Plan)
	return strings.Join(slices.Sorted(slices.Values(task.Plan.DiskNames())), ""), strings.Join(slices.Concat(worded.Warnings, worded.Notes), "\n")
}

func TestAReinstallLosesOnlyTheOldSystem(t *testing.T) {
	t.Parallel()
	onA, others := Settings{Disk: "A"}, Settings{EraseOthers: wire.EraseQuick}
	numbered := Settings{Disk: "A", Data: dataOf(t, `{"disks":"hdd","mount":"/data/{n}"}`)}
	array := Settings{Disk: "A", Data: dataOf(t, `{"disks":"hdd","raid":"1","mount":"/srv"}`)}
	group := Settings{Disk: "A", Data: dataOf(t, `{"disks":"hdd","count":1,"volumes":[{"mount":"/srv"}]}`)}
	inGroup := func(member string) func(*wire.Disk) {
		return func(d *wire.Disk) {
			d.Contents.Local, d.Arrays = nil, []wire.ArrayPart{{Kind: "lvm2", Array: "vg", Member: member, Members: 2}}
			if d.Contents.Blank() {
				d.Contents.Signatures = []string{"lvm2"}
			}
		}
	}
	wholeMember := func(d *wire.Disk) { d.Serial, d.Contents = "X", wire.Contents{Signatures: []string{"md"}} }
	ofAnother := func(d *wire.Disk) { d.Contents.Marker = &wire.Marker{MachineID: "m2", TaskID: "t9", Issued: 1} }
	unmarked := func(d *wire.Disk) { d.Contents.Marker, d.Contents.OS = nil, "Ubuntu" }
	talos := func(d *wire.Disk) { d.Contents.Marker, d.Contents.Partitions[0].Label = nil, "META" }
	repartitioned := func(d *wire.Disk) {
		d.Seeds, d.Contents.OS, d.Contents.Partitions = nil, "unknown Linux", []wire.Partition{{Number: 1, Type: "Linux", Filesystem: "ext4"}}
	}
	abandoned := func(d *wire.Disk) {
		d.Contents = wire.Contents{Table: "gpt", OS: "Flatcar", Marker: &wire.Marker{MachineID: "m1", TaskID: "earlier", Issued: 1}}
	}
	wholeArray := func(d *wire.Disk) {
		d.Contents.Signatures, d.Arrays = []string{"md"}, []wire.ArrayPart{{Kind: "md", Array: "second", Member: d.Serial, Members: 2}}
	}
	used := altered("CD", ownersFiles)
	for _, c := range []struct {
		name             string
		installed, asked Settings
		preset           *Settings
		changes          []diskChange
		forgotten        bool
		erases, says     string
	}{
		{name: "a smaller disk with data", changes: []diskChange{plugged(disk("X", 240, ownersFiles))}, erases: "A"},
		{name: "a smaller blank disk", preset: &Settings{Disk: "smallest"}, changes: []diskChange{plugged(disk("X", 240))}, erases: "A"},
		{name: "a preset without the disk", installed: Settings{Disk: "D"}, preset: &Settings{}, erases: "D"},
		{name: "a rule of the request", asked: Settings{Disk: "largest", EraseOthers: wire.EraseQuick}, erases: "ACD", says: "moves from disk A"},
		{name: "Talos without its marker", changes: []diskChange{altered("A", talos)}, erases: "A"},
		{name: "a system installed by hand", changes: []diskChange{altered("A", unmarked), used}, says: "specify --disk A"},
		{name: "a marker that outlasts its system", changes: []diskChange{altered("A", repartitioned), used}, says: "no longer on disk A"},
		{name: "the system before the last", changes: []diskChange{plugged(disk("X", 240, abandoned))}, erases: "A"},
		{name: "half of a mirror", installed: Settings{Mirror: true}, preset: &Settings{}, says: "erase web1 --disk D --method"},
		{name: "only data is left", changes: []diskChange{pulled("A"), used}, says: "specify --disk C"},
		{name: "a dead system disk", changes: []diskChange{altered("A", cannotBeRead), used}, says: "the previous OS disk, A, is unreadable"},
		{name: "a blank disk is left", changes: []diskChange{pulled("A"), altered("C", ownersFiles)}, erases: "D", says: "is missing"},
		{name: "data that is named", asked: Settings{Disk: "C"}, changes: []diskChange{pulled("A"), used}, erases: "C", says: "that is not part of the old OS"},
		{name: "data that a preset names", preset: &Settings{Disk: "C"}, changes: []diskChange{used}, says: "may not be part of the old OS"},
		{name: "data on the disk that was named once", installed: onA, changes: []diskChange{altered("A", ownersFiles)}, says: "may not be part of the old OS"},
		{name: "another machine's system", changes: []diskChange{altered("A", ofAnother), used}, says: "may not be part of the old OS"},
		{name: "a system without a record", preset: &Settings{}, forgotten: true, changes: []diskChange{altered("A", ofAnother)}, says: "may not belong to it"},
		{name: "a mirror beside data", asked: Settings{Mirror: true}, changes: []diskChange{used}, says: "a mirror requires two disks"},
		{name: "other data is asked for", asked: others, changes: []diskChange{used}, erases: "ACD", says: "disks C and D that is not part of the old OS"},

		{name: "a preset that erases old data", installed: array, preset: &Settings{Data: array.Data, OldData: EraseData}, erases: "A", says: "will be preserved"},
		{name: "sets without a record", installed: array, preset: &others, forgotten: true, erases: "A"},
		{name: "an unreadable set", installed: numbered, asked: others, changes: []diskChange{altered("D", cannotBeRead)}, erases: "A", says: "recorded as a member of data set"},
		{name: "an unreadable set without a record", installed: numbered, preset: &others, forgotten: true, changes: []diskChange{altered("D", cannotBeRead)}, erases: "A"},
		{name: "vgextend", installed: group, asked: others, changes: []diskChange{altered("C", inGroup("0")), altered("D", inGroup("1"))}, erases: "A", says: "remounted"},
		{name: "vgextend beside a dead disk", installed: group, preset: &others, changes: []diskChange{altered("C", cannotBeRead), altered("D", inGroup("1"))}, erases: "A"},
		{name: "an array that may extend a set", installed: array, preset: &others, forgotten: true, changes: []diskChange{plugged(disk("X", 240, wholeArray), disk("Y", 240, wholeArray))}, erases: "A"},
		{name: "mdadm --add", installed: array, asked: others, changes: []diskChange{altered("D", wholeMember)}, erases: "A", says: "added to data set srv"},
		{name: "a used disk beside the sets", installed: numbered, changes: []diskChange{plugged(disk("X", 4000, spinning, ownersFiles))}, erases: "A", says: "--disk X --method quick"},
		{name: "old data is asked for", installed: numbered, asked: Settings{OldData: EraseData}, changes: []diskChange{plugged(disk("X", 4000, spinning, ownersFiles))}, erases: "ACD"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r, disks := runningWith(t, c.installed, fourDisks()[:3])
			for _, change := range c.changes {
				disks = change(disks)
			}
			r.must(currentReport("boot-9", disks...))
			b := CreateBatch{Reinstall: true, Settings: c.asked}
			if c.preset != nil {
				b.Preset = "p"
				r.must(PutPreset{Preset: Preset{Name: "p", Settings: c.preset.Over(Settings{Image: "debian-12"})}})
			}
			if c.forgotten {
				m := *r.machine("m1")
				m.Installed = nil
				r.s.putMachine(&m, EventMachine)
			}
			task, _, err := r.s.Draft(b, BatchPlan{MachineID: "m1"}, r.at)
			if err != nil {
				t.Fatal(err)
			}
			erased, said := erasedAndSaid(task)
			if erased != c.erases || !strings.Contains(said, c.says) || strings.Contains(said, "--old-data erase") {
				t.Errorf("it erases %q and says:\n%s\nwant %q and %q", erased, said, c.erases, c.says)
			}
		})
	}
}

func TestAReinstallKeepsSetsThatOnlyTheNextReportShows(t *testing.T) {
	t.Parallel()
	_, ofAnother := runningWith(t, Settings{Disk: "B", Data: dataOf(t, `{"disks":"hdd","mount":"/data/{n}"}`)}, fourDisks())
	r, disks := runningWith(t, Settings{}, []wire.Disk{disk("A", 480)})
	_, batch := r.reinstallWith("t1", Settings{EraseOthers: wire.EraseQuick})
	r.must(batch, currentReport("boot-9", append(disks, ofAnother[0])...))
	erased, said := erasedAndSaid(r.task("t1"))
	if erased != "A" {
		t.Errorf("it erases %q and says:\n%s", erased, said)
	}
}

func TestAReinstallHoldsAWaitingTaskToItsLimits(t *testing.T) {
	t.Parallel()
	r, disks := runningWith(t, Settings{}, []wire.Disk{disk("A", 480)})
	r.must(currentReport("boot-9", append(disks, disk("X", 240, ownersFiles))...), createWith("t1", Settings{Disk: "smallest"}))
	before, _ := erasedAndSaid(r.task("t1"))
	_, batch := r.reinstallWith("t2", Settings{})
	r.must(batch)
	after, _ := erasedAndSaid(r.task("t1"))
	if before != "X" || after != "A" {
		t.Errorf("the install erased %q, and the reinstall %q", before, after)
	}
}
