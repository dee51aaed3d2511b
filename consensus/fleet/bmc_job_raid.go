package fleet

import (
	"cmp"
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/audit"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

const (
	// raidSearchTime is how long a request without a known BMC task is looked for.
	raidSearchTime = 10 * time.Minute
	// raidStageTime is for the BMC's task, and again for the boot.
	raidStageTime = 30 * time.Minute
)

// RAIDJob is the part of a BMCJob that creates or deletes a volume.
type RAIDJob struct {
	Change hwraid.Change `json:"change"`
	// HasData says that every approver has accepted the loss of whatever the drives hold.
	HasData bool `json:"has_data,omitempty"`
	// Disks are those of the inventory that the change is known to replace.
	Disks []wire.DiskID `json:"disks,omitempty"`
	// Candidates are set instead if a deleted volume may be any one of several disks. They need LevelEvidence.
	Candidates []wire.DiskID `json:"candidates,omitempty"`
	// BootID is that of the last agent whose inventory predates the change. It is set before the request is sent.
	BootID string `json:"boot_id,omitempty"`
	// BMCTask is the URI of the BMC's own job, if that is known.
	BMCTask string `json:"bmc_task,omitempty"`
	// Unidentified is the URI of a job that the BMC has queued while BMCTask is unknown. It may be another admin's, so
	// LPMOS neither runs nor deletes it. It needs LevelEvidence.
	Unidentified string `json:"unidentified,omitempty"`
	// Applied says that the change was read back.
	Applied bool `json:"applied,omitempty"`
}

func (r *RAIDJob) subject() audit.Phrase {
	c := r.Change
	return audit.Phrase{Kind: "raid." + string(c.Action), Args: audit.Args{"level": c.Level, "volume": c.Volume, "drives": c.DriveNames()}}
}

func (j *BMCJob) wasSent() bool { return j.Stage == JobStaged || j.Stage == JobBooting }

// MayBeStaged reports whether the BMC may hold a RAID job, which would run at any boot.
func (j *BMCJob) MayBeStaged() bool {
	return j != nil && j.RAID != nil && j.wasSent() && !j.RAID.Applied
}

// HoldsMachine reports whether there is an approved RAID job, which keeps the machine in the agent.
func (j *BMCJob) HoldsMachine() bool { return j.IsOpen() && j.RAID != nil && j.Stage != JobApproving }

// LeavesForRAID reports whether the agent has to reboot, to run the BMC's job or to see the new disks.
func (m *Machine) LeavesForRAID() bool {
	j := m.BMCJob
	return j.HoldsMachine() && j.Stage == JobBooting && j.Interruption == "" && m.BootID == j.RAID.BootID
}

// needOfRAIDJob is the network boot before the change, or the one after it.
func (m *Machine) needOfRAIDJob() need {
	j := m.BMCJob
	switch {
	case m.Held != nil:
	case j.Stage == JobApproved:
		return need{NeedKey: NeedKey{id: j.ID}, allows: j.Power.Change, expires: j.Deadline}
	case m.LeavesForRAID(): // the BMC sets the boot override while the agent reboots
		return need{NeedKey: NeedKey{id: j.ID + ".inventory"}, allows: ChangeNone, expires: j.Deadline}
	}
	return need{}
}

// stepRAIDJob changes the copies that editJob has made.
func (s *State) stepRAIDJob(m *Machine, b NoteBMCJob, c Command) error {
	j := m.BMCJob
	if b.To == JobStaged && b.From == JobApproved {
		return s.allowSending(m, b, c)
	}
	isReboot := b.From == JobStaged && b.To == JobBooting
	if b.To != b.From && !isReboot && !b.To.isFinal() {
		return errJobStage(m, b.To)
	}
	if !j.wasSent() {
		return nil
	}
	if b.BMCTask != "" && j.RAID.BMCTask == "" {
		j.RAID.BMCTask, j.Deadline = b.BMCTask, c.At.Add(raidStageTime)
	}
	if b.Applied && !j.RAID.Applied {
		j.RAID.Applied, j.Problem, j.Deadline = true, "", c.At.Add(raidStageTime)
		s.forgetOSOn(m, j.RAID, j.RAID.Disks)
	}
	if s.level >= LevelEvidence && b.Unidentified != "" {
		j.RAID.Unidentified = plain.Cut(b.Unidentified)
	}
	switch {
	case b.To.isFinal() || j.Interruption != "":
	case j.MayBeStaged() && j.RAID.Unidentified != "":
		s.interruptRAIDJob(m, jobUnidentified, c)
	case j.MayBeStaged() && b.DrivesChanged:
		s.interruptRAIDJob(m, jobOtherDrives, c)
	case j.MayBeStaged() && j.IsLate(c.At):
		s.interruptRAIDJob(m, jobTimedOut, c)
	case j.MayBeStaged() && isReboot && j.Approval.Lapsed(c.At):
		s.interruptRAIDJob(m, jobExpired, c)
	case isReboot:
		j.Stage, j.Deadline, j.RAID.BootID = JobBooting, c.At.Add(raidStageTime), m.BootID
	}
	return nil
}

// allowSending succeeds once for each approval, and only its caller sends the request.
func (s *State) allowSending(m *Machine, b NoteBMCJob, c Command) error {
	j := m.BMCJob
	switch {
	case j.Approval.Lapsed(c.At):
		return refuse(Conflict, "the approval of the RAID job of machine %s has expired", m.Name)
	case !m.RunsAgent() || m.BootID != b.BootID || m.Power.Request.isSwitching():
		return refuse(Conflict, "machine %s is no longer waiting in the agent", m.Name)
	}
	j.Stage, j.Deadline, j.RAID.BootID = JobStaged, c.At.Add(raidSearchTime), m.BootID
	s.recordJob(c, m, "bmc_job.sent", audit.Args{})
	return nil
}

// interruptRAIDJob ends the approval. The job stays open if the BMC may hold it.
func (s *State) interruptRAIDJob(m *Machine, why string, c Command) {
	j := m.BMCJob
	if why == jobRestored && j.Stage == JobApproved { // it may have been sent after the backup
		j.Stage, j.Deadline = JobStaged, c.At.Add(raidSearchTime)
	}
	j.Interruption = why
	switch {
	case j.MayBeStaged():
		j.Power = nil
		s.recordJob(c, m, "bmc_job.withdrawn", audit.Args{})
	case j.RAID.Applied:
		s.endJob(m, JobDone, c)
	case why == jobExpired && j.Stage == JobApproved:
		s.endJob(m, JobFailed, c)
	default:
		s.endJob(m, JobCancelled, c)
	}
}

// forgetOSOn follows the loss of disks to a RAID change. Nothing was erased, so no certificate is issued.
func (s *State) forgetOSOn(m *Machine, by *RAIDJob, gone []wire.DiskID) {
	isGone := func(id wire.DiskID) bool { return slices.Contains(gone, id) }
	hasLostOS := (m.Installed != nil && isGone(m.Installed.Disk)) || slices.ContainsFunc(m.InstallerDisks, isGone)
	if hasLostOS && s.level >= LevelEvidence {
		m.Inherited = s.inheritOwn(m, by.Change)
	}
	if hasLostOS {
		m.Installed, m.KeptSpec, m.LastBoot, m.InstallerDisks = nil, nil, nil, nil
		m.StorageKey, m.FastBootKey, m.WrittenBy = "", "", ""
	}
	if hasLostOS && s.OpenTask(m) == nil {
		m.TaskID = "" // otherwise its last task would still say that it is installed, and send it to its disk
	}
}

// explainsLoss reports whether the job was approved for the data of a disk that a new inventory lacks.
func (j *BMCJob) explainsLoss(id wire.DiskID, inv *wire.Inventory) bool {
	r := j.RAID
	gone := disksExcept(r.Candidates, func(other wire.DiskID) bool { return findDisk(inv.Disks, other) != nil })
	mayHaveRun := r.Applied || j.IsOpen()
	return slices.Contains(r.Disks, id) || (mayHaveRun && slices.Equal(gone, []wire.DiskID{id}))
}

// RAIDPlan is what was reviewed for one machine. The node that proposes it has read the BMC.
type RAIDPlan struct {
	BatchPlan
	JobID    string
	Change   hwraid.Change
	Drives   []wire.PlanDisk // the members, with what the agent has seen on them
	Replaced []wire.DiskID   `json:",omitempty"` // as in RAIDJob.Disks

	Candidates []wire.DiskID `json:",omitempty"` // as in RAIDJob
}

// Consent returns the plan and its hash, without any approval.
func (p RAIDPlan) Consent() Consent {
	if len(p.Drives) == 0 {
		return Consent{}
	}
	plan := &wire.Plan{MachineID: p.MachineID, Erase: p.Drives[0], AlsoErase: p.Drives[1:]}
	return Consent{Plan: plan, PlanHash: p.Change.Hash(plan.Hash())}
}

// ApproveRAID approves a change for each machine, all or none.
type ApproveRAID struct {
	Plans   []RAIDPlan
	Confirm int  // as in CreateBatch
	Restart bool `json:",omitempty"` // as in Consent
	OverCap bool `json:",omitempty"`
}

// CheckRAIDChange says why a machine's volumes must not be changed now.
func (s *State) CheckRAIDChange(m *Machine, at time.Time) error {
	if s.level < LevelEvidence {
		return s.checkRAIDChangeAtLevel11(m, at)
	}
	if !m.HasBMC() || !m.Power.Verified {
		return m.errNoVerifiedBMC()
	}
	return s.Activities(m, at).Without(ActivityFailedJob).Check(ActionRAID) // that is for CheckNextJob
}

func (m *Machine) errNoVerifiedBMC() error {
	return refuse(Conflict, "machine %s has no verified BMC; check it with lpmos machine bmc %[1]s", m.Name)
}

// RAIDAtStake is the number of plans that count toward the cap. As in a batch, all that wait for a second approver do.
func (s *State) RAIDAtStake(plans int, at time.Time) int {
	waiting := 0
	for _, m := range s.SwitchedMachines() {
		if m.BMCJob != nil && m.BMCJob.ValidFirstApproval(at) != nil {
			waiting++
		}
	}
	return max(plans, waiting)
}

func (b ApproveRAID) machineIDs() (ids []string) {
	for _, p := range b.Plans {
		ids = append(ids, p.MachineID)
	}
	return ids
}

func (b ApproveRAID) apply(s *State, c Command) (any, error) {
	var rows []BatchPlan
	for _, p := range b.Plans {
		rows = append(rows, p.BatchPlan)
	}
	if err := CheckPlans(rows, b.Confirm); err != nil {
		return nil, err
	}
	whySecond := s.SecondNeeded(s.RAIDAtStake(len(rows), c.At), c.At)
	if b.OverCap {
		if err := s.checkOverCap(c); err != nil {
			return nil, err
		}
		whySecond = ""
	}
	var signed []*Machine
	for _, p := range b.Plans {
		m, err := s.signRAIDPlan(p, b.Restart, whySecond, c)
		if err != nil {
			return nil, err
		}
		signed = append(signed, m)
	}
	for _, m := range signed {
		j := m.BMCJob
		approval := cmp.Or(j.Approval, j.FirstApproval)
		j.Deadline = approval.ExpiresAt
		if j.Approval != nil {
			j.Stage, j.Approval.OverCap = JobApproved, b.OverCap
			s.countApprovals(1, c.At)
		}
		s.putMachine(m, EventMachine)
		s.recordJob(c, m, "bmc_job.approved", audit.Args{"approvers": approval.approvers(), "needs_second": j.Approval == nil,
			"over_cap": b.OverCap, "reboots": j.Power.allowed() == ChangeRestart, "token_owner": s.tokenOwner(c)})
	}
	return nil, nil
}

// signRAIDPlan returns a copy of the machine with the new job.
func (s *State) signRAIDPlan(p RAIDPlan, restart bool, whySecond string, c Command) (*Machine, error) {
	m, err := s.machineForPower(p.MachineID)
	if err != nil {
		return nil, err
	}
	if err := s.CheckRAIDChange(m, c.At); err != nil {
		return nil, err
	}
	if p.JobID == "" || len(p.Drives) != len(p.Change.Drives) {
		return nil, invalid("plans", "the plan for machine %s must have a job ID and list every drive", m.Name)
	}
	j := &BMCJob{ID: p.JobID, By: plain.Who(c.Actor), At: c.At, Stage: JobApproving, Consent: p.Consent(),
		RAID: &RAIDJob{Change: p.Change, HasData: p.HasData, Disks: p.Replaced}}
	j.Restart = restart
	if s.level >= LevelEvidence {
		j.RAID.Candidates = p.Candidates
	}
	if err := s.CheckNextJob(m, j, c.At); err != nil {
		return nil, err
	}
	if old := m.BMCJob; old.IsOpen() && old.PlanHash == j.PlanHash && old.ValidFirstApproval(c.At) != nil {
		j.ID, j.By, j.At, j.FirstApproval = old.ID, old.By, old.At, old.FirstApproval
		j.RAID.HasData = p.HasData && old.RAID.HasData
	}
	a := &candidate{subject: "the RAID change of machine " + m.Name, machine: m, consent: &j.Consent, row: &p.BatchPlan,
		decision: Decision{PlanHash: p.PlanHash, Power: p.Power}, problem: "it has no drives"}
	if err := s.checkGuards(a); err != nil {
		return nil, err
	}
	if err := s.sign(a, whySecond, c); err != nil {
		return nil, err
	}
	s.setJob(m, j)
	if m.Held == nil {
		m.Netboots = 0 // earlier boots were not for this job
	}
	return m, nil
}
