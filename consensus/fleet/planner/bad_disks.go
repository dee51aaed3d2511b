package planner

import (
	"slices"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// planOnSoundDisks makes the plan, and then tries to do without the bad disks that a rule has chosen for it.
// Where no sound disk fits, the plan stays as it is, and the review warns of the machine's health.
func planOnSoundDisks(in planning.Input) (wire.Plan, error) {
	sp := specOf(in)
	p, err := makePlan(in, sp)
	if err != nil || len(in.Advice.BadDisks) == 0 {
		return p, err
	}
	m := in.Machine
	isBad := func(d wire.Disk) bool { return slices.Contains(in.Advice.BadDisks, d.ID()) }
	bad := disksWhere(usedBy(&p, m), isBad)
	for _, d := range bad {
		// Sparing a bad disk must not cost data, unless the rule was choosing among like disks with data anyway.
		erased, used := erasedBy(&p, m), usedBy(&p, m)
		sp.avoided = disksWhere(m.Inventory.Disks, func(other wire.Disk) bool {
			isLike := holdsOtherData(m, d) && alikeInSize(d, other) && !m.HoldsDataSet(other)
			costsData := holdsOtherData(m, other) && !planning.HasDisk(erased, other.ID()) && !isLike
			return other.ID() == d.ID() || !planning.HasDisk(used, other.ID()) && (isBad(other) || costsData)
		})
		sounder, err := makePlan(in, sp)
		if err != nil || planning.HasDisk(usedBy(&sounder, m), d.ID()) {
			continue
		}
		// Data disks become fewer only to give the system a sound one.
		hadSystem := slices.ContainsFunc(planning.SystemDisksOf(&p), func(system wire.PlanDisk) bool { return system.DiskID == d.ID() })
		if hadSystem || len(usedBy(&sounder, m)) == len(used) {
			p = sounder
		}
	}
	for _, d := range otherDisks(bad, usedBy(&p, m)) {
		warn(&p, found("bad_disk_passed_over", "disk", d.ID()))
	}
	return p, nil
}

// usedBy returns the disks that get a system or new data.
func usedBy(p *wire.Plan, m *planning.Machine) []wire.Disk {
	return disksWhere(erasedBy(p, m), func(d wire.Disk) bool {
		return !slices.ContainsFunc(p.Disks(), func(erased wire.PlanDisk) bool { return erased.DiskID == d.ID() && erased.Emptied })
	})
}

// avoids reports whether rules pass over the disk.
func (sp spec) avoids(d wire.Disk) bool { return planning.HasDisk(sp.avoided, d.ID()) }
