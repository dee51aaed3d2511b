package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// planProfile chooses the disks for a profile that erases. Only the profile knows what will be written.
func planProfile(m *planning.Machine, spec spec, img *planning.Image, profile *planning.Profile) (wire.Plan, error) {
	plan, err := planDisks(m, spec, img)
	if err != nil {
		return wire.Plan{}, err
	}
	if err := addDisks(&plan, m, spec, img, profile); err != nil {
		return wire.Plan{}, err
	}
	if profile.NamesDisk {
		warn(&plan, found("profile_writes", "profile", profile.Name))
	} else {
		warn(&plan, found("profile_names_no_disk", "profile", profile.Name))
	}
	return plan, nil
}

// addDisks gives a plan the further disks that are asked for, or that the profile's templates refer to.
// Those that nobody has named are chosen by the first disk's rule.
func addDisks(plan *wire.Plan, m *planning.Machine, spec spec, img *planning.Image, p *planning.Profile) error {
	first, count, wanted := spec.Disk, p.Disks, p.AlsoDisks
	if count > planning.MaxProfileDisks {
		return invalid("disks", found("too_many_profile_disks", "most", planning.MaxProfileDisks))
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
		choice, err := chooseDisk(free, want, img, func(wire.Disk) bool { return false }, spec.avoids)
		if err != nil {
			cause := asRefused(err)
			return &refused{code: cause.code, finding: found("profile_lacks_disks", "profile", p.Name, "count", count, "machine", m.Name, "disks", plain.Disks(plan.DiskNames()), "because", cause.finding)}
		}
		plan.AlsoErase = append(plan.AlsoErase, planning.PlanDisk(choice.disk))
		plan.Untouched = slices.DeleteFunc(plan.Untouched, func(d wire.PlanDisk) bool { return d.DiskID == choice.disk.ID() })
		note(plan, choice.notes...)
		warn(plan, choice.warnings...)
	}
	return nil
}
