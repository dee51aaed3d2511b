package agents

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
)

// failingDisks returns the disks of the plan that an agent blames for its failure. plan may be nil.
func failingDisks(plan *wire.Plan, e *wire.TaskError) (failing []wire.DiskID) {
	if plan == nil {
		return nil
	}
	disks := plan.Disks()
	// An agent that has been waiting since before the upgrade says it only in its message, whose words are settled.
	inWords := len(e.Failing) == 0 && (e.Code == wire.CodeVerifyFailed || e.Code == wire.CodeDiskError && strings.Contains(e.Message, "replace it"))
	for _, d := range disks {
		meant := len(disks) == 1 || strings.Contains(e.Message, " "+d.String()+") is failing")
		if slices.Contains(e.Failing, d.DiskID) || inWords && meant {
			failing = append(failing, d.DiskID)
		}
	}
	return failing
}
