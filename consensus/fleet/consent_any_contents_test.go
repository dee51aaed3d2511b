package fleet

import (
	"slices"
	"testing"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// anyContentsBatch reviews a reinstall or an erase of m1 as task t1, and asks for every disk by identity.
func (r *rig) anyContentsBatch(set Settings) CreateBatch {
	r.t.Helper()
	b := CreateBatch{ID: "b", Reinstall: !set.OnlyErases(), Restart: true, Settings: set}
	row := BatchPlan{MachineID: "m1", TaskID: "t1", PhoneToken: "token-t1", HasData: true, AnyContents: []int{-1, 0, 1, 2, 3, 99}}
	task, _, err := r.s.Draft(b, row, r.at)
	if err != nil || task.Plan == nil {
		r.t.Fatalf("got task %+v and error %v, want a plan", task, err)
	}
	row.PlanHash = task.PlanHash
	row.Disks = len(task.Plan.Disks())
	b.Plans = []BatchPlan{row}
	b.Confirm = row.Disks
	return b
}

func (r *rig) wantMayStart(task string, starts bool) {
	r.t.Helper()
	_, err := r.do(r.start(task))
	if (err == nil) != starts {
		r.t.Fatalf("starting returned %v, want it to start: %t; review: %s", err, starts, r.task(task).Review)
	}
}

func gainsPartition(label, filesystem string) func(*wire.Disk) {
	return func(d *wire.Disk) {
		p := wire.Partition{Number: len(d.Contents.Partitions) + 1, SizeBytes: gb, Label: label, Filesystem: filesystem}
		d.Contents.Partitions = append(d.Contents.Partitions, p)
	}
}

func joinsVolumeGroup(d *wire.Disk) {
	if d.Contents.Blank() {
		d.Contents.Signatures = []string{"lvm2"}
	}
	d.Contents.Local = nil
	d.Arrays = []wire.ArrayPart{{Kind: "lvm2", Array: "vg", Member: d.Serial, Members: 2}}
}

func TestAnyContentsCoversOnlyTheReviewedDisks(t *testing.T) {
	t.Parallel()
	others, erase := Settings{EraseOthers: wire.EraseQuick}, Settings{Erase: wire.EraseQuick}
	eraseD := Settings{Erase: wire.EraseQuick, EraseDisks: []string{"D"}}
	const groupOnC = `{"disks":"C","volumes":[{"mount":"/srv"}]}`
	ceph := func(d *wire.Disk) { d.Contents.Signatures = []string{"ceph"} }
	firmwareRAID := func(d *wire.Disk) { d.Contents.Signatures = []string{"intel-raid"} }
	over := func(transport string) diskChange { return altered("D", func(d *wire.Disk) { d.Transport = transport }) }
	becomesDataSet := func(d *wire.Disk) {
		set := wire.DataSet{Name: "db", Volumes: []wire.DataVolume{{Filesystem: "xfs"}}}
		d.Contents = dataContents(set, wire.DataPart{SizeBytes: gb})
	}
	otherInstall := func(d *wire.Disk) { d.Contents.Marker = &wire.Marker{MachineID: "m1", TaskID: "lost", Generation: 1} }
	noSerial := func(d *wire.Disk) { d.Serial, d.WWN, d.Path = "", "", "pci-0000:00:1f.2-ata-4" }
	for name, c := range map[string]struct {
		data             string
		request          Settings
		hardware, change diskChange
		erases           string // empty if the machine must stop
	}{
		"new partition":        {change: altered("A", gainsPartition("db", "xfs")), erases: "A"},
		"unrecorded install":   {change: altered("A", otherInstall)},
		"new LUKS partition":   {change: altered("A", gainsPartition("db", "luks")), erases: "A"},
		"OS disk reformatted":  {change: altered("A", ownersFiles), erases: "A"},
		"Ceph on spare disks":  {request: others, change: altered("BCD", ceph), erases: "ABCD"},
		"volume group within":  {request: others, change: altered("CD", joinsVolumeGroup), erases: "ABCD"},
		"decommissioning":      {request: erase, change: altered("ABCD", ceph), erases: "ABCD"},
		"beside a kept set":    {data: groupOnC, request: others, change: altered("D", ownersFiles), erases: "ABD"},
		"swapped disk":         {request: others, change: altered("D", swapped)},
		"swapped OS disk":      {change: altered("A", swapped)},
		"added disk":           {request: others, change: plugged(disk("E", 9000))},
		"added USB disk":       {request: erase, change: plugged(wire.Disk{Name: "sdx", Serial: "U", SizeBytes: gb, Removable: true})},
		"missing disk":         {request: erase, change: pulled("D")},
		"new duplicate serial": {request: erase, change: altered("C", func(d *wire.Disk) { d.Serial = "D" })},
		"other model":          {request: erase, change: altered("D", func(d *wire.Disk) { d.Model = "other" })},
		"no serial":            {request: erase, hardware: altered("D", noSerial), change: altered("", ownersFiles)},
		"SAN disk":             {request: eraseD, hardware: over("fc"), change: altered("D", ownersFiles)},
		"USB disk":             {request: eraseD, hardware: over("usb"), change: altered("D", ownersFiles)},
		"joined a kept set":    {data: groupOnC, request: others, change: altered("CD", joinsVolumeGroup)},
		"became a data set":    {request: others, change: altered("D", becomesDataSet)},
		"volume group beyond":  {request: eraseD, change: altered("CD", joinsVolumeGroup)},
		"firmware RAID beyond": {request: eraseD, change: altered("CD", firmwareRAID)},
		"firmware RAID within": {request: erase, change: altered("CD", firmwareRAID), erases: "ABCD"},
		"unreadable OS disk":   {change: altered("A", cannotBeRead)},
	} {
		t.Run(name, func(t *testing.T) {
			for _, chosen := range []bool{false, true} {
				disks := fourDisks()
				if c.hardware != nil {
					disks = c.hardware(disks)
				}
				r, disks := runningWith(t, Settings{Data: dataOf(t, c.data)}, disks)
				b := r.anyContentsBatch(c.request)
				if !chosen {
					b.Plans[0].AnyContents = nil
				}
				disks = c.change(disks)
				r.must(b, currentReport("boot-1", disks...), currentReport("boot-2", disks...))
				starts := chosen && c.erases != ""
				r.wantMayStart("t1", starts)
				if !starts {
					continue
				}
				erased, _ := erasedAndSaid(r.task("t1"))
				wantSame(t, "erased disks", erased, c.erases)
				for _, planned := range r.task("t1").Plan.Disks() {
					found, _ := pathTo(planned, disks)
					wantSame(t, "contents that the agent verifies", planned.Contents, found.Contents)
				}
			}
		})
	}
}

func TestAnyContentsEndsWithItsApproval(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(r *rig, disks []wire.Disk) (task string){
		"second report": func(r *rig, disks []wire.Disk) string {
			r.must(currentReport("boot-1", disks...))
			return "t1"
		},
		"expiry": func(r *rig, _ []wire.Disk) string {
			r.at = r.at.Add(2 * time.Hour)
			return "t1"
		},
		"protection": func(r *rig, _ []wire.Disk) string {
			r.must(ProtectMachine{MachineID: "m1", Protected: true})
			return "t1"
		},
		"retry": func(r *rig, _ []wire.Disk) string {
			r.must(CancelTask{TaskID: "t1"}, RetryTask{TaskID: "t1", PhoneToken: "again", Restart: true})
			r.must(r.approve("t1"))
			return "t1"
		},
		"later reinstall": func(r *rig, disks []wire.Disk) string {
			r.must(currentReport("boot-1", disks...))
			r.writeDisk("t1", nil)
			copy(disks, asInstalled(r.task("t1"), disks))
			_, b := r.reinstallWith("t2", Settings{})
			r.must(b)
			return "t2"
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, disks := runningWith(t, Settings{}, fourDisks())
			r.must(r.anyContentsBatch(Settings{}))
			task := meanwhile(r, disks)
			r.must(currentReport("boot-2", changedDisks(disks, "A", gainsPartition("db", "xfs"))...))
			r.wantMayStart(task, false)
		})
	}
}

func TestAnyContentsIsAudited(t *testing.T) {
	t.Parallel()
	r, disks := runningWith(t, Settings{}, fourDisks())
	b := r.anyContentsBatch(Settings{Erase: wire.EraseQuick})
	r.must(ProtectMachine{MachineID: "m1", Protected: true})
	r.refused(Conflict, b)
	r.must(ProtectMachine{MachineID: "m1"}, b, currentReport("boot-1", changedDisks(disks, "C", ownersFiles)...))
	r.wantAuditArgs("task.approved", audit.Args{"any_contents": []string{"A", "B", "C", "D"}})
	r.wantAuditArgs("task.approval_confirmed", audit.Args{"changed": []string{"C"}})
}

func TestEncryptedTalosBesideAnEncryptedDiskNeedsOneApproval(t *testing.T) {
	t.Parallel()
	r, img := newRig(t), imageWithFacts()
	img.Image.Facts.Config = wire.ConfigTalos
	spare := disk("SPARE", 9000)
	first := holding("boot-0", wire.Contents{})
	first.Inventory.Disks = append(first.Inventory.Disks, spare)
	r.must(RaiseLevel{Level: LevelObserved}, img, create("t0"), first)
	r.install("t0")
	b := r.anyContentsBatch(Settings{})
	b.Plans[0].AnyContents = nil

	spare.Contents.Signatures = []string{"luks"}
	found := holding("boot-1", afterRunning())
	found.Inventory.Disks = append(found.Inventory.Disks, spare)
	gainsPartition("STATE", "luks")(&found.Inventory.Disks[0])
	r.must(b, found)
	r.wantMayStart("t1", true)
}

func TestTalosVolumesAndAnyContentsByLevel(t *testing.T) {
	t.Parallel()
	type changes = []func(*wire.Disk)
	volumes := func(filesystem string, more ...func(*wire.Disk)) changes {
		return slices.Concat(changes{gainsPartition("STATE", filesystem), gainsPartition("EPHEMERAL", filesystem)}, more)
	}
	for name, c := range map[string]struct {
		system              wire.Configurer
		changes             changes
		anyContents, starts bool
	}{
		"XFS":              {system: wire.ConfigTalos, changes: volumes("xfs"), starts: true},
		"unformatted":      {system: wire.ConfigTalosMetal, changes: volumes(""), starts: true},
		"encrypted":        {system: wire.ConfigTalos, changes: volumes("luks"), starts: true},
		"user volume":      {system: wire.ConfigTalos, changes: volumes("xfs", gainsPartition("u-db", "xfs"))},
		"second STATE":     {system: wire.ConfigTalos, changes: volumes("xfs", gainsPartition("STATE", "xfs"))},
		"other filesystem": {system: wire.ConfigTalos, changes: volumes("ntfs")},
		"another install":  {system: wire.ConfigTalos, changes: volumes("xfs", func(d *wire.Disk) { d.Contents.Marker = nil })},
		"not Talos":        {system: wire.ConfigCloudInit, changes: volumes("xfs")},
		"any contents":     {system: wire.ConfigCloudInit, changes: volumes("xfs"), anyContents: true, starts: true},
	} {
		t.Run(name, func(t *testing.T) {
			for _, level := range []int{LevelVerified, LevelObserved} {
				r, img := newRig(t), imageWithFacts()
				img.Image.Facts.Config = c.system
				r.must(RaiseLevel{Level: level}, img, create("t0"), holding("boot-0", wire.Contents{}))
				r.install("t0")
				b := r.anyContentsBatch(Settings{})
				if !c.anyContents {
					b.Plans[0].AnyContents = nil
				}
				found := holding("boot-1", afterRunning())
				for _, change := range c.changes {
					change(&found.Inventory.Disks[0])
				}
				r.must(b, found)
				r.wantMayStart("t1", c.starts && level == LevelObserved)
			}
		})
	}
}
