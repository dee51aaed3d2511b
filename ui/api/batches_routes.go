package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/auth"
)

type batchID struct {
	ID string `path:"id" maxLength:"64"`
}

type approveBatchIn struct {
	ID   string `path:"id" maxLength:"64"`
	Body types.BatchApproval
}

type (
	batchOut  struct{ Body types.Batch }
	reviewOut struct{ Body types.Review }
)

func (s *Server) batchRoutes() {
	route(s, http.MethodPost, "/batches/plan", 200, auth.Holder, "Preview a batch install or erase", s.planBatch)
	route(s, http.MethodPost, "/batches/settings", 200, auth.Holder, "Compare the install settings that the selected machines would use by default", s.sharedOwnSettings)
	route(s, http.MethodPost, "/batches/form", 200, auth.Holder, "Get the settings that an install of the selected machines would apply, and their sources", s.installForm)
	route(s, http.MethodPost, "/agent-requests", 204, auth.Operator, "Have discovered machines boot the agent at their next network boot", s.requestAgent)
	route(s, http.MethodPost, "/batches", 201, auth.Holder, "Create a batch and approve its plans", s.createBatch)
	route(s, http.MethodGet, "/batches", 200, auth.Viewer, "List batches, newest first", s.listBatches)
	route(s, http.MethodGet, "/batches/{id}", 200, auth.Viewer, "Get a batch with its machines", s.getBatch)
	route(s, http.MethodGet, "/batches/{id}/review", 200, auth.Holder, "Review the pending plans in a batch", s.reviewBatch)
	route(s, http.MethodPost, "/batches/{id}/approve", 200, auth.Holder, "Approve pending plans in a batch", s.approveBatch)
	route(s, http.MethodPost, "/batches/{id}/cancel", 200, auth.Holder, "Cancel the open tasks in a batch", s.cancelBatch)
	route(s, http.MethodPost, "/batches/{id}/reject", 200, auth.Holder, "Reject the pending plans in a batch", s.rejectBatch)
}

func (s *Server) listBatches(context.Context, *nothing) (*struct{ Body types.BatchList }, error) {
	list := types.BatchList{Batches: []types.Batch{}}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, b := range slices.Backward(st.Batches()) {
			list.Batches = append(list.Batches, BatchView(st, b))
		}
	})
	return &struct{ Body types.BatchList }{list}, nil
}

func (s *Server) getBatch(_ context.Context, in *batchID) (out *batchOut, _ error) {
	var completed fleet.TaskPage
	s.cfg.Cluster.View(func(st *fleet.State) {
		if b := st.Batch(in.ID); b != nil {
			out, completed = &batchOut{BatchView(st, b)}, st.CompletedTasks(b)
			if len(out.Body.Actions) == 0 && st.Cancellable(b) {
				out.Body.Actions = []string{"cancel"}
			}
			for i := range b.Items {
				out.Body.Machines = append(out.Body.Machines, batchItem(st, b, i))
			}
		}
	})
	if out == nil {
		return nil, noBatch(in.ID)
	}
	s.addImageWait(&out.Body)
	addTimeSpent(&out.Body, completed.Tasks())
	return out, nil
}

func noBatch(id string) error {
	return types.NewProblem(http.StatusNotFound, "batch "+clip(id)+" not found")
}

func (s *Server) planBatch(ctx context.Context, in *struct{ Body types.BatchRequest }) (*reviewOut, error) {
	machines, err := s.selected(in.Body.Selection)
	if err != nil {
		return nil, err
	}
	selected := machines
	if in.Body.Arrivals > 0 {
		machines = s.arrivalsAmong(machines)
	}
	if len(machines) > fleet.MaxBatch {
		return nil, fieldProblem("select", fmt.Sprintf("%d machines are selected, but a batch is limited to %d; select fewer machines", len(machines), fleet.MaxBatch))
	}
	plans := make([]fleet.BatchPlan, len(machines))
	for i, m := range machines {
		plans[i].MachineID = m.ID
	}
	d, err := s.draftNew(in.Body, plans)
	if err != nil {
		return nil, err
	}
	if err := d.addRoll(ctx, in.Body.Roll); err != nil {
		return nil, err
	}
	if err := d.checkRollLimit(nil, s.cfg.Now()); err != nil {
		return nil, err
	}
	if in.Body.Arrivals > 0 {
		return s.reviewArrivals(ctx, d, in.Body, selected)
	}
	review := s.review(ctx, d)
	if in.Body.ShowAnswers {
		if err := d.addAnswers(ctx, &review); err != nil {
			return nil, err
		}
	}
	return &reviewOut{review}, nil
}

func (s *Server) createBatch(ctx context.Context, in *struct{ Body types.NewBatch }) (*batchOut, error) {
	plans, err := s.approvedPlans(in.Body.BatchApproval)
	if err != nil {
		return nil, err
	}
	asked := types.BatchRequest{Preset: in.Body.Preset, Reinstall: in.Body.Reinstall, OwnSettings: in.Body.OwnSettings,
		Settings: in.Body.Settings, Without: in.Body.Without, Restart: in.Body.Restart, Roll: in.Body.Roll}
	asked.NextBoot, asked.WithinSeconds = in.Body.NextBoot, in.Body.WithinSeconds
	if in.Body.OnlyArrivals {
		asked.Arrivals = len(plans)
	}
	d, err := s.draftNew(asked, plans)
	if err != nil {
		return nil, err
	}
	if !in.Body.OnlyArrivals {
		replaceOnlyAsReviewed(plans, in.Body.Plans)
	}
	if err := d.addRoll(ctx, in.Body.Roll); err != nil {
		return nil, err
	}
	if !in.Body.AllowLockout {
		d.refuseLockouts(plans, in.Body.OverSSH)
	}
	if in.Body.OnlyArrivals {
		s.refuseAllButArrivals(d)
	}
	leftOut := d.leftOutOfRoll(in.Body.Roll)
	if err := d.checkRollLimit(leftOut, s.cfg.Now()); err != nil {
		return nil, err
	}
	s.explain(plans, d)
	if err := s.confirmBatch(plans, d, in.Body.BatchApproval); err != nil {
		return nil, err
	}
	id := "b-" + strings.TrimPrefix(s.cfg.NewID(), "t-")
	for i := range plans {
		plans[i].TaskID, plans[i].PhoneToken = s.cfg.NewID(), s.cfg.NewToken()
		plans[i].InAdvance = plans[i].InAdvance && plans[i].PlanHash != "" // otherwise it is approved after its next boot
	}
	return s.proposeBatch(ctx, id, fleet.CreateBatch{ID: id, RegionID: s.cfg.Region, Settings: d.settings, Preset: d.preset, Reinstall: d.reinstall, InstallNew: d.installNew,
		OverSSH: in.Body.OverSSH, Roll: d.roll, LeftOut: leftOut, Without: d.without, Overrides: d.overrides(),
		Plans: plans, Confirm: in.Body.Confirm, Restart: in.Body.Restart, OverCap: in.Body.OverCap, NextBootLife: d.nextBootLife})
}

func (s *Server) reviewBatch(ctx context.Context, in *restartIn) (*reviewOut, error) {
	d, err := s.draftWaiting(in.ID, in.Restart)
	if err != nil {
		return nil, err
	}
	review := s.review(ctx, d)
	review.Former = s.formerSettings(ctx, d.state, d.state.Batch(in.ID))
	review.RepairFrom = s.repairFrom(ctx, d)
	return &reviewOut{review}, nil
}

func (s *Server) approveBatch(ctx context.Context, in *approveBatchIn) (*batchOut, error) {
	d, err := s.draftWaiting(in.ID, in.Body.Restart)
	if err != nil {
		return nil, err
	}
	plans, err := s.approvedPlans(in.Body)
	if err != nil {
		return nil, err
	}
	if !in.Body.AllowLockout {
		d.refuseLockouts(plans, false)
	}
	s.explain(plans, d)
	if err := s.confirmBatch(plans, d, in.Body); err != nil {
		return nil, err
	}
	return s.proposeBatch(ctx, in.ID, fleet.DecideBatch{ID: in.ID, Action: fleet.BatchApprove, Plans: plans, Confirm: in.Body.Confirm, Restart: in.Body.Restart, OverCap: in.Body.OverCap})
}

func (s *Server) rejectBatch(ctx context.Context, in *batchID) (*batchOut, error) {
	return s.proposeBatch(ctx, in.ID, fleet.DecideBatch{ID: in.ID, Action: fleet.BatchReject})
}

// confirmBatch fills in what each plan allows, and checks the number of shutdowns. That
// includes machines that have fallen out since the review, as the person has counted them.
func (s *Server) confirmBatch(plans []fleet.BatchPlan, d *batchDraft, a types.BatchApproval) error {
	if a.AnyContents {
		d.approveAnyContents(plans)
	}
	d.confirmOwnOS(plans, a.AnyContents)
	restarts, retries := map[string]bool{}, map[string]bool{}
	for _, row := range d.rows {
		retries[row.machine.ID] = row.retriesBootloader(d.state)
		restarts[row.machine.ID] = row.task != nil && row.task.Restart
	}
	var shutdowns shutdownCount
	for i := range plans {
		p := &plans[i]
		restart := restarts[p.MachineID]
		if p.Power == fleet.ChangeRestart {
			restart = true // the rule allows it only if it was asked for
		}
		isReviewed := p.Power != ""
		p.Retries = isReviewed && retries[p.MachineID]
		p.Power = s.allowedPower(p.Power, d.state.Machine(p.MachineID), restart)
		if p.Power == fleet.ChangeRestart {
			shutdowns.add(d.state.Machine(p.MachineID))
		}
	}
	return s.checkShutdowns(shutdowns, a.Shutdowns)
}

func (s *Server) proposeBatch(ctx context.Context, id string, cmd fleet.Body) (*batchOut, error) {
	if _, err := s.cfg.Cluster.Propose(ctx, cmd); err != nil {
		return nil, err
	}
	return s.getBatch(ctx, &batchID{id})
}

// approvedPlans finds the machines of an approval. One that has been forgotten falls out in the rule.
func (s *Server) approvedPlans(a types.BatchApproval) (plans []fleet.BatchPlan, err error) {
	for _, p := range a.Plans {
		s.cfg.Cluster.View(func(st *fleet.State) {
			var m *fleet.Machine
			if m, err = findMachine(st, p.MachineID); err == nil {
				p.MachineID = m.ID
			}
		})
		if err != nil && s.problem(err).Status != http.StatusNotFound {
			return nil, err
		}
		plans = append(plans, fleet.BatchPlan{MachineID: p.MachineID, Hostname: p.Hostname, SettingsHash: p.SettingsHash, PlanHash: p.PlanHash, HasData: p.HasData, Disks: p.Disks, Power: p.Power})
	}
	return plans, fleet.CheckPlans(plans, a.Confirm)
}

// explain adds the reasons for falling out that the rule cannot see: it reads no YAML, and does not know
// the plans that were shown.
func (s *Server) explain(plans []fleet.BatchPlan, d *batchDraft) {
	rows := make(map[string]*draftRow, len(d.rows))
	for _, row := range d.rows {
		rows[row.machine.ID] = row
	}
	for i, p := range plans {
		row := rows[p.MachineID]
		if row == nil {
			continue
		}
		err := withoutQuotes(row.err, row.machine)
		if seen := s.plans.find(p.PlanHash); err == nil && seen != nil && row.task.Plan != nil && row.task.PlanHash != p.PlanHash {
			err = fleet.PlanChanged(row.machine.Name, fleet.PlanChanges(seen, row.task.Plan))
		}
		if err != nil {
			plans[i].Problem = fmt.Sprintf("%.400s", err) // a thousand have to fit into one command
		}
	}
}
