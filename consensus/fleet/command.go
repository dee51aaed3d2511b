package fleet

import (
	"errors"
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/people"
)

// Command is one requested change. Its JSON form is permanent: types and fields may be added but
// never changed.
type Command struct {
	ID string    `json:"id"`
	At time.Time `json:"at"` // the proposing node's time, the only clock the rules know

	// Retry says that the command may already be in the log under the same ID. Since is the proposing
	// node's index at the first attempt, which can only come after it.
	Retry bool   `json:"retry,omitempty"`
	Since uint64 `json:"since,omitempty"`

	// Actor is the authenticated API caller, and From is their address or "socket". Both are empty for
	// commands of nodes and machines.
	From  string `json:"from,omitempty"`
	Actor string `json:"actor,omitempty"`

	// ActorID, ActorRole, ByToken and TokenName describe the caller further: see Origin.
	ActorID   string      `json:"actor_id,omitempty"`
	ActorRole people.Role `json:"actor_role,omitempty"`
	ByToken   bool        `json:"by_token,omitempty"`
	TokenName string      `json:"token_name,omitempty"`

	// SiteRun is the number of the run that the command is a step of, or 0.
	SiteRun uint64 `json:"site_run,omitempty"`

	// Shown is the state in which the actor confirmed the command; see checkShown.
	Shown Revision `json:"shown,omitzero"`

	// IfVersion is the version that the object which the command replaces must have; see State.CheckVersion.
	IfVersion string `json:"if_version,omitempty"`

	// Spare is set for the commands of a bulk action.
	Spare Spare `json:"spare,omitzero"`

	// Plans are those that the rule needs, from LevelPlans on; see State.Prepare.
	Plans *Plans `json:"plans,omitempty"`

	Body Body `json:"-"`
}

// Body is what a command does.
type Body interface {
	apply(s *State, c Command) (any, error)
}

// ErrUnknownCommand means that this node is older than the entry. It must stop rather than continue
// with a state that differs from the others'.
var ErrUnknownCommand = errors.New("log entry type is not supported by this version; upgrade this node")

type (
	// PutNode records a node of the cluster.
	PutNode struct{ Node Node }

	// PutImage adds an image, or replaces the one with that name for future tasks.
	PutImage struct{ Image Image }

	// DeleteImage deletes an image that no open task uses.
	DeleteImage struct{ Name string }

	// ReportMachine is an agent's report. NewID is used if the machine is new. Claim is the id of the
	// code that starts its session; Renew says that it already has one. The result is a *Machine.
	ReportMachine struct {
		NewID       string
		RegionID    string
		BootID      string
		SessionHash string
		MAC         string
		BootMAC     string `json:",omitempty"` // what the firmware will ask with again
		IP          string
		Inventory   wire.Inventory

		Claim        string    `json:",omitempty"`
		ClaimMAC     string    `json:",omitempty"` // the code was issued to it: the only MAC that the agent cannot make up
		ClaimExpires time.Time `json:",omitzero"`
		Renew        bool      `json:",omitempty"`
		ClockOff     int64     `json:",omitempty"` // seconds that the machine's clock was ahead
		AgentVersion string    `json:",omitempty"`
		NodeID       string    `json:",omitempty"` // the node that the agent has contacted
		DualStack    bool      `json:",omitempty"` // see Machine.DualStack

		// Ticket takes the place of Claim for an agent that was not netbooted. TicketOf is its machine.
		Ticket, TicketOf string `json:",omitempty"`

		// Prepare sets these from LevelHosts on. Comparison is nil for a machine's first report.
		Classification *Classification `json:",omitempty"`
		Comparison     *Comparison     `json:",omitempty"`
	}

	// LeaveAgent records that the agent with this session was told to boot the local disk, so new
	// requests wait for the next netboot. The result is a *Machine, nil for an unknown session.
	LeaveAgent struct{ SessionHash string }

	// NoteDisplaced records a request from an agent whose session was replaced, which means that one
	// machine has two agents. The result is a *Machine, nil for an unknown session.
	NoteDisplaced struct{ SessionHash string }

	// ServeBoot records that a machine that is known or has an open task was told to
	// boot the agent, or to wait because it is held. The result is its *Task.
	ServeBoot struct{ MAC string }

	// CreateTask requests an install; the result is a *Task. With Approve, the task is created and
	// approved in one step, or not created if the plan differs from the approved one.
	CreateTask struct {
		ID         string
		RegionID   string
		TargetMAC  string
		MachineID  string `json:",omitempty"` // in place of TargetMAC, for a machine known only by its serial
		Spec       Spec
		PhoneToken string
		Approve    *Decision   `json:",omitempty"`
		Restart    bool        `json:",omitempty"` // as in Consent
		Power      PowerChange `json:",omitempty"` // as it was shown
		// InAdvance plans it from the machine's last report, without allowing a reboot. It needs a profile.
		InAdvance bool `json:",omitempty"`
	}

	// Decision says who approved which plan. With CheckSerial, ConfirmSerial is what the person typed to
	// confirm the disk.
	Decision struct {
		PlanHash      string
		Notes         string
		By            string
		ConfirmSerial string      `json:",omitempty"`
		CheckSerial   bool        `json:",omitempty"`
		Disks         int         `json:",omitempty"` // how many were shown, if the plan empties any
		OverCap       bool        `json:",omitempty"` // an admin lifts the policy's cap for this approval
		Power         PowerChange `json:"-"`          // the command carries it
	}

	// DecideTask approves or rejects; the result is a *Task.
	DecideTask struct {
		TaskID        string
		Approved      bool
		PlanHash      string
		Notes         string
		By            string
		ConfirmSerial string      `json:",omitempty"` // as in Decision
		CheckSerial   bool        `json:",omitempty"`
		Disks         int         `json:",omitempty"` // as in Decision
		OverCap       bool        `json:",omitempty"` // as in Decision
		Restart       bool        `json:",omitempty"` // as in Consent
		Power         PowerChange `json:",omitempty"` // as it was shown
	}

	// StartInstall is the compare-and-set approved → installing. The result is a *Task.
	StartInstall struct {
		TaskID      string
		Generation  uint64
		PlanHash    string
		SessionHash string
		// Epoch is the one the grant was made in; 0 from an agent that was not told.
		Epoch uint64 `json:",omitempty"`
	}

	// Advance carries the newest progress of any number of installs.
	Advance struct{ Items []AdvanceItem }

	// FinishInstall ends an install; Error nil means it is complete. The result is a *Task.
	FinishInstall struct {
		TaskID      string
		Generation  uint64
		SessionHash string
		Error       *wire.TaskError
		Disks       []wire.DiskErasure   `json:",omitempty"` // the last word on those that were emptied
		FastBoot    *wire.FastBootResult `json:",omitempty"`
		// HeardAt is when the agent said so, if the command of a fast boot had to wait for a majority.
		HeardAt time.Time `json:",omitzero"`
		// HostKey is the SSH host key that a relayed agent has installed, as in Installed.HostKeys.
		HostKey string `json:",omitempty"`
	}

	// ReportUp is sent by an installed system after booting from its disk. The result is a *Task.
	ReportUp struct {
		PhoneToken string
		Hostname   string
		IP         string
		HostKeys   []string `json:",omitempty"` // as in Installed
		// Result is empty if the OS reports none. Below LevelObserved, both fields are ignored.
		Result        FirstBootResult `json:",omitempty"`
		FailedModules []string        `json:",omitempty"`
	}

	// CancelTask stops a task; an install that runs leaves its disk unfinished.
	CancelTask struct {
		TaskID string
		By     string
		// SpareWriting refuses the command if the task has begun to write. It is ignored below LevelHistory.
		SpareWriting bool `json:",omitempty"`
	}

	// RetryTask restarts a finished task with a higher generation, or repeats the failed start of an open
	// task's machine.
	RetryTask struct {
		TaskID     string
		By         string
		PhoneToken string
		Restart    bool        `json:",omitempty"` // as in Consent
		Power      PowerChange `json:",omitempty"` // as it was shown
	}

	// DeleteTask deletes a task that is not installing.
	DeleteTask struct{ TaskID string }

	// ResolveIDConflict resolves an id conflict: the machine takes the rival's ids, or the rival is
	// another machine, which gets NewID. The result is a *Machine.
	ResolveIDConflict struct {
		MachineID string
		Accept    bool
		NewID     string `json:",omitempty"`
		// Remember keeps a dismissed rival from raising the conflict again. From LevelRacks on, it is implied.
		Remember bool `json:",omitempty"`
	}

	// DeleteMachine deletes a machine without an open task.
	DeleteMachine struct{ MachineID string }
)

// AdvanceItem is the progress of one install.
type AdvanceItem struct {
	TaskID     string
	Generation uint64
	Progress   wire.Progress
}
