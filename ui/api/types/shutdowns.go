package types

import (
	"time"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// ShownPower is the part of a request that repeats what a review has shown about the power.
type ShownPower struct {
	Power     fleet.PowerChange `json:"power,omitempty" enum:"none,power_on,restart" doc:"Most disruptive power action to allow. Send the value of the review's start.how field if it is power_on or restart, and none otherwise. Defaults to the action that a review would currently show"`
	Shutdowns *int              `json:"shutdowns,omitempty" minimum:"0" doc:"Number of running machines that you expect this request to shut down, sent as confirmation. Optional unless the policy requires it or a BMC is unverified"`
}

// ApprovedInstall is an approval that a start of the machine would carry out.
type ApprovedInstall struct {
	TaskID   string           `json:"task_id,omitempty" doc:"Task ID. Omitted for a boot profile"`
	Disks    []string         `json:"disks" doc:"Serials or WWNs of the disks that would be erased"`
	PlanHash string           `json:"plan_hash"`
	Until    time.Time        `json:"until,omitzero" doc:"When the approval expires. Omitted once an erase has started, because the approval then no longer expires"`
	Erase    wire.EraseMethod `json:"erase,omitempty" doc:"Erase method, for an erase-only task"`
	NextBoot bool             `json:"next_boot,omitempty" doc:"Whether it was approved for the next network boot, so that LPMOS does not boot the machine"`
}
