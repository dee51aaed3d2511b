package power

import (
	"context"
	"slices"

	"github.com/lpmos/lpmos/appliance/power/bmc"
	"github.com/lpmos/lpmos/consensus/fleet"
)

// noteSecureBoot spares a machine with Secure Boot the attempt with iPXE, which would use up its one network boot.
// It is only a hint, so errors do not stop the request.
func (j *job) noteSecureBoot(ctx context.Context) {
	reader, canRead := j.driver.(bmc.SecureBootReader)
	known := j.m.Learned
	if !canRead || known.Failed != "" { // what its boots have shown comes first
		return
	}
	enabled, err := reader.SecureBoot(ctx)
	if err != nil {
		return
	}
	learned := fleet.LearnedBootloader{Seq: known.Seq + 1}
	if enabled {
		learned.Use, learned.Reported = fleet.BootloaderShim, j.m.ReportedAt
	}
	// The agent's report is as good as the BMC's word, unless the two disagree.
	reportedOn := j.m.Inventory != nil && j.m.Inventory.Firmware.SecureBoot
	isOutdated := known.Use == fleet.BootloaderShim && !enabled
	isNews := enabled && !reportedOn && (known.Use != learned.Use || !known.Reported.Equal(learned.Reported))
	if isOutdated || isNews {
		_, _ = j.Cluster.Propose(ctx, fleet.LearnBootloader{MachineID: j.m.ID, Learned: learned})
	}
}

// hasBootedAnOS reports whether the request is for a failed bootloader, and an OS has used the network since.
func (j *job) hasBootedAnOS() bool {
	since := j.m.Power.Request.StuckSince
	return !since.IsZero() && slices.ContainsFunc(j.m.IDs.MACs, func(mac string) bool {
		_, system := j.Asked(mac, since)
		return system
	})
}

func errBootedAnOS() error {
	return &bmc.Error{Kind: fleet.ProblemNetboot, Text: "the bootloader failed, and the machine booted an OS instead, which was left running",
		Hint: "Check the console. To try the next bootloader, retry the task with --restart."}
}
