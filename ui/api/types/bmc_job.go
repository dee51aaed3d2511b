package types

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// BMCJob is a machine's open or last change of BIOS settings or RAID volumes.
type BMCJob struct {
	ID        string         `json:"id"`
	Kind      string         `json:"kind" enum:"bios,raid"`
	Stage     fleet.JobStage `json:"stage" enum:"approving,approved,staged,booting,done,failed,cancelled"`
	Open      bool           `json:"open" doc:"Whether the job has yet to end"`
	Subject   string         `json:"subject" doc:"The change, such as: the BIOS change of BootMode"`
	Text      string         `json:"text" doc:"What the job is waiting for, or how it ended"`
	By        string         `json:"by"`
	CreatedAt time.Time      `json:"created_at"`

	NeedsAttention bool `json:"needs_attention,omitempty" doc:"Whether it has failed and was not dismissed, or the BMC may hold a RAID job that is no longer approved"`
	WaitsForBoot   bool `json:"waits_for_boot,omitempty" doc:"Whether BIOS settings wait for a boot that LPMOS will not start"`

	Changes     []BIOSChange `json:"changes,omitempty" doc:"The BIOS settings"`
	BootWarning string       `json:"boot_warning,omitempty" doc:"Names the pending BIOS values, for the review of a reboot or power-on"`

	RAID    *hwraid.Change `json:"raid,omitempty"`
	Applied bool           `json:"applied,omitempty" doc:"Whether the RAID change was read back from the BMC"`
}

// RAIDSpec is a change of RAID volumes, the same for each machine.
type RAIDSpec struct {
	Action hwraid.Action `json:"action" enum:"create,delete"`
	Level  string        `json:"level,omitempty" maxLength:"16" doc:"RAID level to create, such as 1 or 10"`
	Drives string        `json:"drives,omitempty" maxLength:"4096" doc:"To create: serial numbers separated by commas, or a rule such as count=2 ssd. To delete: the serial numbers that the members must have, if any"`
	Volume string        `json:"volume,omitempty" maxLength:"256" doc:"Volume to delete, as its ID or CONTROLLER/ID"`
}

// RAIDRequest is the body of POST /raid-changes/plan.
type RAIDRequest struct {
	Selection
	RAIDSpec
	Restart bool `json:"restart,omitempty" doc:"Reboot machines that are running an OS into the agent"`
}

// RAIDReview is what a review's row adds for a RAID change.
type RAIDReview struct {
	Text      string         `json:"text" doc:"Such as: create RAID 1 on PERC H755 from bay 0, bay 1"`
	Unchanged bool           `json:"unchanged,omitempty" doc:"Whether a healthy volume already matches. The row then has no plan_hash"`
	Change    *hwraid.Change `json:"change,omitempty"`
	BMCJob    *BMCJob        `json:"bmc_job,omitempty" doc:"The open job that is already making this change. The row then counts as unchanged"`
}

// RAIDApproval is the body of POST /raid-changes.
type RAIDApproval struct {
	RAIDSpec
	BatchApproval
}

// RAIDJobs is the answer to POST /raid-changes.
type RAIDJobs struct {
	Machines []MachineJob `json:"machines"`
}

// MachineJob is a machine's BMC job.
type MachineJob struct {
	MachineID string  `json:"machine_id"`
	Name      string  `json:"name"`
	BMCJob    *BMCJob `json:"bmc_job"`
}
