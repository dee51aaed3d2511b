package wire

// Finding is something that a planner tells the person who approves, or its reason to make no plan.
type Finding struct {
	Kind     string            `json:"kind" doc:"Type of finding, such as old_mirror_stays. Future versions may add types"`
	Severity Severity          `json:"severity,omitempty" enum:"note,warning,not_reached,refusal" doc:"Omitted for nested findings"`
	Args     map[string]string `json:"args,omitempty"`
	Because  []Finding         `json:"because,omitempty" doc:"Causes of this finding"`
	Hints    []Finding         `json:"hints,omitempty" doc:"Additional suggestions"`

	// These are filled in when it is read, and are not stored.
	Text  string `json:"text,omitempty" doc:"Full human-readable message. The wording may change between versions"`
	WayOn string `json:"way_on,omitempty" doc:"The part of the message that describes the fix"`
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
