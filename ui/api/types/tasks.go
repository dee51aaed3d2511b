package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// TaskRequest is a task request: the body of POST /tasks and POST /plan.
type TaskRequest struct {
	RegionID      string               `json:"region_id,omitempty" maxLength:"64" doc:"Region of the task. Defaults to the machine's region, or else this node's region"`
	TargetMAC     string               `json:"target_mac,omitempty" maxLength:"64" doc:"Machine MAC address in any common notation. Alternative to machine_id"`
	MachineID     string               `json:"machine_id,omitempty" maxLength:"253" doc:"Machine ID, name, MAC or serial"`
	Preset        string               `json:"preset,omitempty" maxLength:"64" doc:"Preset that provides defaults for omitted settings"`
	OwnSettings   bool                 `json:"own_settings,omitempty" doc:"Use the machine's own settings. A machine installed by LPMOS is reinstalled with the preset in its record, or else its previous settings. Any other machine uses the preset in its record, or else the default preset"`
	Settings      fleet.Settings       `json:"settings,omitzero" required:"false" doc:"Install settings, as in POST /batches. The equivalent fields os_type, disk_layout, network_config and user_data take precedence"`
	Without       []string             `json:"without,omitempty" maxItems:"32" doc:"Settings not to inherit from the preset or previous install, such as mirror or fast_boot. An install adds its user data, routes and additional networks to the preset's, unless this list has user_data, routes, additional_networks or network"`
	OSType        string               `json:"os_type" required:"false" maxLength:"64" example:"debian" doc:"Image to install. Defaults to the preset's image, or to the only image if just one exists"`
	OSVersion     string               `json:"os_version,omitempty" maxLength:"64" example:"12"`
	DiskLayout    *fleet.DiskLayout    `json:"disk_layout,omitempty"`
	NetworkConfig *fleet.NetworkConfig `json:"network_config,omitempty"`
	UserData      string               `json:"user_data,omitempty" doc:"cloud-init user data, up to 64 KiB"`
	Tags          map[string]string    `json:"tags,omitempty" maxProperties:"64"`
	Restart       bool                 `json:"restart,omitempty" doc:"If the machine is not running the agent, plan from its last inventory and reboot it after approval. A machine with no inventory is rebooted immediately"`
	Approve       *TaskApproval        `json:"approve,omitempty" doc:"Create and approve in one step; nothing is created if the plan has changed"`
	ShownPower
}

// TaskApproval approves the plan that POST /plan has shown.
type TaskApproval struct {
	PlanHash      string `json:"plan_hash,omitempty" maxLength:"64" doc:"Hash of the reviewed plan; required"`
	ConfirmSerial string `json:"confirm_serial,omitempty" maxLength:"16384" doc:"To confirm data loss, send the last 4 characters of the disk serial in the preview's confirm field. Required if that field is not empty"`
	OverCap       bool   `json:"over_cap,omitempty" doc:"Approve without a second approver even if the policy's approval cap is exceeded. Applies to this request only (admins only)"`
	Disks         int    `json:"disks,omitempty" minimum:"0" doc:"Number of disks that the plan erases, sent as confirmation. Required if the plan has an erasure or storage field"`
	Notes         string `json:"notes,omitempty" maxLength:"4096"`
	AllowLockout  bool   `json:"allow_lockout,omitempty" doc:"Approve even if the install is known to fail (see will_fail in the preview)"`
}

// Decision is the body of PUT /tasks/{id}/approve.
type Decision struct {
	Approved bool   `json:"approved"`
	Notes    string `json:"notes,omitempty" maxLength:"4096"`
	PlanHash string `json:"plan_hash,omitempty" maxLength:"64" doc:"The task's plan_hash as reviewed; required to approve"`
	// ConfirmSerial shows that the approver knows which disk is erased.
	ConfirmSerial string `json:"confirm_serial,omitempty" maxLength:"16384" doc:"To confirm data loss, send the last 4 characters of the disk serial in the task's confirm field. Required to approve if that field is not empty"`
	OverCap       bool   `json:"over_cap,omitempty" doc:"Approve without a second approver even if the policy's approval cap is exceeded. Applies to this request only (admins only)"`
	Disks         int    `json:"disks,omitempty" minimum:"0" doc:"Number of disks that the plan erases, sent as confirmation. Required if the plan has an erasure or storage field"`
	Restart       bool   `json:"restart,omitempty" doc:"Approve the plan based on the machine's last inventory, then reboot the machine to run it"`
	AllowLockout  bool   `json:"allow_lockout,omitempty" doc:"Approve even if the install is known to fail (see will_fail in the task)"`
	ShownPower
}

// Preview is a dry run of a task.
type Preview struct {
	Plan     *wire.Plan     `json:"plan"`
	Layout   *StorageLayout `json:"storage_layout,omitempty" doc:"Storage layout, for a plan with a mirror or data disks"`
	PlanHash string         `json:"plan_hash"`
	Problem  string         `json:"problem" doc:"Why a plan could not be created"`
	Refusal  *wire.Finding  `json:"refusal,omitempty" doc:"Machine-readable reason why a plan could not be created, if available. The problem field has the message"`
	Confirm  string         `json:"confirm" doc:"Serial of a disk whose data would be lost. To approve, send its last 4 characters in the confirm_serial field. Empty if no data would be lost"`
	// Warnings and Copies are not part of the plan, whose hash all nodes have to agree on.
	Warnings []string      `json:"warnings,omitempty" doc:"Warnings about settings that the installed OS may ignore, missing credentials and nearly reached limits"`
	Notices  []Notice      `json:"notices,omitempty" doc:"All warnings about the plan, the machine and the settings, each with a severity level and title"`
	WillFail []string      `json:"will_fail,omitempty" doc:"Reasons this install is known to fail: the OS will not boot, cloud-init will discard user data, or nobody could log in. An approval is refused unless it sets allow_lockout"`
	Copies   *Copies       `json:"copies,omitempty" doc:"Nodes that have a copy of the image"`
	Settings *SettingsView `json:"settings,omitempty"`
	Second   Second        `json:"second"`
	Restart  bool          `json:"restart,omitempty" doc:"Whether the machine must netboot before a plan can be approved"`
	Start    *Start        `json:"start,omitempty" doc:"How the machine will be booted. Omitted if the agent is already running. The preview of a one-time boot assumes that you allow a reboot"`

	ReviewRow *ReviewRow `json:"review_row,omitempty" doc:"The machine as a batch review would show it. Omitted for an unknown machine, and for a boot profile without a plan"`
	PlanDisks
}

// TaskPage is a part of the list of tasks, newest first.
type TaskPage struct {
	Tasks      []Task `json:"tasks"`
	NextCursor string `json:"next_cursor,omitempty" doc:"To get the next page, send this value in the cursor parameter. Omitted on the last page"`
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
	Profile       string              `json:"profile,omitempty" doc:"Boot profile whose installer writes the OS. The image field is then the word profile and this name"`
	Erase         wire.EraseMethod    `json:"erase,omitempty" doc:"Erase method, for an erase-only task"`
	EraseDisks    []string            `json:"erase_disks,omitempty" doc:"Disks selected for erasing. Omitted if all disks are selected"`
	EraseCommand  wire.EraseCommand   `json:"erase_command,omitempty" doc:"Erase command selected for the disks, if any"`
	EraseOthers   wire.EraseMethod    `json:"erase_others,omitempty" doc:"Erase method for disks that the install does not use"`
	DiskLayout    fleet.DiskLayout    `json:"disk_layout"`
	NetworkConfig fleet.NetworkConfig `json:"network_config"`
	UserData      string              `json:"user_data,omitempty" doc:"User data. Only returned to operators, for a single task"`
	Tags          map[string]string   `json:"tags"`
	Settings      *SettingsView       `json:"settings,omitempty" doc:"Install settings. Only returned to operators, for a single task"`

	Status    wire.Status `json:"status"`
	Phase     Phase       `json:"phase"`
	PhaseText string      `json:"phase_text" doc:"Short description of the phase"`
	Actions   []string    `json:"actions" doc:"Actions available now"`
	Restart   bool        `json:"restart,omitempty" doc:"Whether the task is allowed to reboot the machine"`
	InAdvance bool        `json:"in_advance,omitempty" doc:"Whether the plan is based on the inventory from a previous boot"`
	Start     *Start      `json:"start,omitempty" doc:"How the machine will be booted. Only returned for a single open task"`

	Plan          *wire.Plan      `json:"plan" doc:"What would be erased and written"`
	Layout        *StorageLayout  `json:"storage_layout,omitempty" doc:"Storage layout, for a plan with a mirror or data disks. Only returned for a single task"`
	PlanHash      string          `json:"plan_hash"`
	Problem       string          `json:"problem" doc:"Why a plan could not be created"`
	Refusal       *wire.Finding   `json:"refusal,omitempty" doc:"Machine-readable reason why a plan could not be created, if available. The problem field has the message"`
	Confirm       string          `json:"confirm" doc:"Serial of a disk whose data would be lost. To approve, send its last 4 characters in the confirm_serial field. Empty if no data would be lost"`
	Warnings      []string        `json:"warnings,omitempty" doc:"Parts of the user data and network configuration that the installed OS may ignore. Only returned to operators, for a single open task"`
	Notices       []Notice        `json:"notices,omitempty" doc:"All warnings about the plan, the machine and the settings, each with a severity level and title"`
	WillFail      []string        `json:"will_fail,omitempty" doc:"Reasons this install is known to fail: the OS will not boot, cloud-init will discard user data, or nobody could log in. An approval is refused unless it sets allow_lockout"`
	Copies        *Copies         `json:"copies,omitempty" doc:"Nodes that have a copy of the image. Only returned for a single open task"`
	Review        string          `json:"review" doc:"Why the task needs another review"`
	Held          *fleet.Held     `json:"held" doc:"Why the machine is blocked from booting the agent again. Only for machines not yet discovered"`
	FirstApproval *fleet.Approval `json:"first_word" doc:"Details of the first of two required approvals. Present while the second approval is pending"`
	Second        *Second         `json:"second,omitempty" doc:"Whether a second approver is required. Only returned for a single task that is waiting for approval"`
	Approval      *fleet.Approval `json:"approval"`
	Progress      *wire.Progress  `json:"progress"`
	Emptying      []DiskProgress  `json:"emptying,omitempty" doc:"Erase progress for each disk, or each disk's final state after the task ends"`
	Logs          []fleet.LogLine `json:"logs"`
	Error         *wire.TaskError `json:"error"`
	CameUp        *fleet.CameUp   `json:"came_up" doc:"First-boot report from the installed OS, sent when its user data has ended"`
	Stall         *Stall          `json:"stall,omitempty" doc:"Why the boot stalled. Only for machines not yet discovered"`

	Detail   string           `json:"detail,omitempty" doc:"Status text for display: the current phase and a description of each problem. Omitted if there are no problems"`
	Problems []MachineProblem `json:"problems,omitempty" doc:"Why the machine needs attention. Only for machines not yet discovered"`

	Hardware *wire.Inventory `json:"hardware,omitempty" doc:"Hardware inventory. Only returned for a single task"`
	PlanDisks

	CreatedAt  time.Time `json:"created_at"`
	UpdatedAt  time.Time `json:"updated_at"`
	ReportedAt time.Time `json:"reported_at,omitzero"`
	StartedAt  time.Time `json:"started_at,omitzero"`
	FinishedAt time.Time `json:"finished_at,omitzero"`

	FirstBoot *fleet.FirstBootStatus `json:"first_boot,omitempty" doc:"Result of the user data. Omitted if the OS has not reported on it"`

	Cancellation *Cancellation `json:"cancellation,omitempty" doc:"What cancelling would leave behind. Only returned when you get a single open task"`

	ReviewRow  *ReviewRow      `json:"review_row,omitempty" doc:"The machine as a batch review would show it. Only returned for a single task that is waiting for approval"`
	RepairFrom *FormerSettings `json:"repair_from,omitempty" doc:"The task's settings, from which its replacement can start. Only returned if the review row has repair_fields"`
}
