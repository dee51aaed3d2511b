package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
)

// NoteBIOSChange records that the actor is about to send BIOS settings to a machine's BMC.
type NoteBIOSChange struct {
	MachineID string
	Changes   []BIOSChange
	// With a JobID, the leader follows the Job. Power says what it may do to apply the settings.
	JobID string      `json:",omitempty"`
	Job   *BIOSJob    `json:",omitempty"`
	Power PowerChange `json:",omitempty"`
	// Booting says that a POST is already applying the settings, so the Job's timeout starts now.
	Booting bool `json:",omitempty"`
}

// BIOSJob is the part of a BMCJob that changes BIOS settings.
type BIOSJob struct {
	Items []BIOSItem `json:"items"`
	// Timeout is how long the settings may take from the reboot.
	Timeout time.Duration `json:"timeout"`
	// OutOfService says that the machine already was when the reboot was approved.
	OutOfService bool `json:"out_of_service,omitempty"`
}

// BIOSItem is one setting of a BIOSJob. Its states are those of the API.
type BIOSItem struct {
	Name    string `json:"name"`
	Old     string `json:"old"`
	New     string `json:"new"`
	State   string `json:"state"`
	OneTime bool   `json:"one_time,omitempty"`
}

func (j *BIOSJob) subject() audit.Phrase {
	var names []string
	for _, item := range j.Items {
		names = append(names, item.Name)
	}
	return audit.Phrase{Kind: "bios.job", Args: audit.Args{"names": names}}
}

// BIOSChange is one setting. Viewers can read it in the audit log, so secrets must be masked.
type BIOSChange struct{ Name, Old, New string }

func (b NoteBIOSChange) apply(s *State, c Command) (any, error) {
	if err := s.CheckBIOSChange(b.MachineID, c.At); err != nil {
		return nil, err
	}
	hasJob := s.level >= LevelHistory && b.JobID != "" && b.Job != nil
	if hasJob {
		if err := s.CheckNextJob(s.machines[b.MachineID], &BMCJob{BIOS: b.Job}, c.At); err != nil {
			return nil, err
		}
	}
	var changes []audit.Phrase
	for _, change := range b.Changes {
		setting := audit.Phrase{Kind: "bios.setting", Args: audit.Args{"name": change.Name, "old": change.Old, "new": change.New}}
		changes = append(changes, setting)
	}
	if len(changes) > 0 || !hasJob {
		s.recordMachine(c, s.machines[b.MachineID], audit.Fact{Kind: "bios.change_requested", Args: audit.Args{"changes": changes}})
	}
	if !hasJob {
		return nil, nil
	}
	m := *s.machines[b.MachineID]
	s.setJob(&m, &BMCJob{ID: b.JobID, By: plain.Who(c.Actor), At: c.At, Stage: JobStaged, BIOS: new(*b.Job)})
	m.BMCJob.BIOS.OutOfService = m.OutOfService != ""
	if b.Booting {
		m.BMCJob.Stage, m.BMCJob.Deadline = JobBooting, c.At.Add(b.Job.Timeout)
	} else if b.Power == ChangePowerOn || b.Power == ChangeRestart {
		m.BMCJob.Power = &PowerConsent{Change: b.Power, At: c.At}
		s.recordJob(c, &m, "bmc_job.reboot_allowed", audit.Args{"reboots": b.Power == ChangeRestart})
	}
	s.putMachine(&m, EventMachine)
	return nil, nil
}

// stepBIOSJob changes the copies that editJob has made.
func (s *State) stepBIOSJob(m *Machine, b NoteBMCJob, c Command) error {
	j := m.BMCJob
	if len(b.States) == len(j.BIOS.Items) {
		j.BIOS.Items = slices.Clone(j.BIOS.Items)
		for i, state := range b.States {
			j.BIOS.Items[i].State = state
		}
	}
	switch {
	case b.To.isFinal():
	case b.To == b.From && b.Problem != "": // its caller got an error, and expects no reboot
		j.Power = nil
	case b.To == b.From:
	case b.To != JobBooting || j.Power == nil:
		return errJobStage(m, b.To)
	case s.interruptionOf(m, c) == "": // otherwise followBMCJob ends the permission
		return s.rebootForBIOS(m, b.PowerAction, c)
	}
	return nil
}

// rebootForBIOS uses up the permission in the command that makes the request, so that no leader reboots again.
func (s *State) rebootForBIOS(m *Machine, action string, c Command) error {
	j := m.BMCJob
	if action != "" {
		r := &PowerRequest{Action: action, ForJob: true, Step: PowerCheck, Expires: c.At.Add(powerRequestLife)}
		if !r.starts() || (r.cuts() && j.Power.Change != ChangeRestart) || m.Power.Request.isSwitching() {
			return errJobStage(m, JobBooting)
		}
		if err := s.checkPowerRequest(m, r, c.At); err != nil {
			return err
		}
		m.Power.handOver(r)
		m.Power.setRequest(r)
	}
	j.Stage, j.Power, j.Deadline = JobBooting, nil, c.At.Add(j.BIOS.Timeout)
	return nil
}

// CheckBIOSChange says why a machine's BIOS settings must not be changed now. A BIOS job adds a reboot, and can
// use up the boot override of other work.
func (s *State) CheckBIOSChange(machineID string, at time.Time) error {
	m, err := s.machineForPower(machineID)
	if err != nil {
		return err
	}
	if s.level < LevelEvidence {
		return s.checkBIOSChangeAtLevel11(m, at)
	}
	return s.Activities(m, at).Without(ActivityFailedJob).Check(ActionBIOS) // that is for CheckNextJob
}
