package fleet

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// Plans have a fallback from LevelPlans on, and only for agents that know of it. This file bridges the upgrade. It
// runs before the log, so it can change without a level.

// withoutRefusedCommands hides the erase commands of a disk whose built-in erase has just failed. Below LevelPlans,
// every retry would otherwise get the same plan. The retry now gets an overwrite, which a user approves like any other
// plan.
func (s *State) withoutRefusedCommands(b ReportMachine) ReportMachine {
	if len(s.certificates) == 0 {
		return b
	}
	var certificates []*EraseCertificate
	for _, m := range s.machinesWith(idsAtLevel5(&b.Inventory)) {
		certificates = append(certificates, s.certificatesNear(m)...)
	}
	b.Inventory.Disks = slices.Clone(b.Inventory.Disks)
	for i, d := range b.Inventory.Disks {
		// A disk that cannot be read may need another sanitize before it takes any write.
		if d.Erasing != nil && d.Contents.Unreadable == "" && hasJustRefused(d.ID(), certificates) {
			offer := *d.Erasing
			offer.Commands = nil
			b.Inventory.Disks[i].Erasing = &offer
		}
	}
	return b
}

// hasJustRefused reports whether the last erase of the disk was to clear it by a command of its own, which failed.
func hasJustRefused(id wire.DiskID, oldestFirst []*EraseCertificate) bool {
	for _, e := range slices.Backward(oldestFirst) {
		if d := findCertified(slices.Concat(e.Erased, e.NotErased), id, true); d != nil && d.Command != "" {
			return e.Method == wire.EraseClear && d.Why == WhyFailed && d.Command.IsDisksOwn()
		}
	}
	return false
}

// keepForNewerAgent lets an approval that rests on an older agent's report stand when a newer agent first reports,
// if that one only tells more. The plan gets no fallback, and the certificate adds the hidden places. It may be nil.
func (k keeper) keepForNewerAgent(in planning.Input) *wire.Plan {
	old, reported := k.before.machines[in.Machine.ID], in.Machine.Inventory
	if in.Approved.Erasure == nil || old == nil || old.Inventory == nil || reported == nil {
		return nil
	}
	if old.Inventory.Version >= wire.VersionHidden || reported.Version < wire.VersionHidden {
		return nil
	}
	older, machine := withoutHidden(*reported), *in.Machine
	older.Version, older.Unusable = wire.VersionHidden-1, reported.UnusableDisks()
	machine.Inventory, in.Machine = &older, &machine
	p, err := k.Make(in)
	now := *old
	now.Inventory = reported
	if err != nil || len(k.before.changesSince(*in.Approved, &p, &now)) > 0 {
		return nil
	}
	return &p
}
