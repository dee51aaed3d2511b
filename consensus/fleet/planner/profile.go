package planner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet/planning"
)

// planProfile chooses the disks for a profile that erases. Only the profile knows what will be written.
func planProfile(m *planning.Machine, spec spec, img *planning.Image, profile *planning.Profile) (wire.Plan, error) {
	isOSDiskUnknown := m.Installed != nil && !m.Installed.Disk.Known()
	if isOSDiskUnknown && !namesDisk(profile) { // it lists every disk again, so there is nothing to choose
		spec.Disk, spec.reinstall = cmp.Or(spec.Disk, "smallest"), nil
	}
	plan, err := planDisks(m, spec, img)
	if err != nil {
		return wire.Plan{}, err
	}
	if err := addDisks(&plan, m, spec, img, profile); err != nil {
		return wire.Plan{}, withDriverHint(err, m)
	}
	if err := addSideEffects(&plan, m, profile); err != nil {
		return wire.Plan{}, err
	}
	return plan, nil
}

// addSideEffects adds the disks that the installer may erase besides those in the plan, which it is given. It refuses
// an install that would stop halfway, or change a disk without erasing it.
func addSideEffects(plan *wire.Plan, m *planning.Machine, profile *planning.Profile) error {
	bound := bindingOf(profile)
	if bound.unbound != nil {
		addEndangered(plan, m, func(wire.Disk) bool { return true })
		plan.Untouched = []wire.PlanDisk{} // what is left is read-only media
		plan.Findings = slices.DeleteFunc(plan.Findings, impliesOthersStay)
		warn(plan, found("profile_may_erase_all", "profile", profile.Name, "because", bound.unbound))
		if !namesDisk(profile) && len(plan.Disks()) > 1 {
			note(plan, found("installer_chooses_disk", "profile", profile.Name))
		}
		return nil
	}
	given := erasedBy(plan, m)
	addSharedStorage(plan, m, given, bound.reach, profile)
	if bound.wipesUnrecognized {
		wiped := addEndangered(plan, m, isUnrecognized)
		if len(wiped) > 0 {
			warn(plan, found("profile_has_zerombr", "profile", profile.Name, "disks", plain.Disks(wiped)))
		}
	}
	kept := otherDisks(distinctDisks(m.Inventory), erasedBy(plan, m))
	if why := bound.obstacle(m, given, kept); why != nil {
		refusal := found("installer_cannot_finish", "profile", profile.Name, "machine", m.Name, "because", why)
		return conflict(refusal)
	}
	warn(plan, found("profile_writes", "profile", profile.Name))
	return nil
}

// addSharedStorage adds the other members of the storage that the installer dismantles on its disks.
func addSharedStorage(plan *wire.Plan, m *planning.Machine, given []wire.Disk, r reach, profile *planning.Profile) {
	var kinds []string
	members := addEndangered(plan, m, func(other wire.Disk) bool {
		for _, d := range given {
			if kind := r.cleared(d, other, m.Inventory.Disks); kind != "" {
				kinds = append(kinds, kind)
				return true
			}
		}
		return false
	})
	if len(members) == 0 {
		return
	}
	slices.Sort(kinds)
	storage := strings.Join(slices.Compact(kinds), ", ")
	plan.Findings = slices.DeleteFunc(plan.Findings, func(f wire.Finding) bool { return f.Kind == "running_half_stays" })
	warn(plan, found("profile_removes_arrays", "profile", profile.Name, "disks", plain.Disks(members), "storage", storage))
}

// IsTrueOfInstaller reports whether a plan that was made earlier still lists every disk that its installer would
// change, and promises no setting that the installer would not get.
func IsTrueOfInstaller(in planning.Input, plan *wire.Plan) bool {
	listed := plan.Disks()
	if checkInstaller(in) != nil || len(listed) < in.Profile.Disks {
		return false
	}
	again := wire.Plan{Erase: listed[0], AlsoErase: slices.Clone(listed[1:in.Profile.Disks])}
	if addSideEffects(&again, in.Machine, in.Profile) != nil {
		return false
	}
	isListed := func(d wire.Disk) bool { return planning.HasDisk(erasedBy(plan, in.Machine), d.ID()) }
	return !slices.ContainsFunc(erasedBy(&again, in.Machine), func(d wire.Disk) bool { return !isListed(d) })
}

// impliesOthersStay reports whether a finding about the choice of a disk suggests that the other disks are safe.
func impliesOthersStay(f wire.Finding) bool {
	kinds := []string{"chosen_by_default", "data_disk_passed_over", "one_of_several", "running_os_stays", "running_half_stays"}
	return slices.Contains(kinds, f.Kind)
}

// addEndangered adds the writable disks that the installer may erase although they were not chosen for it, so that
// they need an approval too. It returns their names.
func addEndangered(plan *wire.Plan, m *planning.Machine, isEndangered func(wire.Disk) bool) (names []string) {
	disks, _ := onePath(m.Inventory.Disks)
	slices.SortStableFunc(disks, bySize) // the kernel's order may change between boots, and the plan must not
	for _, d := range disks {
		isSame := func(other wire.PlanDisk) bool { return other.DiskID == d.ID() }
		if d.ReadOnly || slices.ContainsFunc(plan.Disks(), isSame) || !isEndangered(d) {
			continue
		}
		plan.AlsoErase = append(plan.AlsoErase, planning.PlanDisk(d))
		plan.Untouched = slices.DeleteFunc(plan.Untouched, isSame)
		warn(plan, cautions(d, "disk "+d.ID().String(), "")...)
		names = append(names, d.ID().String())
	}
	return names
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
		if want == "" && spec.reinstall != nil && i+1 < len(m.ProfileDisks) { // the earlier install's
			want = m.ProfileDisks[i+1].String()
		}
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
