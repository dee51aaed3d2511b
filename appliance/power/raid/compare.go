package raid

import (
	"slices"
	"strings"

	"github.com/lpmos/lpmos/consensus/fleet/hwraid"
)

// CheckMembers checks that a user has named exactly the drives of a change. A dead drive without a serial number
// is named by its bay, or left out.
func CheckMembers(change hwraid.Change, serials []string) error {
	var expected []string
	unmatched := slices.Clone(serials)
	isMissing := len(serials) == 0
	for _, d := range change.Drives {
		names := []string{d.Serial}
		if d.Serial == "" {
			names = []string{bayOf(d), d.ID}
		}
		expected = append(expected, names[0])
		at := slices.IndexFunc(unmatched, func(name string) bool { return containsFold(names, strings.TrimSpace(name)) })
		if at >= 0 {
			unmatched = slices.Delete(unmatched, at, at+1)
		} else if d.Serial != "" {
			isMissing = true
		}
	}
	if isMissing || len(unmatched) > 0 {
		return conflict("the drives of volume %s are %q, not %q; volume numbers are reused, so check that this "+
			"is the volume you mean", change.Volume, strings.Join(expected, ","), strings.Join(serials, ","))
	}
	return nil
}

// Verify checks that a fresh reading still gives exactly the approved change, and names the first difference.
func Verify(s hwraid.Storage, change hwraid.Change) error {
	c := controllerOf(s, change)
	if c == nil {
		return changed("controller %s is no longer listed", change.Controller)
	}
	if change.Action == hwraid.Create {
		approved := change.Drives
		change.Drives = filter(c.Drives, func(d hwraid.Drive) bool { return inBay(approved, d.ID) != nil })
		if err := compareDrives(approved, change.Drives); err != nil {
			return err
		}
		return checkCreate(s, c, change)
	}
	v := find(c.Volumes, func(v hwraid.Volume) bool { return v.ID == change.Volume })
	switch {
	case v == nil:
		return changed("volume %s is no longer listed", change.Volume)
	case v.WWN != change.WWN:
		return changed("volume %s now has the identifier %q, not %q", v.ID, v.WWN, change.WWN)
	case v.Level != change.Level:
		return changed("volume %s is now RAID %s, not RAID %s", v.ID, v.Level, change.Level)
	}
	if err := compareDrives(change.Drives, membersOf(c, v)); err != nil {
		return err
	}
	_, err := deletionOf(c, v)
	return err
}

// IsDone reports whether a reading shows the result of the change. After a create, it also returns the new volume.
func IsDone(s hwraid.Storage, change hwraid.Change) (volume *hwraid.Volume, done bool) {
	c := controllerOf(s, change)
	if c == nil {
		return nil, false
	}
	if change.Action == hwraid.Create {
		volume = volumeOf(c, change.Level, change.Drives)
		return volume, volume != nil
	}
	// A controller that is still starting lists neither drives nor volumes. A dead drive may vanish with its volume.
	isUnlisted := func(d hwraid.Drive) bool { return d.Health != hwraid.Failed && inBay(c.Drives, d.ID) == nil }
	if len(c.Drives) == 0 || slices.ContainsFunc(change.Drives, isUnlisted) {
		return nil, false
	}
	return nil, !slices.ContainsFunc(c.Volumes, func(v hwraid.Volume) bool {
		if v.WWN != "" && change.WWN != "" {
			return v.WWN == change.WWN
		}
		return v.ID == change.Volume
	})
}

// compareDrives ignores order and health. An approval is bound to each drive's bay, serial number and size.
func compareDrives(approved, present []hwraid.Drive) error {
	for _, was := range approved {
		now := inBay(present, was.ID)
		switch {
		case now == nil:
			return changed("%s is missing", nameOf(was))
		case now.Serial != was.Serial:
			return changed("%s now has the serial number %q, not %q", bayOf(was), now.Serial, was.Serial)
		case now.SizeBytes != was.SizeBytes:
			return changed("%s now has %d bytes, not %d", nameOf(was), now.SizeBytes, was.SizeBytes)
		}
	}
	for _, now := range present {
		if inBay(approved, now.ID) == nil {
			return changed("%s has joined the volume", nameOf(now))
		}
	}
	return nil
}

func changed(format string, args ...any) error {
	return conflict("the storage has changed since the review: "+format+"; review the change again", args...)
}

func controllerOf(s hwraid.Storage, change hwraid.Change) *hwraid.Controller {
	return find(s.Controllers, func(c hwraid.Controller) bool { return c.ID == change.Controller })
}

func inBay(drives []hwraid.Drive, id string) *hwraid.Drive {
	return find(drives, func(d hwraid.Drive) bool { return d.ID == id })
}
