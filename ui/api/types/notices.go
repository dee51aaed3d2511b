package types

// NoticeLevel is how much a notice matters to the approver.
type NoticeLevel string

// The levels, most severe first.
const (
	NoticeBlocker NoticeLevel = "blocker" // the machine has no plan
	NoticeDanger  NoticeLevel = "danger"  // the install is likely to fail, or data is at stake beyond the plan
	NoticeWarning NoticeLevel = "warning"
	NoticeRoutine NoticeLevel = "routine" // needs no decision
)

// Notice is a problem, warning or routine note in a review.
type Notice struct {
	Level  NoticeLevel `json:"level" enum:"blocker,danger,warning,routine"`
	Title  string      `json:"title,omitempty" doc:"Short generic title for grouping similar notices. If omitted, display the text field instead"`
	Text   string      `json:"text"`
	Reason string      `json:"reason,omitempty" doc:"The text without its advice to run lpmos image prepare. Only present in a review, if the text includes that advice"`
	Brief  string      `json:"brief,omitempty" doc:"The text without command-line flags, for clients with their own controls. Only present if the text advises a flag"`
	Preset string      `json:"preset,omitempty" doc:"The preset to name in the request to resolve this notice"`
}
