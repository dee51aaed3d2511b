package fleet

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// Every approval in a rollout includes the restart and lasts for the rollout's time. An approval that can no longer
// get its machine installed is withdrawn, so that it can be given again.

// rolls reports whether the task, which may be nil, is in a rollout under these rules.
func (s *State) rolls(t *Task) bool {
	if t == nil || s.level < LevelHosts {
		return false
	}
	b := s.batches[t.BatchID]
	return b != nil && b.Roll != nil
}

// ImpliesRestart reports whether approving the task includes a restart even if the request asks for none.
func (s *State) ImpliesRestart(t *Task) bool {
	m := s.machines[t.MachineID]
	return s.rolls(t) && t.Open() && !t.underWay() && m != nil && !m.RunsAgent()
}

// joinRoll changes a task that is approved or retried in a batch, which may be nil.
func (s *State) joinRoll(t *Task, b *Batch) {
	if b == nil || b.Roll == nil {
		return
	}
	stage := b.Roll.Turns[t.BatchPlace].Stage
	t.WaitsForTurn = stage == TurnWaiting || stage == TurnDraining || s.needsNewTurn(t)
	if t.Approval != nil {
		t.Approval.ExpiresAt = t.Approval.At.Add(b.Roll.Life)
	}
	if t.Approval != nil && s.level >= LevelHosts {
		t.FormerPlan = nil // or a later stop would be blamed on a change that has been approved
	}
}

// needsNewTurn reports whether a member that has had its turn still runs its OS. Others may be down by now.
func (s *State) needsNewTurn(t *Task) bool {
	m := s.machines[t.MachineID]
	if s.level < LevelHosts || m == nil {
		return false
	}
	return s.whyDown(m) == "" && !m.isRestartingFor(t) && s.NotInAdvance(m) == ""
}

// needsMoreThan reports whether the machine's BMC could bring it into the agent, but not with this change.
func (m *Machine) needsMoreThan(allowed PowerChange) bool {
	if !m.HasBMC() || m.RunsAgent() || allowed == ChangeRestart {
		return false
	}
	return allowed != ChangePowerOn || m.Power.State == PowerOn
}

// rolloutCanRestart refuses an approval in a rollout that would leave its machine running.
func rolloutCanRestart(s *State, a *candidate) error {
	t, shown := s.OpenTask(a.machine), a.decision.Power
	if !s.rolls(t) || t.OverSSH || shown == "" || !a.machine.needsMoreThan(shown) {
		return nil
	}
	return refuse(Conflict, "the rollout must reboot machine %s, but the reboot was not confirmed; review it again: %s",
		a.machine.Name, s.approveCommand(s.batches[t.BatchID]))
}

// whyUnusable says why a member's approval cannot get it installed, or returns nil. t may be nil.
func (s *State) whyUnusable(t *Task, at time.Time) *audit.Phrase {
	if !s.rolls(t) || t.Status != wire.StatusApproved {
		return nil
	}
	m := s.machines[t.MachineID]
	switch {
	case t.WaitsForTurn && !t.mayGoDown(at):
		return &audit.Phrase{Kind: "approval_too_short"}
	case t.OverSSH || t.NotStarted || m.Power.Request.Switches():
		return nil
	case !t.WaitsForTurn && m.IsOff():
		return &audit.Phrase{Kind: "powered_off_in_turn"}
	case !m.isRestartingFor(t) && m.needsMoreThan(t.Power.allowed()):
		return &audit.Phrase{Kind: "restart_not_approved"}
	}
	return nil
}

func (s *State) withdrawUnusable(b *Batch, c Command) {
	for _, item := range b.Items {
		t := s.tasks[item.TaskID]
		if why := s.whyUnusable(t, c.At); why != nil {
			s.review(t, *why, c)
			b.follow(s.tasks[t.ID], c.At, s.level)
		}
	}
}
