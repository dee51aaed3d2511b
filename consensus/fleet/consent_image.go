package fleet

import (
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// An approval names one build of an image. When another build takes that name, a machine that is already
// restarting keeps the approved build. Any other loses its approval at once, and with it the power request.

// hasStaleImage reports whether the machine's next report would give the plan another image.
func (s *State) hasStaleImage(c *Consent) bool {
	if s.level < LevelHosts || c.Plan == nil || c.ApprovedImage != nil {
		return false
	}
	img := s.images[c.Plan.Image.Name]
	return img != nil && img.Digest != c.Plan.Image.Digest
}

// isRestartingFor reports whether it is too late to keep the machine's OS running.
func (m *Machine) isRestartingFor(t *Task) bool {
	if t.WaitsForTurn {
		return false
	}
	hasSwitched := func(r *PowerRequest) bool { return r != nil && r.Netboot && r.Step > PowerCheck }
	// After a restart that failed half-way, the machine is powered on again and may netboot all the same.
	failedHalfWay := t.NotStarted && hasSwitched(m.Power.lastFailed())
	return hasSwitched(m.Power.Request) || failedHalfWay || m.Netboots > 0 || t.OverSSH || t.LeavesForInstaller()
}

// wasRestartedFor reports whether the task's restart has finished. The netboot that followed is missing from the
// log if there was no leader at that moment.
func (s *State) wasRestartedFor(m *Machine, t *Task) bool {
	if !m.HasBMC() || m.Power.Request != nil || m.NextBoot != nil || t.NotStarted {
		return false
	}
	n := s.needOf(m)
	return n.allows == ChangeRestart && n.servedBy(m.Power.Served)
}

// followImage updates the tasks whose plan has an earlier build of the image. replaced had its name until now.
func (s *State) followImage(replaced *Image, c Command) {
	for _, old := range s.plannedWith(replaced) {
		t, m := old.clone(), s.machines[old.MachineID]
		switch {
		case !s.hasStaleImage(&t.Consent):
		case m.RunsAgent() && !t.InAdvance && !t.WaitsForTurn: // its plan needs no further report
		case t.Undecided():
			s.refreshPlan(old)
		case m.isRestartingFor(t), s.wasRestartedFor(m, t):
			t.ApprovedImage = replaced
			t.log(c.At, "image "+replaced.Name+" was replaced during the reboot; the approved build will be installed")
			s.putTask(t, EventStatus)
		default:
			s.replan(t, m)
			t.FormerPlan = old.Plan
			s.review(t, imageReplaced(t), c)
		}
	}
}

func imageReplaced(t *Task) audit.Phrase {
	return audit.Phrase{Kind: "approved_image_replaced", Args: audit.Args{"image": t.Spec.ImageName()}}
}

func (b PutImage) askForPlans(s *State, c Command) {
	old := s.images[b.Image.Name]
	if s.level >= LevelHosts && old != nil && len(s.plannedWith(old)) > 0 {
		_, _ = b.apply(s.Clone(), c)
	}
}

// withdrawStaleApprovals ends the approvals whose image was replaced below LevelHosts.
func (s *State) withdrawStaleApprovals(c Command) {
	for _, t := range s.CurrentTasks() {
		if t.Status == wire.StatusApproved && t.InAdvance && s.hasStaleImage(&t.Consent) {
			s.review(t, imageReplaced(t), c)
		}
	}
}

// imageIsCurrent refuses an approval that the machine's report would cancel after the restart.
func imageIsCurrent(s *State, a *candidate) error {
	t := s.OpenTask(a.machine)
	if t == nil || !a.consent.InAdvance || !s.hasStaleImage(a.consent) {
		return nil
	}
	return refuse(Conflict, "image %s was replaced; review the new plan for machine %s: lpmos task approve %s --restart",
		a.consent.Plan.Image.Name, a.machine.Name, t.ID)
}
