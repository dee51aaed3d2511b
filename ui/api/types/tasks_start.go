package types

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Start says beforehand how a machine that is not running the agent gets to netboot.
type Start struct {
	How        string    `json:"how" enum:"power_on,restart,by_hand"`
	Text       string    `json:"text" doc:"Text to display after the machine name, such as: is off and will be powered on"`
	InAdvance  bool      `json:"in_advance,omitempty" doc:"Whether the plan can be approved now, based on the last inventory"`
	Later      string    `json:"later,omitempty" doc:"Why the machine must boot the agent before its plan can be approved, even if the request allows a reboot"`
	ReportedAt time.Time `json:"reported_at,omitzero" doc:"When the agent last scanned or wrote to the disks"`
	Unverified bool      `json:"unverified,omitempty" doc:"Whether the BMC may belong to another machine. If true, a request that reboots the machine must include the shutdowns field as confirmation"`
	Unread     bool      `json:"unread,omitempty" doc:"Whether the power state is still unknown because the first BMC query has not finished. Request the review again to get the result"`
}

// Awaited says whether a machine can come to its review without an approval.
type Awaited struct {
	Problem string `json:"problem,omitempty" doc:"Why waiting is useless, as text to display after the machine name"`
	PowerOn bool   `json:"power_on,omitempty" doc:"Whether a power-on with a network boot would bring it. Only set if the request allows a reboot"`
	Running bool   `json:"running,omitempty" doc:"Whether it is powered on, with no sign of a network boot"`
	Failure string `json:"failure,omitempty" doc:"Why the last power action failed"`
}

// The values of Start.How.
const (
	StartPowerOn = "power_on"
	StartRestart = "restart" // a running system is shut down
	StartByHand  = "by_hand"
)

// Change is what a request sends back as power. s may be nil.
func (s *Start) Change() fleet.PowerChange {
	if s == nil || s.How == StartByHand {
		return fleet.ChangeNone
	}
	return fleet.PowerChange(s.How)
}

// IsUnverified reports whether the start could reach another machine. s may be nil.
func (s *Start) IsUnverified() bool { return s != nil && s.Unverified }
