package fleet

import (
	"cmp"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// Below LevelEvidence, each rule has its own list of what blocks it. From then on, activityTable replaces them.

func (s *State) checkForgetAtLevel11(m *Machine) error {
	if t := s.tasks[m.TaskID]; t != nil && t.Open() {
		return refuse(Conflict, "machine %s has open task %s; cancel it first", m.Name, t.ID)
	}
	if err := m.checkNoRAIDJob(); err != nil {
		return err
	}
	if m.Protected {
		return refuse(Conflict, "cannot forget machine %s because it is protected; an admin can unprotect it: lpmos machine unprotect %s", m.Name, m.Name)
	}
	if m.Membership != nil {
		return refuse(Conflict, "%s", m.inPoolText())
	}
	if s.level >= LevelConsent && m.Power.Request.isSwitching() {
		return refuse(Conflict, "machine %s has a power action in progress (%s) and could be left powered off; try again when the action finishes", m.Name, m.Power.Request.Step)
	}
	return s.checkRelayUnneeded(m)
}

func erasableAtLevel11(m *Machine, done string) error {
	if m.Protected {
		return refuse(Conflict, "machine %s is protected, so nothing can be %s it; an admin can unprotect it: lpmos machine unprotect %s", m.Name, done, m.Name)
	}
	if m.OutOfService != "" {
		return refuse(Conflict, "machine %s is out of service (%s), so nothing can be %s it; put it back in service first", m.Name, m.OutOfService, done)
	}
	if err := m.checkNoRAIDJob(); err != nil {
		return err
	}
	return nil
}

func (s *State) checkBIOSChangeAtLevel11(m *Machine, at time.Time) error {
	switch task := s.OpenTask(m); {
	case m.Protected:
		return refuse(Conflict, "machine %s is protected; to change its BIOS settings, first run lpmos machine unprotect %[1]s", m.Name)
	case task != nil:
		return refuse(Conflict, "machine %s has an open task; wait for it, or cancel it with lpmos task cancel %s", m.Name, task.ID)
	case m.BMCJob.IsOpen() && m.BMCJob.RAID != nil:
		return refuse(Conflict, "machine %s has an open RAID job; wait for it, or cancel it with lpmos machine cancel-job %[1]s", m.Name)
	case m.installing(at):
		return m.refuseInstalling()
	case m.ApprovedErase(s.tasks[m.TaskID], at) != nil:
		return refuse(Conflict, "machine %s will run an installer at its next boot; wait for that boot, or cancel it", m.Name)
	case m.Power.Request.isSwitching():
		return refuse(Conflict, "machine %s has a power action in progress; try again when it finishes", m.Name)
	}
	return nil
}

func (s *State) checkRAIDChangeAtLevel11(m *Machine, at time.Time) error {
	switch j, t := m.BMCJob, s.OpenTask(m); {
	case m.Membership != nil:
		return refuse(Conflict, "machine %s is in pool %s, whose approval is bound to its disks; remove it first: lpmos pool set %[2]s --remove %[1]s", m.Name, m.Membership.Pool)
	case t != nil:
		return refuse(Conflict, "machine %s has an open task; wait for it, or cancel it with lpmos task cancel %s", m.Name, t.ID)
	case j.IsOpen() && j.BIOS != nil:
		return refuse(Conflict, "machine %s has pending BIOS changes; apply them first with lpmos machine bios --restart", m.Name)
	case m.NextBoot != nil:
		return refuse(Conflict, "machine %s is scheduled to boot profile %s; cancel that boot first: lpmos machine boot %[1]s --cancel", m.Name, m.NextBoot.Profile)
	case m.installing(at):
		return m.refuseInstalling()
	case !m.HasBMC() || !m.Power.Verified:
		return m.errNoVerifiedBMC()
	}
	if err := cmp.Or(m.CheckIdentity(), erasableAtLevel11(m, "approved for")); err != nil {
		return err
	}
	if m.Power.Request.isSwitching() {
		return refuse(Conflict, "machine %s has a power action in progress; try again when it finishes", m.Name)
	}
	return nil
}

// checkNoRAIDJob refuses other work on a machine whose volumes are being changed.
func (m *Machine) checkNoRAIDJob() *Error {
	switch j := m.BMCJob; {
	case !j.HoldsMachine():
		return nil
	case j.Interruption != "":
		return refuse(Conflict, "the BMC of machine %s may still hold a RAID job that would run at the next boot; wait until LPMOS has deleted it, "+
			"or check the BMC's job queue and run lpmos machine cancel-job %[1]s --force", m.Name)
	}
	return refuse(Conflict, "machine %s has an open RAID job; wait for it, or cancel it with lpmos machine cancel-job %[1]s", m.Name)
}

func (s *State) checkBootAtLevel11(m *Machine, p *Profile) error {
	switch t := s.tasks[m.TaskID]; {
	case m.IDConflict != "":
		return m.CheckIdentity()
	case m.BMCJob.HoldsMachine():
		return m.checkNoRAIDJob()
	case t.InstallerRuns() && p.Kind == ProfileAgent: // its report fails the task, which can then be retried
	case t != nil && t.Open():
		return refuse(Conflict, "machine %s has open task %s (%s); cancel it first", m.Name, t.ID, t.Status)
	case len(m.IDs.MACs) == 0:
		return m.errNoMAC()
	case p.Erases && m.OutOfService != "":
		return refuse(Conflict, "machine %s is out of service (%s), so it cannot boot a profile that erases disks; put it back in service first", m.Name, m.OutOfService)
	case p.Erases && m.Protected:
		return refuse(Conflict, "machine %s is protected, so it cannot boot a profile that erases disks; an admin can unprotect it: lpmos machine unprotect %s", m.Name, m.Name)
	}
	return nil
}

func (s *State) checkNotWritingAtLevel11(m *Machine, r *PowerRequest, at time.Time) *Error {
	switch t := s.tasks[m.TaskID]; {
	case t.IsErasing() && !r.Netboot:
		return refuse(Conflict, "machine %s is erasing its disks; wait for task %s, or cancel it first. If the machine hangs, restart it and the erase goes on: lpmos machine power %[1]s restart --netboot", m.Name, t.ID)
	case t != nil && t.Status == wire.StatusInstalling && !t.IsErasing():
		return refuse(Conflict, "machine %s is writing its disk; wait for task %s, or cancel it first", m.Name, t.ID)
	case m.installing(at):
		return refuse(Conflict, "%v", m.refuseInstalling())
	}
	return nil
}

func (s *State) checkFreeToSwapAtLevel11(old, spare *Machine) error {
	if spare.NextBoot != nil {
		return refuse(Conflict, "machine %s has a pending boot of profile %s; cancel it first", spare.Name, spare.NextBoot.Profile)
	}
	return cmp.Or(s.checkSwappableAtLevel11(old), s.checkSwappableAtLevel11(spare), spare.CheckIdentity(), s.CheckForget(old))
}

func (s *State) checkSwappableAtLevel11(m *Machine) error {
	t := s.OpenTask(m)
	switch {
	case m.Protected:
		return refuse(Conflict, "machine %s is protected; an admin can unprotect it: lpmos machine unprotect %[1]s", m.Name)
	case m.Membership != nil:
		return refuse(Conflict, "%s", m.inPoolText())
	case t != nil:
		return refuse(Conflict, "machine %s has an open task; cancel it first: lpmos task cancel %s", m.Name, t.ID)
	case m.BMCJob.IsOpen():
		return refuse(Conflict, "machine %s has an open BMC job; wait for it, or run lpmos machine cancel-job %[1]s", m.Name)
	}
	return nil
}
