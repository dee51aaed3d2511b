package api_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

// raidBMC has the two disks of reviewReport as unused drives, and two more that the agent cannot see.
// It panics at anything but a reading.
type raidBMC struct {
	bmc.Driver
	bmc.VolumeEditor
	number string // of the machine
}

func connectToRAID(_ context.Context, m *fleet.Machine, use func(bmc.Driver, fleet.PowerReading) error) error {
	return use(raidBMC{number: strings.TrimPrefix(m.ID, "m")}, m.Power.PowerReading)
}

func (b raidBMC) Storage(context.Context) (hwraid.Storage, error) {
	c := hwraid.Controller{ID: "c0", Model: "PERC"}
	for bay, name := range []string{"SMALL", "LARGE", "HIDDENA", "HIDDENB"} {
		d := hwraid.Drive{ID: fmt.Sprint(bay), Bay: fmt.Sprint("bay ", bay), Serial: name + b.number, SizeBytes: 200e9,
			Media: "ssd", Protocol: "sata", Health: hwraid.OK, Use: hwraid.Unused}
		if name == "SMALL" {
			d.SizeBytes = 100e9
		}
		c.Drives = append(c.Drives, d)
	}
	return hwraid.Storage{Controllers: []hwraid.Controller{c}}, nil
}

func (raidBMC) PrepareVolumeChange(context.Context, hwraid.Change) (bmc.VolumeRequest, error) {
	return bmc.VolumeRequest{}, nil
}

func (raidBMC) VolumeJob(context.Context, string, string) (bmc.VolumeJob, error) {
	return bmc.VolumeJob{State: bmc.JobNone}, nil
}

func (r reviewRack) stored(id string) (m *fleet.Machine) {
	r.node.Cluster.View(func(st *fleet.State) { m = st.Machine(id) })
	return m
}

func (r reviewRack) verifyBMC(id string) {
	r.Helper()
	r.propose(fleet.PutBMC{MachineID: id, Address: new("redfish://10.8.0.1" + id[1:])})
	r.propose(fleet.NotePower{MachineID: id, Seq: r.stored(id).Power.Seq, Step: fleet.PowerDone,
		Reading: fleet.PowerReading{State: fleet.PowerOn, Protocol: bmc.Redfish, Verified: true}})
}

func newRAIDRack(t *testing.T) reviewRack {
	r := newReviewRack(t)
	r.verifyBMC("m0")
	r.verifyBMC("m1")
	return r
}

func (r reviewRack) asAdmin(name string) reviewRack { return reviewRack{r.as(name, people.Admin)} }

// reviewMirror returns the approval of a review that contains the texts.
func (r reviewRack) reviewMirror(machines, drives string, texts ...string) types.RAIDApproval {
	r.Helper()
	spec := types.RAIDSpec{Action: hwraid.Create, Level: "1", Drives: drives}
	request := types.RAIDRequest{Selection: types.Selection{Machines: strings.Fields(machines)}, RAIDSpec: spec, Restart: true}
	a := types.RAIDApproval{RAIDSpec: spec, BatchApproval: r.approvalOf(r.ask("POST /raid-changes/plan", request, 200, texts...))}
	a.Restart = true
	return a
}

func (r reviewRack) wantJobs(m0, m1 fleet.JobStage) {
	r.Helper()
	for id, want := range map[string]fleet.JobStage{"m0": m0, "m1": m1} {
		var got fleet.JobStage
		if job := r.stored(id).BMCJob; job != nil {
			got = job.Stage
		}
		if got != want {
			r.Fatalf("the job of %s has the stage %q, want %q", id, got, want)
		}
	}
}

const (
	visibleDrives = "SMALL0,LARGE0"
	twoDrives     = "count=2 ssd"
)

func TestOnlyAdminsChangeVolumesOrCancelJobs(t *testing.T) {
	r := newRAIDRack(t)
	a := r.reviewMirror("m0", visibleDrives)
	for _, role := range []people.Role{people.Viewer, people.Operator} {
		r.as("olga", role).ask("POST /raid-changes/plan", "{}", 403)
		r.as("olga", role).ask("POST /raid-changes", a, 403)
	}
	r.wantJobs("", "")
	r.ask("POST /raid-changes", a, 200, `"stage":"approved"`)
	for _, role := range []people.Role{people.Viewer, people.Operator} {
		r.as("olga", role).ask("DELETE /machines/m0/bmc-job?force=true", "", 403)
		r.as("olga", role).ask("GET /machines/m0", "", 200, `"kind":"raid"`)
	}
	r.ask("DELETE /machines/m0/bmc-job?job=another", "", 412)
	r.wantJobs(fleet.JobApproved, "")
	r.ask("DELETE /machines/m0/bmc-job", "", 200)
	r.wantJobs(fleet.JobCancelled, "")
}

func TestRAIDChangesCountTowardTheCap(t *testing.T) {
	const capOfOne = `{"approval_cap":1,"approval_window_minutes":10,"second_approver":"cap"}`
	t.Run("a second approver", func(t *testing.T) {
		r := newRAIDRack(t)
		r.ask("PUT /policy", capOfOne, 200)
		a := r.reviewMirror("m0 m1", twoDrives, `"may_lift":true`)
		r.ask("POST /raid-changes", a, 200)
		r.wantJobs(fleet.JobApproving, fleet.JobApproving)
		r.ask("POST /raid-changes", a, 409)
		one := r.reviewMirror("m0", twoDrives, `"first":"ann"`) // a smaller selection does not get around it
		r.ask("POST /raid-changes", one, 409)
		r.wantJobs(fleet.JobApproving, fleet.JobApproving)
		r.asAdmin("bob").ask("POST /raid-changes", a, 200)
		r.wantJobs(fleet.JobApproved, fleet.JobApproved)
	})
	t.Run("one after another", func(t *testing.T) {
		r := newRAIDRack(t)
		r.ask("PUT /policy", capOfOne, 200)
		r.ask("POST /raid-changes", r.reviewMirror("m0", twoDrives), 200)
		r.ask("POST /raid-changes", r.reviewMirror("m1", twoDrives), 200)
		r.wantJobs(fleet.JobApproved, fleet.JobApproving)
	})
	t.Run("over_cap", func(t *testing.T) {
		r := newRAIDRack(t)
		r.ask("PUT /policy", capOfOne, 200)
		a := r.reviewMirror("m0 m1", twoDrives)
		a.OverCap = true
		r.ask("POST /raid-changes", a, 200)
		r.wantJobs(fleet.JobApproved, fleet.JobApproved)
	})
}

func TestASecondApproverOfARAIDChangeHasToApproveTheSameDrives(t *testing.T) {
	r := newRAIDRack(t)
	r.requireTwoApprovers()
	a := r.reviewMirror("m0", visibleDrives)
	a.OverCap = true
	r.ask("POST /raid-changes", a, 409)
	a.OverCap = false
	r.ask("POST /raid-changes", a, 200)
	bob := r.asAdmin("bob")
	other := bob.reviewMirror("m0", "HIDDENA0,HIDDENB0", `!"first"`)
	bob.ask("POST /raid-changes", other, 200)
	r.wantJobs(fleet.JobApproving, "")
	r.ask("POST /raid-changes", other, 200)
	r.wantJobs(fleet.JobApproved, "")
}

func TestCreatingAVolumeNeedsHasDataUnlessTheRunningAgentSawEveryDriveBlank(t *testing.T) {
	report := func(edit func(*wire.Inventory)) fleet.Body {
		b := reviewReport(0, "second")
		edit(&b.Inventory)
		return b
	}
	for name, c := range map[string]struct {
		drives string
		before fleet.Body
	}{
		"a drive that it cannot see": {drives: "LARGE0,HIDDENA0"},
		"a partition table":          {visibleDrives, report(func(inv *wire.Inventory) { inv.Disks[1].Contents.Table = "gpt" })},
		"traces of data":             {visibleDrives, report(func(inv *wire.Inventory) { inv.Disks[1].Residue = "data at 1 GiB" })},
		"an agent without samples":   {visibleDrives, report(func(inv *wire.Inventory) { inv.Version = wire.VersionSamples - 1 })},
		"an agent that has left":     {visibleDrives, fleet.LeaveAgent{SessionHash: "m0first"}},
		"a restore":                  {visibleDrives, fleet.RaiseEpoch{Reason: "restored from a backup"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRAIDRack(t)
			asBlank := r.reviewMirror("m0", visibleDrives, `!"has_data":true`)
			if c.before != nil {
				r.propose(c.before)
				r.ask("POST /raid-changes", asBlank, 412)
			}
			a := r.reviewMirror("m0", c.drives, `"has_data":true`)
			a.Plans[0].HasData = false
			r.ask("POST /raid-changes", a, 412, "has_data")
			r.wantJobs("", "")
			a.Plans[0].HasData = true
			r.ask("POST /raid-changes", a, 200)
			r.wantJobs(fleet.JobApproved, "")
		})
	}
	t.Run("blank", func(t *testing.T) {
		r := newRAIDRack(t)
		r.ask("POST /raid-changes", r.reviewMirror("m0", visibleDrives, `!"has_data":true`), 200)
		r.wantJobs(fleet.JobApproved, "")
	})
}

func TestRAIDChangesAreApprovedForAllMachinesOrNone(t *testing.T) {
	r := newRAIDRack(t)
	a := r.reviewMirror("m0 m1", twoDrives)
	hash := a.Plans[1].PlanHash
	for _, wrong := range []string{"", a.Plans[0].PlanHash} {
		a.Plans[1].PlanHash = wrong
		if w := call(auth.As(r.caller, r.server), "POST", "/api/v1/raid-changes", plain.JSON(a)); w.Code < 400 || w.Code >= 500 {
			t.Errorf("with the hash %q, got status %d, want a refusal", wrong, w.Code)
		}
	}
	a.Plans[1].PlanHash = hash
	r.propose(fleet.ProtectMachine{MachineID: "m1", Protected: true})
	r.ask("POST /raid-changes", a, 409, "protected")
	r.wantJobs("", "")
}

func TestAMachineThatNeverReportedGetsItsVolumeInTheAgent(t *testing.T) {
	r := newReviewRack(t)
	const mac = "52:54:00:07:00:05"
	r.propose(fleet.PutMachines{Edits: []fleet.MachineEdit{{NewID: "m5", MACs: []string{mac}, Serial: "SER5"}}})
	r.verifyBMC("m5")
	r.ask("POST /raid-changes/plan", `{"machines":["m5"],"action":"create","level":"1","drives":"count=2 ssd"}`, 200, "add --restart", "!plan_hash")
	a := r.reviewMirror("m5", twoDrives, `"has_data":true`, hwraid.MayHoldData)
	r.ask("POST /raid-changes", a, 200, `"stage":"approved"`)
	if request := r.stored("m5").Power.Request; request == nil || request.Action != fleet.PowerCycle || !request.Netboot {
		t.Fatalf("got the power request %+v, want a reboot from the network", request)
	}
	r.propose(reviewReport(5, "first"))
	r.ask("GET /machines/m5", "", 200, `"stage":"approved"`, "checking the drives")
}
