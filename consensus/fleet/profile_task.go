package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/people"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// A task whose settings name a profile is carried out by that profile's installer, and not by the agent:
//
//  1. After the approval, the agent reports again. That confirms the plan for diskCheckLife.
//  2. The agent reboots, and TakeBoot hands out the installer once. The task is then installing.
//  3. The installed OS reports, which completes the task. A report of the agent fails it, and so does silence.
//
// If the profile has no report, the task ends with the handover.

const codeInstallerFailed = "installer_failed"

// CheckInstaller refuses a name that is not that of a profile which can install an OS.
func (s *State) CheckInstaller(name string) error {
	p := s.Profile(name)
	switch {
	case p == nil:
		return invalid("profile", "profile %.64s not found; see lpmos profile list, or add it with lpmos profile add", name)
	case !p.Erases || p.Kind == ProfileLoader:
		return invalid("profile", "profile %s installs nothing, because it does not erase disks; to boot it, run lpmos machine boot MACHINE %[1]s", name)
	}
	return nil
}

// hasOpenInstaller accepts a nil receiver.
func (t *Task) hasOpenInstaller() bool { return t != nil && t.Spec.Profile != "" && t.Open() }

// InstallerRuns reports whether the task, which may be nil, has started an installer whose OS has yet to report.
func (t *Task) InstallerRuns() bool { return t.hasOpenInstaller() && t.Status == wire.StatusInstalling }

func (t *Task) installerIsOverdue(at time.Time) bool {
	return t.InstallerRuns() && at.Sub(t.StartedAt) > answerLife
}

// runID tells a task's retries apart.
func (t *Task) runID() string { return fmt.Sprint(t.ID, "/", t.Generation) }

// BootOfTask describes an installer that somebody has approved and that has yet to start. It is nil for any other task,
// and is never stored.
func BootOfTask(t *Task) *NextBoot {
	if !t.hasOpenInstaller() || t.InstallerRuns() || t.approvedPlan() == nil {
		return nil
	}
	approval := cmp.Or(t.Approval, t.FirstApproval)
	n := &NextBoot{ID: t.runID(), Profile: t.Spec.Profile, Digest: t.Plan.Image.Digest, Erases: true, Token: t.PhoneToken,
		By: cmp.Or(approval.First, approval.By), From: approval.From, At: approval.At, Expires: approval.ExpiresAt,
		Consent: t.Consent, Disk: t.Spec.Disk, AlsoDisks: t.Spec.AlsoDisks}
	if t.Status == wire.StatusApproved && !t.WaitsForTurn && !t.InAdvance {
		n.CheckedAt = t.CheckedAt
	}
	return n
}

// PendingBoot returns the machine's one-time boot, or else the installer of its latest task t. Both may be nil.
func (m *Machine) PendingBoot(t *Task) *NextBoot { return cmp.Or(m.NextBoot, BootOfTask(t)) }

// LeavesForInstaller reports whether the agent has confirmed the plan, and so reboots into the installer by itself.
func (t *Task) LeavesForInstaller() bool {
	n := BootOfTask(t)
	return n != nil && n.Ready(time.Time{})
}

// InstallerReports says whether the OS of a task's installer will report its first boot.
func (s *State) InstallerReports(t *Task) bool {
	p := s.profiles[t.Spec.Profile]
	return p != nil && p.Reports() && !s.planSays(t.Plan, planning.InstallerDoesNotReport)
}

// planSays reports whether a plan, which may be nil, has a finding. Only the planner knows which answer files an
// installer reads, so from LevelEvidence on the rules take its word for what those files leave out.
func (s *State) planSays(plan *wire.Plan, kind string) bool {
	if plan == nil || s.level < LevelEvidence {
		return false
	}
	return slices.ContainsFunc(plan.Findings, func(f wire.Finding) bool { return f.Kind == kind })
}

// startInstaller is TakeBoot for a task. Its plan cannot have changed since the check: a report, an edit of the record
// and protecting the machine all withdraw the approval, and its profile cannot be replaced.
func (b TakeBoot) startInstaller(s *State, old *Machine, c Command) (*Machine, error) {
	t := s.tasks[old.TaskID].clone()
	n, p := BootOfTask(t), s.Profile(t.Spec.Profile)
	switch {
	case n == nil || n.ID != b.ID || !n.coversPlan():
		return nil, refuse(Conflict, "task %s is %s, and is not waiting to start its installer", t.ID, t.Status)
	case p == nil || p.Digest != n.Digest:
		return nil, refuse(Precondition, "profile %s has changed since task %s was approved", n.Profile, t.ID)
	case b.another(old.IDs):
		return nil, s.refuseAnother(old, b, c)
	case t.Lapsed(c.At):
		return nil, refuse(Precondition, "the approval of task %s expired after %s; approve it again", t.ID, plain.Minutes(n.life()))
	case !n.Ready(c.At):
		return nil, refuse(Precondition, "the disks on machine %s were not verified against the approved plan within the last %s", old.Name, plain.Minutes(diskCheckLife))
	}
	if err := cmp.Or(old.CheckIdentity(), s.checkAllowed(t.Spec.Settings, old), old.checkPowerStays()); err != nil {
		return nil, err
	}
	s.noteEncryption(t, old)
	m := s.afterTake(old, n, p, b.MAC, c)
	m.LastBoot.TaskID = t.ID
	m.KeptSpec = s.specToKeep(t)
	m.Begun, m.HalfErased, m.Keeps2019 = nil, false, false
	s.endEveryBootForInstall(m, c)

	t.Status, t.StartedAt, t.Faults = wire.StatusInstalling, c.At, old.Faults()
	t.StartTimes, m.StartTimes = m.StartTimes, nil
	t.log(c.At, "the installer of profile "+p.Name+" was started, and may erase "+disksText(t.Plan))
	if !s.InstallerReports(t) {
		t.Status, t.FinishedAt, t.Silent = wire.StatusCompleted, c.At, true
		t.log(c.At, "the profile does not report, so the task ends here")
		s.renameFor(t, m, c.At)
	}
	s.putTask(t, EventStatus)
	s.putMachine(m, EventMachine)
	s.recordTake(c, m, n)
	return m, nil
}

// completeInstaller takes the first report of the OS that a task's installer has written. It returns the stored task.
func (s *State) completeInstaller(old *Task, b ReportUp, c Command) (*Task, error) {
	if !old.InstallerRuns() && !old.Silent {
		return nil, refuse(Conflict, "task %s is %s, and is not waiting for its OS to report", old.ID, old.Status)
	}
	if _, err := s.bootUp(b, c); err != nil {
		return nil, err
	}
	t, m := old.clone(), *s.machines[old.MachineID]
	t.Status, t.FinishedAt, t.Silent = wire.StatusCompleted, c.At, false
	m.WrittenBy, m.KeptSpec = "", nil
	m.Installed = &Installed{TaskID: t.ID, Image: t.Plan.Image.Name, Digest: t.Plan.Image.Digest, Profile: t.Spec.Profile,
		Disk: t.Plan.Erase.DiskID, Hostname: t.Plan.FirstBoot.Hostname, At: c.At, User: "root"}
	if s.planSays(t.Plan, planning.InstallerChoosesDisk) {
		m.Installed.Disk = wire.DiskID{}
	}
	s.renameFor(t, &m, c.At)
	s.putTask(t, EventStatus)
	s.putMachine(&m, EventMachine)
	s.retireRecoveryKeys(t, c)
	return t, nil
}

// hasOwnHostname reports whether the name in an installer's report must not rename the machine: the task has a name
// for it, or the OS has only left out the domain.
func (s *State) hasOwnHostname(m *Machine, b ReportUp) bool {
	host, _, _ := strings.Cut(m.Name, ".")
	t := s.TaskByPhoneToken(b.PhoneToken) // one that ended at the handover may have been deleted
	return (t != nil && t.Spec.Hostname != "") || plain.EqualFold(host, b.Hostname)
}

// failInstaller ends a task whose installer has started, and returns the stored task.
func (s *State) failInstaller(old *Task, why string, c Command) *Task {
	t := old.clone()
	t.Status, t.FinishedAt = wire.StatusFailed, c.At
	t.Error = &wire.TaskError{Code: codeInstallerFailed, Message: why}
	t.log(c.At, "failed: "+why)
	s.forgetInstaller(t)
	s.putTask(t, EventStatus)
	s.recordTask(c, t, "", audit.Fact{Kind: "task.failed", Args: audit.Args{"error": why, "erase": false}})
	return t
}

// doubtInstaller withdraws the approval of a machine's installer when its identity is in doubt. Unlike the agent, an
// installer does not verify the hardware that it starts on. An approval in advance still has that check ahead.
func (s *State) doubtInstaller(m *Machine, why audit.Phrase, c Command) {
	t := s.tasks[m.TaskID]
	if t.hasOpenInstaller() && t.Status == wire.StatusApproved && !t.InAdvance {
		s.review(t, why, c)
	}
}

// forgetInstaller revokes the URLs of the answer files and report of a task that has failed or was cancelled, and lets
// its machine be rebooted.
func (s *State) forgetInstaller(t *Task) {
	m := *s.machines[t.MachineID]
	m.LastBoot = nil
	s.putMachine(&m, EventMachine)
}

// lacksOSAfterInstaller reports whether an installer has had the machine's disks, and its task has not succeeded.
func (m *Machine) lacksOSAfterInstaller(t *Task) bool {
	return t != nil && t.Spec.Profile != "" && t.Status != wire.StatusCompleted && m.WrittenBy != ""
}

// UnreadInstallerDisks returns the disks of a plan that an installer has written, and that no agent has read since.
// An installer leaves no marker, so the next report cannot prove that they still hold its OS.
func (m *Machine) UnreadInstallerDisks(p *wire.Plan) (ids []wire.DiskID) {
	if m.Installed == nil || m.Installed.Profile == "" || hasReportedSinceInstall(m) {
		return nil
	}
	if !m.Installed.Disk.Known() { // the installer chose its own disk, which may be any
		return diskIDsOf(p.Disks())
	}
	return slices.DeleteFunc(diskIDsOf(p.Disks()), func(id wire.DiskID) bool { return !slices.Contains(m.InstallerDisks, id) })
}

// installerDisksAreIdentified refuses an approval that the machine's report would cancel after the reboot.
func installerDisksAreIdentified(s *State, a *candidate) error {
	if !a.consent.InAdvance {
		return nil
	}
	approved := s.approvedByIdentity(a, nil)
	for _, id := range a.machine.UnreadInstallerDisks(a.consent.Plan) {
		if !approved.has(id) {
			return a.machine.RefuseUnreadDisk(id, IsFixedLocalDisk(a.machine, id))
		}
	}
	return nil
}

// RefuseUnreadDisk says how to approve one of the UnreadInstallerDisks, which may be impossible by identity.
func (m *Machine) RefuseUnreadDisk(id wire.DiskID, isIdentifiable bool) error {
	fix := "it is not a fixed local disk with a unique serial number or WWN, so"
	if isIdentifiable {
		fix = "to erase it whatever it now holds, add --any-contents, or"
	}
	return refuse(Precondition, "disk %s of machine %s has not been read since profile %s installed it; "+
		"%s boot the agent first: lpmos machine boot %[2]s agent --restart", id, m.Name, m.Installed.Profile, fix)
}

// CheckInstallerUse keeps the holder role from profiles, whose answer files may contain secrets.
func CheckInstallerUse(set Settings, c Command) error {
	if set.Profile == "" || c.ActorRole != people.Holder {
		return nil
	}
	return refuse(Forbidden, "the holder role cannot use profile %.64s; install an image, or ask an admin", set.Profile)
}
