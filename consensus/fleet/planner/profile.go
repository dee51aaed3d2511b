package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// planProfile chooses the disks for a profile that erases. Only the profile knows what will be written.
func planProfile(m *planning.Machine, spec spec, img *planning.Image, profile *planning.Profile, level int) (wire.Plan, error) {
	plan, err := planAtLevel(m, spec, img, level)
	if err != nil {
		return wire.Plan{}, err
	}
	if err := addDisks(&plan, m, spec.Disk, img, profile); err != nil {
		return wire.Plan{}, err
	}
	warning := "profile " + profile.Name + " does its own writing: LPMOS tells it which disk to use but cannot enforce that"
	if !profile.NamesDisk {
		warning = "profile " + profile.Name + " names no disk: the installer or the person at the console chooses which one to erase"
	}
	plan.Warnings = append(plan.Warnings, warning)
	return plan, nil
}

// addDisks gives a plan the further disks that are asked for, or that the profile's templates refer to.
// Those that nobody has named are chosen by the first disk's rule.
func addDisks(plan *wire.Plan, m *planning.Machine, first string, img *planning.Image, p *planning.Profile) error {
	count, wanted := p.Disks, p.AlsoDisks
	if count > planning.MaxProfileDisks {
		return refusal.Field("disks", "a profile can take %d disks at most", planning.MaxProfileDisks)
	}
	if rule, _ := parseDiskRule(first); rule == nil {
		first = "" // it names one disk
	}
	for i := range count - 1 {
		want := first
		if i < len(wanted) {
			want = wanted[i]
		}
		taken := plan.Disks()
		free := slices.DeleteFunc(slices.Clone(m.Inventory.Disks), func(d wire.Disk) bool {
			return slices.ContainsFunc(taken, func(t wire.PlanDisk) bool { return t.DiskID == d.ID() })
		})
		choice, err := chooseDisk(free, want, img, func(wire.Disk) bool { return false })
		if err != nil {
			return refusal.New(refusal.CodeOf(err), "profile %s takes %d disks, and machine %s has none besides %s: %v", p.Name, count, m.Name, plain.Disks(plan.DiskNames()), err)
		}
		plan.AlsoErase = append(plan.AlsoErase, planning.PlanDisk(choice.disk))
		plan.Untouched = slices.DeleteFunc(plan.Untouched, func(d wire.PlanDisk) bool { return d.DiskID == choice.disk.ID() })
		plan.Notes, plan.Warnings = append(plan.Notes, choice.notes...), append(plan.Warnings, choice.warnings...)
	}
	return nil
}
