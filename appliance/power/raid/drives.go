package raid

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lpmos/lpmos/agent/plain/lazyregexp"
	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// checkCreate has every condition for a new volume. It runs when the drives are chosen, and again before sending.
func checkCreate(s hwraid.Storage, c *hwraid.Controller, change hwraid.Change) error {
	if err := checkLevel(c, change.Level); err != nil {
		return err
	}
	if c.Health == hwraid.Failed {
		return conflict("controller %s has failed; see the BMC's log, and repair or replace it", c.ID)
	}
	counts, known := driveCounts[change.Level]
	if !known || !counts.allows(len(change.Drives)) {
		return conflict("RAID %s needs %s, not %d; choose another level, or add count=N to the rule",
			change.Level, counts.words, len(change.Drives))
	}
	if problems := driveProblems(s, c, change.Drives); len(problems) > 0 {
		return conflict("%s", strings.Join(problems, ". "))
	}
	first := change.Drives[0]
	for _, d := range change.Drives {
		if d.Media != first.Media || d.Protocol != first.Protocol {
			return conflict("a volume cannot mix %s (%s) and %s (%s); choose drives of one media type and protocol",
				nameOf(first), kindOf(first), nameOf(d), kindOf(d))
		}
	}
	return nil
}

// checkLevel leaves the decision to the BMC if it lists no levels, as older firmware does.
func checkLevel(c *hwraid.Controller, level string) error {
	if len(c.Levels) > 0 && !slices.Contains(c.Levels, level) {
		return conflict("controller %s does not support RAID %s; choose from RAID %s",
			c.ID, level, strings.Join(c.Levels, ", "))
	}
	return nil
}

// driveProblems has one sentence for each reason why some of the drives cannot join a new volume.
func driveProblems(s hwraid.Storage, c *hwraid.Controller, drives []hwraid.Drive) (problems []string) {
	var reasons []string
	names := map[string][]string{}
	for _, d := range drives {
		reason := whyUnusable(s, c, d)
		if reason != "" && names[reason] == nil {
			reasons = append(reasons, reason)
		}
		names[reason] = append(names[reason], nameOf(d))
	}
	for _, reason := range reasons {
		problems = append(problems, strings.Join(names[reason], ", ")+": "+reason)
	}
	return problems
}

func whyUnusable(s hwraid.Storage, c *hwraid.Controller, d hwraid.Drive) string {
	owner := ownerOf(c, d)
	switch {
	case owner != nil:
		return "in volume " + owner.ID + "; choose other drives, or delete that volume with lpmos machine raid delete"
	case d.Use == hwraid.Foreign:
		return "foreign configuration, which may hold data; import or clear it in the BMC first (on Dell, ClearForeignConfig)"
	case d.Use == hwraid.NonRAID && !isFree(c, d):
		return "non-RAID mode, which may hold data; convert to RAID in the BMC first (on Dell, ConvertToRAID), " +
			"or use software RAID"
	case d.Use == hwraid.Spare:
		return "hot spare; unassign it in the BMC first, or choose other drives"
	case d.Use == hwraid.Locked:
		return "locked; unlock or erase it in the BMC first, or choose other drives"
	case d.Health != "" && d.Health != hwraid.OK:
		return "health is " + string(d.Health) + "; replace it, or choose other drives"
	case !isFree(c, d):
		return "not reported as unused; free it in the BMC first, or choose other drives"
	case d.Serial == "" || isUnreadable(d) || len(controllersWith(s, d.Serial)) > 1:
		return "no unique serial number or no size, which an approval needs; create the volume in the BMC's web interface"
	}
	return ""
}

// withoutConversion matches the controllers that pass through every drive that is in no volume: Dell's BOSS and HPE's SR.
var withoutConversion = lazyregexp.New(`\bBOSS\b|^HPE (SR\d|Smart Array)`)

// isFree reports whether the controller would take the drive for a new volume as it is.
func isFree(c *hwraid.Controller, d hwraid.Drive) bool {
	return d.Use == hwraid.Unused || (d.Use == hwraid.NonRAID && withoutConversion.MatchString(c.Model))
}

func nameOf(d hwraid.Drive) string {
	if d.Serial == "" {
		return bayOf(d)
	}
	return bayOf(d) + " (" + d.Serial + ")"
}

func bayOf(d hwraid.Drive) string { return cmp.Or(d.Bay, d.ID) }

// isUnreadable recognizes a drive that no longer says what it is.
func isUnreadable(d hwraid.Drive) bool { return d.SizeBytes == 0 }

func isTaken(c *hwraid.Controller, d hwraid.Drive) bool {
	return d.Use == hwraid.Member || d.Use == hwraid.Spare || ownerOf(c, d) != nil
}

// controllersWith has one entry for each drive with the serial number.
func controllersWith(s hwraid.Storage, serial string) (controllers []*hwraid.Controller) {
	for i, c := range s.Controllers {
		for _, d := range c.Drives {
			if strings.EqualFold(d.Serial, serial) {
				controllers = append(controllers, &s.Controllers[i])
			}
		}
	}
	return controllers
}

func ownerOf(c *hwraid.Controller, d hwraid.Drive) *hwraid.Volume {
	return find(c.Volumes, func(v hwraid.Volume) bool { return slices.Contains(v.Drives, d.ID) })
}

func membersOf(c *hwraid.Controller, v *hwraid.Volume) []hwraid.Drive {
	return filter(c.Drives, func(d hwraid.Drive) bool { return slices.Contains(v.Drives, d.ID) })
}

func areMembersKnown(c *hwraid.Controller, v *hwraid.Volume) bool {
	return len(v.Drives) > 0 && len(membersOf(c, v)) == len(v.Drives)
}

// volumeOf finds the volume of a level that has exactly these drives.
func volumeOf(c *hwraid.Controller, level string, drives []hwraid.Drive) *hwraid.Volume {
	return find(c.Volumes, func(v hwraid.Volume) bool {
		return v.Level == level && areMembersKnown(c, &v) && compareDrives(drives, membersOf(c, &v)) == nil
	})
}

func isHealthy(c *hwraid.Controller, v *hwraid.Volume) bool {
	isBad := func(d hwraid.Drive) bool { return d.Health == hwraid.Failed || d.Health == hwraid.Failing }
	return (v.Health == "" || v.Health == hwraid.OK) && !slices.ContainsFunc(membersOf(c, v), isBad)
}

func unhealthyVolume(c *hwraid.Controller, v *hwraid.Volume) error {
	return conflict("volume %s on %s already matches, but is not healthy; replace its failed or failing drive and "+
		"let it rebuild, or delete it. To add another volume, name other drives by serial number", v.ID, c.ID)
}

func filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(item T) bool { return !keep(item) })
}

func find[T any](list []T, is func(T) bool) *T {
	at := slices.IndexFunc(list, is)
	if at < 0 {
		return nil
	}
	return &list[at]
}
