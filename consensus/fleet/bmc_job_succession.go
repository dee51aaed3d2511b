package fleet

import (
	"slices"
	"time"
)

// A new job takes the place of the machine's last one. It must not hide that one's failure, its pending values, or its
// effect on the disks.

// biosApplied is the API's state of a setting that was read back.
const biosApplied = "applied"

// HasFailed reports whether there is a job whose failure no admin has dismissed.
func (j *BMCJob) HasFailed() bool { return j != nil && j.Stage == JobFailed && !j.Dismissed }

// CheckNextJob refuses a job that would hide the failure of another change. Only its BIOS or RAID is read.
func (s *State) CheckNextJob(m *Machine, next *BMCJob, at time.Time) error {
	switch {
	case s.level < LevelEvidence, !m.BMCJob.HasFailed(), next.repeats(m.BMCJob):
		return nil
	case next.RAID != nil:
		return s.Activities(m, at).Check(ActionRAID)
	}
	return s.Activities(m, at).Check(ActionBIOS)
}

// repeats reports whether the job is about the drives, or about all the settings, that another has failed to change.
func (j *BMCJob) repeats(failed *BMCJob) bool {
	if j.RAID != nil && failed.RAID != nil {
		change, earlier := j.RAID.Change, failed.RAID.Change
		return change.Action == earlier.Action && slices.Equal(change.DriveNames(), earlier.DriveNames())
	}
	if j.BIOS == nil || failed.BIOS == nil {
		return false
	}
	isLeftOut := func(earlier BIOSItem) bool {
		isSame := func(item BIOSItem) bool { return item.Name == earlier.Name }
		return earlier.State != biosApplied && !slices.ContainsFunc(j.BIOS.Items, isSame)
	}
	return !slices.ContainsFunc(failed.BIOS.Items, isLeftOut)
}

// setJob gives a copy of a machine its next job.
func (s *State) setJob(m *Machine, next *BMCJob) {
	old, sent := m.BMCJob, m.raidJobSinceInventory()
	m.BMCJob = next
	if s.level < LevelEvidence {
		return
	}
	if sent != nil {
		next.SentRAID = &BMCJob{ID: sent.ID, At: sent.At, Stage: sent.Stage, RAID: sent.RAID}
	}
	if next.BIOS != nil && (old.IsOpen() || old.HasFailed()) && old.BIOS != nil {
		_, next.Replaced = editJob(&Machine{BMCJob: old})
		next.Replaced.Power = nil // nothing would end that permission meanwhile
	}
}

// raidJobSinceInventory returns the job that may have created or deleted a volume since the machine's inventory, or nil.
func (m *Machine) raidJobSinceInventory() *BMCJob {
	for j := m.BMCJob; j != nil && m.BootID != ""; j = j.SentRAID {
		isChecked := m.Installed != nil && !m.Installed.At.Before(j.At) // by an install
		if j.RAID != nil && j.RAID.BootID == m.BootID && !isChecked {
			return j
		}
	}
	return nil
}
