package types

import "time"

// Moment is one line of a machine's timeline: a boot event or an entry of its task's log. Steps common
// to all installs are milestones, timed from the previous one.
type Moment struct {
	At     time.Time `json:"at"`
	Source string    `json:"source" doc:"Event source: dhcp, tftp, http, script, router, stall or alarm, or the cluster-wide sources task and machine"`
	Text   string    `json:"text"`
	Hint   string    `json:"hint,omitempty" doc:"Suggested fix for a stalled boot or dropped request"`
	Stall  string    `json:"stall,omitempty" doc:"If this event marks a boot stalling or resuming, the reason code of the stall, such as loader-silent"`
	Step   string    `json:"step,omitempty"`
	Node   string    `json:"node,omitempty" doc:"Node that observed the event, if not this node"`

	Milestone string `json:"milestone,omitempty" doc:"Boot or install milestone that this event marks: asks, address, loader, ipxe, script, kernel, initrd, agent, task, approved, erasing, downloading, installing, configuring, written, erased, failed or up"`
	TookMS    int64  `json:"took_ms,omitempty" doc:"Milliseconds since the previous boot or install milestone"`
	Begins    bool   `json:"begins,omitempty" doc:"Whether this is the first milestone of a boot"`
	Waited    bool   `json:"waited,omitempty" doc:"Whether the time before this event was spent waiting for a user"`
	Slowest   bool   `json:"slowest,omitempty" doc:"Whether this was the slowest step of the boot, according to the duration_ms field"`

	DurationMS int64 `json:"duration_ms,omitempty" doc:"Duration of this step in milliseconds. For erasing, downloading, installing and configuring, the event marks the start of the step. For other steps, it marks the end"`
}
