package fleet

import (
	"slices"
	"time"
)

// What a person approved for a BMC job ends as soon as anything else happens to the machine.

// Why an approval ends. These are stored, and are kinds of audit phrases.
const (
	jobCancelled   = "job_cancelled"
	jobOverridden  = "job_overridden"
	jobExpired     = "job_expired"
	jobTimedOut    = "job_timed_out"
	jobPutAside    = "job_put_aside"
	jobOtherWork   = "job_other_work"
	jobSwitched    = "job_switched"
	jobRestored    = "job_restored"
	jobLostBMC     = "job_lost_bmc"
	jobOtherDrives = "job_other_drives"
	jobInDoubt     = "ids_in_conflict"

	jobUnidentified = "job_unidentified"
)

// WasCancelled reports whether an admin has ended the job's approval.
func (j *BMCJob) WasCancelled() bool { return j.Interruption == jobCancelled }

// followBMCJobs updates the open jobs of the machines that a command has touched.
func (s *State) followBMCJobs(c Command, events []Event) {
	for _, e := range events {
		if e.Machine == nil || !e.Machine.BMCJob.IsOpen() {
			continue
		}
		if m := s.machines[e.MachineID]; m != nil && m.BMCJob.IsOpen() {
			s.followBMCJob(m, c)
		}
	}
}

func (s *State) followBMCJob(old *Machine, c Command) {
	why := s.interruptionOf(old, c)
	m, j := editJob(old)
	_, isPowerStep := c.Body.(NotePower)
	switch {
	case j.RAID != nil && why != "" && (j.Interruption == "" || !j.MayBeStaged()):
		s.interruptRAIDJob(m, why, c)
	case j.BIOS != nil && why == jobLostBMC:
		j.Interruption = why
		s.endJob(m, JobCancelled, c)
	case j.BIOS != nil && why != "" && (j.Power != nil || s.mayCallOffReboot(m)):
		j.Interruption, j.Power, j.Stage, j.Deadline = why, nil, JobStaged, time.Time{}
		s.callOffJobReboot(m)
	case j.BIOS != nil && isPowerStep && m.Power.Request.IsForJob(): // the wait for its turn does not count
		j.Deadline = c.At.Add(j.BIOS.Timeout)
	default:
		return
	}
	s.putMachine(m, EventMachine)
}

// interruptionOf says why the approval of the machine's open job no longer holds, or "".
func (s *State) interruptionOf(m *Machine, c Command) string {
	j, r := m.BMCJob, m.Power.Request
	_, isRestore := c.Body.(RaiseEpoch)
	isOutOfService := m.OutOfService != "" && (j.BIOS == nil || !j.BIOS.OutOfService)
	isApplied := j.RAID != nil && j.RAID.Applied // a person may boot the machine to get its inventory
	isSwitchedByPerson := (r.isSwitching() && r.byPerson()) || recordsTakeover(c, m)
	switch {
	case !m.HasBMC():
		return jobLostBMC
	case isRestore:
		return jobRestored
	case m.Protected || isOutOfService:
		return jobPutAside
	case m.IDConflict != "":
		return jobInDoubt
	case s.OpenTask(m) != nil || m.NextBoot != nil || (j.RAID != nil && m.Membership != nil):
		return jobOtherWork
	case isSwitchedByPerson && !isApplied:
		return jobSwitched
	case j.BIOS != nil && j.Power != nil && c.At.Sub(j.Power.At) >= powerRequestLife:
		return jobExpired
	case j.RAID != nil && j.IsLate(c.At) && !j.wasSent():
		return jobExpired
	}
	return ""
}

// recordsTakeover reports whether the command says that emergency access was used to switch the machine.
func recordsTakeover(c Command, m *Machine) bool {
	record, _ := c.Body.(RecordOfflineActions)
	return slices.ContainsFunc(record.Actions, func(a OfflineAction) bool { return a.MachineID == m.ID && a.TakesOver() })
}

// IsForJob reports whether there is a request, and a BIOS job has made it.
func (r *PowerRequest) IsForJob() bool { return r != nil && r.ForJob }

// mayCallOffReboot reports whether a BIOS job's reboot has steps left. If it has already shut the machine down,
// bringBack starts that again.
func (s *State) mayCallOffReboot(m *Machine) bool {
	r := m.Power.Request
	if s.level < LevelEvidence {
		return r.IsForJob() && r.Step == PowerCheck
	}
	return r.IsForJob() && r.isSwitching()
}

func (s *State) callOffJobReboot(m *Machine) {
	if s.mayCallOffReboot(m) {
		m.Power.setRequest(nil)
	}
}
