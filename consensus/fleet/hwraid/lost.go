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
