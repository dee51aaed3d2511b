package fleet

import (
	"maps"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/oldplanner"
)

// followEdit brings the task and the boot request of a machine in line with its new record.
func (s *State) followEdit(r EditResult, c Command) {
	m := s.bindTask(r.After)
	t := s.tasks[m.TaskID]
	if m.OutOfService != "" {
		s.dropErasing(m, c, audit.Phrase{Kind: "taken_out_of_service", Args: audit.Args{"by": c.Actor}})
		s.putAside(t, audit.Phrase{Kind: "out_of_service", Args: audit.Args{"by": c.Actor}}, c)
	}
	s.followRecord(m, c)
}

// bindTask follows a change of a machine's MACs: its task moves to a card that it still has, and
// without one it takes a task that waits for its MAC. It returns the updated machine.
func (s *State) bindTask(m *Machine) *Machine {
	if t := s.tasks[m.TaskID]; t != nil {
		if len(m.IDs.MACs) > 0 && !m.IDs.has(t.TargetMAC) && t.Status != wire.StatusCompleted {
			t = t.clone()
			t.TargetMAC = m.AddressCard()
			s.putTask(t, EventStatus)
		}
		return m
	}
	waiting := s.taskWaitingFor(m.IDs.MACs)
	if waiting == nil || m.NextBoot != nil { // its next report chooses between task and boot
		return m
	}
	t, bound := waiting.clone(), *m
	t.MachineID, t.Netboots, t.Held, bound.TaskID = m.ID, 0, nil, t.ID
	s.putMachine(&bound, EventMachine)
	s.putTask(t, EventStatus)
	return &bound
}

// followRecord makes the plan of a machine's task anew, since it may hold the name and the address. An
// approval ends if the network has changed: another machine may get the former address.
func (s *State) followRecord(m *Machine, c Command) {
	old := s.tasks[m.TaskID]
	if old == nil || s.level < LevelRacks {
		return
	}
	switch {
	case old.Undecided():
		s.refreshPlan(old)
	case old.Status == wire.StatusApproved && old.InAdvance: // its report would end the approval, but only after the restart
		t := old.clone()
		s.replan(t, m)
		if t.PlanHash != old.PlanHash {
			t.FormerPlan = old.Plan
			s.review(t, audit.Phrase{Kind: "record_changed", Args: audit.Args{"by": c.Actor}}, c)
		}
	case old.Status == wire.StatusApproved && s.valuesChanged(old, m):
		t := old.clone()
		s.replan(t, m)
		t.FormerPlan = old.Plan
		s.review(t, audit.Phrase{Kind: "record_changed", Args: audit.Args{"by": c.Actor}}, c)
	case old.Status == wire.StatusApproved && s.networkFollowsRecord(old.Spec):
		t := old.clone()
		s.replan(t, m)
		if t.Plan == nil || t.Plan.FirstBoot.NetworkConfig != old.Plan.FirstBoot.NetworkConfig {
			t.FormerPlan = old.Plan
			s.review(t, audit.Phrase{Kind: "network_changed", Args: audit.Args{"by": c.Actor}}, c)
		}
	}
}

// networkFollowsRecord reports whether the network of an install may depend on the machine's record.
func (s *State) networkFollowsRecord(spec Spec) bool {
	return spec.Network != nil || (s.level >= LevelHosts && strings.Contains(spec.NetworkConfig, "{{"))
}

// refreshPlan makes the plan of an undecided task anew, and stores it if there is anything else to show.
func (s *State) refreshPlan(old *Task) {
	t := s.Replanned(old)
	differs := t.Problem != old.Problem
	if s.level >= LevelPlans { // two builds may word a problem differently
		differs = plain.JSON(t.findings()) != plain.JSON(old.findings())
	}
	if differs || t.PlanHash != old.PlanHash {
		s.putTask(t, EventStatus)
	}
}

// findings are those of the task's plan, or why it has none.
func (t *Task) findings() []wire.Finding {
	switch {
	case t.Plan != nil:
		return t.Plan.Findings
	case t.Refusal != nil:
		return []wire.Finding{*t.Refusal}
	}
	return nil
}

// mayUseValues reports whether the planner has to be asked if the user data refers to a machine's variables.
func (s *State) mayUseValues(userData string) bool {
	if s.level < LevelPlans {
		return oldplanner.MayUseValues(userData)
	}
	return userData != ""
}

// valuesChanged reports whether a variable that the task's user data uses is no longer as in its plan.
func (s *State) valuesChanged(t *Task, m *Machine) bool {
	if s.level < LevelConsent || t.Plan == nil {
		return false
	}
	if len(t.Plan.FirstBoot.Values) == 0 && !s.mayUseValues(t.Spec.UserData) {
		return false
	}
	fresh := t.clone()
	s.replan(fresh, m)
	return fresh.Plan == nil || !maps.Equal(fresh.Plan.FirstBoot.Values, t.Plan.FirstBoot.Values)
}
