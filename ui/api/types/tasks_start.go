package types

import (
	"time"

	"github.com/lpmos/lpmos/consensus/fleet"
)

// Start says beforehand how a machine that is not running the agent gets to netboot.
type Start struct {
	How        string    `json:"how" enum:"power_on,restart,by_hand"`
	Text       string    `json:"text" doc:"Follows the machine's name, such as: is off: it will be powered on"`
	InAdvance  bool      `json:"in_advance,omitempty" doc:"The plan can be approved now, from the last report"`
	Later      string    `json:"later,omitempty" doc:"Why it cannot, even with restart"`
	ReportedAt time.Time `json:"reported_at,omitzero" doc:"When the agent last saw or wrote the disks"`
	Unverified bool      `json:"unverified,omitempty" doc:"Its BMC may be another machine's, so a restart has to be counted"`
	Unread     bool      `json:"unread,omitempty" doc:"Its BMC is being asked for the first time, so a later review will know more"`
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
