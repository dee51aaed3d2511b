package types

import "time"

// PolicyRequest is the body of PUT /policy.
type PolicyRequest struct {
	ApprovalCap           int    `json:"approval_cap" minimum:"1" maximum:"1000" doc:"Number of plans that can be approved within the approval time window before a second approver is required"`
	ApprovalWindowMinutes int    `json:"approval_window_minutes" minimum:"1" maximum:"1440"`
	SecondApprover        string `json:"second_approver" enum:"cap,always,never" doc:"When a second approver is required: only when the approval cap is exceeded, always, or never"`
	ApprovalLifeMinutes   int    `json:"approval_life_minutes,omitempty" minimum:"5" maximum:"1440" doc:"How long a new approval stays valid; omit it to keep the current value"`
	PowerGapSeconds       *int   `json:"power_gap_seconds,omitempty" minimum:"0" maximum:"60" doc:"Delay between powering on machines. Omit to keep the current value"`
	SoftOffSeconds        *int   `json:"soft_off_seconds,omitempty" minimum:"0" maximum:"1800" doc:"Time allowed for a graceful shutdown before power is cut. Omit to keep the current value"`
	ConfirmShutdowns      string `json:"confirm_shutdowns,omitempty" enum:"interactive,always" doc:"Who must confirm the number of machines to shut down: terminal and dashboard users (interactive), or scripts too (always). Omit to keep the current value"`
	Concerns              string `json:"concerns,omitempty" enum:"warn,refuse" doc:"How to handle installs on machines with unaccepted hardware faults. Omit to keep the current value"`
	KeepTasks             *int   `json:"keep_tasks,omitempty" minimum:"0" maximum:"1000" doc:"Number of finished tasks to keep per machine besides its latest, or 0 to keep all. Older tasks are deleted at once, unless they are still needed. Omit to keep the current value"`
}

// ErasePolicy limits how much one person can approve.
type ErasePolicy struct {
	PolicyRequest
	By        string    `json:"by,omitempty" doc:"User who last changed the policy"`
	ChangedAt time.Time `json:"changed_at,omitzero"`

	Version string `json:"version,omitempty" readOnly:"true" doc:"Send it in If-Match to detect a concurrent change"`
}
