package wire

import "slices"

// Status is the state of a task.
type Status string

// The life of a task. Installing is entered by compare-and-set before the first destructive byte;
// the last five are final, and a retry starts over.
const (
	StatusPending         Status = "pending"          // the machine has not been seen
	StatusReady           Status = "ready"            // the machine is known and has to netboot
	StatusBooting         Status = "booting"          // the machine was told to boot the agent
	StatusPendingApproval Status = "pending_approval" // the agent has reported; a person decides
	StatusNeedsReview     Status = "needs_review"     // what was approved is not what is there now; nothing is written until a person looks again
	StatusApproved        Status = "approved"         // the agent may ask for its grant
	StatusInstalling      Status = "installing"       // the disk is being written
	StatusCompleted       Status = "completed"
	StatusFailed          Status = "failed"
	StatusRejected        Status = "rejected"
	StatusCancelled       Status = "cancelled"
	StatusInterrupted     Status = "interrupted" // the agent was lost while it wrote
)

// Stage is a part of an install. Each covers a span of the percentage.
type Stage string

// The stages and the span each covers.
const (
	StagePartitioning Stage = "partitioning" // 0-20 %
	StageDownloading  Stage = "downloading"  // 20-60 %
	StageInstalling   Stage = "installing"   // 60-90 %: read back, verify, make bootable
	StageConfiguring  Stage = "configuring"  // 90-100 %
)

// Stages in their order.
var Stages = []Stage{StagePartitioning, StageDownloading, StageInstalling, StageConfiguring}

// Span is the range of percentages of a stage; ok is false for an unknown one.
func (s Stage) Span() (from, to float64, ok bool) {
	switch s {
	case StagePartitioning:
		return 0, 20, true
	case StageDownloading:
		return 20, 60, true
	case StageInstalling:
		return 60, 90, true
	case StageConfiguring:
		return 90, 100, true
	case StageErasing:
		return 0, 100, true
	}
	return 0, 0, false
}

// Progress is how far an install has come.
type Progress struct {
	Stage      Stage           `json:"stage"`
	Percentage float64         `json:"percentage"` // 0 to 100, never backwards within a generation
	Message    string          `json:"message,omitempty"`
	Details    ProgressDetails `json:"details"`
	// Disks has each disk that the plan empties. The last value goes with "completed" and "failed".
	Disks []DiskErasure `json:"disks,omitempty"`
}

// Equal reports whether both say the same.
func (p Progress) Equal(other Progress) bool {
	sameStep := p.Stage == other.Stage && p.Percentage == other.Percentage && p.Message == other.Message
	return sameStep && p.Details == other.Details && slices.Equal(p.Disks, other.Disks)
}

// ProgressDetails are the figures behind a percentage.
type ProgressDetails struct {
	BytesDownloaded uint64  `json:"bytes_downloaded"` // on the wire
	BytesTotal      uint64  `json:"bytes_total"`      // on the wire
	BytesWritten    uint64  `json:"bytes_written,omitempty"`
	SpeedMbps       float64 `json:"speed_mbps"` // megabits a second on the wire
	// BytesFromNeighbours is the part of BytesDownloaded that other machines sent. Nodes sent the rest.
	BytesFromNeighbours uint64 `json:"bytes_from_neighbours,omitempty"`
	// BytesKept is how much of the image the disk already held, and was not fetched.
	BytesKept uint64 `json:"bytes_kept,omitempty"`
	// Queue is the machine's place, from 1, among those that wait for a free source of its image.
	Queue int `json:"queue,omitempty"`
}

// TaskError says why a task failed.
type TaskError struct {
	Code    string `json:"code"` // one of the Code constants
	Message string `json:"message"`
	Details string `json:"details,omitempty"`
	// Untouched says that this grant has written nothing to the disk.
	Untouched bool `json:"untouched,omitempty"`
	// Replace comes with disk_error, if Message advises replacing the disk. Older agents never set it, and
	// older nodes do not keep it, so no rule or digest may read it.
	Replace bool `json:"replace,omitempty"`
	// Failing are the disks that are to blame: they have failed a write, a read or a verification.
	Failing []DiskID `json:"failing,omitempty"`
	// Trace has the last commands to the disks with their raw status, and then the kernel's last lines. It is
	// for people, and no rule may read it.
	Trace []string `json:"trace,omitempty"`
}

// MaxTraceLines is the longest Trace of a TaskError. A recording has more.
const MaxTraceLines = 12

// Error makes TaskError an error.
func (e *TaskError) Error() string { return e.Code + ": " + e.Message }

// Codes of a TaskError.
const (
	CodePlanMismatch = "plan_mismatch" // the machine is not as approved; nothing was written
	CodeDiskTooSmall = "disk_too_small"
	CodeDiskBusy     = "disk_busy"
	CodeDiskError    = "disk_error" // reading or writing the disk failed
	CodeImageError   = "image_error"
	CodeVerifyFailed = "verify_failed" // the disk does not hold what was written
	CodeBootSetup    = "boot_setup"    // partitions, seed or boot entry could not be written
	CodeTPM          = "tpm_error"     // the TPM cannot unlock an encrypted disk
	CodeInternal     = "internal"
)

// ReportRequest is an agent's first message in a boot, repeated until answered: POST
// /api/v1/agent/report.
type ReportRequest struct {
	BootID string `json:"boot_id"` // random, new each time the agent starts
	MAC    string `json:"mac"`     // of the interface the agent came up on
	// BootMAC is the one the firmware netbooted from, which need not be among the
	// inventory's: Linux may have no driver for that card.
	BootMAC   string    `json:"boot_mac,omitempty"`
	IP        string    `json:"ip"`      // its address there
	Version   string    `json:"version"` // of the agent
	Inventory Inventory `json:"inventory"`
	// Claim is the code of the kernel command line, which begins the session of the
	// key that signs this request, and no other. Later reports carry it as well: a
	// node that knows the session does not look at it.
	Claim string `json:"claim,omitempty"`
	// ClockOff is how many seconds the machine's clock was ahead of the node's when
	// the agent started, if that was far.
	ClockOff int64 `json:"clock_off,omitempty"`
}

// ReportResponse tells the agent who it is. From then on its key is its session.
type ReportResponse struct {
	MachineID string `json:"machine_id"`
	// Nodes are the base URLs of the nodes this machine may turn to, the one that
	// answers first, then the others, best first.
	Nodes []string `json:"nodes,omitempty"`
	// Time is the node's, in seconds since 1970. Only an agent with an Uplink is told, since its own may be hours old.
	Time int64 `json:"time,omitempty"`
}

// Verdict is what a waiting agent is to do.
type Verdict string

// ParamAgentTime is the agent's time in a poll, in Unix seconds. The agent's signature covers it.
const ParamAgentTime = "time"

// The verdicts of GET /api/v1/agent/approval/{mac}, a long poll: the node holds
// it for up to 25 s and answers at once when something is decided.
const (
	VerdictWait    Verdict = "wait"    // nothing decided; ask again
	VerdictInstall Verdict = "install" // SignedGrant is set
	VerdictReboot  Verdict = "reboot"  // boot the machine's own disk
	VerdictReport  Verdict = "report"  // the node does not know this boot: report again

	VerdictBMCAccount Verdict = "bmc_account" // BMCAccount is set
)

// ApprovalResponse answers the long poll.
type ApprovalResponse struct {
	Verdict Verdict `json:"verdict"`
	Reason  string  `json:"reason"` // a sentence for the machine's console
	// SignedGrant is the permission to erase. What is not signed grants nothing.
	SignedGrant *SignedGrant `json:"signed_grant,omitempty"`
	// Nodes is as in ReportResponse: nodes come and go while a machine waits.
	Nodes []string `json:"nodes,omitempty"`
	// Elsewhere says, with "wait", that the node is cut off from the others and
	// that one of them may know more: ask there next.
	Elsewhere bool `json:"elsewhere,omitempty"`
	// BMCAccount is the account to create on the machine's BMC.
	BMCAccount *BMCAccount `json:"bmc_account,omitempty"`
	// Check is the test to run.
	Check *Check `json:"check,omitempty"`
}

// StatusRequest changes a task's status: POST /api/v1/agent/status. "installing" is the
// compare-and-set that must be answered 204 before the first destructive byte; "completed" and
// "failed" end the task. Repeating one is harmless.
type StatusRequest struct {
	TaskID     string     `json:"task_id"`
	Generation uint64     `json:"generation"`
	Status     Status     `json:"status"`
	PlanHash   string     `json:"plan_hash,omitempty"` // with "installing"
	Epoch      uint64     `json:"epoch,omitempty"`     // of the grant, with "installing"
	Error      *TaskError `json:"error,omitempty"`     // with "failed"
	// Progress is the last progress, sent with "completed": this node may not be the one that received
	// it.
	Progress *Progress `json:"progress,omitempty"`
	// FastBoot is absent if the agent has not tried one.
	FastBoot *FastBootResult `json:"fast_boot,omitempty"`
	// HostKey, with "completed", is the public half of the key that Grant.HostKey has asked for.
	HostKey string `json:"host_key,omitempty"`
	// Keep, with a final status, means that no known node could commit it. A node that is cut off then
	// queues it for later.
	Keep bool `json:"keep,omitempty"`
}

// ProgressRequest is POST /api/v1/agent/progress.
type ProgressRequest struct {
	TaskID     string `json:"task_id"`
	Generation uint64 `json:"generation"`
	Progress
}

// LogRequest carries lines of the agent's console to the node:
// POST /api/v1/agent/log.
type LogRequest struct {
	TaskID string   `json:"task_id,omitempty"`
	Lines  []string `json:"lines"`
}
