package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"golang.org/x/sync/errgroup"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

// RAIDPlanner plans changes of RAID volumes from a fresh reading of a machine's BMC.
type RAIDPlanner interface {
	Check(spec types.RAIDSpec) error
	Plan(ctx context.Context, m *fleet.Machine, spec types.RAIDSpec) (fleet.RAIDPlan, types.RAIDReview, error)
}

const (
	maxRAIDChanges    = 200 // one command carries all their drives
	parallelRAIDPlans = 64
)

type cancelBMCJobIn struct {
	ID    string `path:"id" maxLength:"256"`
	JobID string `query:"job" maxLength:"64" doc:"ID of the job that you expect"`
	Force bool   `query:"force" doc:"Close a RAID job although the BMC has not confirmed that it is gone. It may then run at any boot"`
}

func (s *Server) raidChangeRoutes() {
	route(s, http.MethodPost, "/raid-changes/plan", 200, auth.Admin, "Review creating or deleting a RAID volume on each selected machine", s.reviewRAID)
	route(s, http.MethodPost, "/raid-changes", 200, auth.Admin, "Approve reviewed RAID changes, which destroy the data on their drives (all or nothing)", s.approveRAID)
	route(s, http.MethodDelete, "/machines/{id}/bmc-job", 200, auth.Admin, "Cancel a machine's BIOS or RAID job, or dismiss its failure", s.cancelBMCJob)
}

// raidDraft has a plan and a description for each row of its draft.
type raidDraft struct {
	*batchDraft
	plans   []fleet.RAIDPlan
	reviews []types.RAIDReview
}

func (s *Server) draftRAID(ctx context.Context, machines []*fleet.Machine, spec types.RAIDSpec, restart bool) (d raidDraft, err error) {
	if s.cfg.RAIDPlanner == nil {
		return d, errNoBIOSService()
	}
	if err := s.cfg.RAIDPlanner.Check(spec); err != nil {
		return d, types.NewProblem(http.StatusBadRequest, err.Error())
	}
	if len(machines) > maxRAIDChanges {
		return d, fieldProblem("select", fmt.Sprintf("%d machines are selected; change at most %d at a time", len(machines), maxRAIDChanges))
	}
	d.plans, d.reviews = make([]fleet.RAIDPlan, len(machines)), make([]types.RAIDReview, len(machines))
	failures := make([]error, len(machines))
	var group errgroup.Group
	group.SetLimit(parallelRAIDPlans)
	for i, m := range machines {
		group.Go(func() error {
			d.plans[i], d.reviews[i], failures[i] = s.cfg.RAIDPlanner.Plan(ctx, m, spec)
			return nil
		})
	}
	_ = group.Wait() // the errors are in failures

	d.batchDraft = s.newDraft() // with the power states that were just read
	for i, m := range machines {
		m = cmp.Or(d.state.Machine(m.ID), m)
		row := s.draftRAIDRow(d.state, m, d.plans[i], restart)
		if d.reviews[i].Unchanged && !m.BMCJob.HoldsMachine() {
			row.err = nil
		}
		if failures[i] != nil && !m.BMCJob.HoldsMachine() {
			row.err = failures[i]
		}
		if isUnderway(m.BMCJob, d.plans[i].Change, d.reviews[i]) {
			job := view.BMCJob(m)
			d.reviews[i], row.err = types.RAIDReview{Unchanged: true, BMCJob: job, Text: "already approved: " + job.Subject}, nil
		}
		d.rows = append(d.rows, row)
	}
	return d, nil
}

// isUnderway reports whether a request only has to wait for the machine's job, so that a command can be repeated.
func isUnderway(job *fleet.BMCJob, planned hwraid.Change, review types.RAIDReview) bool {
	if !job.HoldsMachine() || job.Interruption != "" {
		return false
	}
	isCreated := review.Unchanged && job.RAID.Change.Action == hwraid.Create
	return isCreated || planned.Hash("") == job.RAID.Change.Hash("")
}

// draftRAIDRow gives the shared review a task that is never stored, and that empties the drives.
func (s *Server) draftRAIDRow(st *fleet.State, m *fleet.Machine, plan fleet.RAIDPlan, restart bool) *draftRow {
	t := &fleet.Task{MachineID: m.ID, Status: wire.StatusPendingApproval, Spec: fleet.SpecOf(fleet.Settings{Erase: wire.EraseQuick}), Consent: plan.Consent()}
	t.Restart = restart
	if j := m.BMCJob; j.IsOpen() && j.PlanHash == t.PlanHash {
		t.FirstApproval = j.FirstApproval
	}
	row := &draftRow{machine: m, task: t, err: st.CheckRAIDChange(m, s.cfg.Now())}
	row.err = cmp.Or(row.err, st.CheckNextJob(m, &fleet.BMCJob{RAID: &fleet.RAIDJob{Change: plan.Change}}, s.cfg.Now()))
	if row.err == nil && !restart && s.startOf(m, true).Change() == fleet.ChangeRestart {
		row.err = errors.New("machine " + m.Name + " is not waiting in the agent, and may be running an OS; to reboot it, add --restart")
	}
	return row
}

func (s *Server) reviewRAID(ctx context.Context, in *struct{ Body types.RAIDRequest }) (*reviewOut, error) {
	machines, err := s.selected(in.Body.Selection)
	if err != nil {
		return nil, err
	}
	d, err := s.draftRAID(ctx, machines, in.Body.RAIDSpec, in.Body.Restart)
	if err != nil {
		return nil, err
	}
	s.checkDraft(d.batchDraft)
	v := types.Review{Machines: s.reviewRows(ctx, d.batchDraft)}
	var consents []*fleet.Consent
	for i, row := range d.rows {
		switch {
		case row.err != nil:
		case d.reviews[i].Unchanged:
			v.Machines[i] = types.ReviewRow{MachineID: row.machine.ID, Name: row.machine.Name, Hostname: row.machine.Name, RAID: &d.reviews[i]}
		default:
			showAsRAIDChange(&v.Machines[i], &d.reviews[i], view.OneOfDisks(row.machine, d.plans[i].Candidates))
			consents = append(consents, &row.task.Consent)
		}
	}
	v.Warnings = takeCommonWarnings(v.Machines)
	v.Notices = takeCommonNotices(v.Machines)
	v.Second = s.second(ctx, d.state, d.state.RAIDAtStake(len(consents), s.cfg.Now()), consents...)
	return &reviewOut{v}, nil
}

// showAsRAIDChange lists the drives as used, because nothing erases them. candidates describes the disks that a
// deleted volume may be, or is "".
func showAsRAIDChange(row *types.ReviewRow, review *types.RAIDReview, candidates string) {
	becomes, leftover := "part of the new RAID "+review.Change.Level, "the new volume may show old data, because its drives are not erased"
	if review.Change.Action == hwraid.Delete {
		becomes, leftover = "unused", "the volume's data is lost but not erased, so it may be recovered from the drives"
	}
	for i, d := range row.Emptied {
		if d.Contents.Unreadable == hwraid.MayHoldData {
			d.ContentsText = cmp.Or(candidates, hwraid.MayHoldData)
			row.DiskContents[i].Text = d.ContentsText
		}
		d.Emptied = false
		row.Used = append(row.Used, types.UsedDisk{PlanDisk: d.PlanDisk, ContentsText: d.ContentsText, Becomes: becomes})
	}
	row.RAID, row.Emptied, row.Contents, row.Erase = review, nil, row.Used[0].ContentsText, &row.Used[0].PlanDisk
	row.HiddenDisks, row.ReadingsDue = false, false
	if row.HasData {
		row.Notes = []string{leftover}
	}
}

func (s *Server) approveRAID(ctx context.Context, in *struct{ Body types.RAIDApproval }) (*struct{ Body types.RAIDJobs }, error) {
	a := in.Body
	if a.AnyContents {
		return nil, fieldProblem("any_contents", "has_data already covers whatever the drives hold; omit any_contents")
	}
	shown, err := s.approvedPlans(a.BatchApproval)
	if err != nil {
		return nil, err
	}
	machines := make([]*fleet.Machine, len(shown))
	var shutdowns shutdownCount
	for i, p := range shown {
		machines[i], err = s.machine(p.MachineID)
		if err != nil {
			return nil, err
		}
		shown[i].Power = s.allowedPower(p.Power, machines[i], a.Restart)
		if shown[i].Power == fleet.ChangeRestart {
			shutdowns.add(machines[i])
		}
	}
	if err := s.checkShutdowns(shutdowns, a.Shutdowns); err != nil {
		return nil, err
	}
	d, err := s.draftRAID(ctx, machines, a.RAIDSpec, a.Restart)
	if err != nil {
		return nil, err
	}
	for i, row := range d.rows {
		if row.err != nil {
			return nil, types.NewProblem(http.StatusConflict, fmt.Sprintf("nothing was approved, because machine %s cannot be changed: %v", row.machine.Name, row.err))
		}
		if d.reviews[i].Unchanged {
			return nil, fleet.PlanChanged(row.machine.Name, []string{"it already has such a volume"})
		}
		d.plans[i].BatchPlan, d.plans[i].JobID = shown[i], s.cfg.NewID()
	}
	if _, err := s.cfg.Cluster.Propose(ctx, fleet.ApproveRAID{Plans: d.plans, Confirm: a.Confirm, Restart: a.Restart, OverCap: a.OverCap}); err != nil {
		return nil, err
	}
	var v types.RAIDJobs
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, m := range machines {
			v.Machines = append(v.Machines, types.MachineJob{MachineID: m.ID, Name: m.Name, BMCJob: view.BMCJob(cmp.Or(st.Machine(m.ID), m))})
		}
	})
	return &struct{ Body types.RAIDJobs }{v}, nil
}

func (s *Server) cancelBMCJob(ctx context.Context, in *cancelBMCJobIn) (*struct{ Body types.Machine }, error) {
	return s.changeMachine(ctx, in.ID, func(id string) fleet.Body {
		return fleet.CancelBMCJob{MachineID: id, JobID: in.JobID, Force: in.Force}
	})
}
