package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// TaskRequest is a task request: the body of POST /tasks and POST /plan.
type TaskRequest struct {
	RegionID      string               `json:"region_id,omitempty" maxLength:"64" doc:"Defaults to the machine's region, or else this node's"`
	TargetMAC     string               `json:"target_mac,omitempty" maxLength:"64" doc:"The machine's MAC in any common notation; or give machine_id"`
	MachineID     string               `json:"machine_id,omitempty" maxLength:"253" doc:"An ID, name, MAC or serial"`
	Preset        string               `json:"preset,omitempty" maxLength:"64" doc:"Fills in what the request leaves out"`
	OwnSettings   bool                 `json:"own_settings,omitempty" doc:"As in a batch"`
	Settings      fleet.Settings       `json:"settings,omitzero" required:"false" doc:"As in a batch. os_type, disk_layout, network_config and user_data say the same in another way, and take precedence"`
	Without       []string             `json:"without,omitempty" maxItems:"32" doc:"Settings that are not taken from the preset or the earlier install, such as mirror or fast_boot"`
	OSType        string               `json:"os_type" required:"false" maxLength:"64" example:"debian" doc:"Defaults to the preset's image, or else the only one"`
	OSVersion     string               `json:"os_version,omitempty" maxLength:"64" example:"12"`
	DiskLayout    *fleet.DiskLayout    `json:"disk_layout,omitempty"`
	NetworkConfig *fleet.NetworkConfig `json:"network_config,omitempty"`
	UserData      string               `json:"user_data,omitempty" doc:"cloud-init user-data; 64 KiB at most"`
	Tags          map[string]string    `json:"tags,omitempty" maxProperties:"64"`
	Restart       bool                 `json:"restart,omitempty" doc:"Plan from the last report of a machine that is not running the agent, and restart it once that is approved; at once if there is no such report"`
	Approve       *TaskApproval        `json:"approve,omitempty" doc:"Create and approve in one step; nothing is created if the plan has changed"`
	ShownPower
}

// TaskApproval approves the plan that POST /plan has shown.
type TaskApproval struct {
	PlanHash      string `json:"plan_hash,omitempty" maxLength:"64" doc:"Hash of the reviewed plan; required"`
	ConfirmSerial string `json:"confirm_serial,omitempty" maxLength:"16384" doc:"The last 4 characters of the plan's confirm, if it has one"`
	OverCap       bool   `json:"over_cap,omitempty" doc:"An admin lifts the policy's cap for this approval only"`
	Disks         int    `json:"disks,omitempty" minimum:"0" doc:"How many disks the plan erases; needed to approve a plan that has an erasure or storage"`
	Notes         string `json:"notes,omitempty" maxLength:"4096"`
}

// Decision is the body of PUT /tasks/{id}/approve.
type Decision struct {
	Approved bool   `json:"approved"`
	Notes    string `json:"notes,omitempty" maxLength:"4096"`
	PlanHash string `json:"plan_hash,omitempty" maxLength:"64" doc:"The task's plan_hash as reviewed; required to approve"`
	// ConfirmSerial shows that the approver knows which disk is erased.
	ConfirmSerial string `json:"confirm_serial,omitempty" maxLength:"16384" doc:"The last 4 characters of the task's confirm, if it has one; needed to approve"`
	OverCap       bool   `json:"over_cap,omitempty" doc:"An admin lifts the policy's cap for this approval only"`
	Disks         int    `json:"disks,omitempty" minimum:"0" doc:"How many disks the plan erases; needed to approve a plan that has an erasure or storage"`
	Restart       bool   `json:"restart,omitempty" doc:"Approve in advance, and restart the machine"`
	ShownPower
}

// Preview is a dry run of a task.
type Preview struct {
	Plan     *wire.Plan     `json:"plan"`
	Layout   *StorageLayout `json:"storage_layout,omitempty" doc:"Of a plan with a mirror or data disks"`
	PlanHash string         `json:"plan_hash"`
	Problem  string         `json:"problem" doc:"Why there is no plan"`
	Refusal  *wire.Finding  `json:"refusal,omitempty" doc:"The problem as data, if the planner has found it"`
	Confirm  string         `json:"confirm" doc:"The serial whose last 4 characters an approval has to give; empty when nothing would be lost"`
	// Warnings and Copies are not part of the plan, whose hash all nodes have to agree on.
	Warnings []string      `json:"warnings,omitempty" doc:"Settings that the installed system may ignore, a missing login, and limits that are near"`
	Notices  []Notice      `json:"notices,omitempty" doc:"The warnings, with those of the plan and the machine, with levels and titles"`
	Copies   *Copies       `json:"copies,omitempty" doc:"Where the image is"`
	Settings *SettingsView `json:"settings,omitempty"`
	Second   Second        `json:"second"`
	Restart  bool          `json:"restart,omitempty" doc:"The machine has to netboot before a plan can be approved"`
	Start    *Start        `json:"start,omitempty" doc:"Absent if its agent is waiting. For a one-time boot: what a request with restart does"`
	PlanDisks
}

// TaskPage is a part of the list of tasks, newest first.
type TaskPage struct {
	Tasks      []Task `json:"tasks"`
	NextCursor string `json:"next_cursor,omitempty" doc:"Pass as cursor to get the next page; absent on the last page"`
}

// Task is a task as people and scripts see it. Secrets are not part of it.
type Task struct {
	ID            string              `json:"id"`
	Generation    uint64              `json:"generation"`
	RegionID      string              `json:"region_id"`
	TargetMAC     string              `json:"target_mac"`
	MachineID     string              `json:"machine_id"`
	MachineName   string              `json:"machine_name"`
	BatchID       string              `json:"batch_id,omitempty"`
	OSType        string              `json:"os_type"`
	OSVersion     string              `json:"os_version"`
	Image         string              `json:"image" doc:"Name of the image"`
	Erase         wire.EraseMethod    `json:"erase,omitempty" doc:"The method, if it installs nothing and only erases"`
	EraseDisks    []string            `json:"erase_disks,omitempty" doc:"The disks that an erase was asked for; absent for all"`
	EraseCommand  wire.EraseCommand   `json:"erase_command,omitempty" doc:"The command that was chosen for them, if any"`
	EraseOthers   wire.EraseMethod    `json:"erase_others,omitempty" doc:"The method by which an install empties the other disks"`
	DiskLayout    fleet.DiskLayout    `json:"disk_layout"`
	NetworkConfig fleet.NetworkConfig `json:"network_config"`
	UserData      string              `json:"user_data,omitempty" doc:"Only when an operator gets a single task"`
	Tags          map[string]string   `json:"tags"`
	Settings      *SettingsView       `json:"settings,omitempty" doc:"Only when an operator gets a single task"`

	Status    wire.Status `json:"status"`
	Phase     Phase       `json:"phase"`
	PhaseText string      `json:"phase_text" doc:"The phase in a short sentence"`
	Actions   []string    `json:"actions" doc:"Actions available now"`
	Restart   bool        `json:"restart,omitempty" doc:"Its machine may be restarted for it"`
	InAdvance bool        `json:"in_advance,omitempty" doc:"The plan rests on a report from an earlier boot"`
	Start     *Start      `json:"start,omitempty" doc:"Only when getting a single open task"`

	Plan          *wire.Plan      `json:"plan" doc:"What would be erased and written"`
	Layout        *StorageLayout  `json:"storage_layout,omitempty" doc:"Of a plan with a mirror or data disks; only when getting a single task"`
	PlanHash      string          `json:"plan_hash"`
	Problem       string          `json:"problem" doc:"Why there is no plan"`
	Refusal       *wire.Finding   `json:"refusal,omitempty" doc:"The problem as data, if the planner has found it"`
	Confirm       string          `json:"confirm" doc:"The serial whose last 4 characters an approval has to give; empty when nothing would be lost"`
	Warnings      []string        `json:"warnings,omitempty" doc:"Parts of the user data and network configuration that the installed system may ignore; only when an operator gets a single open task"`
	Notices       []Notice        `json:"notices,omitempty" doc:"The warnings, with those of the plan and the machine, with levels and titles"`
	Copies        *Copies         `json:"copies,omitempty" doc:"Where its image is; only when getting a single open task"`
	Review        string          `json:"review" doc:"Why it needs another review"`
	Held          *fleet.Held     `json:"held" doc:"Why its machine, which has never reported, is held back from starting the agent again"`
	FirstApproval *fleet.Approval `json:"first_word" doc:"The first approval, while a second is needed"`
	Second        *Second         `json:"second,omitempty" doc:"Whether it takes a second person; only when getting a single task that waits for an approval"`
	Approval      *fleet.Approval `json:"approval"`
	Progress      *wire.Progress  `json:"progress"`
	Emptying      []DiskProgress  `json:"emptying,omitempty" doc:"The disks of progress, in words; once the task has ended, what is left on each"`
	Logs          []fleet.LogLine `json:"logs"`
	Error         *wire.TaskError `json:"error"`
	CameUp        *fleet.CameUp   `json:"came_up" doc:"The installed system's report that it is running"`
	Stall         *Stall          `json:"stall,omitempty" doc:"Why its machine, which has never reported, is stalled"`

	Detail   string           `json:"detail,omitempty" doc:"With problems: phase_text together with every problem"`
	Problems []MachineProblem `json:"problems,omitempty" doc:"Why its machine, which has never reported, needs attention"`

	Hardware *wire.Inventory `json:"hardware,omitempty" doc:"Only when getting a single task"`
	PlanDisks

	CreatedAt  time.Time `json:"created_at"`
	UpdatedAt  time.Time `json:"updated_at"`
	ReportedAt time.Time `json:"reported_at,omitzero"`
	StartedAt  time.Time `json:"started_at,omitzero"`
	FinishedAt time.Time `json:"finished_at,omitzero"`

	// Deprecated: Use FirstApproval. Only the Go client sets this copy.
	FirstWord *fleet.Approval `json:"-"`
}
