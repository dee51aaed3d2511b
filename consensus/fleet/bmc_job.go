package fleet

import (
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// A BMC may need a reboot and many minutes to carry out a change. The job stores how far that has come, so that the
// leader can finish it. The leader decides each step (appliance/power), and the rules here only allow or refuse it.

// BMCJob is a machine's open or last change of BIOS settings or RAID volumes. It needs LevelHistory.
type BMCJob struct {
	ID    string    `json:"id"`
	By    string    `json:"by"`
	At    time.Time `json:"at"`
	Stage JobStage  `json:"stage"`
	// Deadline ends the current stage. It is zero while BIOS settings wait for the next boot.
	Deadline time.Time `json:"deadline,omitzero"`
	// Problem is why the job failed or, until then, the BMC's error for its request.
	Problem string `json:"problem,omitempty"`
	// Interruption is the kind of the audit phrase that says why its approval has ended.
	Interruption string `json:"interruption,omitempty"`
	// Dismissed says that an admin has seen its failure.
	Dismissed bool `json:"dismissed,omitempty"`

	// Consent has only Power for BIOS settings. That is cleared when it is used or ends.
	Consent
	// One of these is set.
	BIOS *BIOSJob `json:"bios,omitempty"`
	RAID *RAIDJob `json:"raid,omitempty"`

	// A machine has one job at a time. From LevelEvidence on, these keep what matters of earlier ones.

	// Replaced is the open or failed BIOS job that comes back if the BMC refuses this one's values.
	Replaced *BMCJob `json:"replaced,omitempty"`
	// SentRAID is a RAID job that may have changed the volumes since the inventory.
	SentRAID *BMCJob `json:"sent_raid,omitempty"`
}

// JobStage is how far a BMCJob has come.
type JobStage string

// The stages. Their names are stored.
const (
	JobApproving JobStage = "approving" // it waits for a second approver
	JobApproved  JobStage = "approved"  // it waits for the agent
	JobStaged    JobStage = "staged"    // the BMC may have the request, which is never sent again
	JobBooting   JobStage = "booting"
	JobDone      JobStage = "done"
	JobFailed    JobStage = "failed"
	JobCancelled JobStage = "cancelled"
)

// IsOpen reports whether there is a job, and it has not ended.
func (j *BMCJob) IsOpen() bool { return j != nil && !j.Stage.isFinal() }

func (stage JobStage) isFinal() bool {
	return stage == JobDone || stage == JobFailed || stage == JobCancelled
}

// IsLate reports whether the current stage has run out of time.
func (j *BMCJob) IsLate(at time.Time) bool { return !j.Deadline.IsZero() && !at.Before(j.Deadline) }

// Subject names the change.
func (j *BMCJob) Subject() audit.Phrase {
	if j.RAID != nil {
		return j.RAID.subject()
	}
	return j.BIOS.subject()
}

// editJob returns copies of a machine and of its job, for a command to change.
func editJob(old *Machine) (*Machine, *BMCJob) {
	m, j := *old, *old.BMCJob
	j.Replaced = nil // only the job's first step can bring that back
	if j.BIOS != nil {
		j.BIOS = new(*j.BIOS)
	}
	if j.RAID != nil {
		j.RAID = new(*j.RAID)
	}
	m.BMCJob = &j
	return &m, &j
}

// NoteBMCJob is the compare-and-set by which a job moves on from one stage. The result is a *Machine.
type NoteBMCJob struct {
	MachineID, JobID string
	From, To         JobStage
	Problem          string `json:",omitempty"`

	// For BIOS settings: the state of each, and the power action that starts JobBooting.
	States      []string `json:",omitempty"`
	PowerAction string   `json:",omitempty"`

	// For a RAID volume.
	BMCTask string `json:",omitempty"`
	Applied bool   `json:",omitempty"`
	BootID  string `json:",omitempty"` // of the agent whose inventory was checked, to reach JobStaged
	// DrivesChanged ends the approval, because the bays of a staged job no longer hold its drives.
	DrivesChanged bool `json:",omitempty"`
	// Unidentified is as in RAIDJob. It ends the approval.
	Unidentified string `json:",omitempty"`
}

func (b NoteBMCJob) apply(s *State, c Command) (any, error) {
	old := s.machines[b.MachineID]
	if old == nil || !old.BMCJob.IsOpen() || old.BMCJob.ID != b.JobID || old.BMCJob.Stage != b.From {
		return nil, refuse(Conflict, "the BMC job of machine %.70s has changed", b.MachineID)
	}
	m, j := editJob(old)
	if b.Problem != "" {
		j.Problem = plain.Cut(b.Problem)
	}
	step := s.stepBIOSJob
	if j.RAID != nil {
		step = s.stepRAIDJob
	}
	if err := step(m, b, c); err != nil {
		return nil, err
	}
	if b.To.isFinal() {
		s.endJob(m, b.To, c)
	}
	if b.To == JobCancelled && old.BMCJob.Replaced != nil {
		m.BMCJob = old.BMCJob.Replaced
	}
	s.putMachine(m, EventMachine)
	return m, nil
}

func errJobStage(m *Machine, to JobStage) error {
	return refuse(Conflict, "the BMC job of machine %s cannot go from %s to %.20s", m.Name, m.BMCJob.Stage, to)
}

// endJob is for the copies that editJob has made.
func (s *State) endJob(m *Machine, stage JobStage, c Command) {
	j := m.BMCJob
	if j.Stage == JobApproved {
		s.uncountApproval(j.Approval)
	}
	if stage == JobDone {
		j.Problem = ""
	}
	j.Stage, j.Deadline, j.Consent = stage, time.Time{}, Consent{}
	s.callOffJobReboot(m)
	s.recordJob(c, m, "bmc_job.ended", audit.Args{"failed": stage == JobFailed, "cancelled": stage == JobCancelled,
		"done": stage == JobDone, "problem": j.Problem})
}

func (s *State) recordJob(c Command, m *Machine, kind string, args audit.Args) {
	j := m.BMCJob
	args["change"], args["machine"] = j.Subject(), m.Name
	if j.Interruption != "" {
		args["reason"] = audit.Phrase{Kind: j.Interruption}
	}
	r := audit.Record{Machine: m.ID, Serial: m.IDs.Serial, PlanHash: j.PlanHash}
	if j.RAID != nil {
		r.Disks = j.RAID.Change.DriveNames()
	}
	s.record(c, r, audit.Fact{Kind: kind, Args: args})
}

// CancelBMCJob ends a job's approval, or dismisses its failure. A RAID job that the BMC may still hold stays open until
// the leader has deleted it there, unless Force is set. The result is a *Machine.
type CancelBMCJob struct {
	MachineID string
	JobID     string `json:",omitempty"` // "" takes any
	Force     bool   `json:",omitempty"`
}

func (b CancelBMCJob) apply(s *State, c Command) (any, error) {
	old, err := s.machineForPower(b.MachineID)
	if err != nil {
		return nil, err
	}
	if old.BMCJob == nil || (!old.BMCJob.IsOpen() && old.BMCJob.Stage != JobFailed) {
		return nil, refuse(Conflict, "machine %s has no open or failed BMC job", old.Name)
	}
	if b.JobID != "" && b.JobID != old.BMCJob.ID {
		return nil, refuse(Precondition, "machine %s now has another BMC job; look at it again", old.Name)
	}
	m, j := editJob(old)
	switch {
	case !j.IsOpen():
		j.Dismissed = true
		s.recordJob(c, m, "bmc_job.dismissed", audit.Args{})
	case j.BIOS != nil:
		j.Interruption = jobCancelled
		s.endJob(m, JobCancelled, c)
	case b.Force && j.MayBeStaged():
		j.Interruption = jobOverridden
		s.endJob(m, JobCancelled, c)
	default:
		s.interruptRAIDJob(m, jobCancelled, c)
	}
	s.putMachine(m, EventMachine)
	return m, nil
}
