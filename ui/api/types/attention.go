package types

// ProblemKind is a reason why something needs attention.
type ProblemKind string

// The kinds of problem, worst first. Most are about machines.
const (
	ProblemFailed      ProblemKind = "failed"
	ProblemLost        ProblemKind = "lost"
	ProblemUnreachable ProblemKind = "unreachable" // the installed OS
	ProblemApproval    ProblemKind = "approval"    // the machine is down until a plan is approved again
	ProblemProfile     ProblemKind = "profile"     // it cannot boot the profile that it boots every time
	ProblemDegraded    ProblemKind = "degraded"
	ProblemBad         ProblemKind = "bad"
	ProblemUserData    ProblemKind = "user_data"
	ProblemUnreported  ProblemKind = "unreported" // the storage report is overdue
	ProblemBMC         ProblemKind = "bmc"
	ProblemBMCJob      ProblemKind = "bmc_job" // a BIOS or RAID change
	ProblemStopped     ProblemKind = "stopped" // a rollout
	ProblemRevoked     ProblemKind = "revoked"
	ProblemNoKey       ProblemKind = "no_key" // no recovery key opens the encrypted OS
	ProblemConflict    ProblemKind = "conflict"
	ProblemHeld        ProblemKind = "held"
	ProblemStalled     ProblemKind = "stalled"
	ProblemUnsettled   ProblemKind = "unsettled"
	ProblemCertificate ProblemKind = "certificate" // expires soon or has expired
	ProblemToken       ProblemKind = "token"       // the same for an API token
	ProblemWebhook     ProblemKind = "webhook"
	ProblemSecrets     ProblemKind = "secrets" // stored secrets were encrypted with another cluster secret
	ProblemWaiting     ProblemKind = "waiting"
	ProblemPoweredOff  ProblemKind = "powered_off" // but not through LPMOS; the machine needs no attention
	ProblemNotAdded    ProblemKind = "not_added"   // an unknown machine needs shim; it may be somebody else's
)

// The kinds of problem that are about nodes. Only the first two degrade the cluster's health.
const (
	ProblemNode         ProblemKind = "node"  // as in ClusterView.Problems
	ProblemAlarm        ProblemKind = "alarm" // as in ClusterView.Alarms
	ProblemBackup       ProblemKind = "backup"
	ProblemUnregistered ProblemKind = "unregistered"
	ProblemLostChanges  ProblemKind = "lost_changes"
)

// Severity is how urgent a problem is.
type Severity string

// The severities.
const (
	SeverityCritical Severity = "critical"
	SeverityWarning  Severity = "warning"
	SeverityNotice   Severity = "notice" // nothing is broken, but work is waiting for a user
)

// MachineProblem is one reason why a machine needs attention.
type MachineProblem struct {
	Kind     ProblemKind `json:"kind" doc:"Problem type: failed, lost, unreachable, approval, profile, degraded, bad, user_data, unreported, bmc, revoked, no_key, conflict, held, stalled, unsettled or waiting. More may be added"`
	Severity Severity    `json:"severity" enum:"critical,warning,notice"`
	Rank     int         `json:"rank" doc:"Sort order, where 1 is the most severe. Values may change between versions"`
	Text     string      `json:"text"`
}

// ProblemGroup is all problems of one kind. A machine with several problems is in several groups.
type ProblemGroup struct {
	Kind     ProblemKind      `json:"kind" doc:"Problem type shared by the group: a machine problem type such as failed, or another type such as node, alarm, backup, stopped (a rollout) or webhook. More may be added"`
	Severity Severity         `json:"severity" enum:"critical,warning,notice"`
	Title    string           `json:"title"`
	Count    int              `json:"count"`
	Filter   string           `json:"filter,omitempty" doc:"Most specific machine filter that matches all affected machines"`
	Command  string           `json:"command" doc:"Command that lists the affected items"`
	Examples []ProblemExample `json:"examples" doc:"First 20 problems, or the first 3 in the event stream"`
}

// ProblemExample is one item that has a problem, such as a machine or a node.
type ProblemExample struct {
	Name      string `json:"name"`
	Text      string `json:"text"`
	Fix       string `json:"fix,omitempty" doc:"Suggested next step in the CLI"`
	MachineID string `json:"machine_id,omitempty"`
	TaskID    string `json:"task_id,omitempty" doc:"Task ID, if the task's machine has not been discovered yet"`
	BatchID   string `json:"batch_id,omitempty"`
	NodeID    string `json:"node_id,omitempty" doc:"Node that has the problem"`

	// AdminName replaces Name for admins. It is only set on the node.
	AdminName string `json:"-"`
	// Key tells apart the problems of one kind that have the same name and IDs. It is only set on the node.
	Key string `json:"-"`
	// NoEvent keeps the problem from being reported to webhooks. It is only set on the node.
	NoEvent bool `json:"-"`
}

// ExternalDisk says why a block device is not counted as one of a machine's disks.
type ExternalDisk string

// The kinds of external disk.
const (
	DiskVirtualMedia ExternalDisk = "virtual_media"
	DiskRemovable    ExternalDisk = "removable"
	DiskNetwork      ExternalDisk = "network"
)
