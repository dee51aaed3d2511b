package raid

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
	"github.com/lpmos/lpmos/consensus/fleet/refusal"
)

// PlanCreate chooses the drives of a new volume, or returns the healthy volume that already satisfies the request.
func PlanCreate(s hwraid.Storage, level, drives string) (change hwraid.Change, existing *hwraid.Volume, err error) {
	r, err := parseRequest(level, drives)
	if err != nil {
		return change, nil, err
	}
	if len(s.Controllers) == 0 {
		return change, nil, conflict("the BMC lists no storage controller; power the machine on, or use software RAID")
	}
	choose := r.chooseByRule
	if r.serials != nil {
		choose = r.chooseBySerial
	}
	chosen, existing, err := choose(s)
	if err != nil || existing != nil {
		return change, existing, err
	}
	change = hwraid.Change{Action: hwraid.Create, Controller: chosen.controller.ID, Level: r.level, Drives: chosen.drives}
	if err := checkCreate(s, chosen.controller, change); err != nil {
		return hwraid.Change{}, nil, err
	}
	return change, nil, nil
}

// group is some drives of one controller, in the controller's order.
type group struct {
	controller *hwraid.Controller
	drives     []hwraid.Drive
}

func (r *request) chooseBySerial(s hwraid.Storage) (chosen group, existing *hwraid.Volume, err error) {
	for _, serial := range r.serials {
		owners := controllersWith(s, serial)
		switch {
		case len(owners) == 0:
			return chosen, nil, conflict("no drive has the serial number %q; lpmos machine raid lists the drives", serial)
		case len(owners) > 1:
			return chosen, nil, conflict("several drives have the serial number %s; choose other drives", serial)
		case chosen.controller != nil && chosen.controller != owners[0]:
			return chosen, nil, conflict("the drives are on different controllers, %s and %s; choose drives of one",
				chosen.controller.ID, owners[0].ID)
		}
		chosen.controller = owners[0]
	}
	chosen.drives = filter(chosen.controller.Drives, func(d hwraid.Drive) bool { return containsFold(r.serials, d.Serial) })
	existing = volumeOf(chosen.controller, r.level, chosen.drives)
	if existing != nil && !isHealthy(chosen.controller, existing) {
		return chosen, nil, unhealthyVolume(chosen.controller, existing)
	}
	return chosen, existing, nil
}

func (r *request) chooseByRule(s hwraid.Storage) (chosen group, existing *hwraid.Volume, err error) {
	matches := r.matcher(s)
	var groups []group
	var problems []string
	for i := range s.Controllers {
		c := &s.Controllers[i]
		if !r.allowsController(c) {
			continue
		}
		volume, err := r.matchingVolume(c, matches)
		if err != nil {
			return chosen, nil, err
		}
		existing = cmp.Or(existing, volume)
		drives := filter(c.Drives, matches)
		if err := checkLevel(c, r.level); err != nil && len(drives) > 0 {
			problems = append(problems, err.Error())
			continue
		}
		groups = append(groups, r.candidates(c, drives)...)
		problems = append(problems, driveProblems(s, c, drives)...)
	}
	if existing != nil {
		return chosen, existing, nil
	}
	if len(groups) > 1 {
		return chosen, nil, r.ambiguous(groups)
	}
	if len(groups) == 0 {
		return chosen, nil, r.tooFew(problems)
	}
	chosen = groups[0]
	usable := filter(chosen.drives, func(d hwraid.Drive) bool { return whyUnusable(s, chosen.controller, d) == "" })
	// Without a count, the rule asks for all drives. Leaving one out would silently make a smaller volume.
	count := cmp.Or(r.count, len(chosen.drives))
	if len(usable) < count {
		return chosen, nil, r.tooFew(driveProblems(s, chosen.controller, chosen.drives))
	}
	chosen.drives = usable[:count]
	return chosen, nil, nil
}

// matcher adds "smallest" and "largest" to the rule's conditions. Drives in use count, so that the words mean the
// same drives before and after the volume is created.
func (r *request) matcher(s hwraid.Storage) func(hwraid.Drive) bool {
	var sizes []uint64
	for _, c := range s.Controllers {
		for _, d := range c.Drives {
			if r.allowsController(&c) && !isUnreadable(d) && r.matches(d) {
				sizes = append(sizes, d.SizeBytes)
			}
		}
	}
	if !r.rule.Single || len(sizes) == 0 {
		return r.matches
	}
	size := slices.Min(sizes)
	if r.rule.Largest {
		size = slices.Max(sizes)
	}
	return func(d hwraid.Drive) bool { return r.matches(d) && plain.Bytes(d.SizeBytes) == plain.Bytes(size) }
}

// matchingVolume looks for the volume that an earlier run of the request would have created. If that volume may be
// there but has lost drives, the request is refused, so that a repeat never takes further drives.
func (r *request) matchingVolume(c *hwraid.Controller, matches func(hwraid.Drive) bool) (*hwraid.Volume, error) {
	var found *hwraid.Volume
	for i := range c.Volumes {
		v := &c.Volumes[i]
		members := membersOf(c, v)
		hasOtherLevel := v.Level != "" && v.Level != r.level
		hasMoreDrives := r.count > 0 && len(v.Drives) > r.count
		hasOtherDrives := slices.ContainsFunc(members, func(d hwraid.Drive) bool { return !isUnreadable(d) && !matches(d) })
		switch {
		case hasOtherLevel || hasMoreDrives || hasOtherDrives:
		case !isHealthy(c, v):
			return nil, unhealthyVolume(c, v)
		case v.Level == "" || !areMembersKnown(c, v) || slices.ContainsFunc(members, isUnreadable):
			return nil, conflict("volume %s on %s may already match the rule, but the BMC does not report its "+
				"level or all of its drives; to add a volume, name the drives by serial number", v.ID, c.ID)
		case r.count == 0 || len(members) == r.count:
			found = cmp.Or(found, v)
		}
	}
	return found, nil
}

// candidates returns each set of like drives that is large enough. Drives that are unusable for now count too, so
// that a failed or foreign drive does not redirect a rule to drives of another kind.
func (r *request) candidates(c *hwraid.Controller, matching []hwraid.Drive) (groups []group) {
	free := filter(matching, func(d hwraid.Drive) bool { return !isUnreadable(d) && !isTaken(c, d) })
	dead := filter(c.Drives, func(d hwraid.Drive) bool { return isUnreadable(d) && !isTaken(c, d) })
	isPlainAdapter := len(c.Levels) == 0 && !slices.ContainsFunc(free, func(d hwraid.Drive) bool { return isFree(c, d) })
	if isPlainAdapter {
		return nil
	}
	for len(free) > 0 {
		kind := kindOf(free[0])
		isAlike := func(d hwraid.Drive) bool { return kindOf(d) == kind }
		alike := append(filter(free, isAlike), dead...)
		free = slices.DeleteFunc(free, isAlike)
		if len(alike) >= r.count {
			groups = append(groups, group{c, alike})
		}
	}
	return groups
}

// kindOf describes a drive in the words of a rule.
func kindOf(d hwraid.Drive) string {
	size := strings.ReplaceAll(plain.Bytes(d.SizeBytes), " ", "")
	return strings.Join(strings.Fields(d.Media+" "+d.Protocol+" "+size), " ")
}

func (r *request) ambiguous(groups []group) error {
	var rules []string
	for _, g := range groups {
		rule := kindOf(g.drives[0])
		if slices.ContainsFunc(groups, func(other group) bool { return other.controller != g.controller }) || r.controller != "" {
			rule += fmt.Sprintf(` controller="%s"`, g.controller.ID)
		}
		if r.count > 0 {
			rule = fmt.Sprintf("count=%d %s", r.count, rule)
		}
		rules = append(rules, "'"+rule+"'")
	}
	return conflict("the rule fits %d different sets of drives; choose one with %s",
		len(groups), strings.Join(rules, " or "))
}

func (r *request) tooFew(problems []string) error {
	wanted := driveCounts[r.level].words
	if r.count > 0 {
		wanted = plain.Count(r.count, "drive")
	}
	if len(problems) == 0 {
		return conflict("the rule needs %s of one size and kind on one controller, and too few match; "+
			"lpmos machine raid lists the controllers and drives", wanted)
	}
	const mostShown = 4
	if len(problems) > mostShown {
		problems = append(problems[:mostShown], fmt.Sprintf("And %d more", len(problems)-mostShown))
	}
	return conflict("the rule needs %s, but not all that match can be used: %s", wanted, strings.Join(problems, ". "))
}

// PlanDelete describes the deletion of a volume, which is named by its ID or as CONTROLLER/ID.
func PlanDelete(s hwraid.Storage, volume string) (hwraid.Change, error) {
	var change hwraid.Change
	var err error
	var all, named []string
	for _, c := range s.Controllers {
		for _, v := range c.Volumes {
			fullName := c.ID + "/" + v.ID
			all = append(all, fullName)
			if volume == v.ID || volume == fullName {
				named = append(named, fullName)
				change, err = deletionOf(&c, &v)
			}
		}
	}
	switch {
	case len(all) == 0:
		return hwraid.Change{}, conflict("there is no volume %q; the machine has no RAID volumes", volume)
	case len(named) == 0:
		return hwraid.Change{}, conflict("there is no volume %q; choose from %s", volume, strings.Join(all, ", "))
	case len(named) > 1:
		return hwraid.Change{}, conflict("several controllers have a volume %s; write %s", volume, strings.Join(named, " or "))
	}
	return change, err
}

func deletionOf(c *hwraid.Controller, v *hwraid.Volume) (hwraid.Change, error) {
	members := membersOf(c, v)
	// Only a dead drive may be identified by its bay.
	isAnonymous := func(d hwraid.Drive) bool { return d.Serial == "" && d.Health != hwraid.Failed }
	if !areMembersKnown(c, v) || slices.ContainsFunc(members, isAnonymous) {
		return hwraid.Change{}, conflict("the BMC does not identify all drives of volume %s, so an approval "+
			"cannot name them; delete the volume in the BMC's web interface", v.ID)
	}
	return hwraid.Change{Action: hwraid.Delete, Controller: c.ID, Level: v.Level, Volume: v.ID, WWN: v.WWN, Drives: members}, nil
}

func conflict(format string, args ...any) error {
	return refusal.New(refusal.Conflict, format, args...)
}
