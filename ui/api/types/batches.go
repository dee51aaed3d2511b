package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// BatchRequest is the body of POST /batches/plan.
type BatchRequest struct {
	Selection
	Reinstall   bool           `json:"reinstall,omitempty" doc:"Reinstall the machines, erasing only the old OS. If the request specifies no preset, each machine uses the preset in its record, or else its previous install settings"`
	OwnSettings bool           `json:"own_settings,omitempty" doc:"Choose settings per machine. Machines installed by LPMOS are reinstalled as if the reinstall field were set. Other machines get a normal install with the preset in their record, or else the default preset"`
	Preset      string         `json:"preset,omitempty" doc:"Preset name. If omitted, the default preset is used"`
	Settings    fleet.Settings `json:"settings,omitzero" required:"false" doc:"Settings that override the preset"`
	Without     []string       `json:"without,omitempty" maxItems:"32" doc:"Settings not to inherit from the preset or previous install, such as mirror or fast_boot. An install adds its user data, routes and additional networks to the preset's, unless this list has user_data, routes, additional_networks or network"`
	Restart     bool           `json:"restart,omitempty" doc:"If a machine is not running the agent, use its last inventory for the plan and reboot it after approval"`
	Roll        *Roll          `json:"roll,omitempty"`

	ShowAnswers bool `json:"show_answers,omitempty" doc:"Return the answers field for each machine that gets an installer. Needs the operator role, and has no effect with arrivals"`

	NextBoot      bool `json:"next_boot,omitempty" doc:"Use each machine's last inventory for the plan, and start at its next network boot. No machine is rebooted or powered on"`
	WithinSeconds int  `json:"within_seconds,omitempty" minimum:"0" maximum:"604800" doc:"With next_boot, how long the approval lasts. Defaults to the policy's approval life"`

	Arrivals int `json:"arrivals,omitempty" minimum:"0" maximum:"1000" doc:"Number of machines that the client will approve as they arrive. The review then lists only discovered or erased machines that are waiting in the agent, and returns the settings and the second field for this number, even if no machine is waiting"`
}

// OwnSettings is the response to POST /batches/settings.
type OwnSettings struct {
	Settings  fleet.Settings `json:"settings" doc:"Install settings that are identical for all selected machines when each uses its own preset or previous settings"`
	Differing []string       `json:"differing,omitempty" doc:"Names of the settings that differ between the machines"`
	Preset    string         `json:"preset,omitempty" doc:"The preset that these settings came from, if it exists and is the same for all selected machines"`

	Corrects     *CorrectedBatch `json:"corrects,omitempty" doc:"The batch that failed on some of the machines or did not reach them. A new install should keep its rollout settings"`
	WithoutDrift *FormerSettings `json:"without_drift,omitempty" doc:"For a single drifted machine, its preset with the settings that its last install overrode or added"`
}

// CorrectedBatch is a batch whose work a new install takes up.
type CorrectedBatch struct {
	ID            string `json:"id"`
	KeepsSettings bool   `json:"keeps_settings,omitempty" doc:"Whether the new install should also start from the former field of the batch's review"`
}

// Review is the table that a user checks before approving a batch.
type Review struct {
	Preset   string           `json:"preset,omitempty"`
	Image    string           `json:"image"`
	Erase    wire.EraseMethod `json:"erase,omitempty" doc:"Erase method, for an erase-only batch"`
	Machines []ReviewRow      `json:"machines"`
	Settings []SettingsView   `json:"settings,omitempty" doc:"Each distinct set of install settings in the batch. Machines refer to an entry by their settings_hash field"`
	Layouts  []SharedLayout   `json:"storage_layouts,omitempty" doc:"Distinct storage layouts of the machines with a mirror or data disks"`
	Warnings []string         `json:"warnings,omitempty" doc:"Warnings that apply to every machine"`
	Second   Second           `json:"second"`
	Roll     *Roll            `json:"roll,omitempty" doc:"Rollout settings, including defaults"`
	RollText string           `json:"roll_text,omitempty"`

	Notices    []Notice `json:"notices,omitempty" doc:"Notices that apply to every machine that is not blocked by a problem"`
	ImageWaits []string `json:"image_waits,omitempty" doc:"Machines waiting for the image to be copied to their site, with copy progress"`

	Former *FormerSettings `json:"former,omitempty" doc:"For a finished batch of installs, the settings from which a corrected install can start"`

	RepairFrom *FormerSettings `json:"repair_from,omitempty" doc:"Settings of the waiting tasks that have repair_fields, from which their replacements can start. Omitted if the tasks differ"`

	Absent     []AbsentMachine `json:"absent,omitempty" doc:"With arrivals, the selected discovered or erased machines that are not in the agent and would boot their own disks"`
	FilterHint string          `json:"filter_hint,omitempty" doc:"With arrivals, names a key in the filter that is neither a field nor an existing label"`
}

// AbsentMachine arrives only if AgentRequests names it.
type AbsentMachine struct {
	MachineID string `json:"machine_id"`
	Name      string `json:"name"`
	Problem   string `json:"problem,omitempty" doc:"Why POST /agent-requests has no effect on the machine"`
}

// AgentRequests is the body of POST /agent-requests.
type AgentRequests struct {
	MachineIDs []string `json:"machine_ids" maxItems:"1000" doc:"Machines that should boot the agent instead of their own disks. Nothing is rebooted or approved, and machines that are in use are ignored. Repeat the request every few seconds, because it lapses after 20 to 40 seconds"`
	Withdraw   bool     `json:"withdraw,omitempty" doc:"End the requests for these machines"`
}

// FormerSettings is what the tasks of a batch have in common.
type FormerSettings struct {
	Preset      string         `json:"preset,omitempty" doc:"Preset that all tasks used, if it still exists. Omitted with own_settings"`
	OwnSettings bool           `json:"own_settings,omitempty" doc:"Whether to start from each machine's own settings, because no preset would give the machines the same settings again"`
	Overrides   []string       `json:"overrides,omitempty" doc:"Names of the settings that were given in place of the preset's or the machines' own"`
	Settings    fleet.Settings `json:"settings" doc:"Settings that are the same in all tasks. Those that allow the loss of more data are only included in repair_from. Failed user data is replaced by its correction, if there is one"`
}

// Second tells in advance whether a second person has to approve.
type Second struct {
	After   int    `json:"after" doc:"Number of plans that can still be approved before a second approver is required, or -1 if unlimited"`
	Recent  int    `json:"recent" doc:"Number of recent approvals that count toward the policy's limit on approvals without a second approver"`
	Text    string `json:"text,omitempty" doc:"Why a second approver is required, with the command that changes the policy. Omitted if one approver is enough"`
	Reason  string `json:"reason,omitempty" doc:"Why a second approver is required, without the CLI command that the text field includes"`
	First   string `json:"first,omitempty" doc:"User who gave the first approval"`
	Refusal string `json:"refusal,omitempty" doc:"Why the caller cannot give the second approval"`

	Until   time.Time `json:"until,omitzero" doc:"Time after which one approver is enough, assuming no further approvals. Omitted if waiting would not help"`
	MayLift bool      `json:"may_lift,omitempty" doc:"Whether the caller is allowed to skip the second approval by setting the over_cap field when approving"`
}

// ReviewRow is one machine of a review.
type ReviewRow struct {
	SettingsHash string         `json:"settings_hash,omitempty" doc:"Identifies this machine's install settings. Matches the hash field of an entry in the review's settings list"`
	MachineID    string         `json:"machine_id"`
	Name         string         `json:"name"`
	Hostname     string         `json:"hostname"`
	Image        string         `json:"image,omitempty"`
	Profile      string         `json:"profile,omitempty" doc:"Boot profile whose installer writes the OS. The image field is then the word profile and this name"`
	NoReport     bool           `json:"no_report,omitempty" doc:"Whether the task ends when the installer starts, because its profile does not report"`
	Answers      *Answers       `json:"answers,omitempty" doc:"What the installer gets. Only returned with show_answers"`
	TaskID       string         `json:"task_id,omitempty" doc:"ID of the machine's existing task, whose settings are used"`
	Replaces     string         `json:"replaces,omitempty" doc:"ID of the machine's unapproved task, which the new task replaces"`
	PlanHash     string         `json:"plan_hash,omitempty" doc:"Hash that identifies the plan. Send it back to approve the plan. Omitted if the machine has a problem or must netboot first"`
	Problem      string         `json:"problem,omitempty"`
	Allocation   *Allocation    `json:"allocation,omitempty" doc:"Current allocation, if the machine is allocated"`
	Erase        *wire.PlanDisk `json:"erase,omitempty"`
	Contents     string         `json:"contents,omitempty" doc:"Description of the contents of the disk to be erased"`
	HasData      bool           `json:"has_data"`
	HiddenDisks  bool           `json:"hidden_disks,omitempty" doc:"Whether the machine may have disks that the agent cannot see or read, for example behind a controller without a driver"`
	UsedBlank    []wire.DiskID  `json:"used_blank,omitempty" doc:"Disks of the machine that look blank, but are not known to be new or fully erased"`
	OldSystem    []wire.DiskID  `json:"old_system,omitempty" doc:"For a reinstall, the disks to be erased that contain the old OS"`
	OtherData    []wire.DiskID  `json:"other_data,omitempty" doc:"For a reinstall, the disks to be erased that contain other data"`
	OnlyOldOS    bool           `json:"only_old_os,omitempty" doc:"Whether this is a reinstall that erases nothing but the OS that LPMOS installed. Its approval needs has_data only with any_contents, unless that also sets only_old_os"`
	Disks        int            `json:"disks,omitempty" doc:"Number of disks the plan erases"`
	Used         []UsedDisk     `json:"used,omitempty" doc:"Disks that the install erases and then uses for the OS mirror or as data disks, starting with the disk in the erase field"`
	Emptied      []EmptiedDisk  `json:"emptied,omitempty" doc:"Disks that are erased and left empty"`
	Erasure      *wire.Erasure  `json:"erasure,omitempty" doc:"How the disks that are left empty will be erased. Omitted if there are no such disks"`
	Notes        []string       `json:"notes,omitempty" doc:"For an erase, notes on the method, its duration and what happens to the machine afterward. Outside a batch, also the notes of an install"`
	Relabel      []DiskSummary  `json:"relabel,omitempty" doc:"Disks that contain first-boot configuration from an earlier install, which is relabeled so that the new OS ignores it. Other data on these disks is kept"`
	Untouched    []DiskSummary  `json:"untouched,omitempty"`
	AtRisk       []DiskSummary  `json:"at_risk,omitempty" doc:"Disks that LPMOS does not write to, but that the user data may erase at first boot. Returned instead of the untouched field"`
	Network      string         `json:"network_config,omitempty" doc:"Network configuration for the machine, as YAML"`
	Warnings     []string       `json:"warnings,omitempty"`
	Notices      []Notice       `json:"notices,omitempty" doc:"Messages to display for the machine, each with a severity level and title: its problem, its warnings and how it will be booted"`
	Concerns     []string       `json:"concerns,omitempty" doc:"Reasons this install is likely to fail, also listed in warnings. The dashboard leaves these machines unselected"`
	WillNotBoot  bool           `json:"will_not_boot,omitempty" doc:"Whether the boot check found that the OS will not boot or have no network. The reason is in the concerns field"`
	WillFail     []string       `json:"will_fail,omitempty" doc:"Reasons this install is known to fail: the OS will not boot, cloud-init will discard user data, or nobody could log in. An approval is refused unless it sets allow_lockout"`
	Consequences []string       `json:"consequences,omitempty" doc:"What allow_lockout accepts, in a few words each, such as: nobody will be able to log in"`
	PrepareFlags []string       `json:"prepare_flags,omitempty" doc:"Suggested flags for lpmos image prepare, to fix the image problems reported for this machine"`
	FastBoot     bool           `json:"fast_boot,omitempty" doc:"Whether the machine will use fast boot (kexec)"`
	FastBootText string         `json:"fast_boot_text,omitempty" doc:"Description of the requested fast boot, or why it is unavailable"`
	UplinkText   string         `json:"uplink_text,omitempty" doc:"For a machine that was not PXE booted, the boot method and network settings of the new OS"`
	NetworkLines []string       `json:"network_lines,omitempty" doc:"IP addresses, gateways and DNS servers of the new OS that are not in the network_text of its settings. For a machine that was not PXE booted, also its interfaces and SSH ports"`
	Lockout      []string       `json:"lockout,omitempty" doc:"The reasons in will_fail, and those why the last SSH login would not reach the new OS. All are also listed in the warnings field. An install over SSH skips the machine unless the request sets allow_lockout"`
	Start        *Start         `json:"start,omitempty" doc:"How the machine will be booted. Omitted if the agent is already running"`
	Restart      bool           `json:"restart,omitempty" doc:"Whether the machine must netboot before its plan can be approved"`
	ReadingsDue  bool           `json:"readings_due,omitempty" doc:"Whether hardware health readings are still pending because the agent just started. Request the review again to get them"`
	AnyContents  *AnyContents   `json:"any_contents,omitempty" doc:"Present if the plan is based on an earlier inventory. The machine may then have to be approved again, unless the approval sets any_contents"`

	Awaited *Awaited `json:"awaited,omitempty" doc:"Present if the machine cannot be reviewed until its agent reports"`

	RAID *RAIDReview `json:"raid,omitempty" doc:"For a RAID change, what it does. The used field lists its drives"`

	Confirm      string   `json:"confirm,omitempty" doc:"Serials of the disks whose data would be lost, separated by commas"`
	RepairFields []string `json:"repair_fields,omitempty" enum:"image,ssh_keys,user_data,network,settings" doc:"Install settings to change so that the install is no longer refused. The value settings means that the problem field says which"`

	PlanDisks
	ErrorInfo // of Problem

	// Of its plan:
	AllNotes    []string       `json:"-"`
	DrawnLayout *StorageLayout `json:"-"`
}

// UsedDisk is a disk that a plan erases for the system or for data.
type UsedDisk struct {
	wire.PlanDisk
	ContentsText string `json:"contents_text"`
	Becomes      string `json:"becomes" doc:"New role of the disk, such as: part of RAID 1 for /srv"`
}

// EmptiedDisk is a disk that a plan erases and leaves empty.
type EmptiedDisk struct {
	wire.PlanDisk
	ContentsText string `json:"contents_text"`
}

// BatchApproval is the body of POST /batches/{id}/approve.
type BatchApproval struct {
	Plans     []ApprovedPlan `json:"plans" maxItems:"1000"`
	Confirm   int            `json:"confirm" doc:"Total number of disks to erase, sent as confirmation. Add up the disks field (1 if omitted) of every plan that has a plan_hash"`
	Restart   bool           `json:"restart,omitempty" doc:"Reboot machines that are not running the agent. Send the same value as in the review request"`
	Shutdowns *int           `json:"shutdowns,omitempty" minimum:"0" doc:"Number of running machines to reboot, sent as confirmation: count the plans whose power field is restart. Optional unless the policy requires it"`
	OverCap   bool           `json:"over_cap,omitempty" doc:"Approve without a second approver even if the policy's approval cap is exceeded. Applies to this request only (admins only)"`

	AnyContents  bool `json:"any_contents,omitempty" doc:"Erase the disks that the review lists in any_contents, whatever they hold when the agent boots. Applies to this request only. If two approvers are required, both must set it. Not valid for pools"`
	AllowLockout bool `json:"allow_lockout,omitempty" doc:"Also approve installs that are known to fail (see will_fail in the review). If two approvers are required, both must set it"`
}

// ApprovedPlan is a ticked row of a review.
type ApprovedPlan struct {
	SettingsHash string            `json:"settings_hash,omitempty" maxLength:"64" doc:"Settings hash from the review. The machine is skipped if its settings changed"`
	MachineID    string            `json:"machine_id" maxLength:"253"`
	Hostname     string            `json:"hostname,omitempty" maxLength:"253" doc:"Hostname that the review returned for this machine"`
	PlanHash     string            `json:"plan_hash,omitempty" maxLength:"64" doc:"Plan hash from the review. If omitted, the task is created and must be approved later"`
	HasData      bool              `json:"has_data,omitempty" doc:"Must be true to erase a disk that holds data, unless the review sets only_old_os. If any_contents is used, the review's any_contents must set only_old_os too"`
	Disks        int               `json:"disks,omitempty" minimum:"0" doc:"Number of disks that the plan erases, sent as confirmation. Required if the plan has an erasure or storage field"`
	Power        fleet.PowerChange `json:"power,omitempty" enum:"none,power_on,restart" doc:"Most disruptive power action to allow: none, power_on or restart. Defaults to the action that a review would currently show"`
	Replaces     *string           `json:"replaces,omitempty" maxLength:"64" doc:"For a new batch, the task that the review said would be replaced, or an empty string for none. The machine is skipped if it has another task, or if that task has been approved since. Defaults to the task that a review would currently show"`
}

// NewBatch is the body of POST /batches.
type NewBatch struct {
	Preset    string         `json:"preset,omitempty"`
	Settings  fleet.Settings `json:"settings,omitzero" required:"false"`
	Reinstall bool           `json:"reinstall,omitempty" doc:"Reinstall the machines, erasing only the old OS. If the request specifies no preset, each machine uses the preset in its record, or else its previous install settings"`
	Without   []string       `json:"without,omitempty" maxItems:"32" doc:"Settings not to inherit from the preset or previous install, such as mirror or fast_boot. An install adds its user data, routes and additional networks to the preset's, unless this list has user_data, routes, additional_networks or network"`
	OverSSH   bool           `json:"over_ssh,omitempty" doc:"Set to true if your client starts the agents over SSH, using POST /tasks/{id}/takeover. BMCs are then not used to boot the machines"`
	Roll      *Roll          `json:"roll,omitempty"`

	NextBoot      bool `json:"next_boot,omitempty" doc:"Start at each machine's next network boot. Send the same value as in the review request"`
	WithinSeconds int  `json:"within_seconds,omitempty" minimum:"0" maximum:"604800" doc:"With next_boot, how long the approval lasts. Defaults to the policy's approval life"`

	OwnSettings bool `json:"own_settings,omitempty" doc:"Use each machine's own preset or previous install settings. Send the same value as in the review request"`
	// AllowLockout hides the field of BatchApproval, which is not sent.
	AllowLockout bool `json:"allow_lockout,omitempty" doc:"Also approve installs that are known to fail (see will_fail in the review) or, if over_ssh is set, that could lock you out (see lockout)"`
	OnlyArrivals bool `json:"only_arrivals,omitempty" doc:"Leave out adopted machines, pool machines, and any machine that is not a discovered or erased machine waiting in the agent"`
	BatchApproval
}

// Batch is a batch as people and scripts see it.
type Batch struct {
	ID               string           `json:"id"`
	Image            string           `json:"image"`
	Erase            wire.EraseMethod `json:"erase,omitempty" doc:"Erase method, for an erase-only batch"`
	By               string           `json:"by"`
	State            string           `json:"state" enum:"waiting,running,done" doc:"Batch state. waiting means that user action is required"`
	Text             string           `json:"text" doc:"Summary, such as: 40 machines in 6 min 12 s, slowest web-17"`
	Summary          string           `json:"summary,omitempty" doc:"The counts and times of text, without the slowest machine, warnings, causes or commands"`
	ApprovedFailures int              `json:"approved_failures,omitempty" doc:"Number of failed tasks that are still approved, so that a network boot would erase disks"`
	Title            string           `json:"title,omitempty" doc:"Display title: Install or Erase, followed by the machine name if the batch has only one machine"`
	Total            int              `json:"total"`
	Up               int              `json:"up"`
	Erased           int              `json:"erased,omitempty"`
	Failed           int              `json:"failed" doc:"Number of failed, cancelled or skipped machines"`
	Cancelled        int              `json:"cancelled,omitempty" doc:"Number of machines that were cancelled before any disk was written. These are also counted in the failed field"`
	FailedUserData   int              `json:"failed_user_data,omitempty" doc:"Number of machines on which the user data of this batch failed, including machines that were reinstalled since. A failure is not counted while it is accepted"`
	Correction       string           `json:"correction,omitempty" doc:"For a finished batch whose user data failed, one-line instructions for installing its machines with corrected user data"`
	Waiting          int              `json:"waiting" doc:"Number of machines waiting for approval or a network boot"`
	FirstBy          string           `json:"first_by,omitempty" doc:"First approver, while a second approval is pending"`
	Actions          []string         `json:"actions" doc:"Available actions: approve, reject and cancel, plus pause, resume and skip for a rollout"`
	Roll             *RollState       `json:"roll,omitempty"`
	Machines         []BatchItem      `json:"machines,omitempty" doc:"Machines in the batch. Omitted in lists and the event stream"`
	TimeSpent        []TimeSpent      `json:"time_spent,omitempty" doc:"Time spent in each stage by the machines that finished writing or erasing, in stage order, with the total last. Omitted in lists and the event stream"`
	CreatedAt        time.Time        `json:"created_at"`
	FinishedAt       time.Time        `json:"finished_at,omitzero"`
}

// BatchItem is one machine of a batch.
type BatchItem struct {
	MachineID string `json:"machine_id"`
	Name      string `json:"name" doc:"Current machine name"`
	Hostname  string `json:"hostname,omitempty" doc:"New hostname, if different from the current name"`
	TaskID    string `json:"task_id,omitempty"`
	State     string `json:"state" enum:"waiting,running,written,up,erased,failed,left_out"`
	Reason    string `json:"reason,omitempty"`
	ShutDown  bool   `json:"shut_down,omitempty" doc:"Whether the machine is still down after being shut down for a task that was then cancelled"`

	Cancelled bool `json:"cancelled,omitempty" doc:"Whether the task was cancelled or rejected before any disk was written, and has not left the machine shut down. The state field is then failed"`

	Profile string `json:"profile,omitempty" doc:"Boot profile whose installer writes the OS"`

	Cause string `json:"cause,omitempty" doc:"Why the machine failed: the reason without warnings or commands"`

	DisplayState string `json:"display_state,omitempty" doc:"State for display. While the task is open, this is the machine's phase"`

	NoReport bool `json:"no_report,omitempty" doc:"Whether written is the final and successful state, because the image cannot report its first boot"`

	Incomplete bool `json:"incomplete,omitempty" doc:"Whether an erased machine has a disk that the erase could not reach, and that the request did not leave out. The reason names it"`

	FastBootText string `json:"fast_boot_text,omitempty" doc:"Description of the machine's fast boot (kexec) result"`

	FirstBootResult fleet.FirstBootResult `json:"first_boot_result,omitempty" enum:"running,ok,warnings,failed" doc:"Result of the user data. Outside a rollout, a machine is up even if its user data has failed, or is still running after 15 minutes"`

	Phase string `json:"phase,omitempty" enum:"boot,write,first_boot,done" doc:"Current phase, or the phase that failed. The write phase includes erasing. Omitted while waiting for approval"`

	TookMS map[fleet.TimePart]int64 `json:"took_ms,omitempty" doc:"Milliseconds that this machine spent in each completed stage, and in total. Present once writing or erasing has finished"`

	Cancellation *Cancellation `json:"cancellation,omitempty" doc:"What cancelling would leave behind. Present while the task is open"`
}

// BatchList is the answer to GET /batches, newest first.
type BatchList struct {
	Batches []Batch `json:"batches"`
}

// TimeSpent is how long the machines of a batch took for one part of their work.
type TimeSpent struct {
	Part      fleet.TimePart `json:"part" enum:"power,firmware,other,agent,write,erase,first_boot,total"`
	Machines  int            `json:"machines" doc:"Number of machines that completed this stage"`
	MedianMS  int64          `json:"median_ms"`
	SlowestMS int64          `json:"slowest_ms"`
	Slowest   string         `json:"slowest" doc:"Name of the slowest machine"`
}

// ApprovalOf approves rows of a review as they are, with their data and their restarts.
func ApprovalOf(rows []ReviewRow) BatchApproval {
	a := BatchApproval{Restart: true, Shutdowns: new(0)}
	for _, row := range rows {
		a.Plans = append(a.Plans, ApprovedPlan{MachineID: row.MachineID, Hostname: row.Hostname, SettingsHash: row.SettingsHash, PlanHash: row.PlanHash,
			HasData: row.HasData, Disks: row.Disks, Power: row.Start.Change(), Replaces: new(row.Replaces)})
		if row.PlanHash != "" {
			a.Confirm += row.Disks
		}
		if row.Start.Change() == fleet.ChangeRestart {
			*a.Shutdowns++
		}
	}
	return a
}
