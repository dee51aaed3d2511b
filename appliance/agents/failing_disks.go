package agents

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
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

// gradeUnreadable marks the disks as bad that m's agent could not read, since SMART often calls them healthy.
func gradeUnreadable(readings []wire.DiskHealth, m *fleet.Machine) {
	for i, h := range readings {
		reason := whyUnreadable(m, h.Disk)
		// If the agent gives the same reason for its own grade, the disk is only busy with a sanitize.
		if reason != "" && h.Grade != wire.GradeBad && h.Reason != reason {
			readings[i].Grade, readings[i].Reason = wire.GradeBad, "it is unreadable: "+reason
		}
	}
}

// whyUnreadable returns "" unless the disk is part of the machine, and no path to it can be read.
func whyUnreadable(m *fleet.Machine, id wire.DiskID) (reason string) {
	for _, d := range m.Inventory.Disks {
		if d.ID() != id {
			continue
		}
		awaitsWrite := m.Erased != nil && len(planning.OfferOf(d).WriteAfter) > 0
		if d.Contents.Unreadable == "" || planning.Removable(d) || planning.Remote(d) || awaitsWrite {
			return ""
		}
		reason = d.Contents.Unreadable
	}
	return reason
}
