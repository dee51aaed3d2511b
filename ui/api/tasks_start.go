package api

import "time"

// Start says beforehand how a machine that is not running the agent gets to netboot.
type Start struct {
	How        string    `json:"how" enum:"power_on,restart,by_hand"`
	Text       string    `json:"text" doc:"Follows the machine's name, such as: is off: it will be powered on"`
	InAdvance  bool      `json:"in_advance,omitempty" doc:"The plan can be approved now, from the last report"`
	Later      string    `json:"later,omitempty" doc:"Why it cannot, in spite of restart"`
	ReportedAt time.Time `json:"reported_at,omitzero" doc:"When the agent last saw the disks"`
}
