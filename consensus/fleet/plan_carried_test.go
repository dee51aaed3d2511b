package fleet

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// changed is a planner of another build.
type changed struct {
	CurrentPlanner
	input func(*planning.Input)
	plan  func(*wire.Plan)
}

func (c changed) Make(in planning.Input) (wire.Plan, error) {
	if c.input != nil {
		c.input(&in)
	}
	p, err := c.CurrentPlanner.Make(in)
	if err == nil && c.plan != nil {
		c.plan(&p)
	}
	return p, err
}

func choosing(rule string) Planner {
	return changed{input: func(in *planning.Input) { in.Settings.Disk = rule }}
}

// avoidsBadDisks takes the largest disk if the readings call any bad.
var avoidsBadDisks = changed{input: func(in *planning.Input) {
	isBad := func(d wire.DiskHealth) bool { return d.Grade == wire.GradeBad }
	if r := in.Advice.Readings; r != nil && slices.ContainsFunc(r.Disks, isBad) {
		in.Settings.Disk = "largest"
	}
}}

// waitingAt has m1 in the agent with the disks DISK-A and DATA, and task t1 waiting for approval.
func waitingAt(t *testing.T, level int) *rig {
	r := newRig(t)
	r.must(RaiseLevel{Level: level}, imageWithFacts(), holding("boot-1", wire.Contents{}), create("t1"))
	return r
}

func (r *rig) wantTask(id string, status wire.Status, disk string) {
	r.t.Helper()
	if t := r.task(id); t.Status != status || t.Plan == nil || t.Plan.Erase.Serial != disk {
		r.t.Fatalf("task %s is %s (%s%s) with the plan %s, want %s on disk %s", id, t.Status, t.Problem, t.Review, plain.JSON(t.Plan), status, disk)
	}
}

// overtaken applies a command that was prepared before another one changed the state.
func (r *rig) overtaken(b, by Body, last bool) (any, error) {
	r.t.Helper()
	c := r.command(b)
	if last {
		c.Plans.Last = true
	}
	r.must(by)
	before := content(r.t, r.s)
	r.index++
	result, _, err := r.apply(c)
	if err != nil && content(r.t, r.s) != before {
		r.t.Fatalf("%s was refused (%v) and changed the state", commandType(b), err)
	}
	return result, err
}

func TestTheRulesStoreThePlanThatTheCommandCarries(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.planner = choosing("largest")
	r.must(RaiseLevel{Level: Level}, imageWithFacts(), holding("boot-1", wire.Contents{}), create("t1"))
	r.wantTask("t1", wire.StatusPendingApproval, "DATA")
	if p := r.task("t1").Plan; len(p.Findings) == 0 || len(p.Notes)+len(p.Warnings) > 0 {
		t.Errorf("the state has the findings %v and the sentences %q %q", p.Findings, p.Notes, p.Warnings)
	}
	r.install("t1")
}

func TestACommandWithAStalePlanChangesNothing(t *testing.T) {
	t.Parallel()
	used := holding("boot-2", withDebian(sda()).Contents)
	rename := PutMachines{[]MachineEdit{{MachineID: "m1", Name: "other"}}}
	for name, c := range map[string]struct {
		first    []Body
		late, by Body
	}{
		"a task, after a report":           {late: create("t1"), by: used},
		"a task, after another image":      {late: create("t1"), by: newerImage()},
		"a report, after a task":           {late: used, by: create("t1")},
		"a report, after an edit":          {first: []Body{create("t1")}, late: used, by: rename},
		"an edit, after a report":          {first: []Body{create("t1")}, late: rename, by: used},
		"readings, after a task":           {late: NoteReadings{SessionHash: "s-boot-1"}, by: create("t1")},
		"a retry, after a report":          {first: []Body{create("t1"), CancelTask{TaskID: "t1"}}, late: RetryTask{TaskID: "t1", PhoneToken: "again"}, by: used},
		"a profile's boot, after a report": {first: []Body{installer()}, late: ask("d-i"), by: used},
	} {
		r := newRig(t)
		r.must(RaiseLevel{Level: Level}, imageWithFacts(), holding("boot-1", wire.Contents{}))
		r.must(c.first...)
		if _, err := r.overtaken(c.late, c.by, false); ErrorCode(err) != Stale {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := r.do(c.late); ErrorCode(err) == Stale {
			t.Errorf("%s is still stale when it is prepared again", name)
		}
	}
}

func TestReadingsDoNotMakeAPlanStale(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, imageWithFacts(), holding("boot-1", wire.Contents{}))
	if _, err := r.overtaken(create("t1"), NoteReadings{SessionHash: "s-boot-1"}, false); err != nil {
		t.Error(err)
	}
}

func TestTheLastTryOfABatchLeavesOutWhatKeepsChanging(t *testing.T) {
	t.Parallel()
	r := rackRig(t, 3)
	b := r.reviewed("b", 3)
	b.Plans[1].PlanHash, b.Confirm = "", 2 // it would be approved later
	if _, err := r.overtaken(b, rackReport(1, withDebian(sda())), false); ErrorCode(err) != Stale {
		t.Fatal(err)
	}
	if _, err := r.overtaken(b, rackReport(1, sda()), true); err != nil {
		t.Fatal(err)
	}
	r.wantSummary("3 machines: 2 installing, 1 skipped")
}

func TestNewReadingsChangeOnlyAPlanThatNobodyHasApproved(t *testing.T) {
	t.Parallel()
	bad := NoteReadings{SessionHash: "s-boot-1", Readings: wire.Readings{Disks: []wire.DiskHealth{{Disk: sda().ID(), Grade: wire.GradeBad}}}}
	r := waitingAt(t, Level)
	r.planner = avoidsBadDisks
	shown := r.approve("t1")
	r.must(bad)
	r.wantTask("t1", wire.StatusPendingApproval, "DATA")
	r.refused(Precondition, shown)

	r = waitingAt(t, Level)
	r.planner = avoidsBadDisks
	r.must(r.approve("t1"), bad, holding("boot-2", wire.Contents{}))
	r.wantTask("t1", wire.StatusApproved, "DISK-A")
}

func TestAnApprovedPlanOutlastsItsPlannerButNotItsDisks(t *testing.T) {
	t.Parallel()
	otherData, withStick, moreMemory := holding("boot-2", wire.Contents{}), holding("boot-2", wire.Contents{}), holding("boot-2", wire.Contents{})
	otherData.Inventory.Disks[1] = withDebian(otherData.Inventory.Disks[1])
	withStick.Inventory.Disks = append(withStick.Inventory.Disks, wire.Disk{Name: "sdc", Serial: "STICK", SizeBytes: gb, Removable: true})
	moreMemory.Inventory.Memory.DIMMs = []wire.DIMM{{SizeBytes: 8 << 30}}
	for _, level := range []int{LevelConsent, Level} {
		for _, newer := range []Planner{choosing("largest"), choosing("nvme")} {
			approved := func() *rig {
				r := waitingAt(t, level)
				r.must(r.approve("t1"), RaiseLevel{Level: Level})
				r.planner = newer
				return r
			}
			r := approved()
			before := said(r.task("t1").Plan)
			r.must(holding("boot-2", wire.Contents{}), PutMachines{[]MachineEdit{{MachineID: "m1", Note: new("late")}}})
			r.wantTask("t1", wire.StatusApproved, "DISK-A")
			if now := said(r.task("t1").Plan); now != before || now == "" {
				t.Errorf("the plan said %q, and now says %q", before, now)
			}
			r.must(r.start("t1"))

			for _, change := range []ReportMachine{holding("boot-2", withDebian(sda()).Contents), otherData, withStick, moreMemory} {
				r := approved()
				r.must(change)
				if status := r.task("t1").Status; status != wire.StatusNeedsReview {
					t.Errorf("the task is %s after the report of %s", status, plain.JSON(change.Inventory))
				}
			}
		}
	}
}

func TestAnApprovalInAdvanceOutlastsItsPlannerButNotItsDisk(t *testing.T) {
	t.Parallel()
	largerRoot := changed{plan: func(p *wire.Plan) { p.Layout.Grow.ToBytes -= 1 << 20 }}
	r := installedAt(t, Level).approveInAdvance()
	r.planner = largerRoot
	shown := r.task("t1").Plan.Layout
	r.must(holding("boot-1", afterRunning()))
	r.wantTask("t1", wire.StatusApproved, "DISK-A")
	if now := r.task("t1").Plan.Layout; plain.JSON(now) != plain.JSON(shown) {
		t.Errorf("the layout %s has become %s", plain.JSON(shown), plain.JSON(now))
	}

	r = installedAt(t, Level).approveInAdvance()
	r.planner = largerRoot
	r.must(holding("boot-1", withDebian(sda()).Contents))
	r.wantTask("t1", wire.StatusNeedsReview, "DISK-A")
}

func TestAPlannerCannotHideDataFromTheGuards(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.planner = changed{plan: func(p *wire.Plan) { p.Erase.Contents = wire.Contents{} }}
	r.must(RaiseLevel{Level: Level}, imageWithFacts(), holding("boot-1", withDebian(sda()).Contents), create("t1"))
	approval := r.approve("t1")
	approval.CheckSerial = true
	wantError(t, r.refused(Invalid, approval), "the data on disk DISK-A would be lost")
}

func TestAnUnsoundPlanIsNotStored(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*wire.Plan){
		"a disk of another machine": func(p *wire.Plan) { p.Erase.Serial = "OTHER" },
		"a disk twice":              func(p *wire.Plan) { p.AlsoErase = append(p.AlsoErase, p.Erase) },
		"erased and untouched":      func(p *wire.Plan) { p.AlsoErase = p.Untouched },
		"a mirror of one disk":      func(p *wire.Plan) { p.Storage = &wire.Storage{Mirror: &wire.Mirror{}} },
		"an erase that nobody asked for": func(p *wire.Plan) {
			p.AlsoErase, p.Untouched, p.Erasure = p.Untouched, nil, &wire.Erasure{Method: wire.EraseQuick}
			p.AlsoErase[0].Command = wire.CommandSignatures
		},
	} {
		r := newRig(t)
		r.must(RaiseLevel{Level: Level}, imageWithFacts(), holding("boot-1", wire.Contents{}))
		r.planner = changed{plan: spoil}
		c := r.command(create("t1"))
		_, _, err := r.apply(c)
		if task := r.task("t1"); err != nil || task.Plan != nil || task.Refusal.Kind != planUnsound {
			t.Errorf("%s: %v, %s", name, err, plain.JSON(task))
		}
	}
}

func TestTheEntryOfALargeBatchStaysSmall(t *testing.T) {
	t.Parallel()
	const machines, disksEach = 100, 24
	r := newRig(t)
	r.must(RaiseLevel{Level: Level}, readyImage())
	b := CreateBatch{ID: "b", Settings: Settings{Image: "debian-12", UserData: "#cloud-config\n#" + strings.Repeat("x", 20_000), Data: []DataDisks{{Mount: "/data{n}"}}}}
	for i := range machines {
		reported := rackReport(i, sda())
		reported.Inventory.Version = wire.InventoryVersion
		for k := range disksEach {
			serial := fmt.Sprintf("%X", sha256.Sum256(fmt.Append(nil, i, k)))[:16]
			reported.Inventory.Disks = append(reported.Inventory.Disks, disk(serial, 4000))
		}
		r.must(reported)
		b.Plans = append(b.Plans, BatchPlan{MachineID: reported.NewID, Hostname: fmt.Sprint("web-", i), TaskID: fmt.Sprint("t", i), PhoneToken: fmt.Sprint("token", i)})
	}
	raw, err := r.command(b).Encode()
	const entryLimit = 4 << 20
	if err != nil || len(raw)/machines*MaxBatch > entryLimit/2 {
		t.Errorf("the entry has %d bytes for each machine (%v)", len(raw)/machines, err)
	}
	r.must(b)
	if p := r.task("t99").Plan; p == nil || len(p.Disks()) != disksEach+1 || p.FirstBoot.UserData != b.Settings.UserData {
		t.Errorf("the last task is %.300s", plain.JSON(r.task("t99")))
	}
}
