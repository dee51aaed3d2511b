package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
	"github.com/lpmos/lpmos/ui/auth"
)

const (
	defaultPatience = 15 * time.Minute
	// roundTime is what an approval allows for a round: two self-tests of a slow server, and the install.
	roundTime = time.Hour
)

func (s *Server) rollRoutes() {
	steer := func(action, summary string) {
		route(s, http.MethodPost, "/batches/{id}/"+action, 200, auth.Holder, summary, func(ctx context.Context, in *batchID) (*batchOut, error) {
			return s.proposeBatch(ctx, in.ID, fleet.DecideBatch{ID: in.ID, Action: action})
		})
	}
	steer(fleet.BatchPause, "Pause a rollout so that no more machines are shut down")
	steer(fleet.BatchResume, "Resume a rollout that has no remaining failed machines")
	steer(fleet.BatchSkip, "Skip failed machines and resume a rollout")
}

// addRoll checks what a draft is asked to do a few at a time, and fills in the defaults. asked may be nil.
func (d *batchDraft) addRoll(ctx context.Context, asked *types.Roll) error {
	d.respectRollouts(asked != nil)
	if asked == nil {
		return nil
	}
	d.roll = &fleet.RollPlan{AtATime: asked.AtATime, Drain: asked.Drain, Ready: strings.TrimSpace(asked.Ready),
		Patience: cmp.Or(time.Duration(asked.PatienceSeconds)*time.Second, defaultPatience)}
	d.roll.UserDataTimeout = time.Duration(asked.UserDataTimeoutSeconds) * time.Second
	d.roll.IgnoreUserDataErrors = asked.IgnoreUserDataErrors
	round := roundTime + d.roll.UserDataTimeout + d.clearAllowance()
	for _, wait := range []string{d.roll.Drain, d.roll.Ready} {
		if wait != "" {
			round += d.roll.Patience
		}
	}
	rounds := max(1, (len(d.rows)+asked.AtATime-1)/asked.AtATime)
	d.roll.Life = cmp.Or(time.Duration(asked.WithinSeconds)*time.Second, min(time.Duration(rounds)*round, fleet.MaxRollLife))
	for _, row := range d.rows {
		if row.err == nil {
			row.err = d.state.CheckRolls(row.machine, row.task)
		}
		if row.err == nil && d.roll.Ready == "" && d.state.StaysSilent(row.task.Plan) {
			row.err = fmt.Errorf("image %s does not report its first boot; use --ready to specify a port or URL for the rollout to wait for", row.task.Spec.Image)
		}
	}
	return cmp.Or(d.roll.Check(d.settings), checkReady(ctx, d.roll.Ready), checkDrain(ctx, d.state, d.roll.Drain))
}

// clearAllowance is the time that each round gets for clearing disks. The estimate is doubled, because it only goes by
// the kind of disk, and an approval that expires stops the rollout.
func (d *batchDraft) clearAllowance() (longest time.Duration) {
	for _, row := range d.rows {
		if row.err == nil && row.task.Plan != nil {
			longest = max(longest, planner.ClearTime(row.machine.ForPlanner(), row.task.Plan))
		}
	}
	return (2 * longest).Round(time.Minute)
}

// respectRollouts keeps a second rollout from shutting down the servers that the first one counts on. Any other batch
// shuts its machines down at once and on purpose, so it only gets a warning.
func (d *batchDraft) respectRollouts(isRollout bool) {
	rollouts := fleet.InServiceForRollout(d.state)
	for _, row := range d.rows {
		first := rollouts[row.machine.ID]
		switch {
		case first == nil:
		case isRollout:
			row.err = fmt.Errorf("machine %s belongs to rollout %s, which has not finished; wait for it with lpmos watch %[2]s, "+
				"or end it with lpmos batch cancel %[2]s", row.machine.Name, first.ID)
		case row.err == nil:
			row.warnings = append(row.warnings, view.Warnings("Part of a rollout", "rollout "+first.ID+
				" has not finished, and its limit on machines that are down does not hold back this batch")...)
		}
	}
}

func checkReady(ctx context.Context, ready string) error {
	if ready == "" {
		return nil
	}
	check, err := types.ParseReady(ready, "name", "192.0.2.1")
	if err != nil {
		return fieldProblem("roll.ready", err.Error())
	}
	if !check.AtMachine && !auth.Admin.Met(auth.CallerOf(ctx)) {
		return types.NewProblem(http.StatusForbidden, "only an admin can run a readiness check against another host; use {address} as the host")
	}
	return nil
}

// checkDrain wants a webhook that knows the question. Any other would say yes to everything.
func checkDrain(ctx context.Context, st *fleet.State, name string) error {
	w := st.Webhook(name)
	switch {
	case name == "":
		return nil
	case !auth.Operator.Met(auth.CallerOf(ctx)): // a holder chooses the names that it would be sent
		return types.NewProblem(http.StatusForbidden, "only an operator or admin can use a drain webhook")
	case w == nil || !slices.Contains(w.Events, fleet.DrainEvent):
		return fieldProblem("roll.drain", fmt.Sprintf("drain webhook %s not found; an admin can add it with lpmos webhook add %[1]s URL --events %s", clip(name), fleet.DrainEvent))
	}
	return nil
}

// showRoll adds a rollout plan to a review. p may be nil.
func showRoll(v *types.Review, p *fleet.RollPlan) {
	if p == nil {
		return
	}
	v.Roll = &types.Roll{AtATime: p.AtATime, Ready: p.Ready, Drain: p.Drain, PatienceSeconds: int(p.Patience.Seconds()), WithinSeconds: int(p.Life.Seconds())}
	v.Roll.UserDataTimeoutSeconds = int(p.UserDataTimeout.Seconds())
	v.Roll.IgnoreUserDataErrors = p.IgnoreUserDataErrors
	v.RollText = plain.Count(p.AtATime, "machine") + " at a time, in the order shown. Machines that are already down go first. "
	if p.Drain != "" {
		v.RollText += "Each machine is shut down after webhook " + p.Drain + " confirms that it is drained. "
	}
	v.RollText += "Each group waits until the previous group is up"
	if strings.Contains(p.Ready, "://") {
		v.RollText += " and " + p.Ready + " responds"
	} else if p.Ready != "" {
		v.RollText += " and responding on port " + p.Ready
	}
	v.RollText += ". The rollout stops at the first failure." + userDataRollText(p) + " The approval expires after " + spanText(p.Life) + "."
}

func spanText(d time.Duration) string {
	return strings.TrimSuffix(strings.TrimSuffix(plain.Elapsed(d), " 0 s"), " 0 min")
}

// addRollState says in the view of a batch whether it rolls on.
func addRollState(v *types.Batch, st *fleet.State, b *fleet.Batch) {
	if b.Roll == nil {
		return
	}
	v.Roll = &types.RollState{AtATime: b.Roll.AtATime}
	stop := b.Stopped()
	for i, turn := range b.Roll.Turns {
		if b.Steps[i] == fleet.StepUp && (turn.Stage == fleet.TurnProbing || turn.Late) {
			v.Up--
		}
	}
	switch {
	case v.State == "done":
	case b.Roll.Cancelled:
		v.State = "running"
		v.Actions = []string{fleet.BatchCancel}
		v.Text += "; cancelled, and waiting for the machines that it has begun to install"
		v.Roll.Cancelled = true
	case stop != nil:
		v.Roll.Paused, v.Roll.Failure = true, stop.Machine+": "+stop.Reason()
		v.Roll.Cause = string(stop.Cause)
		v.Roll.MachineID = b.Items[stop.Place].MachineID
		v.Roll.AwaitsApproval = !b.Roll.Paused
		v.Roll.FixCommand = strings.Join(st.FixCommands(b, stop), "; ")
		v.Roll.SkipCommand = b.SkipCommand()
		v.Roll.Advice = st.RollAdvice(b, stop)
		v.State, v.Text = "waiting", v.Text+"; stopped at "+v.Roll.Failure
		if b.Roll.Paused {
			v.Actions = append(v.Actions, fleet.BatchResume)
		}
		v.Actions = append(v.Actions, fleet.BatchSkip)
	case b.Roll.Paused:
		v.Roll.Paused, v.State, v.Text = true, "waiting", v.Text+"; paused"
		v.Roll.FixCommand = "lpmos batch resume " + b.ID
		v.Roll.Advice = "to continue: " + v.Roll.FixCommand
		v.Actions = append(v.Actions, fleet.BatchResume)
	default:
		if v.Waiting == 0 {
			v.State = "running"
		}
		v.Actions = append(v.Actions, fleet.BatchPause)
		if awaited := b.Roll.Awaited; awaited != nil {
			v.Roll.WaitsFor = awaited.Machine + ": " + awaited.Reason()
			v.Text += "; waiting for " + v.Roll.WaitsFor
		}
		if b.Roll.Awaited != nil && b.Count(fleet.StepSecond) == 0 {
			v.Actions = append(v.Actions, fleet.BatchSkip)
		}
	}
}

func lateText(b *fleet.Batch, place int) string {
	turn := b.Roll.Turns[place]
	switch {
	case !turn.Late:
		return ""
	case b.Steps[place] == fleet.StepUp || b.Steps[place] == fleet.StepSilent:
		return "the new OS is not ready: " + turn.LastAnswer
	}
	return "webhook " + b.Roll.Drain + " did not confirm the drain: " + turn.LastAnswer
}

// addTurn corrects the view of a machine of a batch by its turn.
func addTurn(v *types.BatchItem, b *fleet.Batch, place int) {
	if b.Roll == nil {
		return
	}
	turn, isApproved := b.Roll.Turns[place], b.Steps[place] == fleet.StepInstall
	stop := b.Roll.Stop
	switch {
	case stop != nil && stop.Place == place && turn.Stage == fleet.TurnOver:
		v.State, v.Reason = "failed", stop.Reason()
	case stop != nil && stop.Place == place && turn.Stage == fleet.TurnWaiting:
		v.Reason = stop.Reason()
		if isApproved {
			v.State = "waiting"
		}
	case b.Roll.Awaited != nil && b.Roll.Awaited.Place == place && turn.Stage == fleet.TurnOver:
		v.Reason = "the rollout is waiting for this machine: " + b.Roll.Awaited.Reason()
	case turn.Late:
		v.State, v.Reason = "failed", lateText(b, place)
	case turn.Stage == fleet.TurnProbing:
		v.State, v.Reason = "running", "waiting for the new OS to be ready"
	case isApproved && turn.Stage == fleet.TurnWaiting:
		v.State, v.Reason = "waiting", "waiting for its turn"
	case isApproved && turn.Stage == fleet.TurnDraining && b.Roll.Paused:
		v.State, v.Reason = "waiting", "may already be drained; will be shut down when the rollout resumes"
	case isApproved && turn.Stage == fleet.TurnDraining:
		v.Reason = "waiting for webhook " + b.Roll.Drain + " to drain the machine"
	}
}

// addImageWait says in a rollout's view that its next group waits for a copy of the image. That ends by itself.
func (s *Server) addImageWait(v *types.Batch) {
	type member struct {
		place   int
		machine *fleet.Machine
		needed  []fleet.Content
	}
	var next []member
	now := s.cfg.Now()
	s.cfg.Cluster.View(func(st *fleet.State) {
		b := st.Batch(v.ID)
		for _, i := range st.NextRound(b, now) {
			t := st.Task(b.Items[i].TaskID)
			next = append(next, member{i, st.Machine(t.MachineID), st.ContentsOf(t)})
		}
	})
	if len(next) == 0 {
		return
	}
	copies := s.copies()
	for _, m := range next {
		if _, wait := firstWait(copies, m.machine, m.needed); wait != "" {
			v.Machines[m.place].Reason = "waiting until " + wait
		}
	}
}
