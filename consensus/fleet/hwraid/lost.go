package hwraid

import "slices"

// LostDrive is what was last known of a drive that no longer reports its serial number, or that has left a volume
// which is now degraded.
type LostDrive struct {
	Controller string `json:"controller"`
	ID         string `json:"id"`
	Volume     string `json:"volume,omitempty" doc:"ID of the volume that it was a member of"`
	Bay        string `json:"bay,omitempty"`
	Serial     string `json:"serial"`
}

// IsFault reports whether a drive or volume needs attention.
func (h Health) IsFault() bool { return h == Failing || h == Degraded || h == Failed }

// LostSince lists the lost drives, given the previous reading and its lost drives.
func (s Storage) LostSince(previous Storage, lost []LostDrive) []LostDrive {
	lost = slices.Clone(lost)
	for _, c := range previous.Controllers {
		for _, d := range c.Drives {
			if d.Serial != "" {
				lost = append(lost, LostDrive{Controller: c.ID, ID: d.ID, Volume: c.VolumeOf(d.ID).ID, Bay: d.Bay, Serial: d.Serial})
			}
		}
	}
	return slices.DeleteFunc(lost, func(l LostDrive) bool {
		c := s.ControllerByID(l.Controller)
		if d := c.DriveByID(l.ID); d.ID != "" {
			return d.Serial != ""
		}
		return !c.VolumeByID(l.Volume).Health.IsFault()
	})
}

// ClearsFaultsBlindly reports whether the reading only seems to end a fault of the previous one, because it says
// nothing about the part's health, or lists no controller or an empty one. A BMC answers like that after it has
// restarted. A reading with a new fault always counts, or one silent drive would hide all later failures.
func (s Storage) ClearsFaultsBlindly(previous Storage) bool {
	if s.hasNewFault(previous) {
		return false
	}
	for _, was := range previous.Controllers {
		c := s.ControllerByID(was.ID)
		hasLostAllDrives := c.ID != "" && len(c.Drives)+len(c.Volumes) == 0 && len(was.Drives) > 1
		isEmpty := len(s.Controllers) == 0 || hasLostAllDrives
		for _, old := range was.Drives {
			d := c.DriveByID(old.ID)
			isReplaced := d.ID == "" || (d.Serial != "" && d.Serial != old.Serial)
			if old.Health.IsFault() && (isEmpty || (!isReplaced && d.Health == "")) {
				return true
			}
		}
		for _, old := range was.Volumes {
			v := c.VolumeByID(old.ID)
			if old.Health.IsFault() && (isEmpty || (v.ID != "" && v.Health == "")) {
				return true
			}
		}
	}
	return false
}

func (s Storage) hasNewFault(previous Storage) bool {
	return slices.ContainsFunc(s.Controllers, func(c Controller) bool {
		was := previous.ControllerByID(c.ID)
		isNewDriveFault := func(d Drive) bool { return d.Health.IsFault() && d.Health != was.DriveByID(d.ID).Health }
		isNewVolumeFault := func(v Volume) bool { return v.Health.IsFault() && v.Health != was.VolumeByID(v.ID).Health }
		return slices.ContainsFunc(c.Drives, isNewDriveFault) || slices.ContainsFunc(c.Volumes, isNewVolumeFault)
	})
}
