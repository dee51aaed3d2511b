package operators

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/ui/api"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// Invariant 26. Each offered action is sent to the real API, which works on a copy of the state meanwhile.

const offeredBesideJob milestone = "the offered actions of a machine with an open BMC job were tried"

// carl tries the actions. He has approved nothing, so he can always be the second approver.
var carl = person{name: "carl", role: people.Admin}

// trial sends the requests of an action with valid input, and returns the refusal or "". A nil trial is not tried.
type trial func(m *mix, id string) (refusal string)

// sending is the trial of an action that is one request, with %s for the ID.
func sending(request string, body any) trial {
	return func(m *mix, id string) string { return m.call(carl, fmt.Sprintf(request, id), body, nil) }
}

func switching(action string) trial {
	return sending("POST /machines/%s/power", types.PowerRequest{Action: action, Shutdowns: shutdownsOf(cuts(action))})
}

var machineTrials = map[string]trial{
	"install":        (*mix).tryInstall,
	"boot":           sending("POST /machines/%s/boot", types.BootRequest{Profile: "agent"}),
	"cancel_boot":    sending("DELETE /machines/%s/boot", nil),
	"end_every_boot": sending("DELETE /machines/%s/every-boot", nil),
	"protect":        sending("POST /machines/%s/protect", nil),
	"unprotect":      sending("POST /machines/%s/unprotect", nil),
	"release":        sending("POST /machines/%s/release", nil),
	"resolve":        sending("POST /machines/%s/settle", types.Answer{Accept: true}),
	"forget":         sending("DELETE /machines/%s", nil),
	"power_on":       switching("on"),
	"power_off":      switching("off"),
	"power_cycle":    switching("cycle"),
	"identify":       switching("identify"),
	"console":        nil, // a WebSocket of the dashboard's server, not a route of the API
}

const withRestart = "restart=true&power=restart&shutdowns=1"

var taskTrials = map[string]trial{
	"approve": (*mix).tryTaskApproval,
	"reject":  sending("PUT /tasks/%s/approve", types.Decision{}),
	"cancel":  sending("POST /tasks/%s/cancel", nil),
	"retry":   sending("POST /tasks/%s/retry?"+withRestart, nil),
	"scan":    sending("POST /tasks/%s/scan?"+withRestart, nil),
	"release": sending("POST /tasks/%s/release", nil),
	"delete":  sending("DELETE /tasks/%s", nil),
}

var batchTrials = map[string]trial{
	"approve": (*mix).tryBatchApproval,
	"reject":  sending("POST /batches/%s/reject", nil),
	"cancel":  sending("POST /batches/%s/cancel", nil),
	"pause":   sending("POST /batches/%s/pause", nil),
	"resume":  sending("POST /batches/%s/resume", nil),
	"skip":    sending("POST /batches/%s/skip", nil),
}

// invalidInput matches the refusals that other settings would avoid.
var invalidInput = regexp.MustCompile(`has not been read since profile|no disk matching|requires \d+ disk|--erase-others`)

// judgeOffers tries the actions once in each situation of a sequence, because a trial costs more than a move.
func (m *mix) judgeOffers(machines []types.Machine) {
	for _, v := range machines {
		var task *fleet.Task
		var machine *fleet.Machine
		var situation string
		m.leader().View(func(s *fleet.State) {
			task, machine = s.Task(v.TaskID), s.Machine(v.ID)
			situation = situationOf(s, v)
		})
		if hasOpenJob(v) {
			m.count(offeredBesideJob)
		}
		m.tryActions("machine", v.ID, situation, v.Actions, machineTrials)
		if task != nil {
			m.tryActions("task", task.ID, situation, view.Presenter{Now: m.now()}.Task(task, machine).Actions, taskTrials)
		}
	}
	var batches []types.Batch
	m.leader().View(func(s *fleet.State) {
		for _, b := range s.Batches() {
			if b.FinishedAt.IsZero() && !s.RollIsOutdated(b, m.now()) { // the leader records a new stop within seconds
				batches = append(batches, api.BatchView(s, b))
			}
		}
	})
	for _, b := range batches {
		roll := cmp.Or(b.Roll, &types.RollState{})
		if roll.Failure != "" && !roll.Resumable { // clients show the button as disabled
			b.Actions = slices.DeleteFunc(b.Actions, func(action string) bool { return action == "resume" })
		}
		m.tryActions("batch", b.ID, b.State+roll.Cause, b.Actions, batchTrials)
	}
}

// situationOf sums up what a machine is busy with.
func situationOf(s *fleet.State, v types.Machine) string {
	job := cmp.Or(v.BMCJob, &types.BMCJob{})
	pool := cmp.Or(v.Pool, &types.PoolMember{})
	isInRollout := slices.ContainsFunc(s.Rolls(), func(b *fleet.Batch) bool {
		return slices.ContainsFunc(b.Items, func(item fleet.BatchItem) bool { return item.MachineID == v.ID })
	})
	return fmt.Sprintln(v.Phase, v.Verdict.Obstacles, v.NextBoot != nil, v.Power.Switching, pool.State, isInRollout,
		job.Kind, job.Stage, job.NeedsAttention)
}

func (m *mix) tryActions(kind, id, situation string, actions []string, trials map[string]trial) {
	for _, action := range actions {
		try, isKnown := trials[action]
		if !isKnown {
			m.fail("the action %s of a %s has no trial; add one", action, kind)
		}
		key := kind + action + situation
		if try == nil || m.tried[key] {
			continue
		}
		m.tried[key] = true
		refusal := m.onCopy(func() string { return try(m, id) })
		if refusal == "" || invalidInput.MatchString(refusal) {
			continue
		}
		m.fail("invariant 26: %s %s offers the action %s, which is refused: %s", kind, id, action, refusal)
	}
}

// onCopy lets no time pass, so nothing but the API sees the copy.
func (m *mix) onCopy(try func() string) string {
	leader := m.leader()
	leader.View(func(s *fleet.State) { m.current.Store(&node{id: leader.id, state: s.Clone(), now: m.now}) })
	m.isTrial = true
	defer func() {
		m.isTrial = false
		m.current.Store(leader)
	}()
	return try()
}

func (m *mix) tryInstall(id string) string {
	settings := fleet.Settings{Image: image, Disk: "smallest", OldData: fleet.EraseData}
	request := types.BatchRequest{Selection: types.Selection{Machines: []string{id}}, Settings: settings, Restart: true}
	var review types.Review
	if refusal := m.call(carl, "POST /batches/plan", request, &review); refusal != "" {
		return refusal
	}
	row := review.Machines[0]
	if row.Problem != "" {
		return row.Problem
	}
	body := types.NewBatch{Settings: settings, BatchApproval: types.ApprovalOf(review.Machines), AllowLockout: true}
	body.AnyContents = row.AnyContents != nil
	var b types.Batch
	if refusal := m.call(carl, "POST /batches", body, &b); refusal != "" {
		return refusal
	}
	if item := b.Machines[0]; item.State == "left_out" {
		return item.Reason
	}
	return ""
}

func (m *mix) tryTaskApproval(id string) string {
	var t types.Task
	if refusal := m.call(carl, "GET /tasks/"+id+"?restart=true", nil, &t); refusal != "" {
		return refusal
	}
	decision := types.Decision{Approved: true, PlanHash: t.PlanHash, ConfirmSerial: t.Confirm, Disks: len(disksOf(t.Plan)),
		Restart: true, AllowLockout: true}
	decision.Power = t.Start.Change()
	decision.Shutdowns = shutdownsOf(decision.Power == fleet.ChangeRestart)
	return m.call(carl, "PUT /tasks/"+id+"/approve", decision, nil)
}

// tryBatchApproval accepts a review that has nothing to approve, since that says why for each machine.
func (m *mix) tryBatchApproval(id string) string {
	var review types.Review
	if refusal := m.call(carl, "GET /batches/"+id+"/review?restart=true", nil, &review); refusal != "" {
		return refusal
	}
	rows := slices.DeleteFunc(review.Machines, func(row types.ReviewRow) bool { return row.Problem != "" || row.PlanHash == "" })
	if len(rows) == 0 {
		return ""
	}
	approval := types.ApprovalOf(rows)
	approval.AllowLockout = true
	approval.AnyContents = slices.ContainsFunc(rows, func(row types.ReviewRow) bool { return row.AnyContents != nil })
	return m.call(carl, "POST /batches/"+id+"/approve", approval, nil)
}
