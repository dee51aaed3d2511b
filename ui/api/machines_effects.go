package api

import (
	"context"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/ui/api/shared"
	"github.com/lpmos/lpmos/ui/api/types"
	"github.com/lpmos/lpmos/ui/api/view"
)

// step is what an action means for one machine.
type step struct {
	command fleet.Body    // nil if there is nothing to do
	effect  *types.Effect // nil unless the action can switch machines
	spare   fleet.Spare
	leftOut string
	warning string // what could surprise, such as why there is nothing to do
	refusal error

	certificate *types.CertificateChange // that the command trusts

	cancellation *types.Cancellation // of the task that the command cancels
}

// stepFor works out an action for one machine of a selection.
func (s *Server) stepFor(ctx context.Context, a types.MachinesAction, m *fleet.Machine) step {
	var t *fleet.Task
	s.cfg.Cluster.View(func(st *fleet.State) { t = st.Task(m.TaskID) })
	var planned step
	switch {
	case strings.HasPrefix(a.Action, "power_"):
		planned = s.powerStep(ctx, a, m, t)
	case a.Action == "retry" || a.Action == "scan" || a.Action == "boot":
		planned = s.startStep(ctx, a, m, t)
	case a.Action == shared.ActionBootForCheck:
		planned = s.checkBootStep(ctx, a, m, t)
	case a.Action == actionCreateAccount:
		return s.accountStep(a, m)
	case a.Action == shared.ActionBootEveryTime:
		planned = s.everyBootStep(a, m)
	case a.Action == "forget":
		planned = s.forgetStep(a, m)
	case a.Action == shared.ActionAddToPool:
		return step{leftOut: whySetAside(m)}
	case a.Action == "cancel":
		return cancelStep(ctx, a, m, t)
	default:
		return step{command: commandFor(a, m, who(ctx))}
	}
	if planned.command == nil {
		return planned
	}
	planned.spare = spareFor(a, m)
	if why := planned.spare.Why(m); why != "" {
		return step{leftOut: why}
	}
	if planned.effect == nil || a.Shown == nil {
		return planned
	}
	if shown, ok := a.Shown[m.ID]; !ok || shown.Power != planned.effect.Power {
		return step{leftOut: "the action for this machine does not match the preview"}
	}
	return planned
}

func (s *Server) forgetStep(a types.MachinesAction, m *fleet.Machine) step {
	planned := step{command: fleet.DeleteMachine{MachineID: m.ID}}
	if !a.DryRun {
		return planned
	}
	s.cfg.Cluster.View(func(st *fleet.State) { planned.refusal = st.CheckForget(m) })
	if planned.refusal != nil {
		return planned
	}
	var warnings []string
	if s.Presenter().AgentResponds(m) {
		warnings = append(warnings, "the agent is running, so the machine reappears at once as a new machine; power it off first")
	}
	s.cfg.Cluster.View(func(st *fleet.State) {
		for _, l := range st.LongLeasesOfOS(m) {
			if s.cfg.Now().Before(l.FreeAt()) {
				warnings = append(warnings, "its lease blocks "+l.Address+" until "+l.FreeAt().Format("2006-01-02 15:04 MST")+
					"; when the forgotten machine no longer uses the address, run lpmos lease release "+l.Address)
			}
		}
	})
	planned.warning = strings.Join(warnings, "; ")
	return planned
}

func (s *Server) powerStep(ctx context.Context, a types.MachinesAction, m *fleet.Machine, t *fleet.Task) step {
	ask := fleet.AskPower{MachineID: m.ID, Action: strings.TrimPrefix(a.Action, "power_"), Hard: a.Hard, Netboot: a.Netboot, CancelInstall: a.CancelInstall}
	if err := s.checkPower(ctx, ask); err != nil {
		return step{refusal: err}
	}
	effect := &types.Effect{Power: a.Action, RunsNothing: s.Presenter().RunsNothing(m, t), Protected: m.Protected}
	if ask.Action == fleet.PowerCycle {
		effect.Power = string(fleet.ChangeRestart)
	}
	if ask.Action != fleet.PowerOff {
		effect.Install = view.ApprovedInstall(m, t, s.cfg.Now())
	}
	if shown, ok := a.Shown[m.ID]; ok {
		ask.Erases = shown.ErasedPlan()
	}
	return step{command: ask, effect: effect}
}

// startStep is for the actions after which a machine has to netboot.
func (s *Server) startStep(ctx context.Context, a types.MachinesAction, m *fleet.Machine, t *fleet.Task) step {
	if a.Action == "boot" {
		if err := s.checkHolderBoot(ctx, m, a.Profile); err != nil {
			return step{refusal: err}
		}
	}
	restart := a.Restart
	switch {
	case a.Action == "boot" && m.NextBoot != nil && m.NextBoot.Profile == a.Profile:
		return step{}
	case a.Action == "retry" && (t == nil || !slices.Contains(t.Actions(), "retry")):
		return step{warning: "no failed task to retry"}
	case a.Action == "scan" && (t == nil || !t.Undecided()):
		return step{warning: "no task is waiting for approval"}
	case a.Action == "retry" && t.NotStarted:
		restart = restart || t.Restart
	}
	power := s.startOf(m, restart).Change()
	if shown, ok := a.Shown[m.ID]; ok && shown.Power != types.EffectPowerOff {
		power = s.allowedPower(fleet.PowerChange(shown.Power), m, restart)
	}
	planned := step{effect: &types.Effect{Power: string(power)}}
	switch a.Action {
	case "boot":
		planned.command = fleet.AskBoot{ID: s.cfg.NewID(), MachineID: m.ID, Profile: a.Profile, Token: s.cfg.NewToken(), By: who(ctx), Restart: a.Restart, Power: power}
	case "scan":
		planned.command = fleet.ScanAgain{TaskID: t.ID, Power: power}
	default:
		planned.command = fleet.RetryTask{TaskID: t.ID, By: who(ctx), PhoneToken: s.cfg.NewToken(), Restart: a.Restart, Power: power}
		planned.effect.Install = view.ApprovedInstall(m, t, s.cfg.Now())
		if !t.NotStarted && s.isApprovedFirst(m, restart) {
			planned.effect.Power = string(fleet.ChangeNone)
		}
	}
	return planned
}

// isApprovedFirst reports whether a new task's machine stays as it is until its plan is approved.
func (s *Server) isApprovedFirst(m *fleet.Machine, restart bool) bool {
	start := s.startOf(m, restart)
	return m != nil && (m.RunsAgent() || (start != nil && start.InAdvance))
}
