package fleet

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// A machine that is off or runs its system can be approved in advance, from its last report. Such an
// approval erases nothing by itself. When the agent reports, the plan is made again, and the approval
// moves to the new plan, once, if the two differ in nothing but:
//
//   - the disks that are not erased: their contents, and which removable ones are there, unless
//     they hold first-boot data that was not shown (seedsAsShown);
//   - what running does to a system that LPMOS has installed on a disk to erase (sameInstall), and
//     to its data disks (sameDataDisk);
//   - the contents of disks that were approved by identity (withAcceptedContents).
//
// From then on it is an ordinary approval, which any difference cancels.

// NotInAdvance says why the machine's last report cannot carry an approval, or "".
func (s *State) NotInAdvance(m *Machine) string {
	switch {
	case m.Expected():
		return "it has never reported its disks"
	case m.raidJobSinceInventory() != nil:
		return "its RAID volumes may have changed since the last inventory"
	case m.WrittenBy != "":
		return "profile " + m.WrittenBy + " may have written to its disks since the last inventory"
	case m.ForPlanner().PlannedStorage().Mirror != nil && m.ForPlanner().PlannedStorage().Mirror.BySystem && !hasReportedSinceInstall(m):
		return "its OS repartitioned the mirrored disks after the last inventory"
	}
	for _, d := range m.Inventory.Disks {
		if d.Contents.Marker != nil && len(s.withLayout(d.Contents).Partitions) == 0 {
			return "the partitions from its last install were not recorded"
		}
	}
	return ""
}

// confirmAdvance moves an approval in advance from the plan that was shown to the one from m's new
// report. If it cannot, it changes nothing and lists why.
func (s *State) confirmAdvance(c *Consent, shown, fresh *wire.Plan, m *Machine) (changes []audit.Phrase) {
	changes = s.changesSince(*shown, fresh, m)
	if len(changes) > 0 {
		return changes
	}
	moved := *c.Approval
	moved.Shown, moved.PlanHash = c.Approval.PlanHash, fresh.Hash()
	c.Plan, c.PlanHash, c.Approval = fresh, moved.PlanHash, &moved
	return nil
}

// changesSince excuses what may differ and compares all the rest, so a field that plans gain is
// compared too.
func (s *State) changesSince(shown wire.Plan, fresh *wire.Plan, m *Machine) []audit.Phrase {
	if m.IDConflict != "" {
		return []audit.Phrase{{Kind: "ids_in_conflict"}}
	}
	shown.Untouched = fresh.Untouched // the inventory's hash covers which fixed disks there are
	if s.seedsAsShown(&shown, fresh, m) {
		shown.Relabel, shown.SeedsLeft = fresh.Relabel, fresh.SeedsLeft
	}
	disks, found := shown.Disks(), fresh.Disks()
	for i := range min(len(disks), len(found)) {
		if s.isExpectedChange(disks[i], found[i].Contents, m) {
			disks[i].Contents = found[i].Contents
		}
	}
	shown.Erase, shown.AlsoErase = disks[0], disks[1:]
	return planChanges(&shown, fresh)
}

// isExpectedChange reports whether a disk differs from the review only by what running its OS normally does.
func (s *State) isExpectedChange(shown wire.PlanDisk, found wire.Contents, m *Machine) bool {
	expected := s.withLayout(shown.Contents)
	if s.level >= LevelConsent && unseenByAgent(found) {
		expected.OS = found.OS
	}
	return sameInstall(expected, found, m) || s.sameEncryptedInstall(expected, found, m) ||
		s.sameTalosInstall(shown.DiskID, expected, found, m) || sameDataDisk(shown, found, m)
}

// disksAreUnseen reports whether nothing has read the disks since an install, whose OS may have used any of them.
func (m *Machine) disksAreUnseen() bool {
	if m.RunsAgent() {
		return false
	}
	return m.WrittenBy != "" || (m.Installed != nil && !hasReportedSinceInstall(m))
}

// noPlan is the change that no plan follows from m's new report. problem is the planner's error.
func noPlan(m *Machine, problem string) audit.Phrase {
	var disks []string
	if m.Inventory != nil {
		for _, d := range m.Inventory.Disks {
			disks = append(disks, planning.PlanDisk(d).String())
		}
	}
	return audit.Phrase{Kind: "no_plan", Args: audit.Args{"problem": audit.Prose(problem), "disks": disks}}
}

// CheckArming refuses an approval that would erase a running server at its next network boot, unless a user has asked
// for a reboot or for just that. An approval that expires or is withdrawn takes such a request with it. restart is true
// if this approval asks for a reboot. It is asked before a command is proposed, and never by a rule.
func (s *State) CheckArming(t *Task, restart bool, at time.Time) error {
	m := s.machines[t.MachineID]
	hasLapsed := s.lapsedApproval(t, at) != nil
	switch {
	case m == nil || m.IsPutAside() || (!t.Undecided() && !hasLapsed):
		return nil // the rule has a better reason
	case restart || s.rolls(t):
		return nil
	case !hasLapsed && (t.Restart || t.IsForNextBoot()):
		return nil
	case m.RunsAgent() || m.IsOff() || m.Unfinished:
		return nil
	case !m.hasOSFromLPMOS() && m.CheckUnclaimed() == nil:
		return nil
	}
	return refuse(Conflict, "machine %s may be running its OS, and this approval would erase it whenever it next network boots; "+
		"to reboot it now, approve with --restart, or in the dashboard cancel the task and then retry it", m.Name)
}
