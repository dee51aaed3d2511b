package fleet

import (
	"slices"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
)

// Task is a request to install or erase one machine.
type Task struct {
	ID         string      `json:"id"`
	Generation uint64      `json:"generation"` // raised by each retry; a grant is bound to one
	RegionID   string      `json:"region_id"`
	TargetMAC  string      `json:"target_mac"`
	MachineID  string      `json:"machine_id,omitempty"` // once the machine is known
	BatchID    string      `json:"batch_id,omitempty"`
	BatchPlace int         `json:"batch_place,omitempty"` // its index among the batch's items
	Spec       Spec        `json:"spec"`
	Status     wire.Status `json:"status"`

	Consent
	// Holder is who held its machine when it was created, if anybody did.
	Holder *Holder `json:"holder,omitempty"`
	// Redacted says that the holder's secrets were removed from Spec and Plan when the allocation ended.
	Redacted bool `json:"redacted,omitempty"`
	// OverSSH says that a command line starts the agent from the running system. So no approval lets the BMC do it too.
	OverSSH bool `json:"over_ssh,omitempty"`
	// WaitsForTurn keeps it from doing anything in a rolling batch, until TurnAt.
	WaitsForTurn bool      `json:"waits_for_turn,omitempty"`
	TurnAt       time.Time `json:"turn_at,omitzero"`
	// NotStarted says that its machine could not be started; see Machine.Power.
	NotStarted bool `json:"not_started,omitempty"`

	// CheckedAt is when the agent confirmed, after the approval, that the plan of a profile's installer still applies.
	CheckedAt time.Time `json:"checked_at,omitzero"`

	// Problem says why there is no plan.
	Problem string `json:"problem,omitempty"`
	// Refusal is the same as data, if the planner has refused at LevelPlans or later.
	Refusal *wire.Finding `json:"refusal,omitempty"`
	// FormerPlan is the previous plan, kept to tell someone who approves it what has changed.
	FormerPlan *wire.Plan `json:"former_plan,omitempty"`
	// FormerDisks are the disks in the plan of the run before a retry. They are not kept below LevelVerified.
	FormerDisks []string `json:"former_disks,omitempty"`

	// Review says why a person has to look again at a task that needs review.
	Review   string          `json:"review,omitempty"`
	Progress *wire.Progress  `json:"progress,omitempty"`
	Error    *wire.TaskError `json:"error,omitempty"`
	Logs     []LogLine       `json:"logs,omitempty"`

	// Netboots and Held are as in Machine, until the machine first reports.
	Netboots int   `json:"netboots,omitempty"`
	Held     *Held `json:"held,omitempty"`

	// Faults are those that its machine was known to have when it started.
	Faults []Fault `json:"faults,omitempty"`

	// InstallBootID is the boot of the agent that won the compare-and-set.
	InstallBootID string `json:"install_boot_id,omitempty"`
	// WasUnfinished says that the disk may not boot whatever this install did: the
	// machine was Unfinished before, or an earlier run of the agent has written.
	WasUnfinished bool `json:"was_unfinished,omitempty"`
	// Restored marks an erase that was running when a restored backup was made. It may have ended or been
	// cancelled since, so it gets no new grant. An agent that is still at work carries on.
	Restored bool `json:"restored,omitempty"`
	// Resumed counts the new boots in which an erase went on.
	Resumed int `json:"resumed,omitempty"`
	// DisksHeardAt is when its agent last reported on the disks that it empties.
	DisksHeardAt time.Time `json:"disks_heard_at,omitzero"`
	// PhoneToken is the secret of the URL the installed system reports to.
	PhoneToken string  `json:"phone_token"`
	CameUp     *CameUp `json:"came_up,omitempty"`
	// FirstBoot is nil until the OS reports on its user data.
	FirstBoot *FirstBootStatus `json:"first_boot,omitempty"`
	// Silent says that the installed system is not expected to report.
	Silent bool `json:"silent,omitempty"`

	// StartTimes are set if its machine had to be started for a batch.
	StartTimes *StartTimes `json:"start_times,omitempty"`

	CreatedAt  time.Time `json:"created_at"`
	UpdatedAt  time.Time `json:"updated_at"`
	ReportedAt time.Time `json:"reported_at,omitzero"`
	StartedAt  time.Time `json:"started_at,omitzero"` // first destructive byte allowed
	FinishedAt time.Time `json:"finished_at,omitzero"`
}

// CameUp is the installed system's report that it is running.
type CameUp struct {
	At       time.Time `json:"at"`
	Hostname string    `json:"hostname,omitempty"`
	IP       string    `json:"ip,omitempty"`
}

// LogLine is one milestone of a task.
type LogLine struct {
	At   time.Time `json:"at"`
	Text string    `json:"text"`
}

// Open reports whether the task has yet to finish.
func (t *Task) Open() bool {
	switch t.Status {
	case wire.StatusPending, wire.StatusReady, wire.StatusBooting, wire.StatusPendingApproval,
		wire.StatusNeedsReview, wire.StatusApproved, wire.StatusInstalling:
		return true
	}
	return false
}

// Undecided reports whether the task waits for a person's decision.
func (t *Task) Undecided() bool {
	return t.Status == wire.StatusPendingApproval || t.Status == wire.StatusNeedsReview
}

// WantsBoot reports whether the task waits for its machine and not for a person, so that a machine
// that is not running the agent should netboot now.
func (t *Task) WantsBoot() bool {
	if t.WaitsForTurn {
		return false
	}
	return t.Status == wire.StatusPending || t.Status == wire.StatusReady || t.Status == wire.StatusApproved
}

// underWay reports whether the task is approved and has yet to finish.
func (t *Task) underWay() bool {
	return t.Status == wire.StatusApproved || t.Status == wire.StatusInstalling
}

// Actions lists what a person may do with a task in this state. Activities.OfferedForTask also considers its machine.
func (t *Task) Actions() []string {
	if t.Redacted {
		return []string{"delete"}
	}
	if t.Held != nil {
		return []string{"release", "cancel", "delete"}
	}
	if t.NotStarted && t.underWay() {
		return []string{"retry", "cancel"}
	}
	if t.NotStarted {
		return []string{"retry", "cancel", "delete"}
	}
	switch t.Status {
	case wire.StatusPending, wire.StatusReady, wire.StatusBooting:
		return []string{"cancel", "delete"}
	case wire.StatusPendingApproval, wire.StatusNeedsReview:
		if t.Plan == nil {
			return []string{"scan", "reject", "cancel", "delete"}
		}
		return []string{"approve", "reject", "cancel", "delete"}
	case wire.StatusApproved, wire.StatusInstalling:
		return []string{"cancel"}
	case wire.StatusCompleted:
		return []string{"delete"}
	default:
		return []string{"retry", "delete"}
	}
}

// ended drops the fields that only an open task needs.
func (t *Task) ended() {
	t.ApprovedImage, t.FormerDisks, t.ExpiredAt = nil, nil, time.Time{}
	t.FormerPlan, t.FirstApproval, t.Power, t.Held = nil, nil, nil, nil
	t.NextBootLife = 0
	t.InAdvance, t.NotStarted, t.WaitsForTurn, t.OverSSH = false, false, false, false
}

// clone returns a copy to modify. It shares Logs until log appends.
func (t *Task) clone() *Task {
	c := *t
	c.Logs = slices.Clip(t.Logs)
	return &c
}

func (t *Task) log(at time.Time, text string) {
	t.Logs = append(t.Logs, LogLine{At: at, Text: text})
	if n := len(t.Logs) - maxLogLines; n > 0 {
		t.Logs = slices.Delete(t.Logs, 0, n)
	}
	t.UpdatedAt = at
}
