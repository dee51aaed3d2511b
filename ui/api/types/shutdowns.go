package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// ShownPower is the part of a request that repeats what a review has shown about the power.
type ShownPower struct {
	Power     fleet.PowerChange `json:"power,omitempty" enum:"none,power_on,restart" doc:"The review's start.how if that is power_on or restart, and otherwise none. LPMOS does no more than this. If absent, what a review would show now"`
	Shutdowns *int              `json:"shutdowns,omitempty" minimum:"0" doc:"How many running machines this shuts down. It is checked if given, and the policy may demand it"`
}

// ApprovedInstall is an approval that a start of the machine would carry out.
type ApprovedInstall struct {
	TaskID   string           `json:"task_id,omitempty" doc:"Absent for a profile"`
	Disks    []string         `json:"disks" doc:"Those that would be erased, by serial or else WWN"`
	PlanHash string           `json:"plan_hash"`
	Until    time.Time        `json:"until,omitzero" doc:"Absent for an erase that has begun, whose approval does not expire"`
	Erase    wire.EraseMethod `json:"erase,omitempty" doc:"The method, if it installs nothing and only erases"`
}
