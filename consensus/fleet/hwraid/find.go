package hwraid

import (
	"cmp"
	"slices"
)

// find returns the zero value if nothing matches.
func find[T any](list []T, matches func(T) bool) (found T) {
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return list[i]
	}
	return found
}

// IsUnconfigured reports whether there are drives, and no controller uses any of them.
func (s Storage) IsUnconfigured() bool {
	hasDrives := false
	for _, c := range s.Controllers {
		if len(c.Volumes) > 0 || slices.ContainsFunc(c.Drives, func(d Drive) bool { return d.Use != Unused }) {
			return false
		}
		hasDrives = hasDrives || len(c.Drives) > 0
	}
	return hasDrives
}

// AllVolumes returns the volumes of all controllers.
func (s Storage) AllVolumes() (volumes []Volume) {
	for _, c := range s.Controllers {
		volumes = append(volumes, c.Volumes...)
	}
	return volumes
}

// ControllerByID returns a controller without an ID if there is none.
func (s Storage) ControllerByID(id string) Controller {
	return find(s.Controllers, func(c Controller) bool { return c.ID == id })
}

// DriveByID returns a drive without an ID if there is none.
func (c Controller) DriveByID(id string) Drive {
	return find(c.Drives, func(d Drive) bool { return d.ID == id })
}

// VolumeByID returns a volume without an ID if there is none.
func (c Controller) VolumeByID(id string) Volume {
	return find(c.Volumes, func(v Volume) bool { return v.ID == id })
}

// VolumeOf returns the first volume that the drive is a member of, or a volume without an ID.
func (c Controller) VolumeOf(driveID string) Volume {
	return find(c.Volumes, func(v Volume) bool { return slices.Contains(v.Drives, driveID) })
}

// IsEmpty reports whether the controller lists neither drives nor volumes.
func (c Controller) IsEmpty() bool { return len(c.Drives)+len(c.Volumes) == 0 }

// Title names the controller for users.
func (c Controller) Title() string {
	if c.Location == "" {
		return cmp.Or(c.Model, c.ID)
	}
	return cmp.Or(c.Model, c.ID) + " in " + c.Location
}
