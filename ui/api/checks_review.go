package api

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/checkup"
	"github.com/lpmos/lpmos/ui/cloudinit"
)

// What a review says about hardware is worked out whenever it is read, and is no part of the plan. So it
// follows the readings, and the plan's hash does not.

// judgement is the verdict on a machine, applied to one install or erase.
type judgement struct {
	warnings []types.Notice // what is bad, the cables that do not fit the settings, and what is not as expected
	concerns []string
	// refusal is for the obstacles that neither the rules of the log nor the planner see.
	refusal error
}

// judge calls judgeWith for a single machine, which may be nil. Call it outside Cluster.View.
func (s *Server) judge(m *fleet.Machine, set fleet.Settings) judgement {
	if m == nil {
		return judgement{}
	}
	return judgeWith(s.Presenter(), m, s.latestTask(m), set)
}

// latestTask is the machine's open or last task, or nil.
func (s *Server) latestTask(m *fleet.Machine) (t *fleet.Task) {
	s.cfg.Cluster.View(func(st *fleet.State) { t = st.Task(m.TaskID) })
	return t
}

func judgeWith(present view.Presenter, m *fleet.Machine, latest *fleet.Task, set fleet.Settings) judgement {
	var verdict types.InstallVerdict
	if !set.OnlyErases() { // bad hardware has to be erased before it leaves
		verdict = present.Verdict(m, latest)
	}
	j := judgement{warnings: view.FaultNotices(m, len(verdict.Concerns) > 0), concerns: verdict.Concerns}
	if m.Readings != nil {
		for _, bond := range bondsOf(m, set) {
			j.warnings = append(j.warnings, view.Warnings("Cabling does not match the bond", bond.Misfits(m)...)...)
		}
	}
	if verdict.Has(types.ObstaclePolicy) {
		text := untilAccepted(m, "the policy does not allow machines with hardware faults")
		j.warnings = append(j.warnings, view.Notices(types.NoticeDanger, "Blocked by policy", text)...)
		j.refusal = types.NewProblem(http.StatusConflict, "the policy blocks machine "+m.Name+": "+untilAccepted(m, verdict.Concerns...))
	}
	unmet := present.Standards.Unmet(m, latest)
	if verdict.Has(types.ObstacleUnexpected) {
		j.warnings = append(j.warnings, view.Notices(types.NoticeDanger, unexpectedTitle, untilAccepted(m, unmet...))...)
		j.refusal = types.NewProblem(http.StatusConflict, "machine "+m.Name+" does not meet hardware expectations: "+untilAccepted(m, unmet...))
	} else {
		j.warnings = append(j.warnings, view.Warnings(unexpectedTitle, unmet...)...)
	}
	return j
}

func bondsOf(m *fleet.Machine, set fleet.Settings) []checkup.Bond {
	bonds := checkup.BondsOf(planner.LinksOn(set.Network, m.ForPlanner()))
	if !strings.Contains(set.NetworkConfig, "bond") {
		return bonds
	}
	file := planner.ReadNetworkTemplate(set.NetworkConfig).For(m.ForPlanner(), "")
	for _, b := range cloudinit.Bonds(file) {
		bonds = append(bonds, checkup.Bond(b))
	}
	return bonds
}

func untilAccepted(m *fleet.Machine, reasons ...string) string {
	return strings.Join(reasons, "; ") + "; to allow installs, accept the hardware in the dashboard or run lpmos machine resolve " + m.Name
}

// faultsAtStart are the warnings that a task keeps after its end.
func faultsAtStart(t *fleet.Task) (warnings []string) {
	for _, fault := range checkup.Describe(t.Faults, nil) {
		warnings = append(warnings, fault+" (already known when the "+t.Spec.Work()+" started)")
	}
	return warnings
}

// refuseApproval returns an error if the hardware checks or a known failure block the approval of an existing task.
func (s *Server) refuseApproval(ctx context.Context, in *decideIn) error {
	t, m := s.findTask(in.ID, in.Body.Restart)
	if t == nil || !in.Body.Approved {
		return nil
	}
	var arming error
	s.cfg.Cluster.View(func(st *fleet.State) { arming = st.CheckArming(t, in.Body.Restart, s.cfg.Now()) })
	if arming != nil {
		return arming
	}
	refusal := s.judge(m, t.Spec.Settings).refusal
	if refusal != nil || in.Body.AllowLockout || !t.Undecided() {
		return refusal
	}
	return s.refuseLockout(ctx, m, t.Spec, t.Plan)
}

// refuseNewTask is refuseApproval for a task that is approved as it is created.
func (s *Server) refuseNewTask(ctx context.Context, cmd fleet.CreateTask, m *fleet.Machine, allowLockout bool) error {
	refusal := s.judge(m, cmd.Spec.Settings).refusal
	if refusal != nil || allowLockout {
		return refusal
	}
	preview, _ := s.planFor(cmd, m) // without a plan, the rules refuse it
	return s.refuseLockout(ctx, m, cmd.Spec, preview.Plan)
}

// checkHardware excludes from a batch the machines whose hardware verdict blocks an install, and warns about the
// others. A machine that has to report again first is kept, because it may have been repaired.
func (s *Server) checkHardware(d *batchDraft) {
	present := s.Presenter()
	for _, row := range d.rows {
		if row.err != nil || row.machine == nil {
			continue
		}
		var latest *fleet.Task
		d.read(func(st *fleet.State) { latest = st.Task(row.machine.TaskID) })
		j := judgeWith(present, row.machine, latest, row.task.Spec.Settings)
		if row.task.PlanHash != "" {
			row.err = j.refusal
		}
		row.warnings, row.concerns = append(row.warnings, j.warnings...), j.concerns
	}
}

// readingsTime is how long after its report an agent has sent its first readings, unless a disk hangs.
const readingsTime = 5 * time.Second

// readingsAreDue reports whether the machine has only just reported, and its readings are about to follow.
func readingsAreDue(m *fleet.Machine, now time.Time) bool {
	arrived := m.Readings != nil && !m.Readings.At.Before(m.ReportedAt)
	return m.KnowsChecks() && m.RunsAgent() && !arrived && now.Sub(m.ReportedAt) < readingsTime
}
