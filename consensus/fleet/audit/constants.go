package audit

// lastingSubjects are the subjects of the audit records that installs and power cannot push out. Failed
// sign-ins are not among them, since anybody can cause those.
var lastingSubjects = []string{"user", "session", "token", "policy", "protection", "cluster", "webhook", "preset", "expectation", "bmc_network"}

// These are part of the log's meaning: other values need a new level.
const (
	MaxRecords   = 10_000
	MaxOlder     = 10_000 // lasting records that are kept beyond MaxRecords
	maxAuditList = 100    // items of a list among the arguments of a record
)

// FailedSignIn is the result of the records of NoteFailedLogins.
const FailedSignIn = "sign_in_refused"
