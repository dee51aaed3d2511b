package types

import "time"

// Moment is one line of a machine's timeline: a boot event or an entry of its task's log. Steps common
// to all installs are milestones, timed from the previous one.
type Moment struct {
	At     time.Time `json:"at"`
	Source string    `json:"source" doc:"Where it was seen: dhcp, tftp, http, script, router, stall, alarm; or task or machine, which every node knows"`
	Text   string    `json:"text"`
	Hint   string    `json:"hint,omitempty" doc:"What to do about a stall or a dropped request"`
	Stall  string    `json:"stall,omitempty" doc:"Id of the stall that begins or ends"`
	Step   string    `json:"step,omitempty"`
	Node   string    `json:"node,omitempty" doc:"The node that saw it, if not this one"`

	Milestone string `json:"milestone,omitempty" doc:"asks, address, loader, ipxe, script, kernel, initrd, agent, task, approved, erasing, downloading, installing, configuring, written, erased, failed or up"`
	TookMS    int64  `json:"took_ms,omitempty" doc:"Time since the previous milestone"`
	Begins    bool   `json:"begins,omitempty" doc:"The first milestone of a boot"`
	Waited    bool   `json:"waited,omitempty" doc:"The time was spent waiting for a person"`
	Slowest   bool   `json:"slowest,omitempty" doc:"No other milestone of its boot has a longer duration_ms"`

	DurationMS int64 `json:"duration_ms,omitempty" doc:"Duration of the step that the milestone names. Erasing, downloading, installing and configuring begin at their milestone; other steps end at it"`
}
