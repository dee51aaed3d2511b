package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// BatchRequest is the body of POST /batches/plan.
type BatchRequest struct {
	Selection
	Reinstall   bool           `json:"reinstall,omitempty" doc:"Lose only the old system. Without a preset, each machine gets the one that its record names, or else what it was installed with"`
	OwnSettings bool           `json:"own_settings,omitempty" doc:"As reinstall for a machine that LPMOS has installed. Any other gets an ordinary install, with the preset of its record or else the default one"`
	Preset      string         `json:"preset,omitempty" doc:"The default preset if absent"`
	Settings    fleet.Settings `json:"settings,omitzero" required:"false" doc:"Each field that is set overrides the preset's"`
	Without     []string       `json:"without,omitempty" maxItems:"32" doc:"Settings that are not taken from the preset or the earlier install, such as mirror or fast_boot"`
	Restart     bool           `json:"restart,omitempty" doc:"As in POST /tasks"`
	Roll        *Roll          `json:"roll,omitempty"`
}

// OwnSettings is the response to POST /batches/settings.
type OwnSettings struct {
	Settings  fleet.Settings `json:"settings" doc:"Those that all the machines would get with own_settings"`
	Differing []string       `json:"differing,omitempty" doc:"The names of the settings in which the machines differ"`
}

// Review is the table that a person checks before approving a batch.
type Review struct {
	Preset   string           `json:"preset,omitempty"`
	Image    string           `json:"image"`
	Erase    wire.EraseMethod `json:"erase,omitempty" doc:"The method, if it installs nothing and only erases"`
	Machines []ReviewRow      `json:"machines"`
	Settings []SettingsView   `json:"settings,omitempty" doc:"Those of the rows, each once"`
	Layouts  []SharedLayout   `json:"storage_layouts,omitempty" doc:"Those of the rows with a mirror or data disks, each once"`
	Warnings []string         `json:"warnings,omitempty" doc:"Those that apply to every machine"`
	Second   Second           `json:"second"`
	Roll     *Roll            `json:"roll,omitempty" doc:"With its defaults filled in"`
	RollText string           `json:"roll_text,omitempty"`

	Notices    []Notice `json:"notices,omitempty" doc:"Those that apply to every machine without a problem"`
	ImageWaits []string `json:"image_waits,omitempty" doc:"Which machines wait until their image is at their site, and how far each copy is"`
}

// Second tells in advance whether a second person has to approve.
type Second struct {
	After   int    `json:"after" doc:"How many plans one person may approve now; -1 for any number"`
	Recent  int    `json:"recent" doc:"Approvals that count toward the cap now"`
	Text    string `json:"text,omitempty" doc:"Names the policy and the command that changes it; absent if one person is enough"`
	Reason  string `json:"reason,omitempty" doc:"The text without the command"`
	First   string `json:"first,omitempty" doc:"Who has given the first approval"`
	Refusal string `json:"refusal,omitempty" doc:"Why the caller cannot give the second"`

	Until   time.Time `json:"until,omitzero" doc:"From when one person is enough, unless more is approved; absent if waiting does not help"`
	MayLift bool      `json:"may_lift,omitempty" doc:"The caller can approve alone with over_cap"`
}

// ReviewRow is one machine of a review.
type ReviewRow struct {
	SettingsHash string         `json:"settings_hash,omitempty" doc:"Which of the review's settings it gets"`
	MachineID    string         `json:"machine_id"`
	Name         string         `json:"name"`
	Hostname     string         `json:"hostname"`
	Image        string         `json:"image,omitempty"`
	TaskID       string         `json:"task_id,omitempty" doc:"The task that it already has, whose settings apply"`
	PlanHash     string         `json:"plan_hash,omitempty" doc:"Absent if there is a problem, or if it has to netboot first"`
	Problem      string         `json:"problem,omitempty"`
	Allocation   *Allocation    `json:"allocation,omitempty" doc:"Present if somebody holds it"`
	Erase        *wire.PlanDisk `json:"erase,omitempty"`
	Contents     string         `json:"contents,omitempty" doc:"What is on that disk, in words"`
	HasData      bool           `json:"has_data"`
	OldSystem    []wire.DiskID  `json:"old_system,omitempty" doc:"Of a reinstall: the disks to erase that hold the machine's old system"`
	OtherData    []wire.DiskID  `json:"other_data,omitempty" doc:"Of a reinstall: those that hold anything else"`
	Disks        int            `json:"disks,omitempty" doc:"How many disks its plan erases"`
	Used         []UsedDisk     `json:"used,omitempty" doc:"With a mirror or data disks: those of them that the install uses, beginning with erase"`
	Emptied      []EmptiedDisk  `json:"emptied,omitempty" doc:"Those of them that stay empty"`
	Erasure      *wire.Erasure  `json:"erasure,omitempty" doc:"Present if any do"`
	Notes        []string       `json:"notes,omitempty" doc:"Of an erase: what the method does, how long it takes, and what becomes of the machine"`
	Relabel      []DiskSummary  `json:"relabel,omitempty" doc:"Disks whose old first-boot data gets another label; all else on them stays"`
	Untouched    []DiskSummary  `json:"untouched,omitempty"`
	AtRisk       []DiskSummary  `json:"at_risk,omitempty" doc:"In place of untouched, if the user data may erase these disks"`
	Network      string         `json:"network_config,omitempty" doc:"The YAML that it gets"`
	Warnings     []string       `json:"warnings,omitempty"`
	Notices      []Notice       `json:"notices,omitempty" doc:"Its problem, warnings and start, with levels and titles. Not in the review of a pool"`
	Concerns     []string       `json:"concerns,omitempty" doc:"Why this install is likely to go wrong; the warnings say it too. The page leaves such a row unticked"`
	PrepareFlags []string       `json:"prepare_flags,omitempty" doc:"The flags of lpmos image prepare that its problem or warnings advise"`
	FastBoot     bool           `json:"fast_boot,omitempty" doc:"It gets a fast boot"`
	FastBootText string         `json:"fast_boot_text,omitempty" doc:"If one was asked for: how it goes, or why the machine gets none"`
	UplinkText   string         `json:"uplink_text,omitempty" doc:"If it was not netbooted: how its system boots, and with which network"`
	NetworkLines []string       `json:"network_lines,omitempty" doc:"If it was not netbooted: the links, DNS servers and SSH ports of the new OS"`
	Lockout      []string       `json:"lockout,omitempty" doc:"Why its owner might not get into the new OS; the warnings say it too. With over_ssh, it is left out unless allow_lockout is set"`
	Start        *Start         `json:"start,omitempty" doc:"Absent if its agent is waiting"`
	Restart      bool           `json:"restart,omitempty" doc:"It has to netboot before its plan can be approved"`
	ReadingsDue  bool           `json:"readings_due,omitempty" doc:"It has only just reported, so a later review will know its health"`
	PlanDisks

	// Of its plan:
	AllNotes    []string       `json:"-"`
	DrawnLayout *StorageLayout `json:"-"`
}

// UsedDisk is a disk that a plan erases for the system or for data.
type UsedDisk struct {
	wire.PlanDisk
	ContentsText string `json:"contents_text"`
	Becomes      string `json:"becomes" doc:"Such as: part of RAID 1 for /srv"`
}

// EmptiedDisk is a disk that a plan erases and leaves empty.
type EmptiedDisk struct {
	wire.PlanDisk
	ContentsText string `json:"contents_text"`
}

// BatchApproval is the body of POST /batches/{id}/approve.
type BatchApproval struct {
	Plans     []ApprovedPlan `json:"plans" maxItems:"1000"`
	Confirm   int            `json:"confirm" doc:"The number of disks that will be erased: for each plan_hash its disks, or else one"`
	Restart   bool           `json:"restart,omitempty" doc:"As in the request for the review"`
	Shutdowns *int           `json:"shutdowns,omitempty" minimum:"0" doc:"The number of plans whose power is restart. It is checked if given, and the policy may demand it"`
	OverCap   bool           `json:"over_cap,omitempty" doc:"An admin lifts the policy's cap for this approval only"`
}

// ApprovedPlan is a ticked row of a review.
type ApprovedPlan struct {
	SettingsHash string            `json:"settings_hash,omitempty" maxLength:"64" doc:"As in the review; the machine is left out if its settings have changed"`
	MachineID    string            `json:"machine_id" maxLength:"253"`
	Hostname     string            `json:"hostname,omitempty" maxLength:"253" doc:"As in the review"`
	PlanHash     string            `json:"plan_hash,omitempty" maxLength:"64" doc:"Without it, the task is created and approved later"`
	HasData      bool              `json:"has_data,omitempty" doc:"Must be true to erase a disk that holds data"`
	Disks        int               `json:"disks,omitempty" minimum:"0" doc:"How many disks the plan erases; needed to approve a plan that has an erasure or storage"`
	Power        fleet.PowerChange `json:"power,omitempty" enum:"none,power_on,restart" doc:"As in POST /tasks"`
}

// NewBatch is the body of POST /batches.
type NewBatch struct {
	Preset    string         `json:"preset,omitempty"`
	Settings  fleet.Settings `json:"settings,omitzero" required:"false"`
	Reinstall bool           `json:"reinstall,omitempty" doc:"Lose only the old system. Without a preset, each machine gets the one that its record names, or else what it was installed with"`
	Without   []string       `json:"without,omitempty" maxItems:"32" doc:"Settings that are not taken from the preset or the earlier install, such as mirror or fast_boot"`
	OverSSH   bool           `json:"over_ssh,omitempty" doc:"The caller starts the agents by POST /tasks/{id}/takeover, so no BMC does"`
	Roll      *Roll          `json:"roll,omitempty"`

	OwnSettings  bool `json:"own_settings,omitempty" doc:"As in the request for the review"`
	AllowLockout bool `json:"allow_lockout,omitempty" doc:"With over_ssh: also install the machines whose review has a lockout"`
	BatchApproval
}

// Batch is a batch as people and scripts see it.
type Batch struct {
	ID         string           `json:"id"`
	Image      string           `json:"image"`
	Erase      wire.EraseMethod `json:"erase,omitempty" doc:"The method, if it installs nothing and only erases"`
	By         string           `json:"by"`
	State      string           `json:"state" enum:"waiting,running,done" doc:"waiting: for a person"`
	Text       string           `json:"text" doc:"Such as: 40 machines in 6 min 12 s, slowest web-17"`
	Title      string           `json:"title,omitempty" doc:"Install or Erase, with the name of its machine if it has only one"`
	Total      int              `json:"total"`
	Up         int              `json:"up"`
	Erased     int              `json:"erased,omitempty"`
	Failed     int              `json:"failed" doc:"Failed, cancelled or left out"`
	Waiting    int              `json:"waiting" doc:"For an approval, or to be netbooted"`
	FirstBy    string           `json:"first_by,omitempty" doc:"Who has approved, while a second person is needed"`
	Actions    []string         `json:"actions" doc:"approve, reject, cancel, and for a roll pause, resume and skip"`
	Roll       *RollState       `json:"roll,omitempty"`
	Machines   []BatchItem      `json:"machines,omitempty" doc:"Not in lists or on the socket"`
	TimeSpent  []TimeSpent      `json:"time_spent,omitempty" doc:"Where the time of the written or erased machines went, in order, with the total last. Not in lists or on the socket"`
	CreatedAt  time.Time        `json:"created_at"`
	FinishedAt time.Time        `json:"finished_at,omitzero"`
}

// BatchItem is one machine of a batch.
type BatchItem struct {
	MachineID string `json:"machine_id"`
	Name      string `json:"name" doc:"The name that the machine has now"`
	Hostname  string `json:"hostname,omitempty" doc:"The name that it gets, if that is another"`
	TaskID    string `json:"task_id,omitempty"`
	State     string `json:"state" enum:"waiting,running,written,up,erased,failed,left_out"`
	Reason    string `json:"reason,omitempty"`
	ShutDown  bool   `json:"shut_down,omitempty" doc:"Its task was cancelled after it was shut down, and it is not running again yet"`

	DisplayState string `json:"display_state,omitempty" doc:"The state for people. While its task is open, this is the machine's phase"`

	FastBootText string `json:"fast_boot_text,omitempty" doc:"As in the machine"`

	Phase string `json:"phase,omitempty" enum:"boot,write,first_boot,done" doc:"The phase that it is in, or has failed in; write includes erasing. Absent while it needs an approval"`

	TookMS map[fleet.TimePart]int64 `json:"took_ms,omitempty" doc:"Once it is written or erased: its time for each part of time_spent that it has been through. They add up to total"`
}

// BatchList is the answer to GET /batches, newest first.
type BatchList struct {
	Batches []Batch `json:"batches"`
}

// TimeSpent is how long the machines of a batch took for one part of their work.
type TimeSpent struct {
	Part      fleet.TimePart `json:"part" enum:"power,firmware,other,agent,write,erase,first_boot,total"`
	Machines  int            `json:"machines" doc:"How many have been through it"`
	MedianMS  int64          `json:"median_ms"`
	SlowestMS int64          `json:"slowest_ms"`
	Slowest   string         `json:"slowest" doc:"The name of the machine that took longest"`
}

// ApprovalOf approves rows of a review as they are, with their data and their restarts.
func ApprovalOf(rows []ReviewRow) BatchApproval {
	a := BatchApproval{Restart: true, Shutdowns: new(0)}
	for _, row := range rows {
		a.Plans = append(a.Plans, ApprovedPlan{MachineID: row.MachineID, Hostname: row.Hostname, SettingsHash: row.SettingsHash, PlanHash: row.PlanHash,
			HasData: row.HasData, Disks: row.Disks, Power: row.Start.Change()})
		if row.PlanHash != "" {
			a.Confirm += row.Disks
		}
		if row.Start.Change() == fleet.ChangeRestart {
			*a.Shutdowns++
		}
	}
	return a
}
