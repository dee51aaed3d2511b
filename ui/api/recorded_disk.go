package api

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/wire"
	"github.com/lpmos/lpmos/consensus/fleet"
	"github.com/lpmos/lpmos/consensus/fleet/planner"
	"github.com/lpmos/lpmos/consensus/fleet/settings"
	"github.com/lpmos/lpmos/ui/api/types"
)

// checkRecordedDisk refuses a request that names particular disks if the machine's record, which comes first, selects
// others. A rule gives way to the record. spec is the install that the record leads to.
func checkRecordedDisk(st *fleet.State, m *fleet.Machine, spec fleet.Spec, requested string) error {
	if m.Disk == "" || spec.OnlyErases() || requested == "" || strings.EqualFold(m.Disk, requested) {
		return nil
	}
	var disks []wire.Disk
	if m.Inventory != nil {
		disks = m.Inventory.Disks
	}
	isSerial := slices.ContainsFunc(disks, func(d wire.Disk) bool { return strings.EqualFold(d.Serial, requested) })
	if !isSerial && settings.IsDiskRule(settings.AsDiskRule(requested)) {
		return nil
	}
	if m.Inventory != nil { // the two may be different words for the same disks
		plan, err := st.MakePlan(m, spec, st.Image(spec.ImageName()))
		if err == nil && installsOn(&plan, disks, settings.DiskNames(requested)) {
			return nil
		}
	}
	return types.NewProblem(http.StatusConflict, fmt.Sprintf("you specified disk %q, but the record of machine %s selects %q; "+
		"omit the disk, or change the record with lpmos machine set %[2]s --disk", requested, m.Name, m.Disk))
}

// installsOn reports whether the plan erases all the named disks, and puts the OS on one of them.
func installsOn(plan *wire.Plan, disks []wire.Disk, names []string) bool {
	isNamed := func(planned wire.PlanDisk, name string) bool {
		paths := slices.DeleteFunc(slices.Clone(disks), func(d wire.Disk) bool { return d.ID() != planned.DiskID })
		return planner.HasDisk(paths, name)
	}
	for _, name := range names {
		if !slices.ContainsFunc(plan.Disks(), func(d wire.PlanDisk) bool { return isNamed(d, name) }) {
			return false
		}
	}
	return slices.ContainsFunc(names, func(name string) bool { return isNamed(plan.Erase, name) })
}
