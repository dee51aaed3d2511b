package wire

// Finding is something that a planner tells the person who approves, or its reason to make no plan.
type Finding struct {
	Kind     string            `json:"kind" doc:"What was found, such as old_mirror_stays. Later versions add kinds"`
	Severity Severity          `json:"severity,omitempty" enum:"note,warning,not_reached,refusal" doc:"Absent within another finding"`
	Args     map[string]string `json:"args,omitempty"`
	Because  []Finding         `json:"because,omitempty" doc:"Its reasons"`
	Hints    []Finding         `json:"hints,omitempty" doc:"What else may help"`

	// These are filled in when it is read, and are not stored.
	Text  string `json:"text,omitempty" doc:"The whole sentence, whose wording may change"`
	WayOn string `json:"way_on,omitempty" doc:"The part of it that says what to do"`
}

// Severity is how grave a finding is.
type Severity string

// The severities.
const (
	SeverityNote    Severity = "note"
	SeverityWarning Severity = "warning"
	// SeverityNotReached is for a place where data may remain. Its sentence is in Erasure.NotReached, and not among the warnings.
	SeverityNotReached Severity = "not_reached"
	SeverityRefusal    Severity = "refusal"
)
